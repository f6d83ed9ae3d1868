//! Converts between etcd's messages and the types of the store.

use bytes::{Bytes, BytesMut};
use quorate_core::kv::mvcc::{
    Compare, Delete, Invalid, LeaseId, Pair, Put, Range, Refusal, Relation, Revision, SortOrder,
    SortTarget, Span, Step, StepReply, Target, Txn, TxnReply,
};

use crate::error::{Error, Result};
use crate::proto::compare::TargetUnion;
use crate::proto::request_op::Request;
use crate::proto::response_op::Response;
use crate::proto::{
    self, KeyValue, RequestOp, ResponseHeader, ResponseOp, TxnRequest, TxnResponse,
};

pub(super) fn txn(request: &TxnRequest) -> Result<Txn<'_>> {
    Ok(Txn {
        compares: request.compare.iter().map(compare).collect::<Result<_>>()?,
        success: request.success.iter().map(step).collect::<Result<_>>()?,
        failure: request.failure.iter().map(step).collect::<Result<_>>()?,
    })
}

/// Returns the error for the first compare or step without a key. etcd has another one for an empty step.
pub(super) fn missing_key(request: &TxnRequest) -> Option<Error> {
    let of_key = |key: &Bytes| key.is_empty().then_some(Error::Invalid(Invalid::EmptyKey));
    let of_step = |step: &RequestOp| match &step.request {
        None => Some(Refusal::NoKey.into()),
        Some(Request::RequestRange(range)) => of_key(&range.key),
        Some(Request::RequestPut(put)) => of_key(&put.key),
        Some(Request::RequestDeleteRange(delete)) => of_key(&delete.key),
        Some(Request::RequestTxn(nested)) => missing_key(nested),
    };
    let of_compares = request.compare.iter().find_map(|compare| of_key(&compare.key));
    of_compares.or_else(|| request.success.iter().chain(&request.failure).find_map(of_step))
}

/// Returns the response to a transaction. As in etcd, the headers of its steps have only a revision.
pub(super) fn txn_response(TxnReply { succeeded, steps }: TxnReply) -> TxnResponse {
    let header = Some(ResponseHeader::default());
    TxnResponse { header, succeeded, responses: steps.into_iter().map(step_response).collect() }
}

/// Makes the pairs of a response. Their keys and small values share buffers, because an allocation for each would
/// take more memory than the store has for the pair.
#[derive(Default)]
pub(super) struct KeyValues {
    buffer: BytesMut,
    copied_bytes: usize,
}

/// Shares the value of a pair.
struct SharedValue(Pair);

impl AsRef<[u8]> for SharedValue {
    fn as_ref(&self) -> &[u8] {
        self.0.value()
    }
}

/// Shares the key of a pair.
struct SharedKey(Pair);

impl AsRef<[u8]> for SharedKey {
    fn as_ref(&self) -> &[u8] {
        self.0.key()
    }
}

impl KeyValues {
    const BUFFER_BYTES_MAX: usize = 64 << 10;

    pub(super) fn of(&mut self, pair: Pair) -> KeyValue {
        let stamp = pair.stamp();
        let key = if pair.has_large_key() {
            Bytes::from_owner(SharedKey(pair.clone()))
        } else {
            self.copy(pair.key())
        };
        let value = if pair.is_small() {
            self.copy(pair.value())
        } else {
            Bytes::from_owner(SharedValue(pair))
        };
        KeyValue {
            key,
            create_revision: stamp.created,
            mod_revision: stamp.modified,
            version: stamp.version,
            lease: stamp.lease.0,
            value,
        }
    }

    pub(super) fn copy(&mut self, bytes: &[u8]) -> Bytes {
        if self.buffer.capacity() < bytes.len() {
            // Buffers grow with the response, so that a small one stays small.
            let size_bytes = self.copied_bytes.clamp(128, KeyValues::BUFFER_BYTES_MAX);
            self.buffer = BytesMut::with_capacity(size_bytes.max(bytes.len()));
        }
        self.copied_bytes += bytes.len();
        self.buffer.extend_from_slice(bytes);
        self.buffer.split().freeze()
    }
}

pub(super) fn key_value(pair: Pair) -> KeyValue {
    KeyValues::default().of(pair)
}

