//! Serves the API as gRPC and as JSON, and the checks of health, on one port.

mod authority;
mod body;
mod call;
mod connections;
mod elements;
mod grpc;
mod health;
mod json;
mod listener;
mod meter;
mod metrics;
mod pieces;
mod quantum;
mod routes;
pub(crate) mod tls;
mod upload;

pub(crate) use connections::Connections;
pub(crate) use listener::{Listener, Scope};
pub(crate) use tls::Tls;

type Request = http::Request<hyper::body::Incoming>;
type Response = http::Response<tonic::body::Body>;
