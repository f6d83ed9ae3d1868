//! Bounds the lists in a request of gRPC before it is decoded. Two bytes can encode an element that takes
//! hundreds in memory.

use std::any::TypeId;

use bytes::Buf;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use quorate_core::kv::mvcc::{Invalid, STEPS_MAX};

use crate::error::{Error, Result};
use crate::proto::{MemberAddRequest, MemberUpdateRequest, TxnRequest, WatchRequest};

/// The memory of a compare or a step of a transaction, in all its forms.
const STEP_BYTES: usize = 512;

/// The most peer URLs or filters. No valid request comes close, so their memory is not counted.
const ELEMENTS_MAX: usize = 256;

/// Returns the memory that the lists of an encoded request of type `T` will take. Fails if one is too long.
/// `steps_max`: the limit for the lists of a transaction.
pub(super) fn size_bytes<T: 'static>(encoded: &[u8], steps_max: usize) -> Result<usize> {
    let kind = TypeId::of::<T>();
    if kind == TypeId::of::<TxnRequest>() {
        return Ok(STEP_BYTES * count_steps(encoded, steps_max, 0)?);
    }

    let mut count = 0;
    if kind == TypeId::of::<MemberAddRequest>() || kind == TypeId::of::<MemberUpdateRequest>() {
        count = messages(encoded).count();
    } else if kind == TypeId::of::<WatchRequest>() {
        // Field 1 creates a watch. All its bytes but the key and the end, fields 1 and 2, may be filters.
        for (_, create) in messages(encoded).filter(|(number, _)| *number == 1) {
            let keys = messages(create).filter(|(number, _)| *number <= 2);
            count += create.len() - keys.map(|(_, key)| key.len()).sum::<usize>();
        }
    }
    if count > ELEMENTS_MAX {
        return Err(Error::Malformed(format!(
            "a list in the request has more than {ELEMENTS_MAX} elements"
        )));
    }
    Ok(0)
}

/// Counts the compares and steps of an encoded transaction, also nested ones, before they take memory. Stops at
/// malformed bytes, which the decoder reports.
fn count_steps(txn: &[u8], steps_max: usize, depth: usize) -> Result<usize> {
    let (mut counts, mut nested) = ([0; 3], 0);
    for (number, step) in messages(txn) {
        let Some(count) = counts.get_mut(number as usize - 1) else { continue };
        *count += 1;
        if *count > steps_max || depth > STEPS_MAX {
            return Err(Error::Invalid(Invalid::TooManySteps));
        }
        // Field 1 has the compares, and field 4 of a step is a transaction.
        for (_, inner) in messages(step).filter(|(field, _)| number > 1 && *field == 4) {
            nested += count_steps(inner, steps_max, depth + 1)?;
        }
    }
    Ok(counts.iter().sum::<usize>() + nested)
}

/// Returns the numbers and the bytes of the fields that have a length.
fn messages(mut bytes: &[u8]) -> impl Iterator<Item = (u32, &[u8])> {
    std::iter::from_fn(move || {
        loop {
            let (number, kind) = bytes.has_remaining().then(|| decode_key(&mut bytes).ok())??;
            if kind == WireType::LengthDelimited {
                let size_bytes = decode_varint(&mut bytes).ok()?.try_into().ok()?;
                return Some((number, bytes.split_off(..size_bytes)?));
            }
            skip_field(kind, number, &mut bytes, DecodeContext::default()).ok()?;
        }
    })
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;
    use crate::proto::request_op::Request;
    use crate::proto::{Compare, RequestOp, WatchCreateRequest, watch_request};

    #[test]
    fn steps_are_counted_before_they_are_decoded() {
        let txn = |count, step: RequestOp| TxnRequest {
            compare: vec![Compare { key: "\"\x02ab".into(), ..Default::default() }],
            success: vec![step; count],
            failure: vec![RequestOp::default()],
        };
        let nested = RequestOp { request: Some(Request::RequestTxn(txn(3, RequestOp::default()))) };
        let count = |txn: TxnRequest| count_steps(&txn.encode_to_vec(), STEPS_MAX, 0);
        assert_eq!(count(txn(10, nested)), Ok(12 + 10 * 5));
        assert_eq!(
            count(txn(129, RequestOp::default())),
            Err(Error::Invalid(Invalid::TooManySteps))
        );
        assert_eq!(count_steps(b"\x12\x00\x12\x7f", STEPS_MAX, 0), Ok(1));
    }

    #[test]
    fn long_lists_are_refused_before_they_are_decoded() {
        for (count, is_refused) in [(8, false), (100_000, true)] {
            let peer_ur_ls = vec![String::new(); count];
            let add = MemberAddRequest { peer_ur_ls: peer_ur_ls.clone(), is_learner: true };
            let update = MemberUpdateRequest { peer_ur_ls, id: 1 };
            let create = WatchCreateRequest { filters: vec![0; count], ..Default::default() };
            let watch = WatchRequest {
                request_union: Some(watch_request::RequestUnion::CreateRequest(create)),
            };

            let results = [
                size_bytes::<MemberAddRequest>(&add.encode_to_vec(), STEPS_MAX),
                size_bytes::<MemberUpdateRequest>(&update.encode_to_vec(), STEPS_MAX),
                size_bytes::<WatchRequest>(&watch.encode_to_vec(), STEPS_MAX),
            ];
            assert_eq!(results.map(|result| result.is_err()), [is_refused; 3]);
        }
    }

    /// A further list in a request needs a bound in [`size_bytes`].
    #[test]
    fn every_list_of_a_request_has_a_bound() {
        let messages = include_str!("../../etcd.proto").split("\nmessage ").skip(1);
        let with_list = messages.filter(|message| message.contains("repeated "));
        let mut names: Vec<&str> =
            with_list.filter_map(|message| message.split(' ').next()).collect();
        // These occur only in responses, and in the registry.
        names.retain(|name| {
            !name.ends_with("Response") && !["Member", "User", "Role"].contains(name)
        });
        assert_eq!(
            names,
            ["TxnRequest", "WatchCreateRequest", "MemberAddRequest", "MemberUpdateRequest"]
        );
    }
}
