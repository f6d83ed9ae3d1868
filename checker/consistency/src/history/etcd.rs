//! The `operations.json` of etcd's robustness tests, as operations on single keys.
//!
//! Source: `tests/robustness/model` in etcd. Each request becomes its reads and writes of single
//! keys. What cannot be expressed so is left out or made indeterminate, so that a correct etcd is
//! never accused: revisions, reads of old revisions, and the atomicity of requests with several keys.
//!
//! A write that depends on a comparison of a revision becomes a compare-and-set, if some
//! read shows the value at that revision. A failed comparison becomes a mismatch, if that value was
//! also put only once. Revoking a lease is an indeterminate deletion of its
//! keys. The input is refused if its revisions show that the writes of a client are missing.
//!
//! A request that returned an error is indeterminate. In a directory, line numbers continue from
//! one file to the next, in the order of the file names.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use hashbrown::HashMap;
use serde::Deserialize;

use super::event::{Arena, Datum, Event, Kind, Process};
use super::intake::Intake;
use super::order::Own;
use super::sequence::{Place, Sequence};
use super::time::Time;
use super::window::{Window, valid_text};
use super::{ReadError, jsonl};

/// Defines structures of Go, which omits empty fields or writes null for them.
macro_rules! structures {
    ($($name:ident { $($field:ident $($json:literal)?: $type:ty),* })*) => {$(
        #[derive(Deserialize, Default)]
        #[serde(default, rename_all = "PascalCase")]
        struct $name {$(
            #[serde(deserialize_with = "or_default" $(, rename = $json)?)]
            $field: $type
        ),*}
    )*};
}

structures! {
    Record { client_id: u64, input: Request, call: i64, output: Response, end "Return": i64 }
    Request { kind "Type": String, range: Range, txn: Txn, lease_revoke: Lease }
    Lease { id "LeaseID": i64 }
    Range { start: String, end: String, limit: i64, revision: i64 }
    Txn { conditions: Vec<Condition>, operations_on_success: Vec<Step>, operations_on_failure: Vec<Step> }
    Condition { key: String, expected_revision: i64, expected_version: i64 }
    Step { kind "Type": String, range: Range, put: Entry, delete: Entry }
    Entry { key: String, value: Content, mod_revision: i64, lease "LeaseID": i64 }
    Content { value: String, hash: u32 }
    Response {
        txn: Results, range: Outcome, revision: i64, error: String, client_error: String,
        partial_response: bool, persisted: bool
    }
    Results { failure: bool, results: Vec<Outcome> }
    Outcome { entries "KVs": Vec<Entry>, deleted: i64 }
}

fn or_default<'de, D: serde::Deserializer<'de>, T: Deserialize<'de> + Default>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Maximum number of keys in a range for which their absence counts as a read. More would make the
/// history quadratic.
const ABSENT_MAX: usize = 100;

/// What a request did with one key: the value that it found and the value that it left, if known.
/// The inner `None` is a missing key.
#[derive(Default)]
struct Access {
    found: Option<Option<String>>,
    left: Option<Option<String>>,
    lease: i64,
}

/// What all records together show.
#[derive(Default)]
struct Known<'a> {
    keys: BTreeSet<&'a str>,
    /// The value of a key at a revision that changed it. `None` if reads disagree.
    values: HashMap<(&'a str, i64), Option<String>>,
    /// Number of requests that put each value into each key.
    puts: HashMap<(&'a str, String), usize>,
    /// The time at which each lease was first asked to be revoked.
    revoked: HashMap<i64, i64>,
}

/// The types of requests.
const KINDS: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];

/// The results that the operations on single keys lack, beside `Revision`.
const IGNORED: [&str; 4] = ["Count", "Deleted", "ModRevision", "Version"];

/// Whether the file starts with a record of this format. Consumes nothing.
pub(super) fn is_start(window: &mut Window<impl Read>) -> Result<bool, ReadError> {
    loop {
        let Ok(rest) = valid_text(window.unread(), 1) else { return Ok(false) };
        let mut sequence = Sequence { rest, line: 1, place: Place::Outside };
        match sequence.advance().and_then(|_| sequence.parse::<Record>()) {
            Ok(Some(Record { input, .. })) => return Ok(KINDS.contains(&input.kind.as_str())),
            Ok(None) if window.fill()? => {}
            _ => return Ok(false),
        }
    }
}

