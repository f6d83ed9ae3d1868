//! The result of a run, with the trace that explains a violation.

use super::World;
use super::checks::Violation;
use super::excerpt::{self, Dispute};
use super::history::history;
use super::selection::Selection;
use super::trace::Line;
use crate::guard::guarded;

/// A finished run.
pub(crate) struct Run<T> {
    /// Its measurements, or the violated property with details.
    pub result: Result<T, Violation>,
    /// All steps, if they were requested.
    pub trace: Vec<Line>,
    /// The faults that it has had.
    pub selection: Selection,
    dispute: Dispute,
}

impl<T> Run<T> {
    /// Runs `run` on `world`. A panic counts as a violation.
    pub(crate) fn of(
        mut world: World,
        run: impl FnOnce(&mut World) -> Result<T, Violation>,
    ) -> Run<T> {
        let result = guarded(|| run(&mut world)).unwrap_or_else(|panic| {
            // The driver finishes its turn after a violation, and may fail on that.
            Err(world.violation.take().unwrap_or(panic.to_string()))
        });
        let World { trace, selection, dispute, .. } = world;
        Run { result, trace: trace.into_lines(), selection, dispute }
    }

    /// The steps that concern the violation, and then the faults, suspicions and elections of the whole
    /// run. Each part has a heading.
    pub(crate) fn explanation(&self) -> Vec<String> {
        // The text of an entry comes from the core, which may be the cause of the violation.
        let mut lines = guarded(|| excerpt::excerpt(&self.trace, self.dispute)).unwrap_or_default();
        lines.push(String::new());
        lines.extend(history(&self.trace));
        lines
    }
}
