//! Records the events of the nemesis in the history.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_client::wire::NodeId;

use super::narrator::Narrator;

use crate::faults::{Blocked, Event, EventKind, Fault, Idle, Roles, Schedule, Script, Step};
use crate::load::{Recorder, Tally};
use crate::proxy::{Link, Triggered};
use crate::verdict::record::InjectedFault;

const NS_PER_MS: u64 = 1_000_000;

/// A power loss that undoes nothing reports no effect, but has killed its nodes after this time.
const POWER_LOSS_NS: u64 = 300 * NS_PER_MS;

/// The faults of a run so far.
pub(super) struct Faults {
    /// The members of each replication group.
    groups: Vec<Vec<NodeId>>,
    /// Whether a quorum is a majority, and not all members.
    survives_minority: bool,
    pub roles: Roles,
    /// Whether the faults are commands for a running cluster. Such a command may take seconds to reach
    /// its node, and successes in that time say nothing about the fault.
    pub has_remote_commands: bool,
    /// The number that the recorder gave to each fault, by step of the schedule.
    numbers: BTreeMap<usize, usize>,
    /// The nodes and links that each active fault blocks, by step of the schedule.
    active: BTreeMap<usize, Blocked>,
    /// The faults by their numbers.
    started: BTreeMap<usize, StartedFault>,
    /// See [`LoadRecord::steps`](crate::verdict::record::LoadRecord::steps).
    pub steps: Vec<Step>,
    /// See [`Faults::take_outage`].
    has_outage: bool,
    pub narrator: Option<Arc<Narrator>>,
}

/// The part of an [`InjectedFault`] that the recorder does not have.
struct StartedFault {
    fault: Fault,
    minority: Vec<u16>,
    found_leader: bool,
    has_missed: bool,
    /// The fault with its nodes, for the narration.
    words: String,
    ok_at_start: Tally,
    ok_at_end: Option<Tally>,
    write_due_ns: u64,
    held_until_ns: u64,
}

impl Faults {
    /// Creates the record of a run without faults so far. `groups`: the members of each replication
    /// group. `survives_minority`: whether a majority of them suffices for writes.
    pub fn new(groups: Vec<Vec<NodeId>>, survives_minority: bool) -> Faults {
        Faults {
            groups,
            survives_minority,
            roles: Roles::default(),
            has_remote_commands: false,
            numbers: BTreeMap::new(),
            active: BTreeMap::new(),
            started: BTreeMap::new(),
            steps: Vec::new(),
            has_outage: false,
            narrator: None,
        }
    }

    /// The faults so far. `recorder`: the one that received the events.
    pub fn injected(&self, recorder: &Recorder) -> Vec<InjectedFault> {
        let mut injected = Vec::new();
        for (number, mut record) in recorder.fault_records().into_iter().enumerate() {
            let Some(started) = self.started.get(&number) else { continue };
            record.affected_unit = started.fault.affected_units().join(" and ");
            injected.push(InjectedFault {
                fault: started.fault.clone(),
                minority: started.minority.clone(),
                found_leader: started.found_leader,
                has_missed: started.has_missed,
                ok_at_start: started.ok_at_start.clone(),
                ok_during: record.ok.clone(),
                ok_at_end: started.ok_at_end.clone(),
                writes: recorder.writes_during(number),
                write_due_ns: started.write_due_ns,
                held_until_ns: started.held_until_ns,
                record,
            });
        }
        injected
    }

    /// Whether a fault has blocked a node or a link since the last call.
    pub fn take_outage(&mut self) -> bool {
        std::mem::take(&mut self.has_outage)
    }

