//! Selects the kinds of faults that the system and this machine support, and draws their schedule.

use quorate_client::wire::NodeId;
use quorate_harness::subject::Clock;

use super::{Error, Plan};
use crate::cluster::clocks::Library;
use crate::nemesis::{self, Fault, Kind};
use crate::stdio;

/// Why `all` leaves out `corrupt` for a system that relies on the checksums of TCP and UDP.
const UNFAIR: &str =
    "they change bytes that the checksums of TCP and UDP would protect; name corrupt to get them";

const UNFAIR_WARNING: &str = "warning: corrupt faults change bytes and keep the checksums of TCP and UDP valid; a sound \
     system without checksums of its own, and its client, may then be invalid or crash";

impl Plan {
    /// Fails if a kind of fault is impossible. A lenient plan instead leaves it out, and prints the
    /// reason, unless it is `named`. `disks`: fails with the reason if this machine cannot simulate disks. Returns the
    /// library that sets clocks, if the plan needs it.
    pub(super) fn select_faults(
        &mut self,
        named: &[Kind],
        disks: impl FnOnce() -> Result<(), String>,
    ) -> Result<Option<Library>, Error> {
        let library = self.sets_rates().then(Library::find).flatten();
        // If disks were requested by name, the attempt to mount them reports what is missing.
        let no_disks = (self.is_lenient && self.has_disks()).then(disks).and_then(Result::err);
        for kind in self.test.nemesis.clone() {
            let is_required = !self.is_lenient || named.contains(&kind);
            let why = match self.refusal(kind, library.is_some()) {
                Some(why) if is_required => return Err(Error::Impossible(kind, why)),
                None if is_required => None,
                None if kind == Kind::Corrupt && !self.profile().checks_packets => Some(UNFAIR),
                refusal => refusal.or(no_disks.as_deref().filter(|_| kind.needs_disk())),
            };
            if let Some(why) = why {
                stdio::print_error(format_args!("leaving out {kind} faults: {why}"));
                self.test.nemesis.retain(|other| *other != kind);
            }
        }
        self.unfairness().into_iter().for_each(stdio::print_error);
        Ok(library)
    }

