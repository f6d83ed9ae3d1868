//! Selects the kinds of faults that the system and this machine support.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS, RESTART_ALL};
use quorate_harness::faults::written::LineError;
use quorate_harness::faults::{Clock, Kind, Needs, Options};
use quorate_harness::workloads::Values;

use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::plan::{Machine, Mode, Plan, Selection, with_schedule_name};

/// Why `all` leaves out `corrupt` for a system that relies on the checksums of TCP and UDP.
const UNFAIR: &str =
    "they change bytes that the checksums of TCP and UDP would protect; name corrupt to get them";

const UNFAIR_WARNING: &str = "warning: corrupt faults change bytes and keep the checksums of TCP and UDP valid; a sound \
     system without checksums of its own, and its client, may then be invalid or crash";

/// Removes and returns the kinds that only `all` or the default has requested, and that the run cannot or should not
/// have, each with the reason. Fails if another kind is impossible.
pub(crate) fn omit_impossible_faults(
    plan: &mut Plan,
    mode: &Mode,
    machine: &Machine,
) -> Result<Vec<(Kind, String)>, Error> {
    let mut omitted = Vec::new();
    for kind in plan.faults.kinds.clone() {
        let refusal = refusal(plan, kind, machine);
        let first = plan.faults.schedule.faults().find(|step| step.fault.kind() == kind);
        if let Some(line) = first.and_then(|step| step.line) {
            let lacks_disks = kind.needs == Needs::Disks && !plan.time.is_virtual();
            let Some(why) =
                refusal.or(if lacks_disks { machine.obstacle_to_disks.clone() } else { None })
            else {
                continue;
            };
            let error =
                LineError { line: line.number, message: format!("{kind}: {why}; remove the line") };
            let error = with_schedule_name(error.to_string(), plan.schedule_name.as_deref());
            return Err(Error::WithCode(BAD_ARGUMENTS, error));
        }
        let is_of_durability =
            [RESTART_ALL, POWER_LOSS].contains(&kind) && !plan.target.is_embedded();
        if plan.is_new()
            && plan.faults.selection() == Selection::Default
            && (is_of_durability || is_fatal_kill(plan, kind))
        {
            let why = why_not_by_default(plan, kind, machine);
            if why.is_some() || (kind == RESTART_ALL && plan.target.nodes == 1) {
                omitted.extend(why.map(|why| (kind, why)));
                plan.faults.kinds.retain(|other| *other != kind);
                plan.faults.requests.retain(|request| request.kind != kind);
            }
            continue;
        }
        // If disks were requested by name, the attempt to mount them reports what is missing.
        if !plan.faults.is_all() || !plan.is_new() || plan.faults.named_kinds().contains(&kind) {
            match refusal {
                Some(why) => return Err(Error::Impossible(kind, why)),
                None => continue,
            }
        }

        let mut why = refusal.or_else(|| why_not_in_all(plan, kind, mode));
        if why.is_none() && kind.needs == Needs::Disks {
            why.clone_from(&machine.obstacle_to_disks);
        }
        if let Some(why) = why {
            omitted.push((kind, why));
            plan.faults.kinds.retain(|other| *other != kind);
        }
    }
    Ok(omitted)
}

/// The lines about the kinds that a test leaves out.
pub(crate) fn describe(omitted: Vec<(Kind, String)>, mode: &Mode) -> Vec<String> {
    let line = |kinds: &[Kind], why: &str| {
        format!("leaving out {} faults: {why}", Kind::join(kinds, ", "))
    };
    match mode {
        _ if omitted.is_empty() => Vec::new(),
        Mode::Run => omitted.iter().map(|(kind, why)| line(&[*kind], why)).collect(),
        // The reasons name settings that this command line lacks.
        Mode::Maelstrom(_) => {
            let kinds = Kind::join(&Vec::from_iter(omitted.iter().map(|(kind, _)| *kind)), ", ");
            vec![format!("leaving out faults that a sound node may not survive: {kinds}")]
        }
        Mode::Search(_) => {
            let mut by_reason: BTreeMap<String, Vec<Kind>> = BTreeMap::new();
            for (kind, why) in omitted {
                by_reason.entry(why).or_default().push(kind);
            }
            by_reason.iter().map(|(why, kinds)| line(kinds, why)).collect()
        }
    }
}

