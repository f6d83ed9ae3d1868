//! Logs with offsets, as in Maelstrom's workload `kafka`.
//!
//! Each offset of a key has one message, and each message one offset. The sends of a process have growing
//! offsets. Its polls continue each other until its next `assign`, and skip no offset that is known to
//! exist. An acknowledged message is *lost* if polls return a later offset but never this one, and *unseen*
//! if not even the final polls reach it. Offsets may have gaps, and a poll may lag.
//!
//! A poll must not return a message that was not sent. An *invented commit* is a committed offset
//! that would skip a message, although no client has committed that message's offset or a later
//! one. It is checked only in histories that this checker recorded.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::{Cause, Found, Recorded, row};
use crate::history::Rank;
use crate::history::kafka::{Call, Committed, Offset};
use crate::history::objects::ObjectHistory;
use crate::row::Row;

/// A message at its offset, in the result of an operation.
#[derive(Clone, Copy)]
struct Sighting<'a> {
    operation: &'a Recorded,
    key: &'a str,
    offset: Offset,
    message: &'a str,
    is_poll: bool,
}

/// What all operations show of one key.
#[derive(Default)]
struct Log<'a> {
    known: BTreeMap<Offset, Sighting<'a>>,
    offsets: HashMap<&'a str, Sighting<'a>>,
    polled: BTreeMap<Offset, Sighting<'a>>,
}

type Calls<'a> = [(&'a Recorded, Call)];
type Logs<'a> = HashMap<&'a str, Log<'a>>;

/// Returns whether the history is vacuous.
pub(super) fn check<'a>(
    history: &'a ObjectHistory,
    found: &mut Found<'_>,
) -> Result<bool, (Rank, String)> {
    let parse = |one: &'a Recorded| {
        let call = Call::parse(&one.action, found.values);
        Ok((one, call.map_err(|why| (one.invoke, why.to_string()))?))
    };
    let mut calls = history.operations.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    let failed = history.failed.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    check_origins(&calls, &failed, found);
    // After a poll that failed, the offsets of its client are not known.
    let others = failed.into_iter().filter(|(_, call)| !matches!(call, Call::Send { .. }));
    calls.extend(others.map(|(one, _)| (one, Call::Assign(Vec::new()))));
    calls.sort_by_key(|(one, _)| one.invoke);
    let logs = logs(&calls, found);
    check_losses(&calls, &logs, found);
    check_orders(&calls, &logs, found);
    check_commits(&calls, &logs, found);
    Ok(logs.values().all(|log| log.polled.is_empty()))
}

fn sightings<'a>((operation, call): &'a (&Recorded, Call)) -> Vec<Sighting<'a>> {
    let of = |key: &'a String, offset, message: &'a String, is_poll| Sighting {
        operation,
        key,
        offset,
        message,
        is_poll,
    };
    match call {
        Call::Send { key, message, offset: Some(offset) } => vec![of(key, *offset, message, false)],
        Call::Poll(logs) => Vec::from_iter(logs.iter().flat_map(|(key, entries)| {
            entries.iter().map(move |(offset, message)| of(key, *offset, message, true))
        })),
        _ => Vec::new(),
    }
}

impl Sighting<'_> {
    fn row(&self) -> Row {
        let Sighting { operation, key, offset, message, is_poll } = *self;
        match is_poll {
            true => row(operation, format!("poll {key}"), format!("[{offset} {message}] …")),
            false => row(operation, format!("send {message} to {key}"), format!("offset {offset}")),
        }
    }
}

/// Each polled message must come from a send that may have happened.
fn check_origins(calls: &Calls<'_>, failed: &Calls<'_>, found: &mut Found<'_>) {
    let mut sends = HashMap::new();
    for (all, has_failed) in [(failed, true), (calls, false)] {
        for (send, call) in all {
            if let Call::Send { key, message, .. } = call {
                sends.insert((key.as_str(), message.as_str()), (*send, has_failed));
            }
        }
    }
    for seen in calls.iter().flat_map(sightings) {
        let Sighting { key, message, .. } = seen;
        match sends.get(&(key, message)) {
            Some((_, false)) => {}
            Some((send, true)) => found.violation(
                Cause::AbortedRead,
                format!("aborted read: a poll of key {key} returned {message}, whose send had failed"),
                vec![row(send, format!("send {message} to {key}"), "failed"), seen.row()],
            ),
            None => found.violation(
                Cause::UnexpectedMessage,
                format!("unexpected message: a poll of key {key} returned {message}, which no client sent there"),
                vec![seen.row()],
            ),
        }
    }
}