/// Passes the operations on single keys to `intake`, or whole records if it is for a model of the user.
pub(super) fn read(
    window: &mut Window<impl Read>,
    intake: &mut Intake<'_>,
) -> Result<(), ReadError> {
    let first = window.line();
    let text = window.rest()?;
    let sequence =
        || Ok(Sequence { rest: valid_text(&text, first)?, line: first, place: Place::Outside });
    let records = records(sequence()?)?;
    check_whole(&records)?;
    if intake.keeps_calls() {
        let mut records = records.iter();
        return jsonl::take_events(&mut sequence()?, &Arena::new(), |line, event| {
            let (_, record) = records.next().expect("the text was read before");
            let Datum::List(fields) = event.value else { return intake.take(line, &event) };
            intake.take_map(line, fields.as_chunks().0, record.is_indeterminate())
        });
    }

    let known = Known::of(&records);
    if records.iter().any(|(_, record)| record.output.revision > 0) {
        intake.ignored_by_format.push("Revision");
    }
    let is_recorded =
        |name: &&str| memchr::memmem::find(&text, format!("\"{name}\"").as_bytes()).is_some();
    intake.maps.ignored.extend(IGNORED.into_iter().filter(is_recorded).map(String::from));
    for (line, record) in &records {
        let mut take = |key: &str, function: &str, value: Datum<'_>, call, end: Option<i64>| {
            let (function, kind, error) = match function {
                "mismatch" => ("cas", Kind::Fail, Datum::String(function)),
                _ if end.is_some() => (function, Kind::Ok, Datum::Nil),
                _ => (function, Kind::Info, Datum::Nil),
            };
            let process = Process::Client(record.client_id);
            let key = Datum::String(key);
            let node = Datum::Nil;
            let event =
                Event { process, kind, function, key, value, error, time: None, index: None, node };
            let time = |whole| Some(Time { whole, fraction: 0, unit_ns: Some(1) });
            let invocation = (Event { kind: Kind::Invoke, ..event }, time(call));
            let completion = (event, time(end.unwrap_or(call)));
            intake.take_record(*line, Own::Overlapping, [invocation, completion])
        };
        let end = (!record.is_indeterminate()).then_some(record.end);
        if end.is_some_and(|end| end < record.call) {
            return Err(ReadError::malformed(*line, "this operation returns before its call"));
        }
        if let Some((key, old)) = known.mismatch(record) {
            let old = old.as_deref().map_or(Datum::Nil, Datum::String);
            let put =
                record.input.txn.operations_on_success.iter().find(|step| step.put.key == key);
            let new = put.map(|step| step.put.value.text());
            let new = new.as_deref().map_or(Datum::Nil, Datum::String);
            take(key, "mismatch", Datum::List(&[old, new]), record.call, end)?;
        }
        let accesses = known.accesses(record).map_err(|why| ReadError::malformed(*line, why))?;
        let pairs: Vec<_> =
            accesses.iter().map(|(_, one)| [datum(&one.found), datum(&one.left)]).collect();
        for ((key, access), pair) in accesses.iter().zip(&pairs) {
            let (function, value) = match (&access.found, &access.left) {
                (Some(_), Some(_)) => ("cas", Datum::List(pair)),
                (None, Some(Some(_))) => ("put", pair[1]),
                (None, Some(None)) => ("delete", Datum::Nil),
                (Some(_), None) => ("get", pair[0]),
                (None, None) => continue,
            };
            take(key, function, value, record.call, end)?;
            if let Some(&revoked) = known.revoked.get(&access.lease) {
                take(key, "cas", Datum::List(&[pair[1], Datum::Nil]), revoked, None)?;
            }
        }
    }
    Ok(())
}

fn datum(value: &Option<Option<String>>) -> Datum<'_> {
    value.as_ref().and_then(Option::as_deref).map_or(Datum::Nil, Datum::String)
}

