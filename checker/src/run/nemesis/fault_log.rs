//! Records the events of the nemesis: as data, and from that in the history and the narration.

use std::collections::BTreeMap;

use quorate_client::wire::NodeId;
use quorate_harness::faults::kinds::partition::PARTITION;
use quorate_harness::faults::{
    Blocked, Effect, Event, EventKind, Fault, FaultyState, Idle, Phase, Step, Struck, node_names,
};
use quorate_harness::load::{FaultRecord, Recorder, Tally};
use quorate_harness::service::{self, CountId, Function};
use quorate_lab::proxy::Triggered;

use super::cuts;
use super::damage::Damage;
use crate::plan::{NemesisPlan, Policy, latency_of_operation};
use crate::run::progress;
use crate::run::progress::ActiveFaults;
use crate::run::watch::narrator::Narrator;
use crate::verdict::record::{InjectedFault, WritesDuringFault};

/// A power loss that undoes nothing reports no effect, but has killed its nodes after this time.
const POWER_LOSS_NS: u64 = 300_000_000;

/// The faults of a run so far.
pub(super) struct FaultLog<'a> {
    plan: &'a NemesisPlan<'a>,
    policy: &'a Policy,
    recorder: &'a Recorder,
    pub narrator: Option<&'a Narrator>,
    ids: Vec<NodeId>,
    /// The members of each replication group.
    groups: Vec<Vec<NodeId>>,

    /// By their numbers in the recorder, which counts their operations.
    started: BTreeMap<usize, InjectedFault>,
    /// By their steps in the schedule.
    active: BTreeMap<usize, Active>,
    /// See [`LoadRecord::steps`](crate::verdict::record::LoadRecord::steps).
    pub steps: Vec<Step>,
    /// The writes since each fault has taken effect, by its number.
    counts: BTreeMap<usize, CountId>,
    changed_ns: u64,
    is_claimed: bool,
    /// Until this time, nodes may still recover from a healed fault.
    recovering_until_ns: u64,
    /// Whether a fault has blocked a node or a link since the latest wait for a recovery.
    pub has_outage: bool,
    /// Whether a healed fault may still keep some node from working.
    pub has_lasting_damage: bool,
}

struct Active {
    number: usize,
    blocked: Blocked,
    is_written: bool,
    awaits_progress: bool,
    /// Whether writes still count as proof that the system survives it.
    is_held: bool,
    is_healing: bool,
}

impl<'a> FaultLog<'a> {
    pub(super) fn new(
        plan: &'a NemesisPlan<'a>,
        policy: &'a Policy,
        recorder: &'a Recorder,
        groups: Vec<Vec<NodeId>>,
    ) -> Self {
        FaultLog {
            plan,
            policy,
            recorder,
            narrator: None,
            ids: plan.script.options.nodes.clone(),
            groups,

            started: BTreeMap::new(),
            active: BTreeMap::new(),
            steps: Vec::new(),
            counts: BTreeMap::new(),
            changed_ns: 0,
            is_claimed: false,
            recovering_until_ns: 0,
            has_outage: false,
            has_lasting_damage: false,
        }
    }

    pub(super) fn injected(&self) -> Vec<InjectedFault> {
        let records = self.recorder.fault_records();
        let complete = |(number, injected): (usize, InjectedFault)| {
            let mut record = records[number].clone();
            record.struck = injected.record.struck;
            record.affected_unit = injected.record.affected_unit;
            let count = self
                .counts
                .get(&number)
                .map(|id| self.recorder.with_service(|service, _| service.count(*id)));
            let count = count.unwrap_or_default();
            let writes = WritesDuringFault {
                first_ok_ns: count.first_ok_ns.map(|first| first.end),
                failed: count.failed,
            };
            InjectedFault { ok_during: record.ok.clone(), writes, record, ..injected }
        };
        self.started.clone().into_iter().map(complete).collect()
    }

    pub(crate) fn active(&self) -> ActiveFaults {
        let fault_of = |active: &Active| &self.started[&active.number].fault;
        let strong = self
            .active
            .values()
            .filter(|active| active.is_written)
            .map(fault_of)
            .filter(|fault| !fault.is_mild());
        ActiveFaults {
            count: self.active.values().filter(|active| !active.is_healing).count(),
            changed_ns: self.changed_ns,
            are_claimed: self.is_claimed,
            await_progress: self.active.values().any(|active| active.awaits_progress),
            latency_ns: strong
                .clone()
                .map(|fault| latency_of_operation(fault).as_nanos() as u64)
                .max()
                .unwrap_or(0),
            hide_leader: strong.into_iter().any(Fault::has_clients),
        }
    }

