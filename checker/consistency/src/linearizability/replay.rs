//! Replays operations on a register, for the [proofs](crate::proof). Shares no code with the algorithms that find them.

use crate::history::{Action, Seen, Value, Values};
use crate::specification::SequentialSpec;

/// The state of one key, to which operations are applied in sequence.
#[derive(Clone)]
pub(crate) struct Replay<'a> {
    values: &'a Values,
    content: Content,
}

/// The value of a key.
#[derive(Clone)]
enum Content {
    Whole(Value),
    /// The bytes of a value that appends have built.
    Built(Vec<u8>),
}

impl SequentialSpec for Replay<'_> {
    type Op = Action;
    /// Whether the recorded result is the right one.
    type Ret = bool;

    fn invoke(&mut self, action: &Action) -> bool {
        match *action {
            Action::Read(value) => self.is(value),
            Action::Write(value) => {
                self.content = Content::Whole(value);
                true
            }
            Action::Cas { old, new, seen: Seen::Matched } => {
                let matches = self.is(old);
                if matches {
                    self.content = Content::Whole(new);
                }
                matches
            }
            Action::Cas { old, seen: Seen::Current(value), .. } => self.is(value) && !self.is(old),
            Action::Cas { old, seen: Seen::NotOld, .. } => !self.is(old),
            Action::Append(value) => {
                let more = self.values.bytes(value).unwrap_or_default();
                match &mut self.content {
                    Content::Built(bytes) => bytes.extend_from_slice(more),
                    Content::Whole(content) => {
                        let bytes = self.values.bytes(*content).unwrap_or_default();
                        self.content = Content::Built([bytes, more].concat());
                    }
                }
                true
            }
        }
    }
}

impl Replay<'_> {
    pub(crate) fn new(values: &Values, initial: Value) -> Replay<'_> {
        Replay { values, content: Content::Whole(initial) }
    }

    fn is(&self, value: Value) -> bool {
        match &self.content {
            Content::Whole(content) => *content == value,
            Content::Built(bytes) => self.values.bytes(value) == Some(&bytes[..]),
        }
    }
}
