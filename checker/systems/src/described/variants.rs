//! The variants of a description that the seeds of a search use.
//!
//! A setting is numeric also with units, such as `4kb` or `50ms`, but not if its only values are
//! `0` and `1`. Three seeds in four take the smallest positive values of all numeric settings
//! together. The fourth seed rotates them, and every seed rotates the other settings. Each rotation
//! starts with the default.

use fastrand::Rng;

use super::description::Description;
use super::{Source, thresholds};

/// In one of this many seeds, the numeric settings rotate. Some bugs need the default.
const SEEDS_PER_ROTATION: u64 = 4;

impl Source {
    /// Sets each setting of the field `vary` that the user has not set. Most seeds take the smallest values of all
    /// numeric settings, and so does any seed that `needs_smallest`. All other values are taken in rotation.
    /// Keeps the defaults if the description does not allow these values together.
    pub fn with_varied_settings(&self, seed: u64, needs_smallest: bool) -> Source {
        let description = self.description();
        let turn = seed.wrapping_sub(1);
        let rotates = !needs_smallest && value_at(turn, u64::MAX, SEEDS_PER_ROTATION) == 0;
        let is_threshold = |setting: &&String| {
            !self.set.contains_key(*setting)
                && thresholds::smallest(&description.values_of(setting)).is_some()
        };
        let has_one_threshold = description.vary.keys().filter(is_threshold).count() == 1;

        let mut varied = self.unparsed();
        for (number, setting) in (0..).zip(description.vary.keys()) {
            let mut values = description.values_of(setting);
            let value = match thresholds::smallest(&values) {
                None => values[value_at(turn, number, values.len() as u64)],
                Some(smallest) if !rotates || values.len() == 1 => smallest,
                Some(smallest) => {
                    // Beside the larger values of another setting, the smallest one is a new case.
                    if has_one_threshold {
                        values.retain(|value| *value != smallest);
                    }
                    values[value_at(turn / SEEDS_PER_ROTATION, number, values.len() as u64)]
                }
            };
            varied.set.entry(setting.clone()).or_insert_with(|| value.clone());
        }
        if varied != *self && varied.try_description().is_ok() { varied } else { self.clone() }
    }

    /// `NAME=VALUE` for each value that the seeds of a search take.
    pub fn settings_to_vary(&self) -> Vec<String> {
        let description = self.description();
        let mut all = Vec::new();
        for setting in description.vary.keys().filter(|setting| !self.set.contains_key(*setting)) {
            let values = description.values_of(setting);
            all.extend(values.iter().map(|value| format!("{setting}={value}")));
        }
        all
    }

    /// `NAME=VALUE` for the present value of each setting of the field `vary`.
    pub fn varied_settings(&self) -> Vec<String> {
        let description = self.description();
        let settings = description.vary.keys();
        settings.map(|setting| format!("{setting}={}", description.set[setting])).collect()
    }

    /// Leaves out the field `leader` if it is a shell command, which starts processes each time.
    pub fn without_leader_command(&self) -> Source {
        Source { ignores_leader: self.description().has_leader_command(), ..self.unparsed() }
    }
}

impl Source {
    /// Checks the description with each value of the field `vary`.
    pub(super) fn check_each_variant(&self, description: &Description) -> Result<(), String> {
        for (setting, values) in &description.vary {
            for value in values {
                let mut variant = self.unparsed();
                variant.set.entry(setting.clone()).or_insert_with(|| value.clone());
                variant
                    .try_description()
                    .map_err(|why| format!("{why}; see {value:?} in vary.{setting}"))?;
            }
        }
        Ok(())
    }
}

impl Description {
    /// The different values of a setting of the field `vary`, its default first.
    fn values_of(&self, setting: &str) -> Vec<&String> {
        let mut values = vec![&self.set[setting]];
        for value in &self.vary[setting] {
            if !values.contains(&value) {
                values.push(value);
            }
        }
        values
    }

    pub(super) fn has_leader_command(&self) -> bool {
        self.leader.as_ref().is_some_and(|leader| !leader.get_ref().starts_with("http://"))
    }

    pub(super) fn check_varied(&self) -> Result<(), String> {
        for (setting, values) in &self.vary {
            if !self.set.contains_key(setting) {
                return Err(format!("vary.{setting}: no such setting; add it to `set`"));
            }
            if values.is_empty() {
                return Err(format!(
                    "vary.{setting} is empty; list values, as in [\"10\", \"1000\"]"
                ));
            }
            if let Some(choices) = self.choices.get(setting)
                && let Some(value) = values.iter().find(|value| !choices.contains(value))
            {
                let choices = choices.join(", ");
                return Err(format!("vary.{setting} has {value:?}; expected one of {choices}"));
            }
        }
        Ok(())
    }
}

