//! Finds the reason why too few operations have succeeded in a run.

use std::fmt::{self, Display};

use quorate_harness::faults::Kind;
use quorate_harness::load::Failures;

use super::{Output, seconds};
use crate::verdict::coverage::{Extension, Gap, Remedy};
use crate::verdict::record::{Fact, RunRecord};

/// Fewer errors of a function do not show that it usually fails.
const ERRORS_MIN: u64 = 5;

/// Fewer mismatches may be bad luck.
const MISMATCHES_MIN: u64 = 40;

/// The reason why too few operations have succeeded.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Shortage {
    Interrupted,
    ClientMistakes,
    /// A function has failed more often than it has succeeded.
    Errors {
        function: String,
        count: u64,
        ok: u64,
        last_error: String,
    },
    /// A conditional function has rarely found its value.
    Mismatches {
        function: String,
        count: u64,
    },
    /// Writes were out for most of the time of the faults in question.
    Outage,
    /// The system has kept up with the requested operations per second.
    LowRate {
        rate: f64,
    },
    SlowSystem {
        answered: u64,
        time_ns: u64,
    },
}

impl Output<'_> {
    /// `None` if more successes would not close the gap.
    pub(super) fn shortage(&self, gap: &Gap) -> Option<Shortage> {
        Shortage::of(gap, self.record, self.plan.load.requested_rate())
    }
}

impl Shortage {
    /// `rate`: the requested operations per second; `None` for as many as possible.
    fn of(gap: &Gap, record: &RunRecord, rate: Option<f64>) -> Option<Shortage> {
        let Remedy::ForShortage(function) = &gap.remedy else { return None };
        if record.has_client_lost_most() {
            return Some(Shortage::ClientMistakes);
        }
        if gap.extension == Extension::Wait
            && let Some(failure) = Shortage::constant_failure(record)
        {
            return Some(failure);
        }
        if record.has(&Fact::LoadInterrupted) {
            return Some(Shortage::Interrupted);
        }

        let is_outage = match &gap.extension {
            Extension::Inject(request) | Extension::InjectLong(request) => {
                were_writes_out(request.kind, record)
            }
            // Probes test such a claim, whatever the rate is.
            Extension::TestAim(_) => true,
            Extension::Wait | Extension::Repeat(_) | Extension::None => false,
        };
        if is_outage {
            return Some(Shortage::Outage);
        }
        if let Some(failure) = function.as_ref().and_then(|name| usual_failure(name, record)) {
            return Some(failure);
        }

        let answered = record.load.availability.answered;
        let time_ns = record.time_of(&Fact::LoadEnded).unwrap_or(record.ended_ns);
        // Operations come in random bursts, and faults take their share.
        if let Some(rate) = rate
            && answered as f64 >= rate * time_ns as f64 / 1e9 / 2.0
        {
            Some(Shortage::LowRate { rate })
        } else {
            Some(Shortage::SlowSystem { answered, time_ns })
        }
    }

    /// The function with the most failures of those that have never succeeded.
    pub(crate) fn constant_failure(record: &RunRecord) -> Option<Shortage> {
        let all = record.load.availability.failures.iter();
        let hopeless = all.filter(|(function, _)| record.ok.of(function) == 0);
        let (function, failures) =
            hopeless.max_by_key(|(_, failures)| failures.errors + failures.mismatches)?;
        let count = failures.errors + failures.mismatches;
        let last_error =
            if failures.errors > 0 { &failures.last_error } else { "another value than expected" };
        (count >= ERRORS_MIN).then(|| Shortage::Errors {
            function: function.clone(),
            count,
            ok: 0,
            last_error: last_error.to_string(),
        })
    }

    /// Whether a machine that is too busy can cause it.
    pub(crate) fn may_be_overload(&self) -> bool {
        matches!(self, Shortage::Errors { .. } | Shortage::Outage | Shortage::SlowSystem { .. })
    }
}

/// Whether writes were out for more than half of the time of the faults of a kind.
fn were_writes_out(kind: Kind, record: &RunRecord) -> bool {
    let mut outage_ns = 0;
    let mut active_ns = 0;
    for fault in record.load.faults.iter().filter(|fault| fault.record.kind == kind) {
        let healed = fault.record.healed.unwrap_or(record.ended_ns);
        outage_ns += fault.record.write_outage_ns;
        active_ns += healed.saturating_sub(fault.record.started);
    }
    2 * outage_ns > active_ns
}

/// The failures of a function, if they far outnumber its successes. Redirects are normal answers.
fn usual_failure(function: &str, record: &RunRecord) -> Option<Shortage> {
    let Failures { mismatches, errors, redirects, last_error } =
        record.load.availability.failures.get(function)?;
    let function = function.to_string();
    let ok = record.load.ok.of(&function);
    let count = errors.saturating_sub(*redirects);
    if count >= ERRORS_MIN.max(2 * ok) {
        Some(Shortage::Errors { function, count, ok, last_error: last_error.clone() })
    } else if *mismatches >= MISMATCHES_MIN.max(10 * ok) {
        Some(Shortage::Mismatches { function, count: *mismatches })
    } else {
        None
    }
}

impl Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Shortage::Interrupted => f.write_str("the load was interrupted"),
            Shortage::ClientMistakes => {
                f.write_str("mistakes of the client made most operations fail")
            }
            Shortage::Errors { function, count, ok, last_error } => {
                let never = if *ok == 0 { " and never succeeded" } else { "" };
                write!(f, "`{function}` failed {count} times{never}, last with: {last_error}")
            }
            Shortage::Mismatches { function, count } => {
                write!(f, "`{function}` found another value than expected {count} times")
            }
            Shortage::Outage => f.write_str("the system did not recover in time"),
            Shortage::LowRate { rate } => write!(f, "--rate {rate} sends too few operations"),
            Shortage::SlowSystem { answered, time_ns } => write!(
                f,
                "the system or this machine is too slow, with {answered} answers in {}",
                seconds(*time_ns)
            ),
        }
    }
}
