//! A schedule as the executor gets it: an ordered list that states every wait.
//!
//! A stored step is drawn, has a trigger, or is a written line. This module turns that origin into the rules of
//! actions, so that the executor treats all steps alike. It knows no cluster and no clock.

use std::ops::Range;

use quorate_lab::proxy::Bottleneck;

use super::{Condition, Directive, DirectiveKind, HealLines, Schedule, Step, Trigger};
use crate::faults::definition::Target;

/// How long a drawn fault waits for a leader, or for readings of clocks.
const AIM_MS: u64 = 1_500;

/// How long a written line waits for the end of another fault, or of a start.
const BLOCKED_MS_MAX: u64 = 120_000;

/// How long a power loss of a written line waits for a sync. Its user has chosen the time.
const WRITTEN_SYNC_TIMEOUT_MS: u64 = 100;

/// No action starts before the previous one is over. A `step` is a position in the [`Schedule`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants describe their fields")]
pub enum Action {
    /// Waits until this time of the schedule, in milliseconds.
    At(u64),
    /// Waits for this many milliseconds.
    Sleep(u64),
    /// Sets the time of the schedule, so that a late round does not shorten the calm after it.
    SetClock(u64),
    /// Waits until the fault of a step has a target.
    AwaitTarget(usize, TargetRules),
    /// Lets the next fault hit a follower.
    SpareLeader,
    /// Starts the fault of a step.
    Start(usize, FaultRules),
    /// Ends the faults of these steps.
    Heal(Vec<usize>),
    /// Ends the faults of these steps at these nodes, and on their links.
    Free { line: u32, steps: Vec<usize>, nodes: Vec<u16> },
    /// Waits until the run has decided the condition of a line.
    Observe { line: u32, condition: Condition },
    /// Waits for the heals that have started, such as that of a node which is slow to stop.
    AwaitHeals { timeout_ms: u64 },
    /// Waits until no fault is active.
    EndRound,

    // The clock of the schedule stands still during these waits, so active faults stay active.
    /// Waits for the event of a trigger. An `AwaitWrites` must follow, which sets the clock back for both.
    AwaitTrigger(Trigger),
    /// Waits for [`Trigger::until_writes`].
    AwaitWrites(Trigger),
    /// Waits for a state of the run, and ends the list if that does not come.
    Await(Wait),
}

/// What a fault waits for before it starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TargetRules {
    /// The longest wait for the end of a fault or a start that is in the way.
    pub(crate) blocked_ms: u64,
    /// Whether faults are also in the way if together they keep all nodes from working.
    pub(crate) needs_working_node: bool,
    /// The longest wait for what the next two fields name.
    pub(crate) aim_ms: u64,
    /// Present if the fault waits for a leader: the turn, which selects the replication group.
    pub(crate) leader_turn: Option<usize>,
    /// Whether the fault waits until the active faults have shown their effects.
    pub(crate) awaits_effects: bool,
}

/// How a fault selects its nodes, and how it spends its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FaultRules {
    /// Present if the nodes depend on a leader: the turn, which selects the replication group.
    pub(crate) leader_turn: Option<usize>,
    /// Whether the fault prefers the node of the latest [`Action::AwaitTrigger`].
    pub(crate) prefers_trigger_node: bool,
    /// Whether the fault hits its aim or nothing, and neither ends another fault nor claims its effect.
    pub(crate) is_exact: bool,
    /// Present if the fault waits for no crash point: the longest wait for a sync.
    pub(crate) sync_timeout_ms: Option<u64>,
    pub(crate) slow_start: SlowStart,
    /// Whether the executor wakes up often until the fault has taken effect.
    pub(crate) polls_for_effect: bool,
    /// Whether only an [`Action::Heal`] or an [`Action::Free`] ends the fault, and not its duration.
    pub(crate) awaits_heal: bool,
    /// Whether the clock of the schedule stands still during the heal.
    pub(crate) heal_stops_clock: bool,
}