/// Collects the logs. Offsets and messages must match one to one.
fn logs<'a>(calls: &'a Calls<'_>, found: &mut Found<'_>) -> Logs<'a> {
    let mut logs = Logs::new();
    for seen in calls.iter().flat_map(sightings) {
        let Sighting { key, offset, message, .. } = seen;
        let log = logs.entry(key).or_default();
        let first = *log.known.entry(offset).or_insert(seen);
        if first.message != message {
            let other = first.message;
            let sentence = format!(
                "inconsistent offsets: offset {offset} of key {key} has both {other} and {message}"
            );
            found.violation(Cause::InconsistentOffsets, sentence, vec![first.row(), seen.row()]);
        }
        let first = *log.offsets.entry(message).or_insert(seen);
        if first.offset != offset {
            let other = first.offset;
            let sentence = format!(
                "duplicate message: key {key} has {message} at the offsets {other} and {offset}"
            );
            found.violation(Cause::DuplicateMessage, sentence, vec![first.row(), seen.row()]);
        }
        if seen.is_poll {
            log.polled.entry(offset).or_insert(seen);
        }
    }
    logs
}

fn check_losses(calls: &Calls<'_>, logs: &Logs<'_>, found: &mut Found<'_>) {
    let is_send = |(_, call): &&(&Recorded, Call)| matches!(call, Call::Send { .. });
    let tail = calls.iter().rev().take_while(|call| !is_send(call));
    let is_poll =
        |(one, call): &&(&Recorded, Call)| matches!(call, Call::Poll(_)) && !one.is_indeterminate();
    let last_poll = tail.clone().find(is_poll).filter(|_| !found.finals.reads.is_empty());
    for sent in calls.iter().filter(is_send).flat_map(sightings) {
        let Sighting { key, offset, message, .. } = sent;
        let next = logs[key].polled.range(offset..).next().map(|(_, seen)| seen);
        found.count("acknowledged", 1);
        match (next, last_poll) {
            (Some(next), _) if next.offset == offset => found.count("polled", 1),
            (Some(next), _) => {
                found.count("lost", 1);
                let sentence = format!(
                    "lost write: no poll returned {message}, which was acknowledged at offset {offset} of \
                     key {key}, although one returned offset {}",
                    next.offset
                );
                found.violation(Cause::LostWrite, sentence, vec![sent.row(), next.row()]);
            }
            (None, Some((poll, _))) => {
                found.count("unseen", 1);
                let sentence = format!(
                    "unseen write: not even the final polls returned {message}, which was acknowledged at \
                     offset {offset} of key {key}"
                );
                found.violation(
                    Cause::UnseenWrite,
                    sentence,
                    vec![sent.row(), row(poll, "last poll", format!("no {message}"))],
                );
            }
            (None, None) => found.count("never-read", 1),
        }
    }
}

/// A client that starts at a committed offset must skip no message that is still to be processed. So the
/// offset may lag, and may also be that of the next message.
fn check_commits(calls: &Calls<'_>, logs: &Logs<'_>, found: &mut Found<'_>) {
    for (assign, call) in calls {
        let Call::Assign(reported) = call else { continue };
        for Committed { key, offset, processed } in reported {
            let Some(log) = logs.get(key.as_str()) else { continue };
            let first = processed.map_or(0, |last| last.saturating_add(1));
            let Some((skipped, message)) = log.known.range(first..).next() else { continue };
            if skipped >= offset {
                continue;
            }

            let sentence = format!(
                "invented commit: process {} got {offset} as the committed offset of key {key}, \
                 although no client had committed offset {skipped} or a later one",
                found.values.who(assign.process)
            );
            let reply = row(assign, format!("list_committed_offsets {key}"), offset.to_string());
            found.violation(Cause::InventedCommit, sentence, vec![message.row(), reply]);
        }
    }
}

/// Compares each offset that a process gets with its previous one of the same key and function.
fn check_orders(calls: &Calls<'_>, logs: &Logs<'_>, found: &mut Found<'_>) {
    let mut latest: HashMap<u64, HashMap<(&str, bool), Sighting<'_>>> = HashMap::new();
    for call in calls {
        let own = latest.entry(call.0.process).or_default();
        if matches!(call.1, Call::Assign(_)) {
            own.retain(|(_, is_poll), _| !is_poll);
        }
        for seen in sightings(call) {
            let Sighting { key, offset, is_poll, .. } = seen;
            let Some(last) = own.insert((key, is_poll), seen) else { continue };
            let (process, before) = (found.values.who(call.0.process), last.offset);
            let got =
                format!("process {process} got offset {offset} of key {key} after offset {before}");
            if offset <= before {
                let cause = if is_poll { Cause::NonmonotonicPoll } else { Cause::NonmonotonicSend };
                found.violation(cause, format!("{cause}: {got}"), vec![last.row(), seen.row()]);
            } else if let Some((skipped, proof)) = logs[key].known.range(before + 1..offset).next()
                && is_poll
            {
                let sentence = format!("poll skip: {got}, although offset {skipped} exists");
                found.violation(
                    Cause::PollSkip,
                    sentence,
                    vec![proof.row(), last.row(), seen.row()],
                );
            }
        }
    }
}
