//! What a run has seen, beside its history. It outlives the nodes, and can be passed to another process.

use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use crate::client::Mistake;
use crate::load::{FaultRecord, Recorder, Tally, Totals};
use crate::nodes::Messages;
use crate::records::Disks;
use crate::run::final_checks::FinalChecks;

#[derive(Serialize, Deserialize)]
pub(crate) struct Observation {
    // The stored forms of `Totals` and `FaultRecord` lack their successes.
    totals: (Totals, Tally),
    faults: Vec<(FaultRecord, Tally)>,
    pub started_at: SystemTime,
    pub last_error: Option<String>,
    pub final_reads: u64,
    pub are_compared: bool,
    pub client_mistakes: Json,
    pub disks: Disks,
    pub messages: Option<Messages>,
}

impl Observation {
    pub fn of(
        recorder: &Recorder,
        final_checks: &FinalChecks,
        mistakes: &[Mistake],
    ) -> Observation {
        let totals = recorder.totals();
        Observation {
            totals: (totals.clone(), totals.ok),
            faults: recorder.fault_records().into_iter().map(|it| (it.clone(), it.ok)).collect(),
            started_at: recorder.started_at(),
            last_error: recorder.last_error(),
            final_reads: final_checks.reads,
            are_compared: final_checks.are_compared,
            client_mistakes: serde_json::json!(mistakes),
            disks: Disks::default(),
            messages: None,
        }
    }

    pub fn totals(&self) -> Totals {
        Totals { ok: self.totals.1.clone(), ..self.totals.0.clone() }
    }

    pub fn faults(&self) -> Vec<FaultRecord> {
        let whole = |(mut fault, ok): (FaultRecord, Tally)| {
            fault.ok = ok;
            fault
        };
        self.faults.iter().cloned().map(whole).collect()
    }
}
