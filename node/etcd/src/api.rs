//! The methods of etcd's API. Each is a function from a client and its request to a response, or from a
//! stream of requests to one of responses.
//!
//! Unusual requests get other replies than from etcd 3.5:
//!
//! - An unknown value of an enum gets `INVALID_ARGUMENT`. etcd ignores it, or crashes.
//! - A Txn that deletes with the range end `"\0"`, and then puts a deleted key with `ignore_value`
//!   or `ignore_lease`, puts the key with an empty value or without a lease. etcd crashes.
//! - A watch from a negative revision starts at revision 1. etcd sends an empty response, and no
//!   events.
//! - A sort returns ties in the order of their keys. With more than 12 keys, etcd returns them in
//!   any order.
//! - A progress request on a stream without watches gets a reply, as in etcd 3.4.
//! - A list of alarms without a leader, or with an invalid token, has the alarms that this node
//!   knows. In etcd, it fails.
//! - A permission that is granted twice is listed once. etcd may list it twice.
//! - A refused call of Maintenance, Lock or Election has the same error as other calls. In etcd, it
//!   has the code `UNKNOWN`.
//!
//! A request of more than 60 kB between distant members takes two rounds of consensus, where etcd
//! takes one: one for its parts, and one to join them.

pub(crate) mod auth;
mod client;
pub(crate) mod cluster;
mod convert;
pub(crate) mod election;
pub(crate) mod kv;
pub(crate) mod lease;
pub(crate) mod lock;
pub(crate) mod maintenance;
mod reading;
pub(crate) mod snapshot;
pub(crate) mod watch;

pub(crate) use client::Client;
use futures_util::stream::BoxStream;
pub(crate) use reading::ITEM_BYTES;

use crate::error::Result;

/// The requests or the responses of a call.
pub(crate) type Messages<T> = BoxStream<'static, Result<T>>;
