//! What the node gets from its front.

use std::net::SocketAddr;

use node::driver::{Embedder, Observed};
use quorate_client::status;
use quorate_core::kv::mvcc::TimerQuery;
use quorate_core::protocol::NodeId;

use super::pump::Order;
use super::{Condition, Front};

impl Embedder for Front {
    fn observe(&self, observed: &Observed<'_>) {
        self.mailbox.post(observed);
    }

    fn describe(&self) -> status::Front {
        self.members.describe()
    }

    fn time_left_ms(&self, query: TimerQuery) -> Option<u64> {
        self.answer_timer(query)
    }

    fn locate(&self, node: NodeId, address: SocketAddr) {
        self.leases.locate(node, address);
        // The receiver ends only with the program.
        let _ = self.orders.send(Order::Locate(node, address));
    }

    fn quota_bytes(&self) -> u64 {
        self.members.quota_bytes()
    }

    fn pressure(&self) -> node::throttle::Pressure {
        *super::locked(&self.pressure)
    }

    fn drain(&self) -> bool {
        self.set_condition(Condition::Stopped);
        self.condition.is_closed()
    }
}
