//! Translates between the JSON of etcd's gateway and protocol buffers, for the fields that the client uses.
//! The numbers are those of `rpc.proto`, `kv.proto` and `v3lock.proto` of etcd.

use base64::Engine;
use serde_json::{Map, Value as Json};

use super::BASE64;
use Type::{Bytes, Flag, List, Message, Names, Number, Text};

/// The name, the number and the type of each field.
pub(super) type Fields = &'static [(&'static str, u64, Type)];

#[derive(Clone, Copy)]
pub(super) enum Type {
    Bytes,
    Text,
    Number,
    Flag,
    Names(&'static [&'static str]),
    Message(Fields),
    List(Fields),
}

/// A call of the API.
pub(super) struct Method {
    /// Its path at the gateway, and in gRPC.
    gateway: &'static str,
    pub path: &'static str,
    pub request: Fields,
    pub response: Fields,
}

const KEY: (&str, u64, Type) = ("key", 1, Bytes);
const END: (&str, u64, Type) = ("range_end", 2, Bytes);
const HEADER: (&str, u64, Type) = ("header", 1, Message(&[("revision", 3, Number)]));
const PAIR: Fields =
    &[KEY, ("create_revision", 2, Number), ("mod_revision", 3, Number), ("value", 5, Bytes)];
const RANGE: Fields = &[
    KEY,
    END,
    ("limit", 3, Number),
    ("revision", 4, Number),
    ("sort_order", 5, Names(&["NONE", "ASCEND", "DESCEND"])),
    ("sort_target", 6, Names(&["KEY", "VERSION", "CREATE", "MOD", "VALUE"])),
    ("serializable", 7, Flag),
];
const FOUND: Fields = &[HEADER, ("kvs", 2, List(PAIR))];
const PUT: Fields = &[KEY, ("value", 2, Bytes), ("lease", 3, Number)];
const DELETE: Fields = &[KEY, END, ("prev_kv", 3, Flag)];
const DELETED: Fields = &[HEADER, ("deleted", 2, Number), ("prev_kvs", 3, List(PAIR))];
const COMPARE: Fields = &[
    ("target", 2, Names(&["VERSION", "CREATE", "MOD", "VALUE"])),
    ("key", 3, Bytes),
    ("create_revision", 5, Number),
    ("mod_revision", 6, Number),
    ("value", 7, Bytes),
];
const STEP: Fields = &[
    ("request_range", 1, Message(RANGE)),
    ("request_put", 2, Message(PUT)),
    ("request_delete_range", 3, Message(DELETE)),
];
const RESULT: Fields =
    &[("response_range", 1, Message(FOUND)), ("response_delete_range", 3, Message(DELETED))];
const TXN: Fields =
    &[("compare", 1, List(COMPARE)), ("success", 2, List(STEP)), ("failure", 3, List(STEP))];
const RESULTS: Fields = &[HEADER, ("succeeded", 2, Flag), ("responses", 3, List(RESULT))];
const LEASE: Fields = &[("ID", 2, Number), ("TTL", 3, Number)];
const LOCK: Fields = &[("name", 1, Bytes), ("lease", 2, Number)];
const CREATE: Fields = &[KEY, END, ("start_revision", 3, Number), ("progress_notify", 4, Flag)];
const WATCH: Fields =
    &[("create_request", 1, Message(CREATE)), ("progress_request", 3, Message(&[]))];
const WATCHED: Fields = &[
    HEADER,
    ("created", 3, Flag),
    ("canceled", 4, Flag),
    ("compact_revision", 5, Number),
    ("cancel_reason", 6, Text),
    ("events", 11, List(&[("type", 1, Names(&["PUT", "DELETE"])), ("kv", 2, Message(PAIR))])),
];

const STATUS: Fields = &[
    ("header", 1, Message(&[("member_id", 2, Number)])),
    ("leader", 4, Number),
    ("raftTerm", 6, Number),
];

const HASH: Fields = &[HEADER, ("hash", 2, Number), ("compact_revision", 3, Number)];

const METHODS: &[Method] = &[
    method("/v3/kv/range", "/etcdserverpb.KV/Range", RANGE, FOUND),
    method("/v3/kv/put", "/etcdserverpb.KV/Put", PUT, &[HEADER]),
    method("/v3/kv/deleterange", "/etcdserverpb.KV/DeleteRange", DELETE, DELETED),
    method("/v3/kv/txn", "/etcdserverpb.KV/Txn", TXN, RESULTS),
    method("/v3/lease/grant", "/etcdserverpb.Lease/LeaseGrant", &[("TTL", 1, Number)], LEASE),
    method(
        "/v3/lease/keepalive",
        "/etcdserverpb.Lease/LeaseKeepAlive",
        &[("ID", 1, Number)],
        LEASE,
    ),
    method("/v3/lock/lock", "/v3lockpb.Lock/Lock", LOCK, &[("key", 2, Bytes)]),
    method("/v3/lock/unlock", "/v3lockpb.Lock/Unlock", &[KEY], &[]),
    method(super::status::PATH, "/etcdserverpb.Maintenance/Status", &[], STATUS),
    method(super::status::HASH_PATH, "/etcdserverpb.Maintenance/HashKV", &[], HASH),
    method("/v3/watch", "/etcdserverpb.Watch/Watch", WATCH, WATCHED),
];

