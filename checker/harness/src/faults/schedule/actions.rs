//! A schedule as the executor gets it: an ordered list that states every wait.

use std::ops::Range;

use quorate_lab::internal::Bottleneck;

use super::{Condition, Directive, DirectiveKind, HealLines, Schedule, Trigger};

/// How long a drawn fault waits for a leader, or for readings of clocks.
const AIM_MS: u64 = 1_500;

/// How long a written line waits for the end of another fault, or of a start.
const BLOCKED_MS_MAX: u64 = 120_000;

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
    /// Waits up to `blocked_ms` until no other fault is in the way, and up to `aim_ms` for a leader.
    AwaitTarget { step: usize, blocked_ms: u64, aim_ms: u64 },
    /// Lets the next fault hit a follower.
    SpareLeader,
    /// Starts the fault of a step. It ends after its duration, unless it [waits for a line](super::Line).
    Start(usize),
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
                actions.push(Action::AwaitTarget { step: number, blocked_ms: u64::MAX, aim_ms });
            }
            actions.extend(step.trigger.map(Action::AwaitTrigger));
            if step.has_effect() {
                actions.push(Action::Start(number));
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
                    actions.push(Action::AwaitTarget { step, blocked_ms: BLOCKED_MS_MAX, aim_ms });
                    actions.push(Action::Start(step));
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
