//! The messages of etcd's API, generated from `etcd.proto`.

#![allow(clippy::all, dead_code, unreachable_pub, reason = "generated")]

include!(concat!(env!("OUT_DIR"), "/etcdserverpb.rs"));
include!(concat!(env!("OUT_DIR"), "/etcdserverpb.serde.rs"));
