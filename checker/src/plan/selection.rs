//! Selects the kinds of faults that the system and this machine support, and draws their schedule.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;

use crate::error::Error;
use crate::faults::kinds::{kill::KILL, partition::PARTITION};
use crate::faults::{Clock, Kind, Needs, Options};
use crate::nodes::clocks::Library;
use crate::storage::Settings;

/// Why `all` leaves out `corrupt` for a system that relies on the checksums of TCP and UDP.
const UNFAIR: &str =
    "they change bytes that the checksums of TCP and UDP would protect; name corrupt to get them";

const UNFAIR_WARNING: &str = "warning: corrupt faults change bytes and keep the checksums of TCP and UDP valid; a sound \
     system without checksums of its own, and its client, may then be invalid or crash";

impl Settings {
    /// Whether [`Settings::select_faults`] will fail.
    pub(crate) fn has_impossible_fault(&self) -> bool {
        let has_library = self.sets_rates() && Library::find().is_some();
        self.nemesis
            .iter()
            .any(|&kind| self.is_required(kind) && self.refusal(kind, has_library).is_some())
    }

    fn is_required(&self, kind: Kind) -> bool {
        !self.is_all || self.named_kinds().contains(&kind)
    }

    /// Fails if a kind of fault is impossible. If only `all` has requested it, leaves it out instead, and
    /// prints the reason. Takes and returns the same as [`Settings::complete`].
    pub(crate) fn select_faults(
        &mut self,
        disks: impl FnOnce() -> Result<(), String>,
    ) -> Result<Option<Library>, Error> {
        let library = if self.sets_rates() { Library::find() } else { None };
        let omitted = self.omit_impossible_faults(library.is_some(), disks)?;
        if self.as_maelstrom.is_none() {
            for (kind, why) in omitted {
                self.remark(format!("leaving out {kind} faults: {why}"));
            }
        } else if !omitted.is_empty() {
            // The reasons name settings that this command line lacks.
            let kinds =
                Kind::join(&Vec::from_iter(omitted.into_iter().map(|(kind, _)| kind)), ", ");
            self.remark(format!("leaving out faults that a sound node may not survive: {kinds}"));
        }
        if let Some(warning) = self.unfairness() {
            self.remark(warning.to_string());
        }
        Ok(library)
    }

    /// As [`Settings::select_faults`], with one line for each reason.
    pub(crate) fn select_faults_of_search(
        &mut self,
        disks: impl FnOnce() -> Result<(), String>,
    ) -> Result<(), Error> {
        let has_library = self.sets_rates() && Library::find().is_some();
        let mut by_reason: BTreeMap<String, Vec<Kind>> = BTreeMap::new();
        for (kind, why) in self.omit_impossible_faults(has_library, disks)? {
            by_reason.entry(why).or_default().push(kind);
        }
        for (why, kinds) in by_reason {
            self.remark(format!("leaving out {} faults: {why}", Kind::join(&kinds, ", ")));
        }
        Ok(())
    }

    /// Removes and returns the kinds that only `all` has requested, and that the run cannot or should not
    /// have, each with the reason. Fails if another kind is impossible.
    fn omit_impossible_faults(
        &mut self,
        has_library: bool,
        disks: impl FnOnce() -> Result<(), String>,
    ) -> Result<Vec<(Kind, String)>, Error> {
        // If disks were requested by name, the attempt to mount them reports what is missing.
        let disk_obstacle = if self.is_all && self.has_disks() { disks().err() } else { None };

        let mut omitted = Vec::new();
        for kind in self.nemesis.clone() {
            let refusal = self.refusal(kind, has_library);
            if self.is_required(kind) {
                match refusal {
                    Some(why) => return Err(Error::Impossible(kind, why)),
                    None => continue,
                }
            }

            let mut why = refusal.or_else(|| self.why_not_in_all(kind));
            if why.is_none() && kind.needs == Needs::Disks {
                why.clone_from(&disk_obstacle);
            }
            if let Some(why) = why {
                omitted.push((kind, why));
                self.nemesis.retain(|other| *other != kind);
            }
        }
        Ok(omitted)
    }

