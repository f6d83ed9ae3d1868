//! Data for the scripts of the page: JSON that cannot end the HTML element that contains it, even
//! if values contain markup.

use std::io;

use quorate_harness::load::{
    AUDIT_PROCESSES, BACKGROUND_PROCESSES, COLD_PROCESSES, COMMAND_PROCESSES,
    CONTRADICTION_READERS, FINAL_READERS, FaultRecord, PROBE_PROCESSES, WRITER_PROCESSES,
    probe_client,
};
use serde::Serialize;

use super::contents::{Contents, invoked_in};
use super::leaders::Leaders;
use super::operations::OperationTexts;
use super::rates::Rates;
use crate::plan::Plan;
use crate::storage::{Error, Expectation};
use crate::terminal::is_layout_mark;

/// Returns JSON in which `<` is escaped as `\u003c`. It can only occur in strings. Marks of text
/// direction are spelled out, as in the templates, because scripts show these strings.
pub(super) fn inert(value: &impl Serialize) -> String {
    let json = serde_json::to_string(value).expect("it has only text and numbers");
    let mut inert = String::with_capacity(json.len());
    for c in json.chars() {
        if c == '<' {
            inert += "\\u003c";
        } else if is_layout_mark(c) {
            inert += &format!("\\{}", c.escape_unicode());
        } else {
            inert.push(c);
        }
    }
    inert
}

/// Returns the run as JSON.
pub(super) fn json(contents: &Contents<'_>) -> Result<String, Error> {
    let Contents { test, results, spans, violations, selection, .. } = contents;
    let operations = Columns::of(contents);
    let offending = violations.first().and_then(|one| invoked_in(one.offending?, spans));
    let probe_clients = spans.iter().filter_map(|span| probe_client(span.process));
    let run = Run {
        end_us: contents.end_ns.div_ceil(1_000),
        lanes: lanes(test, probe_clients.max().map_or(0, |last| last + 1)),
        functions: &contents.functions,
        operations: operations.map_err(|error| Error::io(&contents.history, error))?,
        core: contents.core.iter().filter_map(|&index| selection.place(index)).collect(),
        offending: offending.and_then(|index| selection.place(index)),
        violation_us: violations.first().map(|one| one.to_ns / 1_000),
        faults: results.faults.iter().map(Band::of).collect(),
        expectations: &results.expectations,
        rates: &contents.rates,
        leaders: &contents.leaders,
    };
    Ok(inert(&run))
}

/// The data of a run. Times are microseconds since its start.
#[derive(Serialize)]
struct Run<'a> {
    end_us: u64,
    lanes: Vec<String>,
    functions: &'a [String],
    operations: Columns,
    /// Positions in `operations` of the operations that are part of counterexamples.
    core: Vec<usize>,
    /// Position of the inconsistent operation of the first violation.
    offending: Option<usize>,
    /// The time at which the first violation becomes apparent.
    violation_us: Option<u64>,
    faults: Vec<Band<'a>>,
    /// Their times are nanoseconds.
    expectations: &'a [Expectation],
    rates: &'a Rates,
    leaders: &'a Leaders,
}

/// Operations by column, which takes half the size of a list of objects.
#[derive(Default, Serialize)]
struct Columns {
    lane: Vec<u64>,
    process: Vec<u64>,
    /// The number of the node that served each operation, if it is known.
    node: Vec<Option<u16>>,
    /// The position of the function of each operation, and the number of its `Outcome`.
    function: Vec<u8>,
    outcome: Vec<u8>,
    started: Vec<u64>,
    took: Vec<u64>,
    call: Vec<String>,
    result: Vec<String>,
}

/// The duration of a fault.
#[derive(Serialize)]
struct Band<'a> {
    from: u64,
    /// The end of the fault; `None` if it was not healed.
    to: Option<u64>,
    what: &'a str,
}

