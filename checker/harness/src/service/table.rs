//! For tests: events as lines of text.

use std::ops::Range;

use super::{Attempt, Event, Evidence, Function, Sender, Service};

pub(crate) const MS: u64 = 1_000_000;

/// Events with their times in milliseconds, separated by semicolons:
///
/// ```text
/// 10-20 write ok          an operation of the load; also read or cas, and fail, mismatch or waits
/// 10-20 probe read k1 n2 fail
/// 30 lost 1 2             a fault with a claim; also: fault, heal, recovers 900, end
/// ```
pub(crate) fn events_of(text: &str) -> Vec<(u64, Event<'static>)> {
    let mut events = Vec::new();
    for (process, line) in (0..).zip(text.split(';')) {
        let words = Vec::from_iter(line.split_whitespace());
        let times = Vec::from_iter(words[0].split('-').map(|ms| ms.parse::<u64>().unwrap() * MS));
        let numbers = |prefix: &str| -> Vec<u16> {
            words[1..].iter().filter_map(|word| word.strip_prefix(prefix)?.parse().ok()).collect()
        };
        let changes = match words[1] {
            "lost" => vec![Event::FaultStarted, Event::ClaimChanged(Some(numbers("")))],
            "fault" => vec![Event::FaultStarted, Event::ClaimChanged(None)],
            "heal" => vec![Event::FaultHealed, Event::ClaimChanged(None)],
            "recovers" => vec![Event::RecoversUntil(u64::from(numbers("")[0]) * MS)],
            "end" => vec![Event::LoadEnded],
            _ => vec![Event::Invoked(
                process,
                Attempt {
                    function: if words.contains(&"read") {
                        Function::Reads
                    } else if words.contains(&"cas") {
                        Function::Cas
                    } else {
                        Function::Writes
                    },
                    keys: numbers("k").into_iter().map(usize::from).collect(),
                    node: numbers("n").pop(),
                    sender: if words[1] == "probe" { Sender::Probe } else { Sender::Load(0) },
                },
            )],
        };
        events.extend(changes.into_iter().map(|event| (times[0], event)));
        let evidence = match *words.last().unwrap() {
            "ok" => Evidence::Served,
            "fail" => Evidence::Failed("refused"),
            "mismatch" => Evidence::Answered,
            _ => continue,
        };
        events.push((times[1], Event::Completed(process, numbers("n").pop(), evidence)));
    }

    events.sort_by_key(|(time_ns, _)| *time_ns);
    events
}

pub(crate) fn service_of(text: &str) -> Service {
    let mut service = Service::default();
    for (time_ns, event) in events_of(text) {
        service.record(time_ns, event);
    }
    service
}

/// The same attempt every 200 ms in this time.
pub(crate) fn tries(attempt: &str, time_ms: Range<u64>) -> String {
    Vec::from_iter(time_ms.step_by(200).map(|ms| format!("{ms}-{} {attempt}", ms + 1))).join(";")
}
