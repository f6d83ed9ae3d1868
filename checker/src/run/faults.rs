//! Records the events of the nemesis: as data, and from that in the history and the narration.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;

use super::cuts;
use super::damage::Damage;
use super::narrator::Narrator;
use super::write_gaps::WriteGaps;
use crate::faults::kinds::partition::PARTITION;
use crate::faults::{
    Blocked, Effect, Event, EventKind, FaultyState, Idle, Phase, Step, Struck, node_names,
};
use crate::load::{FaultRecord, Recorder, Tally};
use crate::plan::{Plan, Policy};
use crate::proxy::Triggered;
use crate::verdict::record::InjectedFault;

/// A power loss that undoes nothing reports no effect, but has killed its nodes after this time.
const POWER_LOSS_NS: u64 = 300_000_000;

/// A fault that awaits progress lasts this long after writes resume, because one write proves little.
const PROGRESS_NS_MIN: u64 = 1_000_000_000;

/// The faults of a run so far.
pub(super) struct FaultLog<'a> {
    plan: &'a Plan,
    policy: &'a Policy,
    recorder: &'a Recorder,
    pub narrator: Option<&'a Narrator>,
    ids: Vec<NodeId>,
    /// The members of each replication group.
    groups: Vec<Vec<NodeId>>,
    survives_minority: bool,
    /// By their numbers in the recorder, which counts their operations.
    started: BTreeMap<usize, InjectedFault>,
    /// By their steps in the schedule.
    active: BTreeMap<usize, Active>,
    /// See [`LoadRecord::steps`](crate::verdict::record::LoadRecord::steps).
    pub steps: Vec<Step>,
    pub gaps: WriteGaps,
    /// Whether a fault has blocked a node or a link since the latest wait for a recovery.
    pub has_outage: bool,
    /// Whether a healed fault may still keep some node from working.
    pub has_lasting_damage: bool,
}

struct Active {
    number: usize,
    blocked: Blocked,
    has_effect: bool,
    /// Whether writes still count as proof that the system survives it.
    is_held: bool,
    is_healing: bool,
}

impl<'a> FaultLog<'a> {
    pub fn new(
        plan: &'a Plan,
        policy: &'a Policy,
        recorder: &'a Recorder,
        groups: Vec<Vec<NodeId>>,
    ) -> Self {
        let mut gaps = WriteGaps::default();
        gaps.tries = plan.nodes.clamp(3, 5).into();
        FaultLog {
            plan,
            policy,
            recorder,
            narrator: None,
            ids: plan.ids(),
            groups,
            survives_minority: plan.profile().survives_minority,
            started: BTreeMap::new(),
            active: BTreeMap::new(),
            steps: Vec::new(),
            gaps,
            has_outage: false,
            has_lasting_damage: false,
        }
    }

    pub fn injected(&self) -> Vec<InjectedFault> {
        let complete = |(number, injected): (usize, InjectedFault)| {
            let mut record = self.recorder.with_fault(number, |record| record.clone());
            record.struck = injected.record.struck;
            record.affected_unit = injected.record.affected_unit;
            let writes = self.recorder.writes_during(number);
            InjectedFault { ok_during: record.ok.clone(), writes, record, ..injected }
        };
        self.started.clone().into_iter().map(complete).collect()
    }

    /// `planned`: the step of the event. `effect`: the first one of a fault that starts.
    pub fn record(&mut self, Event { step, kind, .. }: Event, planned: &Step, effect: Effect) {
        match kind {
            EventKind::Started { nodes, links, leader } => {
                let mut named_links = Vec::new();
                if planned.fault.has_sides() && !planned.fault.isolates() {
                    named_links.extend(
                        links
                            .iter()
                            .filter_map(|link| link.nodes())
                            .map(|(from, to)| (from.0, to.0)),
                    );
                }
                let struck = Struck {
                    links: named_links,
                    name: planned.fault.name(),
                    nodes: nodes.iter().map(|node| node.0).collect(),
                    leader: leader.map(|node| node.0),
                    phases: vec![Phase { from_ns: 0, nodes: None, effect }],
                };
                let mut aimed = planned.clone();
                aimed.order.retain(|node| !nodes.contains(node));
                aimed.order.splice(..0, nodes.iter().copied());
                self.steps.push(aimed);
                self.start(step, planned, struck, planned.fault.blocks(nodes, links));
            }
            EventKind::TookEffect => self.confirm(step),
            EventKind::Triggered(Triggered::Accepted) => {
                self.recorder
                    .note("the voters accepted entries from the old leader, which is now cut off");
            }
            EventKind::Triggered(Triggered::Promised { candidate, voters }) => {
                let voters = Vec::from_iter(voters.iter().map(NodeId::to_string)).join(" and ");
                self.recorder.note(&format!("killed {voters} after their promise to {candidate}"));
            }
            EventKind::Healed { affected } => self.heal(step, affected),
        }
    }

