//! The requests and replies of clients, as `docs/reference/workloads.md` defines them.

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The checker reads this key to see whether a node is ready. It is never written.
pub(crate) const READINESS_KEY: &str = "k1000000000";

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Request {
    /// Counts the requests to this process, from 1.
    pub id: u64,
    #[serde(rename = "f")]
    pub function: Function,
    /// The key and the argument.
    pub value: (String, Json),
}

#[derive(Clone, Copy, PartialEq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Function {
    Read,
    Write,
    Cas,
    Delete,
    Add,
    Enqueue,
    Dequeue,
    Drain,
}

#[derive(Serialize)]
pub(crate) struct Reply {
    pub id: u64,
    #[serde(flatten)]
    pub outcome: Outcome,
}

#[derive(Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(crate) enum Outcome {
    Ok {
        value: (String, Json),
    },
    Fail {
        error: String,
    },
    #[serde(rename = "info")]
    Indeterminate {
        error: String,
    },
}

impl Outcome {
    pub(crate) fn ok(key: &str, result: Json) -> Outcome {
        Outcome::Ok { value: (key.to_string(), result) }
    }

    pub(crate) fn fail(error: &str) -> Outcome {
        Outcome::Fail { error: error.to_string() }
    }
}
