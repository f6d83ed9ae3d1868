//! An operation of any workload. `Operation` cannot get further actions, because programs match all
//! of them, so each further workload has a type of its own.

use std::any::Any;
use std::fmt::Debug;
use std::time::Duration;

use serde_json::Value as Json;

use super::{Completion, Kind, SeenValues, key_name};

/// An operation that a client is to perform, and its form in a history.
#[doc(hidden)]
pub trait Request: Any + Debug + Send + Sync {
    /// The function that it calls.
    fn function(&self) -> Function;

    /// Number of its key. For a transaction, the key of its first step.
    fn key(&self) -> usize;

    /// The keys that it changes if it succeeds.
    fn written_keys(&self) -> Vec<usize>;

    /// The `value` field of its invocation.
    fn invoked(&self) -> Json;

    /// The `value` field of its completion.
    fn completed(&self, completion: &Completion) -> Json;

    /// Parses the `value` field of a successful completion. `None` if the result is missing or
    /// malformed.
    fn parse(&self, value: &Json) -> Option<Completion>;

    /// Whether a healthy node may refuse it, because of the state of its key.
    fn may_be_refused(&self) -> bool {
        false
    }

    /// The completion to record for the one that the client reported.
    fn settle(&self, completion: Completion) -> Completion {
        completion
    }

    /// The part of its completion that [`Mix::trial`](super::Mix::trial) can know in advance.
    fn foreseeable(&self, completion: Completion) -> Completion {
        completion
    }

    /// The request that the same process must perform after this one has succeeded, and the time
    /// to wait before it.
    fn follow_up(&self) -> Option<(Duration, Box<dyn Request>)> {
        None
    }

    /// Notes what its completion shows, for later operations of all clients.
    fn observe(&self, _completion: &Completion, _seen: &SeenValues) {}

    /// If no history format can express what is wrong with its completion by `process`: an
    /// impossible operation to record as well.
    fn contradiction(
        &self,
        _process: u64,
        _completion: &Completion,
    ) -> Option<(Box<dyn Request>, Completion)> {
        None
    }
}

impl dyn Request {
    /// This request as the type of a workload; `None` if it belongs to another one.
    pub fn get<T: Request>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }

    /// The name of its key in the store.
    pub fn name(&self) -> String {
        key_name(self.key())
    }

    /// The completion by a client that lacks this operation.
    pub fn unsupported(&self) -> Completion {
        Completion::NotExecuted(format!("the client lacks the operation {}", self.function().name))
    }
}

/// A function of a workload.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Function {
    /// The field `f` of its events.
    pub name: &'static str,
    /// The kind under which it is counted and coloured. The functions of one workload have
    /// different kinds, and functions of the same name have the same kind.
    pub kind: Kind,
    pub origin: Origin,
}

/// The reason why a client calls a function.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Origin {
    /// It was drawn from the seed.
    Drawn,
    /// Another operation has succeeded; see [`Request::follow_up`].
    FollowUp,
    /// The load is over.
    Final,
}

impl Function {
    /// The function that has the name of its kind.
    pub const fn of(kind: Kind) -> Function {
        Function { name: kind.name(), kind, origin: Origin::Drawn }
    }
}
