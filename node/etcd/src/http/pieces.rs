//! Encodes a response piece by piece, so that a large one is never in memory twice. Its values are those of the
//! store.
//!
//! Both encodings allow fields in any order. So a message is its fields without its list, and then each item.

use std::iter::once;
use std::mem::take;

use prost::encoding::{WireType, encode_key, encode_varint};
use serde::Serialize;

use crate::proto::response_op::Response;
use crate::proto::{
    self, DeleteRangeResponse, RangeResponse, ResponseOp, TxnResponse, WatchResponse,
};

pub(super) type Pieces = Box<dyn Iterator<Item = Vec<u8>> + Send>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Encoding {
    Grpc,
    Json,
}

/// A message that a method returns.
pub(super) trait Outgoing: prost::Message + Serialize + Sized + 'static {
    /// The number of pairs, events, keys or leases in it.
    fn item_count(&self) -> usize {
        0
    }

    /// Returns the encoding in pieces, none of them much larger than a value.
    fn pieces(self, encoding: Encoding) -> Pieces {
        Box::new(once(whole(&self, encoding)))
    }
}

/// A repeated field, with its number and name.
struct List<T>(u32, &'static str, Vec<T>);

/// Returns the encoding of a message at once.
pub(super) fn whole(message: &impl Outgoing, encoding: Encoding) -> Vec<u8> {
    match encoding {
        Encoding::Grpc => message.encode_to_vec(),
        Encoding::Json => serde_json::to_vec(message).expect("responses have only known variants"),
    }
}

/// Returns the pieces of a message whose other fields are encoded in `head`.
fn with_list<T: Outgoing>(
    mut head: Vec<u8>,
    List(number, name, items): List<T>,
    encoding: Encoding,
) -> Pieces {
    if items.is_empty() {
        return Box::new(once(head));
    }
    let mut tail = Vec::new();
    if encoding == Encoding::Json {
        head.pop();
        let comma = if head.len() > 1 { "," } else { "" };
        head.extend_from_slice(format!("{comma}\"{name}\":[").as_bytes());
        tail.extend_from_slice(b"]}");
    }
    let item = move |(at, item): (usize, T)| {
        let before = match encoding {
            Encoding::Grpc => field_head(number, item.encoded_len()),
            Encoding::Json => b","[..usize::from(at > 0)].to_vec(),
        };
        once(before).chain(item.pieces(encoding))
    };
    Box::new(once(head).chain(items.into_iter().enumerate().flat_map(item)).chain(once(tail)))
}

/// Returns the pieces of a message whose only field is `inner`.
fn with_field(number: u32, name: &str, inner: impl Outgoing, encoding: Encoding) -> Pieces {
    let (head, tail) = match encoding {
        Encoding::Grpc => (field_head(number, inner.encoded_len()), Vec::new()),
        Encoding::Json => (format!("{{\"{name}\":").into_bytes(), b"}".to_vec()),
    };
    Box::new(once(head).chain(inner.pieces(encoding)).chain(once(tail)))
}

fn field_head(number: u32, size_bytes: usize) -> Vec<u8> {
    let mut head = Vec::new();
    encode_key(number, WireType::LengthDelimited, &mut head);
    encode_varint(size_bytes as u64, &mut head);
    head
}

/// Implements [`Outgoing`] for messages that have one list.
macro_rules! with_lists {
    ($($message:ty: $field:ident = $number:literal;)*) => {$(
        impl Outgoing for $message {
            fn item_count(&self) -> usize {
                self.$field.iter().map(|item| 1 + item.item_count()).sum()
            }

            fn pieces(mut self, encoding: Encoding) -> Pieces {
                let list = List($number, stringify!($field), take(&mut self.$field));
                with_list(whole(&self, encoding), list, encoding)
            }
        }
    )*};
}

with_lists! {
    RangeResponse: kvs = 2;
    DeleteRangeResponse: prev_kvs = 3;
    TxnResponse: responses = 3;
    WatchResponse: events = 11;
}

impl Outgoing for ResponseOp {
    fn item_count(&self) -> usize {
        match &self.response {
            Some(Response::ResponseRange(range)) => range.item_count(),
            Some(Response::ResponseDeleteRange(delete)) => delete.item_count(),
            Some(Response::ResponseTxn(txn)) => txn.item_count(),
            Some(Response::ResponsePut(_)) | None => 0,
        }
    }

    fn pieces(self, encoding: Encoding) -> Pieces {
        match self.response {
            Some(Response::ResponseRange(it)) => with_field(1, "response_range", it, encoding),
            Some(Response::ResponseDeleteRange(it)) => {
                with_field(3, "response_delete_range", it, encoding)
            }
            Some(Response::ResponseTxn(it)) => with_field(4, "response_txn", it, encoding),
            Some(Response::ResponsePut(_)) | None => Box::new(once(whole(&self, encoding))),
        }
    }
}

impl Outgoing for proto::AlarmResponse {}
impl Outgoing for proto::AuthRoleGetResponse {}
impl Outgoing for proto::AuthRolesResponse {}
impl Outgoing for proto::AuthStatusResponse {}
impl Outgoing for proto::AuthUserListResponse {}
impl Outgoing for proto::AuthenticateResponse {}
impl Outgoing for proto::CampaignResponse {}
impl Outgoing for proto::Empty {}
impl Outgoing for proto::Event {}
impl Outgoing for proto::HashResponse {}
impl Outgoing for proto::HeaderResponse {}
impl Outgoing for proto::HealthCheckResponse {}
impl Outgoing for proto::KeyValue {}
impl Outgoing for proto::LeaderResponse {}
impl Outgoing for proto::LeaseLeasesResponse {}
impl Outgoing for proto::LeaseResponse {}
impl Outgoing for proto::LeaseTimeToLiveResponse {}
impl Outgoing for proto::LockResponse {}
impl Outgoing for proto::MemberAddResponse {}
impl Outgoing for proto::MemberListResponse {}
impl Outgoing for proto::PutResponse {}
impl Outgoing for proto::SnapshotResponse {}
impl Outgoing for proto::StatusResponse {}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::proto::{Event, KeyValue, PutResponse};

    fn assert_pieces_decode<
        T: Outgoing + Clone + Default + PartialEq + DeserializeOwned + std::fmt::Debug,
    >(
        message: T,
    ) {
        let joined = |encoding| message.clone().pieces(encoding).flatten().collect::<Vec<u8>>();
        assert_eq!(joined(Encoding::Grpc).len(), message.encoded_len());
        assert_eq!(T::decode(&joined(Encoding::Grpc)[..]).unwrap(), message);
        assert_eq!(serde_json::from_slice::<T>(&joined(Encoding::Json)).unwrap(), message);
        assert!(message.pieces(Encoding::Grpc).all(|piece| piece.len() < 400));
    }

    #[test]
    fn pieces_are_small_and_decode_as_the_whole_message() {
        let kv = KeyValue {
            key: "k".into(),
            value: vec![7; 300].into(),
            version: 2,
            ..Default::default()
        };
        let range = RangeResponse { kvs: vec![kv.clone(); 3], count: 9, ..Default::default() };
        let delete = DeleteRangeResponse { prev_kvs: vec![kv.clone(); 2], ..Default::default() };
        let txn = |steps: Vec<Response>| TxnResponse {
            responses: steps.into_iter().map(|it| ResponseOp { response: Some(it) }).collect(),
            succeeded: true,
            ..Default::default()
        };
        let put = Response::ResponsePut(PutResponse::default());
        let empty = Response::ResponseRange(RangeResponse::default());
        let inner = txn(vec![Response::ResponseDeleteRange(delete), empty]);
        let outer = txn(vec![put, Response::ResponseTxn(inner), Response::ResponseRange(range)]);
        assert_eq!(outer.item_count(), 10);
        assert_pieces_decode(outer);
        let events = vec![Event { kv: Some(Box::new(kv)), ..Default::default() }; 2];
        assert_pieces_decode(WatchResponse { events, fragment: true, ..Default::default() });
    }
}