/// Returns each record of `sequence` with its line.
fn records(mut sequence: Sequence<'_>) -> Result<Vec<(u64, Record)>, ReadError> {
    let mut records = Vec::new();
    while sequence.advance()? {
        let line = sequence.line;
        let record = sequence.parse().map_err(|error| match error {
            ReadError::Malformed { why, .. } => {
                ReadError::malformed(line, format!("not an operation of etcd: {why}"))
            }
            other => other,
        });
        let Some(record) = record? else { break };
        records.push((line, record));
    }
    sequence.finish()?;
    Ok(records)
}

/// Fails if the records are only those of some clients: then reads would seem to invent values.
fn check_whole(records: &[(u64, Record)]) -> Result<(), ReadError> {
    let (mut written, mut revisions, mut unsure) = (BTreeSet::new(), BTreeSet::new(), 0);
    for (_, record) in records {
        written.extend(record.steps().map(|step| step.put.value.text()));
        if record.is_indeterminate() {
            unsure += 1;
        } else if record.input.kind != "range" {
            revisions.insert(record.output.revision);
        }
    }
    let seen = records.iter().map(|(_, record)| record.output.revision).filter(|at| *at > 0);
    let span = seen.clone().max().unwrap_or(0) - seen.min().unwrap_or(0);
    let Some((first, one)) = records.first().filter(|_| span > revisions.len() as i64 + unsure)
    else {
        return Ok(());
    };
    let is_foreign = |entry: &Entry| !written.contains(&entry.value.text());
    let foreign = records.iter().find(|(_, record)| record.entries().any(is_foreign));
    let is_alone = records.iter().all(|(_, record)| record.client_id == one.client_id);
    let why = "the revisions show writes that are not in this file; give the directory of the \
               report, with all clients";
    let line = foreign.map(|(line, _)| *line).or(is_alone.then_some(*first));
    line.map_or(Ok(()), |line| Err(ReadError::malformed(line, why)))
}

impl Record {
    fn is_indeterminate(&self) -> bool {
        !self.output.error.is_empty() || self.output.partial_response || self.output.persisted
    }

    /// The steps of both branches.
    fn steps(&self) -> impl Iterator<Item = &Step> {
        self.input.txn.operations_on_success.iter().chain(&self.input.txn.operations_on_failure)
    }

    /// All entries that were read.
    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.output.txn.results.iter().chain([&self.output.range]).flat_map(|one| &one.entries)
    }
}

impl Content {
    /// The value, or its hash. The tests replace values from 20 bytes with their FNV-1a hash, but
    /// not in all requests.
    fn text(&self) -> String {
        let step = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        match (self.hash, self.value.len()) {
            (0, ..20) => self.value.clone(),
            (0, _) => format!("hash:{}", self.value.bytes().fold(0x811c_9dc5, step)),
            (hash, _) => format!("hash:{hash}"),
        }
    }
}