    /// The start of the user's command that has delayed a line until `reached_ns`; otherwise that time itself.
    pub(crate) fn before_command(&self, reached_ns: u64) -> u64 {
        let latest = self.active.values().map(|active| active.number).max();
        let Some(number) = latest else { return reached_ns };
        if !self.policy.has_outside_faults {
            return reached_ns;
        }
        let phases = self.started[&number].record.struck.iter().flat_map(|struck| &struck.phases);
        match Vec::from_iter(phases.map(|phase| phase.from_ns))[..] {
            [started_ns, effect_ns] if effect_ns + 2 * service::IN_FLIGHT_NS >= reached_ns => {
                started_ns
            }
            _ => reached_ns,
        }
    }

    /// The nodes that are down or paused.
    pub(crate) fn stopped_nodes(&self) -> Vec<u16> {
        let stops =
            |effect: &Effect| matches!(effect.state, Some(FaultyState::Down | FaultyState::Paused));
        self.effects()
            .filter(|(_, effect)| stops(effect))
            .flat_map(|(nodes, _)| nodes)
            .copied()
            .collect()
    }

    /// `planned`: the step of the event. `effect`: the first one of a fault that starts.
    pub(super) fn record(
        &mut self,
        Event { step, kind, .. }: Event,
        planned: &Step,
        effect: Effect,
    ) {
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
    pub(super) fn change(&mut self, step: usize, effect: Effect) {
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
        self.update_claim();

        let injected = &self.started[&self.active[&step].number];
        if has_new_cut && injected.fault.isolates() {
            let text = format!("{}, next phase: {}", injected.fault, cuts::targets(injected));
            self.recorder.note(&text);
            self.narrate(from_ns, text, had_majority);
        }
    }

    /// Starts a phase of an active fault without these nodes and their links.
    pub(super) fn free(&mut self, step: usize, freed: &[u16]) {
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

        self.update_claim();
        self.set_recovery(from_ns + self.policy.outage_max_ns());
        self.recorder.note(&text);
        self.narrate(from_ns, text, had_majority);
    }

    /// Notes that the heal of a fault starts.
    pub(super) fn release(&mut self, step: usize) {
        self.end_hold(step);
        self.active_mut(step).is_healing = true;
        self.update_claim();
    }

    /// Whether the fault of a step has an effect, and the system does not yet serve steadily during it.
    pub(crate) fn lacks_progress(&self, step: usize) -> bool {
        let Some(id) = self.active.get(&step).and_then(|active| self.counts.get(&active.number))
        else {
            return false;
        };
        self.recorder.with_service(|service, now_ns| {
            !progress::has_progress(self.policy, service, &service.count(*id), now_ns)
        })
    }

    /// Notes until when nodes may still recover from the healed faults.
    pub(crate) fn set_recovery(&mut self, until_ns: u64) {
        self.recovering_until_ns = until_ns;
        self.recorder.record(service::Event::RecoversUntil(until_ns));
    }

    /// Until when some fault may have kept a node with a leader from applying its decisions.
    pub(crate) fn may_lag_until_ns(&self) -> u64 {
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
    pub(crate) fn end_hold(&mut self, step: usize) {
        if self.active.get_mut(&step).is_some_and(|active| std::mem::take(&mut active.is_held)) {
            self.fault(step).held_until_ns = self.recorder.now_ns();
            let Policy { proof, probed_functions, .. } = self.policy;
            let started_ns =
                self.recorder.with_fault(self.active[&step].number, |record| record.started);
            let (lasting, is_silent) = self.recorder.with_service(|service, now_ns| {
                (
                    service.claimed_now(*proof, now_ns),
                    service.is_silent(probed_functions, started_ns),
                )
            });
            self.fault(step).open_gap_ns = lasting.map_or(0, |outage| outage.length_ns());
            self.fault(step).lacks_function = is_silent;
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

        let has_outage = !blocked.nodes.is_empty() || !blocked.links.is_empty();
        self.has_outage |= has_outage;
        let what = cuts::full_name(&injected, &self.policy.roles) + &leader;
        let number = self.recorder.start_fault(kind, what, self.has_quorum(Some(&blocked)));
        if has_outage {
            self.recorder.expect_failover(number, injected.minority.clone());
        }
        let now_ns = self.recorder.with_fault(number, |record| record.started);
        injected.record.struck.get_or_insert_default().phases[0].from_ns = now_ns;
        injected.write_due_ns = now_ns + self.policy.outage_max_ns();
        if kind.idle == Idle::Lossless {
            self.count_writes(number, now_ns + POWER_LOSS_NS);
        }

        let text = cuts::short_name(&injected, &self.policy.roles) + remark;
        self.started.insert(number, injected);
        let active = Active {
            number,
            blocked,
            is_written: planned.line.is_some(),
            awaits_progress: planned.awaits_progress,
            is_held: true,
            is_healing: false,
        };
        self.active.insert(step, active);
        self.update_claim();
        self.narrate(now_ns, text, had_majority);
    }

    fn confirm(&mut self, step: usize) {
        let number = self.active[&step].number;
        self.count_writes(number, self.recorder.now_ns());
        let fault = &self.started[&number].fault;
        self.recorder.note(&format!("took effect: {fault}"));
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
            // But the node may also have stopped long before its command ended.
            let started_ns = self.recorder.with_fault(number, |record| record.started);
            self.recorder.record(service::Event::ClaimedSince(started_ns));
        }
    }

    fn heal(&mut self, step: usize, affected: u64) {
        self.release(step);
        let had_majority = self.has_majority();
        self.fault(step).ok_at_end = Some(self.recorder.totals().ok);
        let number = self.active.remove(&step).expect("it has started").number;
        self.recorder.fault_healed(number, affected, self.has_quorum(None));
        self.stop_count(number);
        let now_ns = self.recorder.now_ns();
        self.update_claim();

        let injected = &self.started[&number];
        if injected.has_missed {
            return;
        }
        if !injected.fault.is_mild() {
            // A sync or a packet that already waits keeps its delay.
            let waits_ns = injected.fault.latency_ms() * 1_000_000;
            let until_ns = now_ns + waits_ns + self.policy.outage_max_ns();
            self.set_recovery(self.recovering_until_ns.max(until_ns));
        }
        let injected = &self.started[&number];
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

    /// Counts the writes that are invoked during a fault from this time on.
    fn count_writes(&mut self, number: usize, from_ns: u64) {
        self.stop_count(number);
        let id = self
            .recorder
            .with_service(|service, _| service.start_count(Function::Writes, from_ns..u64::MAX));
        self.counts.insert(number, id);
    }

    fn stop_count(&self, number: usize) {
        if let Some(id) = self.counts.get(&number) {
            self.recorder.with_service(|service, _| service.stop_count(*id));
        }
    }

    /// Call it after each change of the faults.
    fn update_claim(&mut self) {
        let lost_nodes = self.claimed_loss();
        self.is_claimed = lost_nodes.is_some();
        self.changed_ns = self.recorder.now_ns();
        self.recorder.record(service::Event::ClaimChanged(lost_nodes));
    }

    /// The nodes that the active faults take away, if the system claims to serve during these faults.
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
        if !self.plan.survives_minority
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
            count if self.plan.survives_minority => count / 2 + 1,
            count => count,
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::faults::kinds::pause::PAUSE;
    use quorate_harness::workloads::{Completion, register};

    use super::*;

    #[test]
    fn successes_before_a_remote_command_has_ended_do_not_count_for_its_fault() {
        for (has_outside_faults, expected) in [(false, 2), (true, 1)] {
            let dir = tempfile::tempdir().expect("a directory");
            let recorder = Recorder::create(&dir.path().join("history")).expect("ours");
            let plan = crate::commands::line::tests::plan_of("--nodes 1 --nemesis pause --seed 1");
            let policy = Policy { has_outside_faults, ..Policy::of(&plan) };
            let step = plan.script().step(PAUSE.into(), 0, 0);
            let of_nemesis = plan.for_nemesis(&policy);
            let mut faults =
                FaultLog::new(&of_nemesis, &policy, &recorder, vec![plan.target.ids()]);

            let started =
                EventKind::Started { nodes: plan.target.ids(), links: Vec::new(), leader: None };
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
