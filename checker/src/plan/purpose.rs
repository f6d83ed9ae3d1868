//! Why a run takes place. Its rules follow from that, and not from a guess about its other fields.

use serde::{Deserialize, Serialize};

/// An exact replay has the purpose of its original, because it takes the very same steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(from = "StoredPurpose", into = "StoredPurpose")]
pub enum Purpose {
    /// Its faults follow from its test and its seed.
    #[default]
    New,
    /// It repeats the operations and the faults of a run in real time.
    Replay,
    /// It tests today's system with the load and the faults of a finding.
    Regression,
    /// It shows the shrinker whether a smaller plan still has a cause.
    Try,
    /// It shows which programs a campaign uses.
    Survey,
}

/// The keys in `test.json`. Releases before 0.6 have only the first two.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StoredPurpose {
    is_replay: bool,
    is_shrinking: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_regression: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_survey: bool,
}

impl Purpose {
    /// Whether only the checker needs its result, so that it need not cover anything.
    pub fn is_auxiliary(self) -> bool {
        matches!(self, Purpose::Try | Purpose::Survey)
    }
}

impl From<StoredPurpose> for Purpose {
    fn from(stored: StoredPurpose) -> Purpose {
        match stored {
            StoredPurpose { is_survey: true, .. } => Purpose::Survey,
            StoredPurpose { is_regression: true, .. } => Purpose::Regression,
            StoredPurpose { is_shrinking: true, .. } => Purpose::Try,
            StoredPurpose { is_replay: true, .. } => Purpose::Replay,
            _ => Purpose::New,
        }
    }
}

impl From<Purpose> for StoredPurpose {
    fn from(purpose: Purpose) -> StoredPurpose {
        StoredPurpose {
            is_replay: purpose != Purpose::New,
            is_shrinking: purpose.is_auxiliary(),
            is_regression: purpose == Purpose::Regression,
            is_survey: purpose == Purpose::Survey,
        }
    }
}