    /// Records an event of `schedule` in the history that `to` writes.
    pub fn record(&mut self, event: Event, schedule: &Schedule, script: &Script, to: &Recorder) {
        let Event { step, kind, .. } = event;
        let fault = &schedule.steps[step].fault;
        let had_majority = self.has_majority(schedule);
        match kind {
            EventKind::Started { nodes, links, leader } => {
                let has_missed = nodes.is_empty();
                let targets = if !has_missed {
                    super::cuts::targets(fault, &nodes, &links)
                } else if fault.wants_leader() && leader.is_none() {
                    String::from("no node leads")
                } else {
                    String::from("no node is left to hit")
                };
                let minority =
                    Vec::from_iter(fault.blocked_minority(&nodes).iter().map(|node| node.0));
                let mut text = format!("{fault}: {targets}");
                if !fault.names_role() && !fault.isolates() {
                    text += &self.roles.suffix(&minority);
                }
                let aim = fault.aim().map(|aim| aim.to_string().replace('|', "cut off from"));
                let words = if aim == Some(targets) { fault.to_string() } else { text.clone() };
                if let Some(leader) = leader {
                    text = format!("{text}, n{} leads", leader.0);
                }
                let mut struck = schedule.steps[step].clone();
                struck.order.retain(|node| !nodes.contains(node));
                struck.order.splice(..0, nodes.iter().copied());
                self.steps.push(struck);

                let is_down = |node| {
                    self.active.iter().any(|(other, blocked)| {
                        schedule.steps[*other].fault.kind().restart.is_some()
                            && blocked.nodes.contains(node)
                    })
                };
                let are_down = nodes.iter().all(is_down);
                let blocked = fault.blocks(nodes, links);
                self.has_outage |= !blocked.nodes.is_empty() || !blocked.links.is_empty();
                self.active.insert(step, blocked);
                let has_quorum = self.has_quorum();
                let number = to.start_fault(fault.kind(), text, has_quorum);
                self.numbers.insert(step, number);

                let now_ns = to.now_ns();
                if let Some(narrator) = &self.narrator {
                    if let Some(leader) = leader
                        && fault.wants_leader()
                    {
                        narrator.add_leader_of_step(now_ns, leader);
                    }
                    let remark = if has_missed {
                        "; the step has no effect"
                    } else if are_down {
                        "; it hits only nodes that are down"
                    } else {
                        self.remark_on_majority(had_majority, schedule)
                    };
                    narrator.add_step(now_ns, format!("{words}{remark}"));
                }
                if fault.kind().idle == Idle::Lossless {
                    to.fault_took_effect(number, now_ns + POWER_LOSS_NS);
                }
                self.started.insert(
                    number,
                    StartedFault {
                        fault: fault.clone(),
                        found_leader: leader.is_some(),
                        has_missed,
                        words,
                        ok_at_start: to.totals().ok,
                        ok_at_end: None,
                        minority,
                        write_due_ns: now_ns + script.long_ms(fault) * NS_PER_MS,
                        held_until_ns: now_ns.saturating_add(
                            schedule.steps[step].holds_ms().saturating_mul(NS_PER_MS),
                        ),
                    },
                );
            }
            EventKind::TookEffect => {
                to.note(&format!("took effect: {fault}"));
                to.fault_took_effect(self.numbers[&step], to.now_ns());
                if self.has_remote_commands {
                    to.reset_successes_during(self.numbers[&step]);
                }
            }
            EventKind::Triggered(Triggered::Accepted) => {
                to.note("the voters accepted entries from the old leader, which is now cut off");
            }
            EventKind::Triggered(Triggered::Promised { candidate, voters }) => {
                let voters: Vec<String> =
                    voters.iter().map(|node| format!("n{}", node.0)).collect();
                let (voters, candidate) = (voters.join(" and "), candidate.0);
                to.note(&format!("killed {voters} after their promise to n{candidate}"));
            }
            EventKind::Healed { affected } => {
                self.active.remove(&step);
                let has_quorum = self.has_quorum();
                let number = self.numbers[&step];
                to.fault_healed(number, affected, has_quorum);
                self.started.get_mut(&number).expect("it has started").ok_at_end =
                    Some(to.totals().ok);
                if let Some(narrator) = &self.narrator
                    && !self.started[&number].has_missed
                {
                    let effect = match (affected, fault.kind().idle) {
                        (0, Idle::Lossless) => "; it has undone no write",
                        (0, _) => "; the step had no effect",
                        _ => "",
                    };
                    let words = if fault.isolates() {
                        &fault.to_string()
                    } else {
                        &self.started[&number].words
                    };
                    narrator.add_step(
                        to.now_ns(),
                        format!(
                            "heal {words}{effect}{}",
                            self.remark_on_majority(had_majority, schedule)
                        ),
                    );
                }
            }
        }
    }