/// The index of the value at a turn, among `count` values of the setting with this number. Each round after the first
/// starts at a random value. Otherwise a value could always meet the same style, shard or value of another setting.
fn value_at(turn: u64, setting: u64, count: u64) -> usize {
    let round = turn / count;
    let mut random = Rng::with_seed(round.rotate_left(16) ^ setting).fork();
    let start = if round == 0 { 0 } else { random.u64(..count) };
    ((start + turn % count) % count) as usize
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn read(fields: &str, set: &[&str]) -> Result<Source, String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let text = format!("run = 'db'\nclient = 'redis'\nset.size = '1'\n{fields}");
        std::fs::write(&file, text).expect("ours");
        let set = Vec::from_iter(set.iter().map(|pair| pair.to_string()));
        Source::read(&file.path().to_string_lossy(), &set)
    }

    /// The settings of each of these seeds, as in `size=1 sync=on`.
    fn settings(source: &Source, seeds: impl Iterator<Item = u64>) -> Vec<String> {
        let variants = seeds.map(|seed| source.with_varied_settings(seed, false));
        variants.map(|variant| variant.varied_settings().join(" ")).collect()
    }

    #[test]
    fn three_seeds_in_four_take_the_smallest_value_and_the_fourth_rotates() {
        let source = read("vary.size = ['0.5', '3', '0.5']", &[]).expect("it is valid");
        for first in [1, 9, 3_001] {
            let mut sizes = settings(&source, first..first + 8);
            sizes.sort();
            assert_eq!(sizes, [["size=0.5"; 6].as_slice(), &["size=1", "size=3"]].concat());
        }
        assert_eq!(settings(&source, 1..2), ["size=1"]);
        assert_eq!(source.with_varied_settings(1, true).varied_settings(), ["size=0.5"]);

        let fixed = read("vary.size = ['0.5', '3']", &["size=4"]).expect("it is valid");
        assert_eq!(settings(&fixed, 1..9), ["size=4"; 8]);
    }

    #[test]
    fn numeric_settings_are_smallest_together_while_the_others_rotate() {
        let fields = "set.keep = '9kb'\nset.sync = 'on'\n\
                      vary = { size = ['20', '300'], keep = ['70', '1mb'], sync = ['off'] }";
        let all = settings(&read(fields, &[]).expect("it is valid"), 1..=400);
        let count = |part: &str| all.iter().filter(|settings| settings.contains(part)).count();
        assert!((300..330).contains(&count("keep=70 size=1 ")), "{all:?}");
        assert_eq!(count("sync=off"), 200);
        assert_eq!(BTreeSet::from_iter(&all).len(), 3 * 3 * 2);
    }

    #[test]
    fn seeds_at_any_distance_meet_all_pairs_of_values() {
        for distance in 1..=40 {
            let turns = (0..).step_by(distance).take(200);
            let pairs = turns.map(|turn| (value_at(turn, 0, 3), value_at(turn, u64::MAX, 4)));
            assert_eq!(BTreeSet::from_iter(pairs).len(), 12, "{distance}");
        }
    }

    #[test]
    fn wrong_field_is_refused_with_its_remedy() {
        for (fields, expected) in [
            ("vary.sise = ['2']", "vary.sise: no such setting; add it to `set`"),
            ("vary.size = []", "vary.size is empty; list values"),
            ("vary.size = [2]", "expected text in quotes"),
            ("vary.size = ['2']\nchoices.size = ['1']", "vary.size has \"2\"; expected one of 1"),
            (
                "vary.size = ['x']\nunfair = \"{{'kill' if set.size == '1' else 'kil'}}\"",
                "see \"x\" in vary.size",
            ),
            ("digest = 'built-in'", "only the client \"etcd\" has"),
            ("digest = '{{nod}}'", "unknown name"),
        ] {
            let error = read(fields, &[]).expect_err(fields);
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn only_a_shell_command_for_the_leader_is_left_out() {
        for (leader, is_kept) in [("db is-leader", false), ("http://{{ip}}/leader", true)] {
            let source = read(&format!("leader = '{leader}'"), &[]).expect("it is valid");
            assert_eq!(source.without_leader_command().finds_leader(), is_kept);
        }
    }
}
