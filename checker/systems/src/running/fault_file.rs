//! The file of `--faults`: the user's shell commands that break and heal a running cluster.
//!
//! The names of built-in faults are reserved, except `bandwidth` and `terminate`. So are `all`,
//! `none` and `note`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use quorate_terminal::duration;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::Value as Json;

use super::commands::check_syntax;
use crate::described::{READABLE_BY_ALL, decode, parse_toml};
use crate::faults::Kind;
use crate::faults::kinds::own;

/// The names in the templates of a description, and the variables that take their place here. A
/// variable is never parsed by the shell, and `docker --format` keeps its own braces.
const VARIABLES: [(&str, &str); 4] =
    [("node", "NODE"), ("ip", "NODE"), ("number", "NODE_ID"), ("here", "PWD")];

/// The faults of a running cluster.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FaultFile {
    /// The directory of the file, in which its commands run.
    pub(super) dir: PathBuf,
    /// The file itself, from which a replay takes the passwords.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    file: Option<PathBuf>,
    /// A command that succeeds only for the leader.
    pub(super) leader: Option<String>,
    pub(super) faults: BTreeMap<String, Commands>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    leader: Option<String>,
    #[serde(default)]
    faults: BTreeMap<String, Commands>,
}

/// One kind of fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Commands {
    pub run: String,
    /// Empty if the cluster heals by itself.
    #[serde(default)]
    pub heal: String,
    /// The time from the end of `run` to the start of `heal`.
    #[serde(rename = "lasts", default = "whole::<5>", deserialize_with = "seconds")]
    lasts_s: f64,
    /// The time after which a command is killed.
    #[serde(rename = "timeout", default = "whole::<30>", deserialize_with = "seconds")]
    pub timeout_s: f64,
    /// The built-in kind that this fault stands for. Releases before 0.8 did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    alias: Option<String>,
}

impl FaultFile {
    /// The reason why a run cannot have other faults.
    pub const NO_BUILT_IN_FAULTS: &str = "built-in faults need nodes that the checker starts; for a running \
         cluster, give commands of your own with --faults FILE";

    /// Fails with one line.
    pub fn read(file: &Path) -> Result<FaultFile, String> {
        let name = file.display().to_string();
        let unreadable =
            |error| format!("--faults {name}: {error}; name a file with [faults.NAME] tables");
        let text = decode(fs::read(file).map_err(unreadable)?);
        let text = text.map_err(|error| format!("--faults {name}: {error}"))?;
        let Written { leader, faults } = parse_toml(&name, &text)?;
        if faults.is_empty() {
            return Err(format!(
                "{name}: it has no fault; add a table [faults.NAME] with `run` and `heal`"
            ));
        }

        let mut dir = std::path::absolute(file).map_err(unreadable)?;
        let file = Some(dir.clone());
        dir.pop();
        let faults = FaultFile { dir, file, leader, faults };
        faults.check().map_err(|why| format!("{name}: {why}"))?;
        Ok(faults)
    }

    /// The present contents of its file, if that can be read.
    pub fn read_again(&self) -> Option<FaultFile> {
        FaultFile::read(self.file.as_ref().filter(|file| file.is_file())?).ok()
    }

    /// The path of the original file, if its faults have changed since.
    pub fn edited_file(&self) -> Option<&Path> {
        let values = |file: &FaultFile| serde_json::json!([&file.leader, &file.faults]);
        let present = self.read_again()?;
        if values(&present) == values(self) { None } else { self.file.as_deref() }
    }

    /// Takes the aliases that an earlier release has not stored from its file, for the commands that are unchanged.
    pub fn restore_aliases(&mut self) {
        let Some(mut present) = self.read_again() else { return };
        for (name, commands) in &mut self.faults {
            if let Some(now) = present.faults.remove(name).filter(|now| now.run == commands.run) {
                commands.alias = commands.alias.take().or(now.alias);
            }
        }
    }

    /// Whether other users may not read its file.
    pub fn is_private(&self) -> bool {
        let metadata = self.file.as_ref().and_then(|file| file.metadata().ok());
        metadata.is_some_and(|file| file.permissions().mode() & READABLE_BY_ALL == 0)
    }

    /// All its shell commands.
    pub fn commands(&self) -> impl Iterator<Item = &str> {
        let of_faults = self.faults.values().flat_map(|commands| [&commands.run, &commands.heal]);
        of_faults.chain(&self.leader).map(String::as_str)
    }