/// What makes up for the time that a start takes, for example while it waits for a sync or a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SlowStart {
    /// The clock of the schedule stands still, so all later actions move.
    StopsClock,
    /// Only the heal of this fault moves.
    DelaysHeal,
    /// The [`Action::AwaitWrites`] that follows sets the clock back.
    Ignored,
}

/// A state that only the run can observe or bring about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Wait {
    /// Each function has succeeded once.
    Service,
    /// The system has recovered from all faults so far.
    Recovery,
    /// Every node serves again, and its data is audited.
    Calm,
    /// The load has paused for a moment. It goes on with the next fault.
    IdleLoad,
    /// The user's commands have paused.
    CommandsPaused,
    /// The user's commands may run again.
    CommandsResumed,
    /// The network watches for the messages of triggers.
    MessagesWatched,
    /// The run has time for a further fault of its sweep.
    TimeForSweep,
    /// Writes succeed during the fault of this step, or have failed for the recovery time.
    Progress(usize),
    /// A write has passed links with these limits.
    WriteThrough(Bottleneck),
}

/// What happens at a line of a written schedule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::faults) enum Entry {
    /// Each has the position of its step or directive.
    Directive(usize),
    Heal(usize),
    Start(usize),
}

impl Schedule {
    /// The actions of consecutive steps and their directives, from the first one until all are healed.
    pub fn round(
        &self,
        steps: Range<usize>,
        heals: &HealLines,
        directives: &[Directive],
    ) -> Vec<Action> {
        let is_written = self.steps[steps.clone()].iter().any(|step| step.line.is_some())
            || !directives.is_empty();
        let mut actions =
            if is_written { self.lines(steps, heals, directives) } else { self.timed(steps) };
        actions.push(Action::EndRound);
        actions
    }

    /// The entries of written steps in their order, each with its planned time and its line.
    pub(in crate::faults) fn entries(
        &self,
        steps: Range<usize>,
        heals: &HealLines,
        directives: &[Directive],
    ) -> Vec<(u64, u32, Entry)> {
        let mut entries = Vec::new();
        for number in steps {
            let step = &self.steps[number];
            entries.push((
                step.at_ms,
                step.line.map_or(0, |line| line.number),
                Entry::Start(number),
            ));
            if step.line.is_some_and(|line| !line.has_duration) {
                let (heal_ms, line) = step.end(heals);
                entries.push((heal_ms, line, Entry::Heal(number)));
            }
        }
        for (number, directive) in directives.iter().enumerate() {
            entries.push((directive.at_ms, directive.line, Entry::Directive(number)));
        }
        entries.sort_unstable();
        entries
    }

    /// The positions of the steps with these lines.
    pub(in crate::faults) fn steps_of(&self, lines: &[u32]) -> Vec<usize> {
        let is_listed =
            |at: &usize| self.steps[*at].line.is_some_and(|line| lines.contains(&line.number));
        (0..self.steps.len()).filter(is_listed).collect()
    }

    /// A step that starts late does not move the times of the others.
    fn timed(&self, steps: Range<usize>) -> Vec<Action> {
        let mut actions = Vec::new();
        for number in steps {
            let step = &self.steps[number];
            actions.push(Action::At(step.at_ms));
            if step.has_effect() {
                let aim_ms = if step.trigger.is_some() { 0 } else { AIM_MS };
                actions.push(step.await_target(number, u64::MAX, aim_ms));
            }
            actions.extend(step.trigger.map(Action::AwaitTrigger));
            if step.has_effect() {
                actions.push(step.start(number));
            }
            actions.extend(step.trigger.map(Action::AwaitWrites));
            if step.awaits_progress {
                actions.extend([
                    Action::Sleep(step.holds_ms()),
                    Action::Await(Wait::Progress(number)),
                ]);
            }
        }
        actions
    }

