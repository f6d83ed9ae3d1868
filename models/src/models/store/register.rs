//! The sequential specification of one key, against which linearizability is checked.

use quorate_core::protocol::NodeId;
use stateright::semantics::SequentialSpec;
use std::fmt;

pub(super) type Value = char;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Call {
    Get,
    Put(Value),
    /// Replaces the old value with the new one.
    Cas(Value, Value),
    /// At level 2: a barrier, and then a read of this node's store.
    GetAt(NodeId),
    /// At level 2: renews the lease of the key.
    Renew,
    /// At level 2: the expiry that a node proposes if it has seen no renewal.
    Expire,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Call::Get => write!(f, "get"),
            Call::Put(value) => write!(f, "put({value})"),
            Call::Cas(old, new) => write!(f, "cas({old},{new})"),
            Call::GetAt(node) => write!(f, "get({node})"),
            Call::Renew => write!(f, "renew"),
            Call::Expire => write!(f, "expire"),
        }
    }
}

/// The result of a call.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Response {
    Put,
    Swapped(Value),
    /// The current value: read by a get, or different from the expected value of a cas.
    Value(Value),
    Nothing,
    /// The cas failed, and the current value is unknown.
    Unswapped,
    /// Whether a renewal or an expiry took effect.
    Lease(bool),
}

/// The key and its lease.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Register {
    /// None if the key does not exist.
    value: Option<Value>,
    /// Whether the lease was renewed; none if there is no lease.
    lease: Option<bool>,
}

impl Register {
    /// A key with a lease that was never renewed.
    pub(super) fn leased(value: Value) -> Register {
        Register { value: Some(value), lease: Some(false) }
    }
}

impl SequentialSpec for Register {
    type Op = Call;
    type Ret = Response;

    fn invoke(&mut self, call: &Call) -> Response {
        match (*call, self.value) {
            (Call::Put(value), _) => {
                self.value = Some(value);
                Response::Put
            }
            (Call::Cas(old, new), Some(value)) if value == old => {
                self.value = Some(new);
                Response::Swapped(new)
            }
            (Call::Renew, _) => {
                self.lease = self.lease.and(Some(true));
                Response::Lease(self.lease.is_some())
            }
            (Call::Expire, _) if self.lease == Some(false) => {
                *self = Register::default();
                Response::Lease(true)
            }
            (Call::Expire, _) => Response::Lease(false),
            (Call::Get | Call::GetAt(_) | Call::Cas(..), Some(value)) => Response::Value(value),
            (Call::Get | Call::GetAt(_) | Call::Cas(..), None) => Response::Nothing,
        }
    }

    fn is_valid_step(&mut self, call: &Call, response: &Response) -> bool {
        match (call, response) {
            (Call::Cas(old, _), Response::Unswapped) => self.value != Some(*old),
            _ => self.invoke(call) == *response,
        }
    }
}