impl Columns {
    fn of(contents: &Contents<'_>) -> io::Result<Columns> {
        let mut columns = Columns::default();
        let mut texts = OperationTexts::of(&contents.history)?;
        for span in contents.selection.shown.iter().map(|&index| &contents.spans[index]) {
            let (call, result) = texts.read(span)?;
            columns.lane.push(lane(span.process, &contents.test));
            columns.process.push(span.process);
            columns.node.push(span.node);
            columns.function.push(span.function);
            columns.outcome.push(span.outcome as u8);
            columns.started.push(span.started / 1_000);
            columns.took.push(span.ended.div_ceil(1_000) - span.started / 1_000);
            columns.call.push(call);
            columns.result.push(result);
        }
        Ok(columns)
    }
}

impl Band<'_> {
    fn of(fault: &FaultRecord) -> Band<'_> {
        let to = fault.healed.map(|ns| ns / 1_000);
        Band { from: fault.started / 1_000, to, what: &fault.what }
    }
}

/// Returns the names of the lanes: one lane per client, which may consist of several processes, one
/// per node for the final reads, those of the user's commands, and one per client that has sent probes.
fn lanes(test: &Plan, probe_lanes: u64) -> Vec<String> {
    let commands = (0..test.command_lanes()).map(|lane| format!("commands {lane}"));
    let probes = (0..probe_lanes).map(|lane| format!("probes {lane}"));
    lanes_of_clients(test).into_iter().chain(commands).chain(probes).collect()
}

fn lanes_of_clients(test: &Plan) -> Vec<String> {
    if !test.load.workload.has_clients() {
        return Vec::new();
    }
    let clients = (0..test.load.concurrency).map(|client| format!("client {client}"));
    let background = test.load.background_bytes_max.map(|_| String::from("background"));
    clients
        .chain(test.target.ids().into_iter().map(|id| format!("final n{}", id.0)))
        .chain(background)
        .collect()
}

/// The number of the lane that shows a process. An impossible result of a compare-and-set has a
/// process of its own, which shares the lane of the process that received the result.
fn lane(process: u64, test: &Plan) -> u64 {
    let process = process.checked_sub(CONTRADICTION_READERS).unwrap_or(process);
    match process.checked_sub(FINAL_READERS) {
        None if process >= COMMAND_PROCESSES => {
            lanes_of_clients(test).len() as u64 + process - COMMAND_PROCESSES
        }
        None if process >= AUDIT_PROCESSES => {
            test.load.concurrency as u64
                + (process - AUDIT_PROCESSES) % u64::from(test.target.nodes.max(1))
        }
        None if process >= PROBE_PROCESSES => {
            (lanes_of_clients(test).len() + test.command_lanes()) as u64
                + probe_client(process).unwrap_or(0)
        }
        None if process >= WRITER_PROCESSES => {
            test.load.concurrency as u64
                + (process - WRITER_PROCESSES) % u64::from(test.target.nodes.max(1))
        }
        None if process >= COLD_PROCESSES => {
            (process - COLD_PROCESSES) % test.load.concurrency.max(1) as u64
        }
        None if process >= BACKGROUND_PROCESSES => {
            test.load.concurrency as u64 + u64::from(test.target.nodes)
        }
        None => process % test.load.concurrency.max(1) as u64,
        Some(reader) => test.load.concurrency as u64 + reader % u64::from(test.target.nodes.max(1)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_get_neither_markup_nor_marks_of_direction() {
        let json = inert(&"<a>\\\u{202e}");
        assert!(!json.contains('<'));
        assert_eq!(serde_json::from_str::<String>(&json).expect("JSON"), r"<a>\\u{202e}");
    }

    #[test]
    fn lane_follows_from_the_process_number() {
        let test = Plan::default().with(serde_json::json!({"nodes": 3, "concurrency": 6}));
        assert_eq!(lanes(&test, 0).len(), 9);
        assert_eq!(lanes(&test, 2)[lane(PROBE_PROCESSES + 7, &test) as usize], "probes 1");
        for (process, expected) in
            [(4, 4), (16, 4), (FINAL_READERS + 2, 8), (CONTRADICTION_READERS + 16, 4)]
        {
            assert_eq!(lane(process, &test), expected, "{process}");
        }
    }
}