    /// Written lines keep their order and their distances, however long one of them takes.
    fn lines(
        &self,
        steps: Range<usize>,
        heals: &HealLines,
        directives: &[Directive],
    ) -> Vec<Action> {
        let entries = self.entries(steps, heals, directives);
        let mut actions = Vec::new();
        let mut previous_ms = entries[0].0;
        let mut previous_line = 0;
        for (time_ms, line, entry) in entries {
            if time_ms > previous_ms {
                actions.push(Action::Sleep(time_ms - previous_ms));
                previous_ms = time_ms;
            }
            if let (Entry::Heal(step), Some(Action::Heal(steps))) = (entry, actions.last_mut())
                && line == previous_line
            {
                steps.push(step);
                continue;
            }
            previous_line = line;

            actions.push(Action::AwaitHeals { timeout_ms: BLOCKED_MS_MAX });
            match entry {
                Entry::Heal(step) => actions.push(Action::Heal(vec![step])),
                Entry::Start(step) => {
                    let aim_ms =
                        self.steps[step].line.map_or(AIM_MS, |line| line.leader_timeout_ms);
                    actions.push(self.steps[step].await_target(step, BLOCKED_MS_MAX, aim_ms));
                    actions.push(self.steps[step].start(step));
                }
                Entry::Directive(number) => {
                    previous_ms = directives[number].end_ms();
                    actions.push(match directives[number].kind.clone() {
                        DirectiveKind::Observe(condition) => Action::Observe { line, condition },
                        DirectiveKind::Heal { lines } => Action::Heal(self.steps_of(&lines)),
                        DirectiveKind::Free { lines, nodes } => {
                            Action::Free { line, steps: self.steps_of(&lines), nodes }
                        }
                    });
                }
            }
        }
        actions
    }
}

/// `number`: the position of the step in its schedule.
impl Step {
    fn await_target(&self, number: usize, blocked_ms: u64, aim_ms: u64) -> Action {
        let is_drawn = self.line.is_none();
        let awaits_leader = aim_ms > 0 && self.fault.wants_leader();
        let rules = TargetRules {
            blocked_ms,
            // Nodes that are down will be restarted, but not before a written step.
            needs_working_node: is_drawn,
            aim_ms,
            leader_turn: awaits_leader.then_some(self.leader_turn(number)),
            // A killed node would never show the effect of another fault.
            awaits_effects: is_drawn && self.fault.traits().ends_nodes,
        };
        Action::AwaitTarget(number, rules)
    }

    fn start(&self, number: usize) -> Action {
        let Step { fault, trigger, line, .. } = self;
        // A trigger has its own node, around which it places a partition.
        let needs_leader = if trigger.is_some() {
            fault.request().names_leader() || fault.traits().fixed_target == Some(Target::Leader)
        } else {
            fault.wants_leader()
        };
        let slow_start = match trigger {
            _ if line.is_some() || self.awaits_progress => SlowStart::StopsClock,
            None => SlowStart::DelaysHeal,
            Some(_) => SlowStart::Ignored,
        };
        let trigger_timeout_ms = trigger.map(|trigger| trigger.timeout_ms);
        let rules = FaultRules {
            leader_turn: needs_leader.then_some(self.leader_turn(number)),
            prefers_trigger_node: trigger.is_some(),
            is_exact: line.is_some(),
            sync_timeout_ms: trigger_timeout_ms.or(line.and(Some(WRITTEN_SYNC_TIMEOUT_MS))),
            slow_start,
            // A storm wakes the executor often enough.
            polls_for_effect: trigger.is_none(),
            awaits_heal: line.is_some_and(|line| !line.has_duration),
            // A slow command that heals must not shorten the written wait after it.
            heal_stops_clock: line.is_some(),
        };
        Action::Start(number, rules)
    }

    /// Drawn faults take the replication groups in turn, and written ones mean the first.
    fn leader_turn(&self, number: usize) -> usize {
        if self.line.is_some() { 0 } else { number }
    }
}
