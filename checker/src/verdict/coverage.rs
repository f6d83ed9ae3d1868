//! What the faults and operations of a load must cover to prove anything, and what they still lack.
//! The load continues until nothing is lacking; what is lacking at its end makes the run vacuous.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use quorate_terminal::counted;

use crate::faults::kinds::{links, partition::PARTITION};
use crate::faults::{Fault, FaultRequest, Idle, Kind};
use crate::load::{FaultRecord, Tally};

/// Minimum number of successful operations of each kind, in the whole run and during each kind of
/// fault.
const OK_MIN: u64 = 5;

/// Time with a quorum during a kind of fault from which on [`OK_MIN`] applies to any kind: enough for
/// some elections and the operations.
const QUORUM_NS_MIN: u64 = 1_000_000_000;

/// After this many faults without an effect, `all` repeats none of a kind that may be [`Idle::Unused`].
/// If no fault of that kind had an effect, it is left out.
const IDLE_MAX: usize = 3;

/// The kinds that affect only messages.
const OF_LINKS: [Kind; 5] =
    [PARTITION, links::LOSS, links::DELAY, links::DUPLICATE, links::REORDER];

/// What a load must cover.
pub(crate) struct Demands {
    /// The requested faults, and for each, whether a sound system can serve clients during it.
    pub requests: Vec<(FaultRequest, bool)>,
    /// Whether any kind of fault was requested, even if the schedule has none.
    pub wants_faults: bool,
    /// Whether one success of each function is enough, whatever the faults have done.
    pub needs_only_successes: bool,
    /// Whether sound nodes may never send a message to each other.
    pub may_need_no_peers: bool,
    /// The functions of the load.
    pub functions: Vec<&'static str>,
    /// How long the system may take to replace a leader.
    pub failover: Duration,
    /// Whether faults can be aimed at the leader.
    pub finds_leader: bool,
    /// The kinds that only `all` has requested.
    pub unnamed: Vec<Kind>,
}

/// What has happened in a load so far.
pub(crate) struct Evidence {
    /// Successful operations.
    pub ok: Tally,
    /// Whether no node has sent anything to another.
    pub are_links_unused: bool,
    /// The faults, in the order of their starts.
    pub faults: Vec<Injected>,
}

/// A fault that has started.
#[derive(Clone)]
pub(crate) struct Injected {
    pub fault: Fault,
    pub record: FaultRecord,
    /// Whether it was aimed at the leader, and there was one.
    pub found_leader: bool,
    /// Successful operations until its start.
    pub ok_at_start: Tally,
    /// Successful operations until it was healed; `None` if it was not.
    pub ok_at_end: Option<Tally>,
}

/// Something that a load lacks.
#[derive(Debug)]
pub(crate) struct Gap {
    pub reason: String,
    pub remedy: Remedy,
}

/// What a load must do to close a [`Gap`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Remedy {
    /// Continue without faults.
    Wait,
    /// Inject a fault for this request.
    Inject(FaultRequest),
    /// Inject a fault for this request that leaves a quorum, and time for operations.
    Outlast(FaultRequest),
    /// Inject this fault again.
    Repeat(Fault),
    /// Only another run helps.
    None,
}

/// The operations that succeeded, and the time with a quorum, while faults of one kind were active.
#[derive(Default)]
pub(crate) struct Meanwhile {
    /// Number of successful operations.
    pub ok: Tally,
    /// Time during which each group had a quorum.
    pub quorum_ns: u64,
}

