//! Notices that the node is cut off, removed or out of space.
//!
//! After two election timeouts without a leader, the node refuses new streams that have etcd's
//! option *require leader*. After three election timeouts plus 0.7 s, it is cut off, and also ends
//! the open ones. A node that has a leader, but gets none of the writes that this leader decides,
//! takes both steps 4.2 s later.
//!
//! A removed member, or one that waits for `kv member replace`, still forwards a write to the
//! cluster if the reply to that write contains no key-value pairs. Other writes, reads and streams
//! get `UNAVAILABLE`.

use std::sync::Arc;
use std::time::Duration;

use quorate_core::protocol::Health;
use tokio::time::sleep;
use tracing::{info, warn};

use super::{Front, locked};

const TICK: Duration = Duration::from_millis(100);

/// Whether streams may continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Condition {
    Serving,
    /// The log of the node does not follow that of a leader, so its state may be old.
    CutOff,
    /// The node is not a member, so its state does not change.
    Removed,
    /// The disk of the node is too full, so its state does not change.
    Withdrawn,
    /// The node stops. Calls without streams still finish.
    Stopped,
}

impl Front {
    /// The time since the leader of this node last changed, or was lost.
    pub(super) fn leader_age(&self) -> Duration {
        locked(&self.leader_changed).elapsed()
    }

    /// Sets the condition, unless the front has stopped.
    pub(super) fn set_condition(&self, now: Condition) {
        self.condition.send_if_modified(|condition| {
            *condition != Condition::Stopped && std::mem::replace(condition, now) != now
        });
    }
}

/// The clock of the front.
pub(super) async fn run(front: Arc<Front>) {
    let mut was_full = false;
    loop {
        sleep(TICK).await;
        front.mailbox.fetch_overdue();
        front.count_lease_time();
        front.set_condition(if front.is_removed() {
            Condition::Removed
        } else if front.state().is_withdrawn {
            Condition::Withdrawn
        } else if front.state().health == Health::CutOff {
            Condition::CutOff
        } else {
            Condition::Serving
        });
        let (is_full, quota_bytes) = (front.is_at_quota(&front.state()), front.quota_bytes());
        match (std::mem::replace(&mut was_full, is_full), is_full) {
            (false, true) if front.state().lacks_room => warn!(
                "alarm NOSPACE: puts and new leases are refused; delete keys, or follow the advice \
                 of the nodes that log \"no room\""
            ),
            (false, true) => warn!(
                quota_bytes,
                "alarm NOSPACE: puts and new leases are refused; delete keys, or give all nodes more memory \
                 or a higher --quota-backend-bytes; the lowest quota_bytes in kv status --json counts"
            ),
            (true, false) => info!("the alarm NOSPACE is over"),
            _ => {}
        }
    }
}
