//! A minimal state machine for models: its state differs if the logs differ.

use crate::hash::hash_of;
use quorate_core::oracle::EntryText;
use quorate_core::protocol::{Index, Malformed, StateMachine};

/// A hash over all applied entries, in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Chain(u64);

impl StateMachine for Chain {
    /// The state, so that no two entries have the same reply.
    type Reply = u64;

    fn apply(&mut self, index: Index, entry: &[u8]) -> u64 {
        self.0 = hash_of(&(self.0, index, entry));
        self.0
    }

    fn query(&self, _query: &[u8]) -> u64 {
        self.0
    }

    fn digest(&self) -> u64 {
        self.0
    }

    fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        put(&self.0.to_le_bytes());
    }

    fn decode(image: &[u8], _index: Index) -> Result<Chain, Malformed> {
        let bytes = image.try_into().map_err(|_| Malformed)?;
        Ok(Chain(u64::from_le_bytes(bytes)))
    }
}

impl EntryText for Chain {
    fn command_text(entry: &[u8]) -> Option<String> {
        Some(entry.escape_ascii().to_string())
    }
}