    /// Starts the next phase of an active fault.
    pub fn change(&mut self, step: usize, effect: Effect) {
        let had_majority = self.has_majority();
        let (_, before) = self.fault(step).effect().expect("it has a phase");
        let has_new_cut = before.cut != effect.cut;
        if before.state.is_some() && effect.state.is_none() {
            self.end_hold(step);
        }
        let from_ns = self.recorder.now_ns();
        let struck = self.fault(step).record.struck.get_or_insert_default();
        let nodes = struck.phases.last().and_then(|phase| phase.nodes.clone());
        struck.phases.push(Phase { from_ns, nodes, effect });
        self.update_gaps(from_ns);

        let injected = &self.started[&self.active[&step].number];
        if has_new_cut && injected.fault.isolates() {
            let text = format!("{}, next phase: {}", injected.fault, cuts::targets(injected));
            self.recorder.note(&text);
            self.narrate(from_ns, text, had_majority);
        }
    }

    /// Starts a phase of an active fault without these nodes and their links.
    pub fn free(&mut self, step: usize, freed: &[u16]) {
        let had_majority = self.has_majority();
        let blocked = &mut self.active_mut(step).blocked;
        blocked.nodes.retain(|node| !freed.contains(&node.0));
        blocked.links.retain(|link| !freed.iter().any(|node| link.has_end(NodeId(*node))));

        let from_ns = self.recorder.now_ns();
        let injected = self.fault(step);
        let text = format!("heal {} of {}", node_names(freed), injected.fault.name());
        let (nodes, effect) = injected.effect().expect("it has a phase");
        let nodes = Some(nodes.iter().copied().filter(|node| !freed.contains(node)).collect());
        let mut effect = effect.clone();
        effect.cut.retain(|(from, to)| !freed.contains(from) && !freed.contains(to));
        injected.record.struck.get_or_insert_default().phases.push(Phase {
            from_ns,
            nodes,
            effect,
        });

        self.update_gaps(from_ns);
        self.gaps.recovering_until_ns = from_ns + self.policy.write_gap_max_ns();
        self.recorder.note(&text);
        self.narrate(from_ns, text, had_majority);
    }

    /// Notes that the heal of a fault starts.
    pub fn release(&mut self, step: usize) {
        self.end_hold(step);
        self.active_mut(step).is_healing = true;
        self.update_gaps(self.recorder.now_ns());
    }

    /// Whether the fault of a step has an effect, and writes do not yet succeed steadily during it.
    pub fn lacks_progress(&self, step: usize) -> bool {
        let Some(active) = self.active.get(&step).filter(|active| active.has_effect) else {
            return false;
        };
        let first_ns = self.recorder.writes_during(active.number).first_ok_ns;
        let now_ns = self.recorder.now_ns();
        let latest =
            self.gaps.long(now_ns, self.recorder).pop().filter(|gap| !gap.lost_nodes.is_empty());
        let resumed_ns = latest.map_or(0, |gap| gap.time_ns.end);
        first_ns.is_none_or(|first_ns| now_ns < first_ns.max(resumed_ns) + PROGRESS_NS_MIN)
            || self.gaps.open(self.recorder).is_some()
    }

    /// Until when some fault may have kept a node with a leader from applying its decisions.
    pub fn may_lag_until_ns(&self) -> u64 {
        let slowing = self
            .started
            .values()
            .filter(|injected| !injected.fault.is_mild() && injected.fault.kind() != PARTITION);
        let end_ns = |injected: &InjectedFault| {
            injected
                .record
                .healed
                .map_or(u64::MAX, |healed| healed + injected.fault.latency_ms() * 1_000_000)
        };
        slowing.map(end_ns).max().unwrap_or(0)
    }

    /// From now on, no write shows that the system survives the fault of a step.
    pub fn end_hold(&mut self, step: usize) {
        if self.active.get_mut(&step).is_some_and(|active| std::mem::take(&mut active.is_held)) {
            self.fault(step).held_until_ns = self.recorder.now_ns();
            self.fault(step).open_gap_ns =
                self.gaps.open(self.recorder).map_or(0, |gap| gap.length_ns());
        }
    }

