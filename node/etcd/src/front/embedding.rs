//! What the node gets from its front.

use node::internal::status;
use node::internal::{Embedder, Observed};
use node::kv::mvcc::TimerQuery;

use super::{Condition, Front};

impl Embedder for Front {
    fn observe(&self, observed: &Observed<'_>) {
        self.mailbox.post(observed);
    }

    fn describe(&self) -> status::Front {
        self.members.describe()
    }

    fn time_left_ms(&self, query: TimerQuery) -> Option<u64> {
        self.expiry.left_ms(query)
    }

    fn quota_bytes(&self) -> u64 {
        self.members.quota_bytes()
    }

    fn drain(&self) -> bool {
        self.set_condition(Condition::Stopped);
        self.condition.is_closed()
    }
}
