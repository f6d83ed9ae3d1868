//! Mistakes of a client, which must not count against the system under test.

use std::fmt;

use quorate_terminal::counted;
use serde::{Deserialize, Serialize};

/// All mistakes of one kind that the clients of a run made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Mistake {
    /// The name of the kind, such as `crash`.
    pub kind: String,
    /// Number of mistakes.
    pub count: u64,
    /// A description of the first one, in one line.
    pub first: String,
    /// The correction that the client needs.
    pub remedy: String,
    /// Whether the history may contain wrong completions, so that it permits no verdict.
    pub spoils_history: bool,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Mistake { kind, count, first, remedy, .. } = self;
        write!(f, "client mistake ({kind}, {}): {first}; {remedy}", counted(*count, "time"))
    }
}
