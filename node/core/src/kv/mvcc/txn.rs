//! Transactions: their form, the checks before they enter the log, and which of their steps run.
//!
//! The log has three lists, each after its count: compares, steps on success, steps on failure. It has only
//! the fields on which the state depends.
//!
//! | item | fields |
//! |---|---|
//! | compare | key, end, relation 1, target 1, then a number or, for target 3, a value |
//! | step 1, range | revision |
//! | step 2, put | key, value, lease, 1 byte each for keeping the value and the lease |
//! | step 3, delete | key, end |
//! | step 4, transaction | its three lists |

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::Bound;

use super::super::tree::Tree;
use super::{KEY_BYTES_MAX, LeaseId, Pair, Range, Revision, Span, Stamp};
use crate::bytes::{Reader, put_bytes, put_count};
use crate::protocol::Malformed;

/// The most compares, or steps of a branch. A nested transaction has the room that its parents leave.
pub const STEPS_MAX: usize = 128;

/// Runs `success` if all compares hold, and otherwise `failure`, in one revision. All compares, nested
/// ones too, see the state before the transaction. Reads see its earlier writes.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Txn<'a> {
    pub compares: Vec<Compare<'a>>,
    pub success: Vec<Step<'a>>,
    pub failure: Vec<Step<'a>>,
}

/// Holds if each key of the span has this relation to the target. Without any key, it compares zeros, and
/// fails for values.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Compare<'a> {
    pub span: Span<'a>,
    pub relation: Relation,
    pub target: Target<'a>,
}

/// The relation of a key's field to the given one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Relation {
    Equal,
    Greater,
    Less,
    NotEqual,
}