impl Demands {
    /// Returns what the load lacks; empty if it proves enough.
    pub fn gaps(&self, evidence: &Evidence) -> Vec<Gap> {
        let mut gaps = Vec::new();
        let shortage = self.shortage(&evidence.ok);
        gaps.extend(shortage.clone().map(|reason| Gap { reason, remedy: Remedy::Wait }));
        if self.needs_only_successes {
            return gaps;
        }
        if self.wants_faults && self.requests.is_empty() {
            let reason = String::from("no fault was injected: the schedule is empty");
            gaps.push(Gap { reason, remedy: Remedy::None });
        }
        let left_out = self.left_out(evidence);
        let is_demanded = |kind: Kind| left_out.iter().all(|(other, _)| *other != kind);
        let idle = self.idle(evidence).into_iter();
        let idle: Vec<&Injected> = idle.filter(|idle| is_demanded(idle.fault.kind())).collect();
        for &(request, allows_operations) in &self.requests {
            let is_idle = idle.iter().any(|idle| request.is_met_by(&idle.fault));
            let mut met = evidence.faults.iter().filter(|one| request.is_met_by(&one.fault));
            let has_effect = met.any(|one| one.record.affected > 0);
            if !is_demanded(request.kind) || (is_idle && !has_effect) {
                continue;
            }
            // If too few operations succeed at all, that explains every other shortage.
            let gap = self.unmet(request, evidence).or_else(|| {
                shortage.is_none().then(|| self.unserved(request, allows_operations, evidence))?
            });
            gaps.extend(gap);
        }
        gaps.extend(idle.into_iter().map(|idle| Gap {
            reason: format!("a fault had no effect: {}", idle.record.what),
            remedy: Remedy::Repeat(idle.fault.repetition()),
        }));
        gaps.extend(self.missed_leader(evidence).filter(|_| gaps.is_empty()));
        gaps
    }

    /// Returns the kinds that are left out because they do not affect the system, with the reasons.
    pub fn left_out(&self, evidence: &Evidence) -> Vec<(Kind, &'static str)> {
        let reason = |kind: &Kind| {
            let Idle::Unused(why) = kind.idle else { return None };
            let mut faults = evidence.faults.iter().filter(|one| one.fault.kind() == *kind);
            let is_unused =
                faults.clone().count() >= IDLE_MAX && faults.all(|one| one.record.affected == 0);
            is_unused.then_some((*kind, why))
        };
        let mut left_out = Vec::from_iter(self.unnamed.iter().filter_map(reason));
        if self.may_need_no_peers && evidence.are_links_unused {
            let of_links = evidence
                .faults
                .iter()
                .map(|one| one.fault.kind())
                .filter(|kind| OF_LINKS.contains(kind));
            let why = "no node has sent a message to another node, so they have no effect";
            left_out.extend(BTreeSet::from_iter(of_links).into_iter().map(|kind| (kind, why)));
        }
        left_out
    }