/// Returns the reason why the default faults lack a kind that tests durability.
fn why_not_by_default(plan: &Plan, kind: Kind, machine: &Machine) -> Option<String> {
    // A system that must not be killed, or not all at once, may keep its state in memory.
    if refusal(plan, KILL, machine).is_some() || !plan.survives_restart_all() {
        return Some(String::from("the description lists kill or restart-all as `unfair`"));
    }
    let known = plan.known_causes();
    let others = Vec::from_iter(plan.faults.kinds.iter().copied().filter(|other| *other != kind));
    let without = known.documented(&others);
    if known
        .documented(&plan.faults.kinds)
        .iter()
        .any(|entry| !entry.accept && !without.contains(entry))
    {
        return Some(format!(
            "with these settings, the system is documented to fail them; name {kind} to get them"
        ));
    }
    let of_disks = match &machine.obstacle_to_disks {
        _ if kind.needs != Needs::Disks => None,
        Some(_) if machine.lacks_sandbox => {
            Some(String::from("no sandbox here; see `checker doctor`"))
        }
        obstacle => obstacle.clone(),
    };
    refusal(plan, kind, machine).or(of_disks)
}

/// Returns the reason why `all` does not include a kind that is possible.
fn why_not_in_all(plan: &Plan, kind: Kind, mode: &Mode) -> Option<String> {
    let profile = plan.target.profile();
    let is_unclaimed = kind.is_opt_in && !profile.claimed.contains(&kind);
    if kind.needs == Needs::Checksums && !profile.checks_packets {
        Some(UNFAIR.to_string())
    } else if is_unclaimed || profile.spared.contains(&kind) {
        Some(format!("a sound system may not survive them; name {kind} to get them"))
    } else if kind.limits_rate && !matches!(mode, Mode::Search(_)) {
        Some(format!("only a search has them by default; name {kind} to get them"))
    } else {
        None
    }
}

/// Returns the reason why faults of this kind are impossible; `None` if they are possible.
fn refusal(plan: &Plan, kind: Kind, machine: &Machine) -> Option<String> {
    if plan.target.nodes < kind.nodes_min {
        let least = if kind.nodes_min == 2 { "two" } else { "three" };
        return Some(format!("needs at least {least} nodes"));
    }
    if kind.needs == Needs::Clocks && !plan.time.is_virtual() {
        if plan.sets_rates() && machine.lacks_clock_library {
            let why = "possible only after you install the package faketime, which sets clocks";
            return Some(why.to_string());
        }
        if plan.clock() == Clock::TimeOfDay
            && let Some(why) = &machine.obstacle_to_time_of_day
        {
            return Some(why.to_string());
        }
    }
    if is_fatal_kill(plan, kind) && plan.is_new() {
        return Some(String::from(
            "with one node they restart all nodes, which the field `unfair` excludes",
        ));
    }
    let of_system = plan.subject().refusal(kind, plan.load.workload, plan.target.nodes);
    of_system.or_else(|| machine.obstacles_to_faults.get(&kind).cloned())
}

/// The kill of a single node is a restart of all.
fn is_fatal_kill(plan: &Plan, kind: Kind) -> bool {
    kind == KILL
        && plan.target.nodes == 1
        && plan.load.workload.has_clients()
        && !plan.survives_restart_all()
}