impl<'a> Known<'a> {
    fn of(records: &'a [(u64, Record)]) -> Known<'a> {
        let mut known = Known::default();
        for (_, record) in records {
            let puts = record.steps().filter(|step| step.kind == "put-operation");
            for Step { put, .. } in puts {
                known.keys.insert(&put.key);
                *known.puts.entry((&put.key, put.value.text())).or_default() += 1;
            }
            for entry in record.entries() {
                let value = Some(entry.value.text());
                let place = known.values.entry((&entry.key, entry.mod_revision));
                place
                    .and_modify(|old| *old = old.take().filter(|old| Some(old) == value.as_ref()))
                    .or_insert(value);
            }
            if record.input.kind == "leaseRevoke" && record.input.lease_revoke.id != 0 {
                let first =
                    known.revoked.entry(record.input.lease_revoke.id).or_insert(record.call);
                *first = record.call.min(*first);
            }
        }
        known
    }

    /// Returns the accesses of a request. Fails if its form is unknown.
    fn accesses(&self, record: &'a Record) -> Result<Vec<(&'a str, Access)>, String> {
        let Record { input, output, .. } = record;
        let kinds = ["put-operation", "delete-operation", "range-operation"];
        if let Some(step) = record.steps().find(|step| !kinds.contains(&step.kind.as_str())) {
            return Err(format!("unknown operation {:?}", super::error::start(&step.kind)));
        }
        let mut accesses: BTreeMap<&str, Access> = BTreeMap::new();
        match input.kind.as_str() {
            "leaseGrant" | "leaseRevoke" | "defragment" | "compact" => {}
            "range" | "txn" if !output.client_error.is_empty() => {}
            "range" | "txn" if record.is_indeterminate() => {
                return Ok(self.possible_writes(&input.txn));
            }
            "range" => self.add_reads(&mut accesses, &input.range, &output.range),
            "txn" => {
                let (conditions, steps) = match output.txn.failure {
                    true => (&[][..], &input.txn.operations_on_failure),
                    false => (&input.txn.conditions[..], &input.txn.operations_on_success),
                };
                if steps.len() != output.txn.results.len() {
                    return Err(String::from("the numbers of operations and of results differ"));
                }
                for condition in conditions {
                    if let Some(value) = self.expected(condition) {
                        accesses.entry(&condition.key).or_default().found = Some(value);
                    }
                }
                for (step, outcome) in steps.iter().zip(&output.txn.results) {
                    let Some((key, write)) = step.write() else {
                        self.add_reads(&mut accesses, &step.range, outcome);
                        continue;
                    };
                    let access = accesses.entry(key).or_default();
                    if write.left == Some(None) && outcome.deleted == 0 && access.left.is_none() {
                        access.found.get_or_insert(None);
                    } else {
                        (access.left, access.lease) = (write.left, write.lease);
                    }
                }
            }
            other => return Err(format!("unknown request {:?}", super::error::start(other))),
        }
        Ok(accesses.into_iter().collect())
    }

    /// The writes of both branches of a request without a reply. The first branch needs its conditions.
    fn possible_writes(&self, txn: &'a Txn) -> Vec<(&'a str, Access)> {
        let mut writes = Vec::from_iter(txn.operations_on_success.iter().filter_map(Step::write));
        for (key, access) in &mut writes {
            let mut conditions = txn.conditions.iter().filter(|condition| condition.key == *key);
            access.found = conditions.find_map(|condition| self.expected(condition));
        }
        writes.extend(txn.operations_on_failure.iter().filter_map(Step::write));
        writes
    }

    /// The value that a key has if `condition` holds, if that is known. The inner `None` is a missing key.
    fn expected(&self, condition: &'a Condition) -> Option<Option<String>> {
        match (condition.expected_version, condition.expected_revision) {
            (0, 0) => Some(None),
            (0, revision) => {
                self.values.get(&(condition.key.as_str(), revision))?.clone().map(Some)
            }
            _ => None,
        }
    }

    /// If the only comparison of a request has failed: its key, and the value that the key did not have.
    fn mismatch(&self, record: &'a Record) -> Option<(&'a str, Option<String>)> {
        let [condition] = &record.input.txn.conditions[..] else { return None };
        if !record.output.txn.failure || record.is_indeterminate() {
            return None;
        }
        let key = condition.key.as_str();
        let Some(value) = self.expected(condition)? else { return Some((key, None)) };
        // A value that was put twice may be there with another revision.
        (self.puts.get(&(key, value.clone())) == Some(&1)).then_some((key, Some(value)))
    }

    fn add_reads(
        &self,
        accesses: &mut BTreeMap<&'a str, Access>,
        range: &'a Range,
        outcome: &'a Outcome,
    ) {
        if range.revision != 0 {
            return;
        }
        let mut found: BTreeMap<&str, Option<String>> = BTreeMap::new();
        if range.end.is_empty() {
            found.insert(&range.start, None);
        } else if range.limit == 0 || (outcome.entries.len() as i64) < range.limit {
            let keys = self.keys.range(range.start.as_str()..);
            let keys = keys.take_while(|key| **key < range.end.as_str()).take(ABSENT_MAX);
            found.extend(keys.map(|key| (*key, None)));
        }
        found.extend(outcome.entries.iter().map(|one| (one.key.as_str(), Some(one.value.text()))));
        for (key, value) in found {
            let access = accesses.entry(key).or_default();
            if access.left.is_none() {
                access.found = Some(value);
            }
        }
    }
}

impl Step {
    /// The key and the access, if this step is a put or a delete.
    fn write(&self) -> Option<(&str, Access)> {
        let (entry, left) = match self.kind.as_str() {
            "put-operation" => (&self.put, Some(self.put.value.text())),
            "delete-operation" => (&self.delete, None),
            _ => return None,
        };
        Some((&entry.key, Access { found: None, left: Some(left), lease: entry.lease }))
    }
}