    /// Names a function that did not succeed between two counts.
    pub fn absent(&self, from: &Tally, to: &Tally) -> Option<&'static str> {
        self.functions.iter().copied().find(|name| to.of(name) == from.of(name))
    }

    /// Names a function that has succeeded too seldom.
    fn shortage(&self, ok: &Tally) -> Option<String> {
        let least = if self.needs_only_successes { 1 } else { OK_MIN };
        let missing = self.functions.iter().find(|name| ok.of(name) < least)?;
        Some(format!("only {} succeeded", counted(ok.of(missing), &format!("{missing} operation"))))
    }

    /// Returns a gap if no fault of `request` has happened.
    fn unmet(&self, request: FaultRequest, evidence: &Evidence) -> Option<Gap> {
        let reason = || format!("no {request} fault was injected");
        let is_unmet = effective(request, evidence).next().is_none();
        is_unmet.then(|| Gap { reason: reason(), remedy: Remedy::Inject(request) })
    }

    /// Returns a gap unless operations of each kind succeeded before and after one fault of `request`,
    /// and enough of them during all faults of its kind.
    fn unserved(&self, request: FaultRequest, allows: bool, evidence: &Evidence) -> Option<Gap> {
        let before = |one: &&Injected| self.absent(&Tally::default(), &one.ok_at_start);
        let Some(first) = effective(request, evidence).find(|one| before(one).is_none()) else {
            let absent = before(&effective(request, evidence).last()?)?;
            let reason = format!("no {absent} operation succeeded before the {request} faults");
            return Some(Gap { reason, remedy: Remedy::Inject(request) });
        };
        if let Some(absent) =
            self.absent(first.ok_at_end.as_ref().unwrap_or(&evidence.ok), &evidence.ok)
        {
            let reason = format!("no {absent} operation succeeded after the {request} faults");
            return Some(Gap { reason, remedy: Remedy::Wait });
        }
        let records = evidence.faults.iter().map(|one| &one.record);
        let during = &meanwhile(records, self.failover)[&request.kind];
        let shortage = self.shortage(&during.ok)?;
        // Of several requests of one kind, those that leave a quorum are responsible.
        let is_allowed =
            |(other, allows): &(FaultRequest, bool)| other.kind == request.kind && *allows;
        let had_time = during.quorum_ns >= QUORUM_NS_MIN && !self.requests.iter().any(is_allowed);
        let reason = format!("{shortage} during {} faults", request.kind);
        (allows || had_time).then_some(Gap { reason, remedy: Remedy::Outlast(request) })
    }

    /// Returns the faults without an effect, except those that were made up for. Of equal faults, only
    /// the last one is returned.
    fn idle<'a>(&self, evidence: &'a Evidence) -> Vec<&'a Injected> {
        let faults = &evidence.faults;
        let is_excused = |at: usize| {
            let fault = &faults[at].fault;
            let of_kind = || faults.iter().filter(|one| one.fault.kind() == fault.kind());
            let may_be_idle = match fault.kind().idle {
                Idle::Skipped | Idle::Lossless => true,
                Idle::Unused(_) if self.unnamed.contains(&fault.kind()) => {
                    of_kind().filter(|one| one.record.affected == 0).count() >= IDLE_MAX
                }
                _ => false,
            };
            let repetition = fault.repetition();
            (may_be_idle && of_kind().any(|one| one.record.affected > 0))
                || faults[at + 1..].iter().any(|later| later.fault.repetition() == repetition)
        };
        let idle = (0..faults.len()).filter(|at| faults[*at].record.affected == 0);
        idle.filter(|at| !is_excused(*at)).map(|at| &faults[at]).collect()
    }

    /// Returns a gap if faults were aimed at the leader, but none affected it. A slow machine may have
    /// had no leader at that time, and a change of members is skipped during another one.
    fn missed_leader(&self, evidence: &Evidence) -> Option<Gap> {
        let hit = |one: &Injected| {
            one.found_leader && (one.record.affected > 0 || one.fault.kind().idle == Idle::Lossless)
        };
        let aimed = evidence.faults.iter().rfind(|one| one.fault.wants_leader())?;
        let reason = String::from("no fault affected a leader, although some were aimed at it");
        let is_missed = self.finds_leader && !evidence.faults.iter().any(hit);
        is_missed.then_some(Gap { reason, remedy: Remedy::Repeat(aimed.fault.repetition()) })
    }
}

/// The faults that met `request` and had an effect.
fn effective(request: FaultRequest, evidence: &Evidence) -> impl Iterator<Item = &Injected> {
    evidence.faults.iter().filter(move |one| {
        let is_aimed = one.found_leader || !request.names_leader();
        request.is_met_by(&one.fault) && is_aimed && one.record.affected > 0
    })
}

