//! Why a run takes place, in which time, and what it takes from an earlier run.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use quorate_harness::nodes::CrashHit;
use serde::{Deserialize, Serialize};

/// The default time of day at the start: 15 January 2027.
const DATE_S: u64 = 1_799_971_200;

/// An exact replay has the purpose of its original, because it takes the very same steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Purpose {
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

#[derive(Clone, Debug, Default)]
pub(crate) enum Time {
    #[default]
    Real,
    /// All programs run below the scheduler, so that the run repeats exactly.
    Virtual(Determinism),
}

/// The settings of the scheduler.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Determinism {
    /// Selects one of the orders of threads for the seed. A new run has 0.
    pub order: u64,
    /// The time of day at the start, in seconds since 1970.
    pub date_s: u64,
    /// Whether clock faults change the monotonic clock, whatever the system.
    pub sets_monotonic_clock: bool,
    /// With `--clean-env`: the variables of the run, except for those that its description names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<BTreeMap<String, String>>,
}

/// What a replay takes from its original run, beside the plan. It is empty in a new run, and is never stored.
#[derive(Clone, Debug, Default)]
pub(crate) struct OriginalRun {
    /// Its directory, if the replay must repeat it exactly.
    pub repeats: Option<PathBuf>,
    /// Of a deterministic run: the names of its variables, and the paths of its programs and scripts.
    pub variables: Option<BTreeSet<String>>,
    pub programs: BTreeSet<String>,
    /// Its copy of the description's files, if their own directory no longer exists.
    pub description: Option<PathBuf>,
    /// If its results were kept: the causes of its findings, and the calls that its faults have hit.
    pub causes: Option<Vec<String>>,
    pub hits: Vec<CrashHit>,
    /// Start times of its operations, by client, in nanoseconds since its start.
    pub starts: Arc<[Vec<u64>]>,
}

impl Purpose {
    /// Whether only the checker needs its result, so that it need not cover anything.
    pub(crate) fn is_auxiliary(self) -> bool {
        matches!(self, Purpose::Try | Purpose::Survey)
    }
}

impl Time {
    pub(crate) fn is_virtual(&self) -> bool {
        self.determinism().is_some()
    }

    pub(crate) fn determinism(&self) -> Option<&Determinism> {
        match self {
            Time::Real => None,
            Time::Virtual(settings) => Some(settings),
        }
    }

    /// The variables that a run with `--clean-env` stores.
    pub(crate) fn stored_environment(&self) -> Option<&BTreeMap<String, String>> {
        self.determinism()?.environment.as_ref()
    }
}

impl From<Option<Determinism>> for Time {
    fn from(settings: Option<Determinism>) -> Time {
        settings.map_or(Time::Real, Time::Virtual)
    }
}

impl Determinism {
    /// The settings without any option.
    pub(crate) fn usual() -> Determinism {
        Determinism { date_s: DATE_S, ..Determinism::default() }
    }
}