const fn method(
    gateway: &'static str,
    path: &'static str,
    request: Fields,
    response: Fields,
) -> Method {
    Method { gateway, path, request, response }
}

impl Method {
    /// Returns the method with this path at the gateway.
    pub(super) fn at(gateway: &str) -> &'static Method {
        METHODS.iter().find(|it| it.gateway == gateway).expect("the client uses only these")
    }
}

/// Encodes a request. Zeros are encoded, too, because a field of a `oneof` needs that. Fields that are null are
/// left out.
pub(super) fn encode(fields: Fields, message: &Json) -> Vec<u8> {
    let mut out = Vec::new();
    for (name, value) in message.as_object().into_iter().flatten().filter(|it| !it.1.is_null()) {
        let field = fields.iter().find(|field| field.0 == name);
        let (_, number, kind) = *field.expect("the client uses only these fields");
        let text = value.as_str().unwrap_or_default();
        match kind {
            Bytes => put_bytes(&mut out, number, &BASE64.decode(text).unwrap_or_default()),
            Text => put_bytes(&mut out, number, text.as_bytes()),
            Message(fields) => put_bytes(&mut out, number, &encode(fields, value)),
            List(fields) => {
                let parts = value.as_array().into_iter().flatten();
                parts.for_each(|part| put_bytes(&mut out, number, &encode(fields, part)));
            }
            Number => {
                put_number(&mut out, number, value.as_i64().or(text.parse().ok()).unwrap_or(0))
            }
            Flag => put_number(&mut out, number, i64::from(*value == true)),
            Names(names) => {
                let at = names.iter().position(|name| *name == text).expect("a known name");
                put_number(&mut out, number, at as i64);
            }
        }
    }
    out
}

/// Decodes a response, without the fields that are not in `fields`. `None` if it is malformed.
pub(super) fn decode(fields: Fields, mut bytes: &[u8]) -> Option<Json> {
    let mut message = Map::new();
    while !bytes.is_empty() {
        let tag = varint(&mut bytes)?;
        let (number, size) = match tag & 7 {
            0 => (varint(&mut bytes)?, 0),
            1 => (0, 8),
            2 => (0, varint(&mut bytes)?),
            5 => (0, 4),
            _ => return None,
        };
        let content = bytes.split_off(..usize::try_from(size).ok()?)?;
        let Some((name, _, kind)) = fields.iter().find(|field| field.1 == tag >> 3) else {
            continue;
        };
        let place = message.entry(*name).or_insert(Json::Array(Vec::new()));
        match kind {
            Bytes => *place = BASE64.encode(content).into(),
            Text => *place = String::from_utf8_lossy(content).into(),
            Number => *place = (number as i64).to_string().into(),
            Flag => *place = (number != 0).into(),
            Names(names) => *place = (*names.get(usize::try_from(number).ok()?)?).into(),
            Message(fields) => *place = decode(fields, content)?,
            List(fields) => place.as_array_mut()?.push(decode(fields, content)?),
        }
    }
    Some(message.into())
}

fn put_bytes(out: &mut Vec<u8>, field: u64, bytes: &[u8]) {
    put_varint(out, field << 3 | 2);
    put_varint(out, bytes.len() as u64);
    out.extend(bytes);
}

fn put_number(out: &mut Vec<u8>, field: u64, number: i64) {
    put_varint(out, field << 3);
    put_varint(out, number as u64);
}

fn put_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|byte| *byte < 0x80)?;
    let digits = bytes.split_off(..=last)?.iter().rev();
    Some(digits.fold(0, |number, byte| number << 7 | u64::from(byte & 0x7f)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn messages_have_the_bytes_of_the_specification() {
        let compare = json!({ "key": "aw==", "target": "CREATE", "create_revision": "0" });
        let put = json!({ "request_put": { "key": "aw==", "lease": "300" } });
        let txn = json!({ "compare": [compare], "failure": [put, put] });
        let step = b"\x1a\x08\x12\x06\x0a\x01k\x18\xac\x02";
        let bytes = [&b"\x0a\x07\x28\x00\x1a\x01k\x10\x01"[..], step, step].concat();
        assert_eq!(encode(TXN, &txn), bytes);
        assert_eq!(decode(TXN, &bytes), Some(txn));
        let negative = json!({ "ID": "-2" });
        assert_eq!(decode(LEASE, &encode(LEASE, &negative)), Some(negative));
        assert_eq!(decode(LEASE, b"\x0a\x02\x08\x01\x18\x02"), Some(json!({ "TTL": "2" })));
        assert_eq!(decode(TXN, &bytes[..bytes.len() - 1]), None);
    }
}