    fn start(&mut self, step: usize, planned: &Step, struck: Struck, blocked: Blocked) {
        let kind = planned.fault.kind();
        let had_majority = self.has_majority();
        let down = Vec::from_iter(
            self.effects().filter(|(_, effect)| effect.state == Some(FaultyState::Down)),
        );
        let remark = if struck.nodes.is_empty() {
            "; the step has no effect"
        } else if struck.nodes.iter().all(|node| down.iter().any(|(nodes, _)| nodes.contains(node)))
        {
            "; it hits only nodes that are down"
        } else {
            ""
        };
        let leader = struck.leader.map(|node| format!(", n{node} leads")).unwrap_or_default();
        let record = FaultRecord::new(kind, String::new(), 0);
        let mut injected =
            InjectedFault::new(planned.fault.clone(), record, struck, self.recorder.totals().ok);

        self.has_outage |= !blocked.nodes.is_empty() || !blocked.links.is_empty();
        let what = cuts::full_name(&injected, &self.policy.roles) + &leader;
        let number = self.recorder.start_fault(kind, what, self.has_quorum(Some(&blocked)));
        let now_ns = self.recorder.with_fault(number, |record| record.started);
        injected.record.struck.get_or_insert_default().phases[0].from_ns = now_ns;
        injected.write_due_ns = now_ns + self.policy.write_gap_max_ns();
        let has_effect = kind.idle == Idle::Lossless;
        if has_effect {
            self.recorder.fault_took_effect(number, now_ns + POWER_LOSS_NS);
        }

        let text = cuts::short_name(&injected, &self.policy.roles) + remark;
        self.started.insert(number, injected);
        self.active
            .insert(step, Active { number, blocked, has_effect, is_held: true, is_healing: false });
        self.update_gaps(now_ns);
        self.narrate(now_ns, text, had_majority);
    }

    fn confirm(&mut self, step: usize) {
        self.active_mut(step).has_effect = true;
        let number = self.active[&step].number;
        let fault = &self.started[&number].fault;
        self.recorder.note(&format!("took effect: {fault}"));
        self.recorder.fault_took_effect(number, self.recorder.now_ns());
        if !self.policy.has_outside_faults {
            return;
        }

        // A command may take seconds to reach its node, and successes in that time say nothing about the fault.
        self.recorder.with_fault(number, |record| record.ok = Tally::default());
        let alias = self.plan.acts_as(fault.kind());
        if alias != fault.kind() {
            self.change(
                step,
                Effect::of_alias(alias, &self.active[&step].blocked.nodes, &self.ids),
            );
        }
    }

    fn heal(&mut self, step: usize, affected: u64) {
        self.release(step);
        let had_majority = self.has_majority();
        self.fault(step).ok_at_end = Some(self.recorder.totals().ok);
        let number = self.active.remove(&step).expect("it has started").number;
        self.recorder.fault_healed(number, affected, self.has_quorum(None));
        let now_ns = self.recorder.now_ns();
        self.update_gaps(now_ns);

        let injected = &self.started[&number];
        if injected.has_missed {
            return;
        }
        if !injected.fault.is_mild() {
            // A sync or a packet that already waits keeps its delay.
            let waits_ns = injected.fault.latency_ms() * 1_000_000;
            let until_ns = now_ns + waits_ns + self.policy.write_gap_max_ns();
            self.gaps.recovering_until_ns = self.gaps.recovering_until_ns.max(until_ns);
        }
        let remark = match (affected, injected.record.kind.idle) {
            (0, Idle::Lossless) => "; it has undone no write",
            (0, _) => "; the step had no effect",
            _ => "",
        };
        let name = if injected.fault.isolates() {
            injected.fault.to_string()
        } else {
            cuts::short_name(injected, &self.policy.roles)
        };
        self.narrate(now_ns, format!("heal {name}{remark}"), had_majority);
    }

    fn active_mut(&mut self, step: usize) -> &mut Active {
        self.active.get_mut(&step).expect("it has started")
    }

    fn fault(&mut self, step: usize) -> &mut InjectedFault {
        self.started.get_mut(&self.active[&step].number).expect("it has started")
    }

    fn effects(&self) -> impl Iterator<Item = (&[u16], &Effect)> {
        self.active.values().filter_map(|active| self.started[&active.number].effect())
    }