    /// Its kinds of faults, each with how long it lasts.
    pub fn durations_ms(&self) -> BTreeMap<Kind, u64> {
        let entry = |(name, commands): (&String, &Commands)| {
            Some((own::kind(name).ok()?, (commands.lasts_s * 1e3).round() as u64))
        };
        self.faults.iter().filter_map(entry).collect()
    }

    /// The built-in kind that one of its faults stands for.
    pub fn alias_of(&self, kind: Kind) -> Option<Kind> {
        self.faults.get(kind.name)?.alias.as_ref()?.parse().ok()
    }

    /// Whether one of its faults has its effect at its start: as its alias has, or since it has nothing to heal.
    pub fn is_instant(&self, kind: Kind) -> bool {
        let has_no_heal = self.faults.get(kind.name).is_some_and(|fault| fault.heal.is_empty());
        self.alias_of(kind).map_or(has_no_heal, Kind::is_instant)
    }

    /// Its kinds of faults, by their names and their aliases.
    pub fn words(&self) -> BTreeMap<String, Kind> {
        let mut words = BTreeMap::new();
        for (name, commands) in &self.faults {
            if let Ok(kind) = own::kind(name) {
                words.extend(commands.alias.iter().chain([name]).map(|word| (word.clone(), kind)));
            }
        }
        words
    }

    pub(super) fn check(&self) -> Result<(), String> {
        let mut words = BTreeSet::from_iter(self.faults.keys());
        for (name, commands) in &self.faults {
            own::kind(name).map_err(|why| format!("faults: {why}"))?;
            if let Some(alias) = &commands.alias
                && (alias.parse::<Kind>().is_err() || !words.insert(alias))
            {
                return Err(format!(
                    "faults.{name}.alias: expected a built-in kind that no other fault has, such as kill; found {alias:?}"
                ));
            }
            if commands.run.trim().is_empty() {
                return Err(format!("faults.{name}.run is empty; write a shell command"));
            }
            for (field, command) in [("run", &commands.run), ("heal", &commands.heal)] {
                check_syntax(command)
                    .map_err(|why| format!("faults.{name}.{field}: {why}; correct the command"))?;
            }
        }

        for command in self.commands() {
            for rest in command.split("{{").skip(1) {
                let word = rest.trim_start().split([' ', '|', '}']).next();
                if let Some((name, variable)) =
                    VARIABLES.iter().find(|(name, _)| Some(*name) == word)
                {
                    return Err(format!(
                        "these commands are not templates; in place of {{{{{name}}}}}, write \"${variable}\""
                    ));
                }
            }
        }
        Ok(())
    }
}

fn whole<const SECONDS: u8>() -> f64 {
    SECONDS.into()
}

/// Reads a number of seconds, or text with a unit.
fn seconds<'de, D: Deserializer<'de>>(field: D) -> Result<f64, D::Error> {
    let text = match Json::deserialize(field)? {
        Json::String(text) => text,
        other => other.to_string(),
    };
    Ok(duration::seconds(&text, 0.001..=3_600.0).map_err(de::Error::custom)?.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<FaultFile, String> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&file, text).expect("ours");
        FaultFile::read(file.path())
    }

    #[test]
    fn duration_is_a_number_or_has_a_unit() {
        for (field, lasts_ms) in [("", 5_000), ("lasts = 2", 2_000), ("lasts = '1.5m'", 90_000)] {
            let faults =
                read(&format!("\u{feff}[faults.a]\r\nrun = 'echo {{{{.Id}}}}'\r\n\r\n{field}"))
                    .expect(field);
            assert_eq!(Vec::from_iter(faults.durations_ms().into_values()), [lasts_ms]);
        }
    }

    #[test]
    fn mistakes_are_named() {
        for (text, words) in [
            ("", "it has no fault"),
            ("[faults.a]\nheal = 'x'", "missing field `run`"),
            ("[faults.a]\nrun = ' '", "is empty"),
            ("[faults.a]\nrun = 'x'\nlasts = 0", ":3: expected a number of seconds"),
            ("[faults.a]\nrun = 'x'\nrestart = true", ":3: unknown field `restart`"),
            ("[faults.a]\nrun = 'ssh {{ node }} reboot'", "write \"$NODE\""),
            ("[faults.a]\nrun = 'x'\nheal = 'if x'", "faults.a.heal: sh"),
            ("[faults.kill]\nrun = 'x'", "choose another"),
        ] {
            let error = read(text).expect_err(text);
            assert!(error.contains(words) && !error.contains('\n'), "{error}");
        }
    }
}
