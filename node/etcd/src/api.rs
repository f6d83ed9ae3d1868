//! The methods of etcd's API. Each is a function from a client and its request to a response, or from a
//! stream of requests to one of responses.

pub mod auth;
mod client;
pub mod cluster;
mod convert;
pub mod election;
pub mod kv;
pub mod lease;
pub mod lock;
pub mod maintenance;
mod reading;
pub mod snapshot;
pub mod watch;

pub use client::Client;
use futures_util::stream::BoxStream;
pub use reading::ITEM_BYTES;

use crate::error::Result;

/// The requests or the responses of a call.
pub type Messages<T> = BoxStream<'static, Result<T>>;