impl Plan {
    /// Returns a warning if the faults may break a sound system.
    pub(crate) fn unfairness(&self) -> Option<&'static str> {
        let corrupts = self.faults.kinds.iter().any(|kind| kind.needs == Needs::Checksums);
        (corrupts && !self.target.profile().checks_packets).then_some(UNFAIR_WARNING)
    }

    /// The constraints of the faults. `ids`: all nodes.
    pub(crate) fn options(&self, ids: &[NodeId]) -> Options {
        Options {
            kinds: self.faults.kinds.clone(),
            interval_ms: self.faults.interval_ms,
            time_limit_ms: self.load.time_limit_ms,
            nodes: ids.to_vec(),
            sees_votes: self.target.profile().shows_votes,
            finds_leader: self.target.profile().finds_leader,
            clock: self.clock(),
        }
    }

    /// Returns a sentence for each way in which the faults are weaker than their kinds suggest.
    pub(crate) fn caveats(&self) -> Vec<&'static str> {
        let Plan { target, load, faults, .. } = self;
        let profile = target.profile();
        let mut caveats = Vec::new();

        let is_embedded = target.description().is_some_and(|system| system.is_embedded());
        let has_small_values = load.background_bytes_max.is_none() && load.value_bytes.is_none();
        if is_embedded && profile.value_bytes_max > 0 && has_small_values {
            caveats.push(
                "no large value is written: beside --rate, --keys or --schedule, that needs --value-size",
            );
        }

        let limits_rate = faults.kinds.iter().any(|kind| kind.limits_rate);
        let allows_padding = load.workload.values != Values::Fixed;
        if limits_rate && allows_padding && has_small_values && faults.search().is_none() {
            caveats.push("no large value meets the limited links; give --value-size 1..64k");
        }

        let could_aim = target.nodes > 1 && !faults.is_written() && !faults.kinds.is_empty();
        if could_aim && !profile.finds_leader && !load.workload.is_of_maelstrom() {
            caveats.push(if target.is_running() {
                "no fault is aimed at the leader: the file of --faults has no field `leader`"
            } else {
                "no fault is aimed at the leader: the description has no field `leader`"
            });
        }

        if self.running_subject().is_some_and(|running| running.needs_port_variable()) {
            caveats.push("the client program must take its port from the variable NODE_PORT");
        }

        if self.clock() == Clock::TimeOfDay && profile.clock == Clock::Monotonic {
            caveats.push(
                "the stored clock faults set the time of day, on which this system does not depend",
            );
        }
        caveats
    }

    /// The clock that faults change: that of a stored schedule, or else that of the system.
    pub(crate) fn clock(&self) -> Clock {
        let stored = self.faults.schedule.steps.iter().find_map(|step| step.fault.clock());
        if !self.is_new()
            && let Some(clock) = stored
        {
            clock
        } else if self.time.determinism().is_some_and(|mode| mode.sets_monotonic_clock) {
            Clock::Monotonic
        } else {
            self.target.profile().clock
        }
    }

    /// Whether a fault may need libfaketime, to set the rate of a monotonic clock.
    pub(crate) fn sets_rates(&self) -> bool {
        if self.time.is_virtual() {
            return false;
        }
        if !self.is_new() {
            let mut steps = self.faults.schedule.steps.iter();
            return steps.any(|step| step.fault.clock() == Some(Clock::Monotonic));
        }
        self.faults.kinds.iter().any(|kind| kind.needs == Needs::Clocks)
            && self.clock() == Clock::Monotonic
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::draw;
    use quorate_harness::faults::kinds::{ALL, bandwidth, clock, disk, links, member, own};
    use quorate_systems::described::Source;
    use serde_json::json;

    use quorate_harness::faults::kinds::partition::PARTITION;

    use super::*;
    use crate::commands::line::tests::campaign_of;

    const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    fn of(kinds: &[Kind], is_all: bool) -> Plan {
        let stored = json!({
            "nodes": 3, "nemesis_interval_ms": 1_000, "time_limit_ms": 300_000, "is_all": is_all,
        });
        let mut plan = Plan::default().with(stored);
        plan.faults.kinds = kinds.to_vec();
        plan
    }

    fn draws(plan: &Plan, text: &str) -> bool {
        let steps = draw(plan.seed, &plan.options(&IDS)).steps;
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
            let mut plan = of(&nemesis, false).with(json!({ "nodes": nodes }));
            let omit =
                |plan: &mut Plan| omit_impossible_faults(plan, &Mode::Run, &Machine::default());
            assert_eq!(omit(&mut plan).is_ok(), is_possible, "{nodes} {kind}");
            plan = plan.with(json!({ "is_all": true }));
            omit(&mut plan).expect("other faults are left out");
            assert_eq!(plan.faults.kinds == nemesis, is_possible, "{nodes} {kind}");
        }
    }

    #[test]
    fn all_has_disk_faults_where_the_machine_has_disks() {
        for (disks, count) in [(Ok(()), 4), (Err("no namespaces".to_string()), 0)] {
            let mut all = of(ALL, true);
            let machine = Machine { obstacle_to_disks: disks.err(), ..Machine::default() };
            omit_impossible_faults(&mut all, &Mode::Run, &machine).expect("it is lenient");
            let of_disks = all.faults.kinds.iter().filter(|kind| kind.needs == Needs::Disks);
            assert_eq!(of_disks.count(), count);
            assert!(draws(&all, "voters"));
        }
    }

    #[test]
    fn default_faults_test_durability_where_the_system_and_the_machine_allow_it() {
        for (options, obstacle, expected, reason) in [
            ("", None, "kill,pause,partition,restart-all,power-loss", ""),
            ("--nodes 1", None, "kill,pause,power-loss", ""),
            ("", Some("no FUSE"), "kill,pause,partition,restart-all", "power-loss faults: no FUSE"),
            (
                "../scripts/calibration/quorum.toml",
                None,
                "kill,pause,partition,restart-all",
                "`unfair`",
            ),
        ] {
            let test = campaign_of("run", options).expect(options).test;
            let machine =
                Machine { obstacle_to_disks: obstacle.map(String::from), ..Machine::default() };
            let planned = crate::plan::plan(&test, &machine, 1).expect(options);
            let mut kinds = Vec::from_iter(planned.plan.faults.kinds.iter().map(Kind::to_string));
            let mut expected = Vec::from_iter(expected.split(','));
            kinds.sort();
            expected.sort_unstable();
            assert_eq!(kinds, expected);
            assert!(planned.remarks.join("\n").contains(reason), "{:?}", planned.remarks);
        }
    }

    #[test]
    fn only_node_is_never_killed_if_a_restart_of_all_is_unfair() {
        let text = "run = 'true'\nclient = ['true']\nunfair = 'restart-all'";
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("a.toml");
        std::fs::write(&file, text).expect("ours");
        let kills = |options: &str| {
            let test = campaign_of("run", &format!("{} {options}", file.display())).ok()?.test;
            let planned = crate::plan::plan(&test, &Machine::default(), 1).ok()?;
            Some(planned.plan.faults.kinds.contains(&KILL))
        };
        assert_eq!(kills("--nodes 1"), Some(false));
        assert_eq!(kills("--nodes 1 --nemesis all"), Some(false));
        assert_eq!(kills("--nodes 1 --nemesis kill"), None);
        assert_eq!(kills("--nodes 3 --nemesis kill"), Some(true));
    }

    #[test]
    fn limited_links_without_large_values_are_mentioned() {
        let mut plan = of(&[bandwidth::BANDWIDTH], false);
        assert!(plan.caveats()[0].starts_with("no large value meets"));
        plan.load.value_bytes = Some(1..=64_000);
        assert!(plan.caveats().is_empty());
    }

    #[test]
    fn stored_fault_of_a_description_stays_one_although_a_kind_has_its_name() {
        let own = own::kind("bandwidth").expect("release 0.4 allows it");
        for kind in [own, bandwidth::BANDWIDTH] {
            let mut plan = of(&[kind], false);
            plan.faults.requests = vec![kind.into()];
            plan.faults.schedule = draw(1, &plan.options(&IDS));
            let read = Plan::from_json(plan.json()).expect("it was just written");
            assert_eq!(read.faults.kinds[0].needs, kind.needs);
            assert_eq!(read.faults.requests[0].kind.needs, kind.needs);
        }
    }

    #[test]
    fn unknown_leader_is_mentioned_only_if_a_fault_could_be_aimed_at_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("a.toml");
        std::fs::write(&file, "run = \"true\"\nclient = [\"true\"]").expect("ours");
        let system = Source::read(&file.to_string_lossy(), &[]).expect("a description");
        for (nodes, kinds, count) in [(3, &[KILL][..], 1), (1, &[KILL], 0), (3, &[], 0)] {
            let mut plan = of(kinds, false).with_system(Some(system.clone()));
            plan.target.nodes = nodes;
            assert_eq!(plan.caveats().len(), count, "{nodes} {kinds:?}");
        }
    }

    #[test]
    fn system_chooses_the_clock_and_a_replay_keeps_its_own() {
        let mut plan = of(&[clock::CLOCK, disk::SLOW], false);
        assert!(draws(&plan, " %"));
        assert!(!draws(&plan, "time of day"));
        plan = plan.with_system(Some(Source::read("etcd", &[]).expect("it is built in")));
        assert!(draws(&plan, "time of day"));
        assert!(!draws(&plan, " %"));

        let stored = draw(0, &plan.options(&IDS));
        plan = plan.with_system(None);
        plan.purpose = crate::plan::Purpose::Replay;
        plan.faults.schedule = stored.clone();
        let machine = Machine { lacks_clock_library: true, ..Machine::default() };
        omit_impossible_faults(&mut plan, &Mode::Run, &machine).expect("it needs no library");
        let plan = crate::plan::complete(plan, &[], &machine);
        assert_eq!(plan.faults.schedule, stored);
        assert!(plan.caveats()[0].contains("time of day"));
    }
}