    /// Returns a warning if the faults may break a sound system.
    pub(super) fn unfairness(&self) -> Option<&'static str> {
        let corrupts = self.test.nemesis.contains(&Kind::Corrupt);
        (corrupts && !self.profile().checks_packets).then_some(UNFAIR_WARNING)
    }

    /// Draws the schedule of a new run. `ids`: all nodes.
    pub(super) fn draw(&self, ids: &[NodeId]) -> nemesis::Plan {
        nemesis::draw(self.test.seed, &self.options(ids))
    }

    /// The constraints of the faults. `ids`: all nodes.
    pub(super) fn options(&self, ids: &[NodeId]) -> nemesis::Options {
        nemesis::Options {
            kinds: self.test.nemesis.clone(),
            interval_ms: self.test.nemesis_interval_ms,
            time_limit_ms: self.test.time_limit_ms,
            nodes: ids.to_vec(),
            sees_votes: self.profile().shows_votes && !self.spares_voters(),
            finds_leader: self.profile().finds_leader,
            is_sandboxed: self.clock() == Clock::TimeOfDay,
        }
    }

    /// Returns a sentence for each way in which the faults are weaker than their kinds suggest.
    pub(super) fn caveats(&self) -> Vec<&'static str> {
        let (profile, has) = (self.profile(), |kind| self.test.nemesis.contains(&kind));
        let could_kill_voters = profile.shows_votes && has(Kind::Kill) && has(Kind::Partition);
        let caveats = [
            (
                !profile.finds_leader && self.test.nodes > 1 && !self.test.nemesis.is_empty(),
                "no fault is aimed at the leader: the description has no field `leader`",
            ),
            (
                could_kill_voters && self.spares_voters() && !self.test.is_replay,
                "no follower is killed as it votes: beside disk faults, that needs --nemesis all",
            ),
            (
                self.clock() != profile.clock,
                "the stored clock faults set the time of day, on which this system does not depend",
            ),
        ];
        caveats.into_iter().filter_map(|(applies, caveat)| applies.then_some(caveat)).collect()
    }

    /// Whether [`Fault::KillVoters`] must not be drawn. A seed gives a list of kinds the same schedule
    /// in every release, and lists with disk faults do not contain this fault.
    fn spares_voters(&self) -> bool {
        self.has_disks() && !self.is_lenient
    }

    /// The clock that faults change: that of a stored schedule, or else that of the system.
    pub(super) fn clock(&self) -> Clock {
        let mut stored = self.test.schedule.steps.iter().filter(|_| self.test.is_replay);
        let stored = stored.find_map(|step| match step.fault {
            Fault::Clock { .. } => Some(Clock::Monotonic),
            Fault::Time { .. } => Some(Clock::TimeOfDay),
            _ => None,
        });
        stored.unwrap_or_else(|| self.profile().clock)
    }

    /// Whether a fault may set the rate of a monotonic clock.
    fn sets_rates(&self) -> bool {
        let mut stored = self.test.schedule.steps.iter();
        match self.test.is_replay {
            true => stored.any(|step| matches!(step.fault, Fault::Clock { .. })),
            false => self.test.nemesis.contains(&Kind::Clock) && self.clock() == Clock::Monotonic,
        }
    }

    /// Returns the reason why faults of this kind are impossible; `None` if they are possible.
    /// `has_library`: whether the library that sets clocks is installed.
    fn refusal(&self, kind: Kind, has_library: bool) -> Option<&'static str> {
        Some(match (kind, self.clock()) {
            (Kind::Partition, _) if self.test.nodes < 2 => "needs at least two nodes",
            (Kind::Member, _) if self.test.nodes < 3 => "needs at least three nodes",
            (Kind::Clock, _) if self.sets_rates() && !has_library => {
                "possible only after you install the package faketime, which sets clocks"
            }
            (Kind::Clock, Clock::TimeOfDay) if let Err(why) = crate::sandbox::check_time() => why,
            _ => return self.subject().refusal(kind),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::Arc;

    use clap::ValueEnum;

    use super::*;
    use crate::store::Test;
    use crate::systems::Source;

    const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    fn plan(kinds: &[Kind], is_lenient: bool) -> Plan {
        let test = Test {
            nodes: 3,
            nemesis: kinds.to_vec(),
            nemesis_interval_ms: 1_000,
            time_limit_ms: 300_000,
            ..Test::default()
        };
        Plan { test, is_lenient, store: PathBuf::new(), node_bin: None, starts: Arc::new([]) }
    }

    fn draws(plan: &Plan, is_wanted: fn(Fault) -> bool) -> bool {
        plan.draw(&IDS).steps.iter().any(|step| is_wanted(step.fault))
    }

    #[test]
    fn impossible_faults_are_refused_or_left_out() {
        for (nodes, kind, is_possible) in [
            (1, Kind::Partition, false),
            (2, Kind::Partition, true),
            (2, Kind::Member, false),
            (3, Kind::Member, true),
            (3, Kind::Reset, false),
        ] {
            let nemesis = vec![Kind::Kill, kind];
            let test = Test { nodes, nemesis: nemesis.clone(), ..Test::default() };
            let (store, starts) = (PathBuf::new(), Arc::new([]));
            let mut plan = Plan { test, is_lenient: false, store, node_bin: None, starts };
            let ids: Vec<NodeId> = (1..=nodes).map(NodeId).collect();
            assert_eq!(plan.complete(&ids).is_ok(), is_possible, "{nodes} {kind}");
            plan.is_lenient = true;
            plan.complete(&ids).expect("other faults are left out");
            assert_eq!(plan.test.nemesis == nemesis, is_possible, "{nodes} {kind}");
        }
    }

    #[test]
    fn all_has_disk_faults_where_the_machine_has_disks() {
        for (disks, count) in [(Ok(()), 3), (Err("no namespaces".to_string()), 0)] {
            let mut all = plan(Kind::value_variants(), true);
            all.complete_on(&IDS, &[], || disks).expect("it is lenient");
            assert_eq!(all.test.nemesis.iter().filter(|kind| kind.needs_disk()).count(), count);
            assert!(draws(&all, |fault| fault == Fault::KillVoters));
        }
    }

    #[test]
    fn list_with_disk_faults_spares_voters_and_says_so() {
        let list = plan(&[Kind::Kill, Kind::Partition, Kind::PowerLoss], false);
        assert!(!draws(&list, |fault| fault == Fault::KillVoters));
        assert!(list.caveats()[0].starts_with("no follower is killed"));
    }

    #[test]
    fn unknown_leader_is_mentioned_only_if_a_fault_could_be_aimed_at_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("a.toml");
        std::fs::write(&file, "run = \"true\"\nclient = [\"true\"]").expect("ours");
        let system = Source::read(&file.to_string_lossy(), &[]).expect("a description");
        for (nodes, kinds, count) in [(3, &[Kind::Kill][..], 1), (1, &[Kind::Kill], 0), (3, &[], 0)]
        {
            let mut plan = plan(kinds, false);
            (plan.test.system, plan.test.nodes) = (Some(system.clone()), nodes);
            assert_eq!(plan.caveats().len(), count, "{nodes} {kinds:?}");
        }
    }

    #[test]
    fn system_chooses_the_clock_and_a_replay_keeps_its_own() {
        let mut plan = plan(&[Kind::Clock, Kind::DiskSlow], false);
        assert!(draws(&plan, |fault| matches!(fault, Fault::Clock { .. })));
        assert!(!draws(&plan, |fault| matches!(fault, Fault::Time { .. })));
        plan.test.system = Some(Source::read("etcd", &[]).expect("it is built in"));
        assert!(draws(&plan, |fault| matches!(fault, Fault::Time { .. })));
        assert!(!draws(&plan, |fault| matches!(fault, Fault::Clock { .. })));

        let stored = plan.draw(&IDS);
        (plan.test.system, plan.test.is_replay, plan.test.schedule) = (None, true, stored.clone());
        if cfg!(target_arch = "x86_64") {
            assert_eq!(plan.complete(&IDS).expect("it needs no library"), None);
        }
        assert_eq!(plan.test.schedule, stored);
        assert!(plan.caveats()[0].contains("time of day"));
    }
}
