//! The `operations.json` of etcd's robustness tests, as operations on single keys.
//!
//! Source: `tests/robustness/model` in etcd. Each request becomes its reads and writes of single
//! keys. What cannot be expressed so is left out or made indeterminate, so that a correct etcd is
//! never accused: revisions, reads of old revisions, and the atomicity of requests with several keys.
//!
//! A write that depends on a successful comparison of a revision becomes a compare-and-set, if some
//! read shows the value at that revision. Revoking a lease is an indeterminate deletion of its
//! keys. The input is refused if its revisions show that the writes of a client are missing.
//!
//! A request that returned an error is indeterminate. In a directory, line numbers continue from
//! one file to the next, in the order of the file names.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;

use hashbrown::HashMap;
use serde::Deserialize;

use super::ReadError;
use super::event::{Datum, Event, Kind, Process};
use super::intake::Intake;
use super::order::Own;
use super::time::Time;
use super::window::Window;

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
    /// The time at which each lease was first asked to be revoked.
    revoked: HashMap<i64, i64>,
}

/// Whether `text`, the start of a file, is in this format.
pub(super) fn is_start(text: &[u8]) -> bool {
    let bytes = text.iter().filter(|byte| !byte.is_ascii_whitespace()).take(300);
    let text = String::from_utf8_lossy(&bytes.copied().collect::<Vec<u8>>()).into_owned();
    let kinds = ["range\",", "txn\",", "lease", "defragment", "compact"];
    text.starts_with('{')
        && kinds.iter().any(|kind| text.contains(&format!("\"Input\":{{\"Type\":\"{kind}")))
}

/// Passes the operations on single keys to `intake`.
pub(super) fn read(
    window: &mut Window<impl Read>,
    intake: &mut Intake<'_>,
) -> Result<(), ReadError> {
    let records = records(window.line(), &window.rest()?)?;
    let known = Known::of(&records);
    check_whole(&records)?;
    if records.iter().any(|(_, record)| record.output.revision > 0) {
        intake.maps.results.names.insert(String::from("Revision"));
    }
    for (line, record) in &records {
        let mut take = |key: &str, function: &str, value: Datum<'_>, call, end: Option<i64>| {
            let (process, key) = (Process::Client(record.client_id), Datum::String(key));
            let (kind, error, node) = (Kind::Invoke, Datum::Nil, Datum::Nil);
            let event =
                Event { process, kind, function, key, value, error, time: None, index: None, node };
            let kind = if end.is_some() { Kind::Ok } else { Kind::Info };
            let time = |whole| Some(Time { whole, fraction: 0, unit_ns: Some(1) });
            let events =
                [(event, time(call)), (Event { kind, ..event }, time(end.unwrap_or(call)))];
            intake.take_record(*line, Own::Overlapping, events)
        };
        let end = (!record.is_indeterminate()).then_some(record.end);
        if end.is_some_and(|end| end < record.call) {
            return Err(ReadError::malformed(*line, "this operation returns before its call"));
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

/// Parses `text`, which starts in line `first`. Returns each record with its line.
fn records(first: u64, text: &[u8]) -> Result<Vec<(u64, Record)>, ReadError> {
    let mut stream = serde_json::Deserializer::from_slice(text).into_iter::<Record>();
    let (mut records, mut line, mut counted) = (Vec::new(), first, 0);
    loop {
        let at = text.len() - text[stream.byte_offset()..].trim_ascii_start().len();
        line += memchr::memchr_iter(b'\n', &text[counted..at]).count() as u64;
        counted = at;
        match stream.next() {
            None => return Ok(records),
            Some(Ok(record)) => records.push((line, record)),
            Some(Err(error)) => {
                let why = super::error::start(&error.to_string());
                return Err(ReadError::malformed(line, format!("not an operation of etcd: {why}")));
            }
        }
    }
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
            known.keys.extend(puts.map(|step| step.put.key.as_str()));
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
                return Ok(record.steps().filter_map(Step::write).collect());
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
                for condition in conditions.iter().filter(|one| one.expected_version == 0) {
                    let key = condition.key.as_str();
                    accesses.entry(key).or_default().found = match condition.expected_revision {
                        0 => Some(None),
                        revision => self.values.get(&(key, revision)).cloned().flatten().map(Some),
                    };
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