/// Returns the sums over all faults of each kind. `failover`: how long the system may take to
/// replace a leader. For each fault, this time does not count as time with a quorum.
pub(crate) fn meanwhile<'a>(
    faults: impl IntoIterator<Item = &'a FaultRecord>,
    failover: Duration,
) -> BTreeMap<Kind, Meanwhile> {
    let mut all: BTreeMap<Kind, Meanwhile> = BTreeMap::new();
    for fault in faults {
        let sum = all.entry(fault.kind).or_default();
        // Until there is a new leader, a quorum does not help.
        sum.quorum_ns += fault.quorum_ns.saturating_sub(failover.as_nanos() as u64);
        sum.ok.add(fault.ok.iter());
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::{disk, kill};

    /// The numbers of reads, writes and compare-and-sets.
    fn tally(counts: [u64; 3]) -> Tally {
        let mut tally = Tally::default();
        tally.add(["read", "write", "cas"].into_iter().zip(counts));
        tally
    }

    fn fault(variant: &str, aim: &str) -> Fault {
        serde_json::from_value(serde_json::json!({ variant: aim })).expect("a fault")
    }

    /// A fault with an effect, and with operations before, during and after it.
    fn good(fault: Fault) -> Injected {
        let mut record = FaultRecord::new(fault.kind(), fault.to_string(), 0);
        (record.quorum_ns, record.affected, record.ok) = (QUORUM_NS_MIN, 1, tally([9; 3]));
        let (found_leader, ok_at_end) = (fault.wants_leader(), Some(tally([10; 3])));
        Injected { fault, record, found_leader, ok_at_start: tally([1; 3]), ok_at_end }
    }

    fn changed(fault: Fault, change: impl FnOnce(&mut Injected)) -> Injected {
        let mut injected = good(fault);
        change(&mut injected);
        injected
    }

    fn idle(fault: Fault) -> Injected {
        changed(fault, |one| one.record.affected = 0)
    }

    fn request(text: &str) -> FaultRequest {
        text.parse().expect(text)
    }

    fn demands(requests: &str) -> Demands {
        let requests = requests.split(',').map(request);
        Demands {
            requests: requests.map(|request| (request, request.kind != kill::POWER_LOSS)).collect(),
            wants_faults: true,
            needs_only_successes: false,
            may_need_no_peers: false,
            functions: vec!["read", "write", "cas"],
            failover: Duration::ZERO,
            finds_leader: true,
            unnamed: Vec::new(),
        }
    }

    fn gaps(demands: &Demands, faults: &[Injected]) -> Vec<(String, Remedy)> {
        let gaps = demands.gaps(&Evidence {
            ok: tally([20; 3]),
            faults: faults.to_vec(),
            are_links_unused: false,
        });
        gaps.into_iter().map(|gap| (gap.reason, gap.remedy)).collect()
    }

    #[track_caller]
    fn assert_gap(requests: &str, faults: &[Injected], reason: &str, remedy: Remedy) {
        assert_eq!(gaps(&demands(requests), faults), [(reason.to_string(), remedy)]);
    }

    #[test]
    fn every_requested_kind_and_aim_must_happen() {
        assert_eq!(
            gaps(
                &demands("kill,pause:one"),
                &[good(fault("kill", "leader")), good(fault("pause", "one"))]
            ),
            []
        );
        let inject = |text| Remedy::Inject(request(text));
        assert_gap(
            "kill,pause",
            &[good(fault("pause", "one"))],
            "no kill fault was injected",
            inject("kill"),
        );
        let reason = "no power-loss:all fault was injected";
        assert_gap(
            "power-loss:all",
            &[good(fault("power-loss", "one"))],
            reason,
            inject("power-loss:all"),
        );
        let blind = changed(fault("kill", "leader"), |one| one.found_leader = false);
        assert_gap(
            "kill:leader",
            &[blind],
            "no kill:leader fault was injected",
            inject("kill:leader"),
        );
        let empty = Demands { requests: Vec::new(), ..demands("kill") };
        assert_eq!(gaps(&empty, &[])[0].1, Remedy::None);
    }

    #[test]
    fn operations_must_succeed_before_during_and_after_a_fault() {
        let early = changed(fault("kill", "one"), |one| one.ok_at_start = tally([1, 1, 0]));
        let reason = "no cas operation succeeded before the kill faults";
        assert_gap("kill", &[early], reason, Remedy::Inject(request("kill")));
        let late = changed(fault("kill", "one"), |one| one.ok_at_end = Some(tally([10, 20, 10])));
        assert_gap(
            "kill",
            &[late],
            "no write operation succeeded after the kill faults",
            Remedy::Wait,
        );
        let stalls =
            |one: &mut Injected| (one.record.ok, one.record.quorum_ns) = (tally([9, 1, 9]), 0);
        let ring = changed(fault("partition", "majorities-ring"), stalls);
        let reason = "only 1 write operation succeeded during partition faults";
        assert_gap("partition", &[ring], reason, Remedy::Outlast(request("partition")));
        assert_eq!(
            gaps(&demands("power-loss"), &[changed(fault("power-loss", "all"), stalls)]),
            []
        );
        let with_quorum =
            changed(fault("power-loss", "one"), |one| one.record.ok = tally([9, 0, 9]));
        let reason = "only 0 write operations succeeded during power-loss faults";
        assert_gap("power-loss", &[with_quorum], reason, Remedy::Outlast(request("power-loss")));
    }

    #[test]
    fn shortage_of_the_whole_run_explains_the_others() {
        let faults = vec![changed(fault("kill", "one"), |one| one.record.ok = Tally::default())];
        let gaps = demands("kill").gaps(&Evidence {
            ok: tally([20, 20, 4]),
            faults,
            are_links_unused: false,
        });
        let reasons: Vec<&str> = gaps.iter().map(|gap| gap.reason.as_str()).collect();
        assert_eq!(reasons, ["only 4 cas operations succeeded"]);
    }

    #[test]
    fn fault_without_effect_must_be_repeated_with_one() {
        let (reason, repeat) =
            ("a fault had no effect: kill one", Remedy::Repeat(fault("kill", "one")));
        assert_gap(
            "kill",
            &[good(fault("kill", "leader")), idle(fault("kill", "one"))],
            reason,
            repeat.clone(),
        );
        assert_gap(
            "kill",
            &[idle(fault("kill", "one")), idle(fault("kill", "one"))],
            reason,
            repeat,
        );
        assert_eq!(
            gaps(&demands("kill"), &[idle(fault("kill", "one")), good(fault("kill", "one"))]),
            []
        );
        assert_eq!(
            gaps(
                &demands("power-loss"),
                &[good(fault("power-loss", "all")), idle(fault("power-loss", "one"))]
            ),
            []
        );
        assert_eq!(gaps(&demands("power-loss"), &[idle(fault("power-loss", "one"))]).len(), 1);
    }

    #[test]
    fn leader_is_hit_only_by_a_fault_that_has_an_effect() {
        let reason = "no fault affected a leader, although some were aimed at it";
        let skipped = [good(fault("replace", "one")), idle(fault("replace", "leader"))];
        assert_gap("member", &skipped, reason, Remedy::Repeat(fault("replace", "leader")));
        assert_eq!(
            gaps(
                &demands("power-loss"),
                &[good(fault("power-loss", "one")), idle(fault("power-loss", "leader"))]
            ),
            []
        );
    }

    #[test]
    fn only_all_leaves_out_slow_disks_that_no_node_syncs() {
        let slow = serde_json::from_str(r#"{"disk":{"fault":"slow","target":"all"}}"#);
        let slow = vec![idle(slow.expect("a fault")); IDLE_MAX];
        let all = Demands { unnamed: vec![disk::SLOW], ..demands("disk-slow") };
        assert_eq!(gaps(&all, &slow), []);
        assert_eq!(gaps(&all, &slow[1..]).len(), 1);
        assert_eq!(gaps(&demands("disk-slow"), &slow).len(), 1);
    }

    #[test]
    fn all_is_content_with_a_full_disk_that_nodes_seldom_meet() {
        let full = |target| {
            let fault = serde_json::json!({"disk": {"fault": "full", "target": target}});
            serde_json::from_value(fault).expect("a fault")
        };
        let faults = [vec![good(full("leader"))], vec![idle(full("all")); IDLE_MAX]].concat();
        let all = Demands { unnamed: vec![disk::FULL], ..demands("disk-full") };
        assert_eq!(gaps(&all, &faults), []);
        assert_eq!(gaps(&all, &faults[..IDLE_MAX]).len(), 1);
        assert_eq!(gaps(&demands("disk-full"), &faults).len(), 1);
    }

    #[test]
    fn rare_reset_is_repeated_as_a_frequent_one() {
        let reset = |reset: u16| -> Fault {
            let links =
                serde_json::json!({"kind": "reset", "target": "all", "weather": {"reset": reset}});
            serde_json::from_value(serde_json::json!({"weather": links})).expect("a fault")
        };
        let remedies = |faults: &[Injected]| {
            Vec::from_iter(gaps(&demands("reset"), faults).into_iter().map(|(_, remedy)| remedy))
        };
        let frequent = reset(2).repetition();
        assert_eq!(serde_json::json!(frequent)["weather"]["weather"]["reset"], 50);
        let repeat = [Remedy::Repeat(frequent.clone())];
        assert_eq!(remedies(&[idle(reset(2))]), repeat);
        assert_eq!(remedies(&[idle(reset(2)), idle(frequent.clone())]), repeat);
        assert_eq!(remedies(&[idle(reset(2)), good(frequent)]), []);
    }
}
