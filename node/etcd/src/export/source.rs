//! The etcd whose keys are copied. A long copy goes on after the errors after which etcd's own client repeats a
//! read: an election, a broken connection, overload, or an expired token.

use std::cell::RefCell;
use std::time::Duration;

use prost::Message;
use quorate_core::kv::mvcc::Refusal;
use tokio::time::sleep;
use tonic::{Code, Status};

use super::Plan;
use super::connection::Connection;
use crate::error::Error;
use crate::start::Failure;

/// The first and the longest pause before a call is repeated.
const PAUSES: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(2)];
/// The most attempts of one call. Their pauses last for 15 s, which covers several elections.
const ATTEMPTS_MAX: u32 = 12;

pub(super) struct Source<'a> {
    plan: &'a Plan,
    /// The connection, and whether etcd has replied to any call. Before that, silence is a mistake of the user.
    state: RefCell<(Connection, bool)>,
}

impl Source<'_> {
    pub(super) async fn open(plan: &Plan) -> Result<Source<'_>, Failure> {
        Ok(Source { plan, state: RefCell::new((Connection::open(plan).await?, false)) })
    }

    /// Calls a method that only reads, such as `KV/Range`.
    pub(super) async fn read<T: Message + Default>(
        &self,
        method: &str,
        request: &impl Message,
    ) -> Result<T, Status> {
        let (mut pause, mut attempts) = (PAUSES[0], 1);
        loop {
            let (connection, has_replied) = self.state.borrow().clone();
            let status = match connection.call(method, request).await {
                Ok(reply) => {
                    self.state.borrow_mut().1 = true;
                    return Ok(reply);
                }
                Err(status) => status,
            };
            let is_broken =
                has_replied && matches!(status.code(), Code::Unknown | Code::DeadlineExceeded);
            let has_old_token = has_replied
                && ["invalid auth token", "revision of auth store is old"]
                    .iter()
                    .any(|it| status.message().contains(it));
            // Behind a load balancer, another member may lag.
            let is_passing = status.code() == Code::Unavailable
                || [Error::Busy, Refusal::Future.into()]
                    .iter()
                    .any(|it| it.message() == status.message());
            if attempts == ATTEMPTS_MAX || !(is_broken || has_old_token || is_passing) {
                return Err(status);
            }
            sleep(pause).await;
            (pause, attempts) = (PAUSES[1].min(2 * pause), attempts + 1);
            if !is_passing && let Ok(connection) = Connection::open(self.plan).await {
                self.state.borrow_mut().0 = connection;
            }
        }
    }

    pub(super) fn connection(&self) -> Connection {
        self.state.borrow().0.clone()
    }

    /// Returns the line for the user about a failed call.
    pub(super) fn failure(&self, status: &Status) -> Failure {
        self.state.borrow().0.failure(status)
    }
}