/// A field of a key, and what it is compared with.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Target<'a> {
    Version(i64),
    Created(Revision),
    Modified(Revision),
    Value(&'a [u8]),
    Lease(LeaseId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Step<'a> {
    Range(Range<'a>),
    Put(Put<'a>),
    Delete(Delete<'a>),
    Txn(Txn<'a>),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Put<'a> {
    pub key: &'a [u8],
    pub value: &'a [u8],
    pub lease: LeaseId,
    pub keeps_value: bool,
    pub keeps_lease: bool,
    /// Whether the reply has the pair that was replaced.
    pub returns_old: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Delete<'a> {
    pub span: Span<'a>,
    /// Whether the reply has the pairs that were deleted.
    pub returns_old: bool,
}

/// Why a transaction is refused, whatever the state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Invalid {
    TooManySteps,
    EmptyKey,
    /// A put has a key of more than the allowed size.
    LongKey,
    /// A put has a value, and keeps the old one.
    ValueGiven,
    /// A put has a lease, and keeps the old one.
    LeaseGiven,
    /// One branch may put a key twice, or put and delete it.
    DuplicateKey,
}

/// The keys that a branch may put, and the spans that it may delete.
#[derive(Default)]
struct Writes<'a> {
    puts: BTreeSet<&'a [u8]>,
    deletes: Vec<Span<'a>>,
}

impl<'a> Txn<'a> {
    /// A transaction of one step.
    pub fn of(step: Step<'a>) -> Txn<'a> {
        Txn { success: [step].into(), ..Txn::default() }
    }

    /// Whether any branch has a put or a delete. Otherwise the transaction need not enter the log.
    pub fn may_write(&self) -> bool {
        self.steps().any(|step| match step {
            Step::Range(_) => false,
            Step::Put(_) | Step::Delete(_) => true,
            Step::Txn(nested) => nested.may_write(),
        })
    }

    /// Whether any branch has a put.
    pub(crate) fn may_put(&self) -> bool {
        self.steps().any(|step| match step {
            Step::Range(_) | Step::Delete(_) => false,
            Step::Put(_) => true,
            Step::Txn(nested) => nested.may_put(),
        })
    }

    /// Checks what etcd checks before it proposes a transaction, in the same order.
    pub fn validate(&self, key_bytes_max: usize) -> Result<(), Invalid> {
        self.validate_within(STEPS_MAX, key_bytes_max)
    }

    /// As [`Txn::validate`], with another limit than [`STEPS_MAX`].
    pub fn validate_within(&self, steps_max: usize, key_bytes_max: usize) -> Result<(), Invalid> {
        self.check_fields(steps_max, key_bytes_max.min(KEY_BYTES_MAX))?;
        if matches!((&self.success[..], &self.failure[..]), ([Step::Put(_)], [] | [Step::Range(_)]))
        {
            return Ok(());
        }
        writes_of(&self.success).and_then(|_| writes_of(&self.failure)).map(drop)
    }

    /// Returns the branch that runs on `pairs`, and whether the compares hold.
    pub(super) fn branch(&self, pairs: &Tree) -> (bool, &[Step<'a>]) {
        let holds = self.compares.iter().all(|compare| compare.holds(pairs));
        (holds, if holds { &self.success } else { &self.failure })
    }

    /// Appends the reads, puts and deletes that run on `pairs` to `steps`. Returns whether the compares hold.
    pub(super) fn choose<'t>(&'t self, pairs: &Tree, steps: &mut Vec<&'t Step<'a>>) -> bool {
        let (holds, branch) = self.branch(pairs);
        for step in branch {
            match step {
                Step::Txn(nested) => _ = nested.choose(pairs, steps),
                _ => steps.push(step),
            }
        }
        holds
    }

    /// Passes the span of each compare and step to `visit`, of both branches.
    pub(super) fn visit_spans(&self, visit: &mut impl FnMut(Span<'a>)) {
        self.compares.iter().for_each(|compare| visit(compare.span));
        for step in self.steps() {
            match step {
                Step::Range(Range { span, .. }) | Step::Delete(Delete { span, .. }) => visit(*span),
                Step::Put(put) => visit(Span::of(put.key)),
                Step::Txn(nested) => nested.visit_spans(visit),
            }
        }
    }

    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        put_count(bytes, self.compares.len());
        self.compares.iter().for_each(|compare| compare.encode(bytes));
        for branch in [&self.success, &self.failure] {
            put_count(bytes, branch.len());
            branch.iter().for_each(|step| step.encode(bytes));
        }
    }

    pub(super) fn decode(from: &mut Reader<'a>) -> Result<Txn<'a>, Malformed> {
        Txn::read(from, 0)
    }

    /// See [`Command::first_key`](super::Command::first_key).
    pub(super) fn first_key(mut from: Reader<'a>) -> Result<Option<&'a [u8]>, Malformed> {
        let has_key = from.u32()? > 0 || from.u32()? > 0 && matches!(from.u8()?, 2 | 3);
        has_key.then(|| from.bytes()).transpose()
    }

    fn read(from: &mut Reader<'a>, depth: usize) -> Result<Txn<'a>, Malformed> {
        if depth > STEPS_MAX {
            return Err(Malformed);
        }
        let step = |from: &mut Reader<'a>| Step::read(from, depth);
        let compares = from.list(Compare::read)?;
        Ok(Txn { compares, success: from.list(step)?, failure: from.list(step)? })
    }

    fn steps(&self) -> impl Iterator<Item = &Step<'a>> {
        self.success.iter().chain(&self.failure)
    }

    fn check_fields(&self, room: usize, key_bytes_max: usize) -> Result<(), Invalid> {
        let size = self.compares.len().max(self.success.len()).max(self.failure.len());
        let room = room.checked_sub(size).ok_or(Invalid::TooManySteps)?;
        if self.compares.iter().any(|compare| compare.span.key.is_empty()) {
            return Err(Invalid::EmptyKey);
        }
        self.steps().try_for_each(|step| match step {
            Step::Range(Range { span: Span { key: [], .. }, .. })
            | Step::Delete(Delete { span: Span { key: [], .. }, .. })
            | Step::Put(Put { key: [], .. }) => Err(Invalid::EmptyKey),
            Step::Put(put) if put.keeps_value && !put.value.is_empty() => Err(Invalid::ValueGiven),
            Step::Put(put) if put.keeps_lease && put.lease != LeaseId::NONE => {
                Err(Invalid::LeaseGiven)
            }
            Step::Put(put) if put.key.len() > key_bytes_max => Err(Invalid::LongKey),
            Step::Txn(nested) => nested.check_fields(room, key_bytes_max),
            _ => Ok(()),
        })
    }
}

/// Collects the writes of a branch, and fails if two may overlap. It overlooks what etcd overlooks: a
/// delete without an upper bound, and a nested delete after a nested put. Such steps run in order.
fn writes_of<'a>(branch: &[Step<'a>]) -> Result<Writes<'a>, Invalid> {
    let mut all = Writes::default();
    for step in branch {
        if let Step::Delete(delete) = step {
            all.deletes.push(delete.span);
        }
    }
    for step in branch {
        if let Step::Txn(nested) = step {
            let (mut one, mut other) = (writes_of(&nested.success)?, writes_of(&nested.failure)?);
            one.puts.append(&mut other.puts);
            all.add_puts(one.puts)?;
            all.deletes.extend(one.deletes.into_iter().chain(other.deletes));
        }
    }
    let mut own = BTreeSet::new();
    if branch.iter().any(|step| matches!(step, Step::Put(put) if !own.insert(put.key))) {
        return Err(Invalid::DuplicateKey);
    }
    all.add_puts(own).map(|()| all)
}

impl<'a> Writes<'a> {
    fn add_puts(&mut self, puts: BTreeSet<&'a [u8]>) -> Result<(), Invalid> {
        let is_deleted = |span: &Span<'_>| {
            let first = puts.range::<[u8], _>((Bound::Included(span.key), Bound::Unbounded)).next();
            span.end != [0] && first.is_some_and(|key| span.contains(key))
        };
        let overlaps = !puts.is_empty() && self.deletes.iter().any(is_deleted);
        match !overlaps && puts.into_iter().all(|key| self.puts.insert(key)) {
            true => Ok(()),
            false => Err(Invalid::DuplicateKey),
        }
    }
}

impl<'a> Compare<'a> {
    fn holds(&self, pairs: &Tree) -> bool {
        let mut found =
            self.span.pairs(pairs).map(|(_, stored)| Stamp::split(stored.bytes())).peekable();
        match (found.peek(), self.target) {
            (None, Target::Value(_)) => false,
            (None, _) => self.holds_for((Stamp::default(), &[])),
            (Some(_), _) => found.all(|pair| self.holds_for(pair)),
        }
    }

    fn holds_for(&self, (stamp, value): (Stamp, &[u8])) -> bool {
        let order = match self.target {
            Target::Version(given) => stamp.version.cmp(&given),
            Target::Created(given) => stamp.created.cmp(&given),
            Target::Modified(given) => stamp.modified.cmp(&given),
            Target::Value(given) => value.cmp(given),
            Target::Lease(given) => stamp.lease.cmp(&given),
        };
        match self.relation {
            Relation::Equal => order == Ordering::Equal,
            Relation::Greater => order == Ordering::Greater,
            Relation::Less => order == Ordering::Less,
            Relation::NotEqual => order != Ordering::Equal,
        }
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        put_span(bytes, self.span);
        bytes.push(self.relation as u8);
        let (tag, number) = match self.target {
            Target::Version(number) => (0, number),
            Target::Created(number) => (1, number),
            Target::Modified(number) => (2, number),
            Target::Value(value) => {
                bytes.push(3);
                return put_bytes(bytes, value);
            }
            Target::Lease(lease) => (4, lease.0),
        };
        bytes.push(tag);
        bytes.extend_from_slice(&number.to_le_bytes());
    }

    fn read(from: &mut Reader<'a>) -> Result<Compare<'a>, Malformed> {
        let span = read_span(from)?;
        let relations = [Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
        let relation = *relations.get(usize::from(from.u8()?)).ok_or(Malformed)?;
        let target = match from.u8()? {
            0 => Target::Version(from.i64()?),
            1 => Target::Created(from.i64()?),
            2 => Target::Modified(from.i64()?),
            3 => Target::Value(from.bytes()?),
            4 => Target::Lease(LeaseId(from.i64()?)),
            _ => return Err(Malformed),
        };
        Ok(Compare { span, relation, target })
    }
}

impl<'a> Step<'a> {
    fn encode(&self, bytes: &mut Vec<u8>) {
        match self {
            Step::Range(range) => {
                bytes.push(1);
                bytes.extend_from_slice(&range.revision.to_le_bytes());
            }
            Step::Put(put) => {
                bytes.push(2);
                put_bytes(bytes, put.key);
                put_bytes(bytes, put.value);
                bytes.extend_from_slice(&put.lease.0.to_le_bytes());
                bytes.extend_from_slice(&[put.keeps_value, put.keeps_lease].map(u8::from));
            }
            Step::Delete(delete) => {
                bytes.push(3);
                put_span(bytes, delete.span);
            }
            Step::Txn(nested) => {
                bytes.push(4);
                nested.encode(bytes);
            }
        }
    }

    fn read(from: &mut Reader<'a>, depth: usize) -> Result<Step<'a>, Malformed> {
        Ok(match from.u8()? {
            1 => Step::Range(Range { revision: from.i64()?, ..Range::default() }),
            2 => Step::Put(Put {
                key: Some(from.bytes()?)
                    .filter(|key| key.len() <= KEY_BYTES_MAX)
                    .ok_or(Malformed)?,
                value: from.bytes()?,
                lease: LeaseId(from.i64()?),
                keeps_value: from.flag()?,
                keeps_lease: from.flag()?,
                returns_old: false,
            }),
            3 => Step::Delete(Delete { span: read_span(from)?, returns_old: false }),
            4 => Step::Txn(Txn::read(from, depth + 1)?),
            _ => return Err(Malformed),
        })
    }
}

impl Put<'_> {
    /// Returns the pair that this put writes in `revision`, and the one that it replaces in `pairs`.
    pub(super) fn written(&self, pairs: &Tree, revision: Revision) -> (Pair, Option<Pair>) {
        let old = pairs.pair(self.key).map(Pair::of);
        let absent = (Stamp { created: revision, ..Stamp::default() }, &[][..]);
        let (before, value) = old.as_ref().map_or(absent, |old| (old.stamp(), old.value()));
        let lease = if self.keeps_lease { before.lease } else { self.lease };
        let stamp = Stamp { modified: revision, version: before.version + 1, lease, ..before };
        let key = old.as_ref().map_or_else(|| self.key.into(), |old| old.key.clone());
        (Pair::with_key(key, stamp, if self.keeps_value { value } else { self.value }), old)
    }
}

fn put_span(bytes: &mut Vec<u8>, span: Span<'_>) {
    put_bytes(bytes, span.key);
    put_bytes(bytes, span.end);
}

fn read_span<'a>(from: &mut Reader<'a>) -> Result<Span<'a>, Malformed> {
    Ok(Span { key: from.bytes()?, end: from.bytes()? })
}
