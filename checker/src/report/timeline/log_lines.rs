//! The rows that come from the logs of the nodes.

use std::collections::VecDeque;
use std::path::Path;

use quorate_terminal::counted;

use super::{Kind, Row, Timeline};
use crate::report::contents::Contents;
use crate::report::logs;
use crate::storage::Error;

/// The most lines of each log before the violation, and after it.
const BEFORE_MAX: usize = 50_000;
const AFTER_MAX: usize = 2_000;

impl Timeline {
    pub(super) fn add_logs(&mut self, dir: &Path, contents: &Contents<'_>) -> Result<(), Error> {
        for log in &contents.logs {
            let column = self.columns.of_node(log.node);
            let mut rows = VecDeque::new();
            let mut later = 0;
            let mut omitted = 0;
            let file = dir.join(&log.path);
            for line in
                logs::lines(&file, contents.started_at).map_err(|error| Error::io(&file, error))?
            {
                let line = line.map_err(|error| Error::io(&file, error))?;
                let (Some(time_ns), ..AFTER_MAX) = (line.time_ns, later) else {
                    omitted += 1;
                    continue;
                };
                if time_ns > self.focus_ns {
                    later += 1;
                } else if rows.len() == BEFORE_MAX {
                    rows.pop_front();
                    omitted += 1;
                }
                rows.push_back(Row::new(time_ns, Kind::Log, column, line.text));
            }

            self.rows.extend(rows);
            if omitted > 0 {
                self.notes.push(format!(
                    "Only {} has {}.",
                    log.path,
                    counted(omitted, "further line")
                ));
            }
        }

        // In a deterministic run, each line starts with the true time.
        let test = &contents.test;
        let has_true_times = test.time.is_virtual();
        if !has_true_times && test.faults.schedule.faults().any(|step| step.fault.clock().is_some())
        {
            let note =
                "Faults have changed the clocks of nodes, so their log lines may be out of place.";
            self.notes.push(note.to_string());
        }
        Ok(())
    }
}