fn compare(compare: &proto::Compare) -> Result<Compare<'_>> {
    let unknown = |field: &str| Error::Malformed(format!("a compare has an unknown {field}"));
    let relations = [Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
    let relation = numbered(relations, compare.result).ok_or_else(|| unknown("result"))?;
    // As in etcd, an operand for another target counts as missing, and a missing one as zero.
    let target = match (compare.target, &compare.target_union) {
        (0, Some(TargetUnion::Version(version))) => Target::Version(*version),
        (1, Some(TargetUnion::CreateRevision(revision))) => Target::Created(*revision),
        (2, Some(TargetUnion::ModRevision(revision))) => Target::Modified(*revision),
        (3, Some(TargetUnion::Value(value))) => Target::Value(value),
        (4, Some(TargetUnion::Lease(lease))) => Target::Lease(LeaseId(*lease)),
        (target, _) => {
            let zeros = [
                Target::Version(0),
                Target::Created(0),
                Target::Modified(0),
                Target::Value(&[]),
                Target::Lease(LeaseId::NONE),
            ];
            numbered(zeros, target).ok_or_else(|| unknown("target"))?
        }
    };
    Ok(Compare { span: Span { key: &compare.key, end: &compare.range_end }, relation, target })
}

fn step(step: &RequestOp) -> Result<Step<'_>> {
    // A step without a key takes the place of an empty one, so that the checks find it in its turn.
    let Some(request) = &step.request else { return Ok(Step::Range(Range::default())) };
    Ok(match request {
        Request::RequestRange(range) => Step::Range(self::range(range)?),
        Request::RequestPut(put) => Step::Put(Put {
            key: &put.key,
            value: &put.value,
            lease: LeaseId(put.lease),
            keeps_value: put.ignore_value,
            keeps_lease: put.ignore_lease,
            returns_old: put.prev_kv,
        }),
        Request::RequestDeleteRange(delete) => {
            let span = Span { key: &delete.key, end: &delete.range_end };
            Step::Delete(Delete { span, returns_old: delete.prev_kv })
        }
        Request::RequestTxn(nested) => Step::Txn(txn(nested)?),
    })
}

fn range(range: &proto::RangeRequest) -> Result<Range<'_>> {
    use SortTarget::{Created, Key, Modified, Value, Version};
    let orders = [SortOrder::None, SortOrder::Ascending, SortOrder::Descending];
    Ok(Range {
        span: Span { key: &range.key, end: &range.range_end },
        revision: range.revision,
        limit: range.limit,
        order: numbered(orders, range.sort_order).ok_or(Error::SortOption)?,
        target: numbered([Key, Version, Created, Modified, Value], range.sort_target)
            .ok_or(Error::SortOption)?,
        only_counts: range.count_only,
        only_keys: range.keys_only,
        modified: (range.min_mod_revision, range.max_mod_revision),
        created: (range.min_create_revision, range.max_create_revision),
    })
}

/// Returns the variant with this number in `etcd.proto`.
fn numbered<T, const COUNT: usize>(variants: [T; COUNT], number: i32) -> Option<T> {
    variants.into_iter().nth(number.try_into().ok()?)
}

fn step_response((revision, reply): (Revision, StepReply)) -> ResponseOp {
    let header = Some(ResponseHeader { revision, ..ResponseHeader::default() });
    let mut key_values = KeyValues::default();
    let mut all = |pairs: Vec<Pair>| pairs.into_iter().map(|pair| key_values.of(pair)).collect();
    let response = match reply {
        StepReply::Range(found) => Response::ResponseRange(proto::RangeResponse {
            header,
            kvs: all(found.pairs),
            more: found.has_more,
            count: found.count as i64,
        }),
        StepReply::Put(old) => {
            Response::ResponsePut(proto::PutResponse { header, prev_kv: old.map(key_value) })
        }
        StepReply::Delete { count, old } => {
            Response::ResponseDeleteRange(proto::DeleteRangeResponse {
                header,
                deleted: count as i64,
                prev_kvs: all(old),
            })
        }
        StepReply::Txn(nested) => Response::ResponseTxn(txn_response(nested)),
    };
    ResponseOp { response: Some(response) }
}
