//! Checks that the only node of a system returns from a copy what it had acknowledged by then.

use std::time::Duration;
use std::{fs, io};

use quorate_client::wire::NodeId;
use quorate_harness::load::{FINAL_READERS, Process, Recorder};
use quorate_harness::workloads::Operation;
use serde_json::Value as Json;

use crate::checking::Settings;
use crate::plan::FinalOperations;
use crate::run::context::RunContext;
use crate::run::watch::early;

const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Reads<'a> {
    context: &'a RunContext<'a>,
    settings: &'a Settings,
    /// One line for each event of the seed.
    history: String,
    operations: Vec<Operation>,
}

impl<'a> Reads<'a> {
    /// `None` if other nodes may have the data, or reads may lag.
    pub(super) fn of(
        context: &'a RunContext<'a>,
        settings: &'a Settings,
    ) -> io::Result<Option<Reads<'a>>> {
        let RunContext { load, policy, recorder, .. } = context;
        let Some(read) = load.workload.final_read else { return Ok(None) };
        let has_reads = matches!(policy.final_operations, FinalOperations::ReadsAndWrites);
        if context.node_count() > 1 || !has_reads || policy.lag_max.is_some() {
            return Ok(None);
        }
        let keys = (0..recorder.keys(load.keys))
            .chain(recorder.with_cold_keys(|cold| cold.all()))
            .chain(recorder.background_keys());
        Ok(Some(Reads {
            context,
            settings,
            history: fs::read_to_string(context.history)?,
            operations: keys.map(read).collect(),
        }))
    }

    /// The number of successful operations in the first `events`.
    pub(crate) fn successes_among(&self, events: u64) -> u64 {
        self.first_lines(events).filter(|line| line.contains(r#""type":"ok""#)).count() as u64
    }

    /// Reads all keys, as if that followed the first `events` of the history. Returns what goes wrong.
    pub(super) fn check(&self, id: NodeId, events: u64) -> io::Result<Option<&'static str>> {
        let context = self.context;
        let file = context.history.with_extension("of-copy.jsonl");
        let start_ns = context.recorder.now_ns();
        let recorder = Recorder::create(&file)?;
        let mut process =
            Process::of(FINAL_READERS, context.extra_client(id, false, TIMEOUT)?, &recorder);
        if !self.operations.iter().all(|read| process.run(read).is_ok()) {
            return Ok(Some("a read fails"));
        }
        recorder.finish()?;

        let mut history = String::from_iter(self.first_lines(events));
        for (index, line) in (events..).zip(fs::read_to_string(&file)?.lines()) {
            let mut event: Json = serde_json::from_str(line)?;
            event["index"] = index.into();
            event["time"] = (start_ns + event["time"].as_u64().unwrap_or(0)).into();
            history += &format!("{event}\n");
        }
        fs::write(&file, history)?;
        Ok(early::failure_ns(self.settings, &file).map(|_| "reads contradict the history"))
    }

    fn first_lines(&self, events: u64) -> impl Iterator<Item = &str> {
        self.history.split_inclusive('\n').take(events as usize)
    }
}