    /// Returns the reason why `all` does not include a kind that is possible.
    fn why_not_in_all(&self, kind: Kind) -> Option<String> {
        let profile = self.profile();
        let is_unclaimed = kind.is_opt_in && !profile.claimed.contains(&kind);
        if kind.needs == Needs::Checksums && !profile.checks_packets {
            Some(UNFAIR.to_string())
        } else if is_unclaimed || profile.spared.contains(&kind) {
            Some(format!("a sound system may not survive them; name {kind} to get them"))
        } else {
            None
        }
    }

    /// Returns a warning if the faults may break a sound system.
    pub(crate) fn unfairness(&self) -> Option<&'static str> {
        let corrupts = self.nemesis.iter().any(|kind| kind.needs == Needs::Checksums);
        (corrupts && !self.profile().checks_packets).then_some(UNFAIR_WARNING)
    }

    /// The constraints of the faults. `ids`: all nodes.
    pub(crate) fn options(&self, ids: &[NodeId]) -> Options {
        Options {
            kinds: self.nemesis.clone(),
            interval_ms: self.nemesis_interval_ms,
            time_limit_ms: self.time_limit_ms,
            nodes: ids.to_vec(),
            sees_votes: self.profile().shows_votes && !self.spares_voters(),
            finds_leader: self.profile().finds_leader,
            clock: self.clock(),
        }
    }

    /// Returns a sentence for each way in which the faults are weaker than their kinds suggest.
    pub(crate) fn caveats(&self) -> Vec<&'static str> {
        let profile = self.profile();
        let mut caveats = Vec::new();

        let is_embedded = self.system.as_ref().is_some_and(|system| system.is_embedded());
        let has_small_values = self.background_bytes_max.is_none() && self.value_bytes.is_none();
        if is_embedded && profile.value_bytes_max > 0 && has_small_values {
            caveats.push(
                "no large value is written: beside --rate or --keys, that needs --value-size",
            );
        }

        let could_aim = self.nodes > 1 && !self.nemesis.is_empty();
        if could_aim && !profile.finds_leader && !self.workload.is_of_maelstrom() {
            caveats.push(if self.running.is_some() {
                "no fault is aimed at the leader: the file of --faults has no field `leader`"
            } else {
                "no fault is aimed at the leader: the description has no field `leader`"
            });
        }

        if self.running_subject().is_some_and(|running| running.needs_port_variable()) {
            caveats.push("the client program must take its port from the variable NODE_PORT");
        }

        let could_kill_voters = profile.shows_votes
            && self.nemesis.contains(&KILL)
            && self.nemesis.contains(&PARTITION);
        if could_kill_voters && self.spares_voters() && !self.is_replay {
            caveats.push(
                "no follower is killed as it votes: beside disk faults, that needs --nemesis all",
            );
        }

        if self.clock() == Clock::TimeOfDay && profile.clock == Clock::Monotonic {
            caveats.push(
                "the stored clock faults set the time of day, on which this system does not depend",
            );
        }
        caveats
    }

    /// Whether the kill of voters must not be drawn. A seed gives a list of kinds the same schedule
    /// in every release, and lists with disk faults do not contain this fault.
    fn spares_voters(&self) -> bool {
        self.nemesis.iter().any(|kind| kind.needs == Needs::Disks) && !self.is_all
    }

    /// The clock that faults change: that of a stored schedule, or else that of the system.
    pub(crate) fn clock(&self) -> Clock {
        let stored = self.schedule.steps.iter().find_map(|step| step.fault.clock());
        if self.is_replay
            && let Some(clock) = stored
        {
            clock
        } else if self.deterministic.as_ref().is_some_and(|mode| mode.sets_monotonic_clock) {
            Clock::Monotonic
        } else {
            self.profile().clock
        }
    }

    /// Whether a fault may need libfaketime, to set the rate of a monotonic clock.
    fn sets_rates(&self) -> bool {
        if self.deterministic.is_some() {
            return false;
        }
        if self.is_replay {
            return self
                .schedule
                .steps
                .iter()
                .any(|step| step.fault.clock() == Some(Clock::Monotonic));
        }
        self.nemesis.iter().any(|kind| kind.needs == Needs::Clocks)
            && self.clock() == Clock::Monotonic
    }

    /// Returns the reason why faults of this kind are impossible; `None` if they are possible.
    /// `has_library`: whether the library that sets clocks is installed.
    fn refusal(&self, kind: Kind, has_library: bool) -> Option<String> {
        if self.nodes < kind.nodes_min {
            let least = if kind.nodes_min == 2 { "two" } else { "three" };
            return Some(format!("needs at least {least} nodes"));
        }
        if kind.needs == Needs::Clocks && self.deterministic.is_none() {
            if self.sets_rates() && !has_library {
                let why = "possible only after you install the package faketime, which sets clocks";
                return Some(why.to_string());
            }
            if self.clock() == Clock::TimeOfDay
                && let Err(why) = quorate_lab::internal::check_time()
            {
                return Some(why.to_string());
            }
        }
        self.subject().refusal(kind, self.workload, self.nodes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::described::Source;
    use crate::faults::draw;
    use crate::faults::kinds::{ALL, clock, disk, kill, links, member};

    const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    fn of(kinds: &[Kind], is_all: bool) -> Settings {
        let (nemesis, nemesis_interval_ms, time_limit_ms) = (kinds.to_vec(), 1_000, 300_000);
        Settings {
            nodes: 3,
            nemesis,
            nemesis_interval_ms,
            time_limit_ms,
            is_all,
            ..Settings::default()
        }
    }

    fn draws(settings: &Settings, text: &str) -> bool {
        let steps = draw(settings.seed, &settings.options(&IDS)).steps;
        steps.iter().any(|step| step.fault.to_string().contains(text))
    }

    #[test]
    fn impossible_faults_are_refused_or_left_out() {
        for (nodes, kind, is_possible) in [
            (1, PARTITION, false),
            (2, PARTITION, true),
            (2, member::MEMBER, false),
            (3, member::MEMBER, true),
            (3, links::RESET, false),
        ] {
            let nemesis = vec![KILL, kind];
            let mut settings = Settings { nodes, ..of(&nemesis, false) };
            let ids: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
            assert_eq!(settings.complete(&ids, || Ok(())).is_ok(), is_possible, "{nodes} {kind}");
            settings.is_all = true;
            settings.complete(&ids, || Ok(())).expect("other faults are left out");
            assert_eq!(settings.nemesis == nemesis, is_possible, "{nodes} {kind}");
        }
    }

    #[test]
    fn all_has_disk_faults_where_the_machine_has_disks() {
        for (disks, count) in [(Ok(()), 4), (Err("no namespaces".to_string()), 0)] {
            let mut all = of(ALL, true);
            all.complete(&IDS, || disks).expect("it is lenient");
            assert_eq!(all.nemesis.iter().filter(|kind| kind.needs == Needs::Disks).count(), count);
            assert!(draws(&all, "voters"));
        }
    }

    #[test]
    fn list_with_disk_faults_spares_voters_and_says_so() {
        let list = of(&[KILL, PARTITION, kill::POWER_LOSS], false);
        assert!(!draws(&list, "voters"));
        assert!(list.caveats()[0].starts_with("no follower is killed"));
    }

    #[test]
    fn unknown_leader_is_mentioned_only_if_a_fault_could_be_aimed_at_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("a.toml");
        std::fs::write(&file, "run = \"true\"\nclient = [\"true\"]").expect("ours");
        let system = Source::read(&file.to_string_lossy(), &[]).expect("a description");
        for (nodes, kinds, count) in [(3, &[KILL][..], 1), (1, &[KILL], 0), (3, &[], 0)] {
            let mut settings = of(kinds, false);
            (settings.system, settings.nodes) = (Some(system.clone()), nodes);
            assert_eq!(settings.caveats().len(), count, "{nodes} {kinds:?}");
        }
    }

    #[test]
    fn system_chooses_the_clock_and_a_replay_keeps_its_own() {
        let mut settings = of(&[clock::CLOCK, disk::SLOW], false);
        assert!(draws(&settings, " %"));
        assert!(!draws(&settings, "time of day"));
        settings.system = Some(Source::read("etcd", &[]).expect("it is built in"));
        assert!(draws(&settings, "time of day"));
        assert!(!draws(&settings, " %"));

        let stored = draw(0, &settings.options(&IDS));
        (settings.system, settings.is_replay, settings.schedule) = (None, true, stored.clone());
        if cfg!(target_arch = "x86_64") {
            assert_eq!(settings.complete(&IDS, || Ok(())).expect("it needs no library"), None);
        }
        assert_eq!(settings.schedule, stored);
        assert!(settings.caveats()[0].contains("time of day"));
    }
}
