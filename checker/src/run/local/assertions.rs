//! Adds the assertions that programs have reported to the record of their run.

use std::time::SystemTime;

use quorate_harness::assertions::{Evaluations, Reported};

use crate::verdict::record::{AssertionRecord, Event, Fact, RunRecord};

/// Call it when the record has its start and its end.
pub(super) fn add_to_record(reported: Reported, record: &mut RunRecord) {
    let RunRecord { started_at, ended_ns, .. } = *record;
    let time_ns = |time: SystemTime| {
        let since_start = started_at.and_then(|started_at| time.duration_since(started_at).ok());
        since_start.map_or(0, |duration| ended_ns.min(duration.as_nanos() as u64))
    };

    let mut failures = Vec::new();
    for Evaluations { assertion, passed, failure } in reported.assertions.into_values() {
        record.assertions.push(AssertionRecord {
            assertion: assertion.clone(),
            passed_ns: passed.map(time_ns),
            failed_ns: failure.as_ref().map(|failure| time_ns(failure.time)),
        });
        if let Some(failure) = failure {
            let fact = Fact::AssertionFailed {
                assertion,
                reporter: failure.reporter,
                details: failure.details,
            };
            failures.push(Event { time_ns: time_ns(failure.time), fact });
        }
    }

    // They come first, because they name the cause of an exit that follows them.
    failures.sort_by_key(|event| event.time_ns);
    record.events.splice(..0, failures);
    record.ignored.extend(reported.ignored);
    if let Some(error) = reported.mistake {
        record.add_at_end(Fact::AssertionUnreadable { error });
    }
}