    /// The end of a line of the narration, if its step has changed whether a majority is connected.
    fn remark_on_majority(&self, had_majority: bool, schedule: &Schedule) -> &'static str {
        match (had_majority, self.has_majority(schedule)) {
            (true, false) => "; no majority is left",
            (false, true) => "; a majority is back",
            _ => "",
        }
    }

    /// As [`Faults::has_quorum`], but `false` only if that is certain. A node may serve during a fault of its
    /// disk, or during a command of the user.
    fn has_majority(&self, schedule: &Schedule) -> bool {
        let mut certain = self.active.clone();
        certain.retain(|step, _| {
            let kind = schedule.steps[*step].fault.kind();
            kind.needs_failover || kind.restart.is_some()
        });
        let has_majority = |members: &Vec<NodeId>| {
            members.len() == 1 || has_quorum(members, members.len() / 2 + 1, &certain)
        };
        !self.survives_minority || !self.roles.is_empty() || self.groups.iter().all(has_majority)
    }

    /// Whether each replication group has a member that reaches a quorum of the group.
    fn has_quorum(&self) -> bool {
        self.groups.iter().all(|members| {
            let quorum = if self.survives_minority { members.len() / 2 + 1 } else { members.len() };
            let is_pair_of_roles = members.len() == 2 && !self.roles.is_empty();
            has_quorum(members, if is_pair_of_roles { 1 } else { quorum }, &self.active)
        }) && self.has_each_role()
    }

    /// Whether enough nodes of each role work, and all of these reach each other.
    fn has_each_role(&self) -> bool {
        if self.roles.is_empty() {
            return true;
        }
        let is_cut = |one, other| {
            self.active.values().any(|blocked| {
                let link = Link::between(one, other);
                blocked.links.contains(&link) || blocked.links.contains(&link.back())
            })
        };
        let is_down = |node| self.active.values().any(|blocked| blocked.nodes.contains(&node));
        let nodes = self.groups.concat();
        nodes.iter().any(|&centre| {
            let (lost, left): (Vec<NodeId>, Vec<NodeId>) =
                nodes.iter().partition(|node| is_down(**node) || is_cut(centre, **node));
            let is_connected =
                left.iter().all(|one| left.iter().all(|other| !is_cut(*one, *other)));
            is_connected && self.roles.can_spare(&Vec::from_iter(lost.iter().map(|node| node.0)))
        })
    }
}

/// Whether some member reaches `quorum` members, itself included, in both directions. `active`: the
/// nodes and links that each active fault blocks.
fn has_quorum(members: &[NodeId], quorum: usize, active: &BTreeMap<usize, Blocked>) -> bool {
    let works = |node: NodeId| !active.values().any(|blocked| blocked.nodes.contains(&node));
    let passes =
        |from, to| !active.values().any(|blocked| blocked.links.contains(&Link::between(from, to)));
    members.iter().any(|&one| {
        let reaches = |&&other: &&NodeId| works(other) && passes(one, other) && passes(other, one);
        works(one) && members.iter().filter(reaches).count() >= quorum
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::pause::PAUSE;
    use crate::plan::Plan;
    use crate::workloads::{Completion, register};

    #[test]
    fn successes_before_a_remote_command_has_ended_do_not_count_for_its_fault() {
        for (has_remote_commands, expected) in [(false, 2), (true, 1)] {
            let dir = tempfile::tempdir().expect("a directory");
            let recorder = Recorder::create(&dir.path().join("history")).expect("ours");
            let script = Plan { nodes: 1, ..Plan::default() }.script();
            let schedule = Schedule { steps: vec![script.step(PAUSE.into(), 0, 0)] };
            let mut faults = Faults::new(vec![vec![NodeId(1)]], true);
            faults.has_remote_commands = has_remote_commands;

            let nodes = vec![NodeId(1)];
            let started = EventKind::Started { nodes, links: Vec::new(), leader: None };
            for kind in [started, EventKind::TookEffect] {
                faults.record(Event { at_ms: 0, step: 0, kind }, &schedule, &script, &recorder);
                let write = register::write(0, String::new());
                recorder.invoke(0, &write);
                recorder.complete(0, &write, &Completion::DONE);
            }
            assert_eq!(faults.injected(&recorder)[0].ok_during.sum(), expected);
        }
    }

    #[test]
    fn quorum_needs_working_nodes_and_links_in_both_directions() {
        let all: Vec<NodeId> = (1..=3).map(NodeId).collect();
        let link = |from, to| Link::between(NodeId(from), NodeId(to));
        let [ring, kill]: [Fault; 2] =
            serde_json::from_str(r#"[{"partition":"majorities-ring"},{"kill":"one"}]"#)
                .expect("two faults");
        let cut = |links: &[Link]| ring.blocks(all.clone(), links.to_vec());
        let kill = |count: usize| kill.blocks(all[..count].to_vec(), vec![]);
        let of =
            |blocked: Vec<Blocked>| has_quorum(&all, 2, &blocked.into_iter().enumerate().collect());
        assert!(of(vec![]));
        assert!(of(vec![cut(&[link(1, 2), link(1, 3)])]), "2 and 3 are a quorum");
        assert!(of(vec![cut(&[link(1, 2), link(2, 3)])]), "1 and 3 are a quorum");
        assert!(!of(vec![cut(&[link(1, 2), link(2, 3), link(3, 1)])]), "a ring of one-way links");
        assert!(of(vec![kill(1)]));
        assert!(!of(vec![kill(2)]));
        assert!(!of(vec![kill(1), cut(&[link(2, 3)])]), "each fault alone would leave a quorum");
        let four: Vec<NodeId> = (1..=4).map(NodeId).collect();
        assert!(!has_quorum(&four, 3, &BTreeMap::from([(0, kill(2))])), "half is not a quorum");
    }
}