    fn narrate(&self, time_ns: u64, text: String, had_majority: bool) {
        let Some(narrator) = self.narrator else { return };
        let remark = match (had_majority, self.has_majority()) {
            (true, false) => "; no majority is left",
            (false, true) => "; a majority is back",
            _ => "",
        };
        narrator.add_step(time_ns, text + remark);
    }

    fn update_gaps(&mut self, now_ns: u64) {
        self.gaps.set_lost_nodes(self.claimed_loss(), now_ns, self.recorder);
    }

    /// The nodes that the active faults take away, if the system claims to accept writes during these faults.
    fn claimed_loss(&self) -> Option<Vec<u16>> {
        let Policy { roles, client_nodes, reaches_any_leader, .. } = self.policy;
        if self.active.values().all(|active| active.is_healing)
            || self.has_lasting_damage
            || !reaches_any_leader
        {
            return None;
        }
        let mut damage = Damage::default();
        for active in self.active.values() {
            let injected = &self.started[&active.number];
            let (nodes, effect) = injected.effect()?;
            // A leader that is stopping, or has a full disk, may keep leading and refuse writes.
            let is_complete = *effect != Effect::default()
                && effect.state != Some(FaultyState::Stopping)
                && !injected.fault.is_severe();
            let is_command_healing = active.is_healing && self.policy.has_outside_faults;
            if !injected.fault.is_mild()
                && !injected.has_missed
                && (!is_complete || is_command_healing)
            {
                return None;
            }
            if !active.is_healing {
                damage.add(nodes, effect);
            }
        }

        damage.losses(&self.ids).find(|lost| {
            let has_quorum = |members: &Vec<NodeId>| {
                members.iter().filter(|node| !lost.contains(&node.0)).count()
                    >= self.quorum_of(members)
            };
            damage.isolates(lost, &self.ids)
                && self.groups.iter().all(has_quorum)
                && roles.can_spare(lost)
                && client_nodes.iter().any(|node| !lost.contains(node))
        })
    }

    /// `false` only if it is certain that no majority is connected.
    fn has_majority(&self) -> bool {
        // The effect of a command is known only after its line of the narration.
        if !self.survives_minority
            || !self.policy.roles.is_empty()
            || self.policy.has_outside_faults
        {
            return true;
        }
        let mut damage = Damage::default();
        for (nodes, effect) in
            self.effects().filter(|(_, effect)| effect.state != Some(FaultyState::Slowed))
        {
            damage.add(nodes, effect);
        }
        self.groups
            .iter()
            .all(|members| members.len() == 1 || damage.leaves(members, self.quorum_of(members)))
    }

    /// `true` only if it is certain that each group has a quorum, and each role enough nodes.
    fn has_quorum(&self, starting: Option<&Blocked>) -> bool {
        let roles = &self.policy.roles;
        let damage = Damage::of(self.active.values().map(|active| &active.blocked).chain(starting));
        self.groups.iter().all(|members| damage.leaves(members, self.quorum_of(members)))
            && (roles.is_empty() || damage.losses(&self.ids).any(|lost| roles.can_spare(&lost)))
    }

    fn quorum_of(&self, members: &[NodeId]) -> usize {
        match members.len() {
            2 if !self.policy.roles.is_empty() => 1,
            count if self.survives_minority => count / 2 + 1,
            count => count,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::pause::PAUSE;
    use crate::workloads::{Completion, register};

    #[test]
    fn successes_before_a_remote_command_has_ended_do_not_count_for_its_fault() {
        for (has_outside_faults, expected) in [(false, 2), (true, 1)] {
            let dir = tempfile::tempdir().expect("a directory");
            let recorder = Recorder::create(&dir.path().join("history")).expect("ours");
            let plan = crate::command_line::tests::plan_of("--nodes 1 --nemesis pause --seed 1");
            let policy = Policy { has_outside_faults, ..Policy::of(&plan) };
            let step = plan.script().step(PAUSE.into(), 0, 0);
            let mut faults = FaultLog::new(&plan, &policy, &recorder, vec![plan.ids()]);

            let started = EventKind::Started { nodes: plan.ids(), links: Vec::new(), leader: None };
            for kind in [started, EventKind::TookEffect] {
                faults.record(Event { at_ms: 0, step: 0, kind }, &step, Effect::default());
                let write = register::write(0, String::new());
                recorder.invoke(0, &write);
                recorder.complete(0, &write, &Completion::DONE);
            }
            assert_eq!(faults.injected()[0].ok_during.sum(), expected);
        }
    }
}
