//! The record of a fault in `results.json`.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::Tally;
use crate::faults::{Kind, Struck};

/// A fault of the schedule and its effect. Times are nanoseconds since the start of the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FaultRecord {
    /// The kind of the fault.
    pub kind: Kind,
    /// The fault with its parameters and targets.
    pub what: String,
    /// The same as data. Releases before 0.7 did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub struck: Option<Struck>,
    /// The time at which the fault started.
    #[serde(rename = "begun_ns")]
    pub started: u64,
    /// The time at which the fault was healed; `None` if it was not.
    #[serde(rename = "healed_ns")]
    pub healed: Option<u64>,
    /// The time for which, while the fault was active, each group had a node that reached a quorum
    /// in both directions. Takes all active faults into account.
    pub quorum_ns: u64,
    /// Number of its effects.
    #[serde(rename = "touched")]
    pub affected: u64,
    /// What `affected` counts, in the plural; empty if that is not known.
    #[serde(rename = "touched_unit", default)]
    pub affected_unit: String,
    /// Successful operations while the fault was active.
    #[serde(skip)]
    pub ok: Tally,
    /// Time of the first successful write after the start. That write may have been performed
    /// before the fault took effect: see `write_outage_ns`.
    #[serde(rename = "written_ns")]
    pub written: Option<u64>,
    /// The longest outage of writes, on all keys or on some, that began while the fault was active.
    #[serde(rename = "unwritten_ns")]
    pub write_outage_ns: u64,
    /// Whether another fault was active in that time. Releases before 0.6 did not store it.
    #[serde(rename = "unwritten_is_shared", default, skip_serializing_if = "Option::is_none")]
    pub(super) is_outage_shared: Option<bool>,
}

/// The fault as it has struck: `1.250 to 4.000 s  kill one: n2`.
impl std::fmt::Display for FaultRecord {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let seconds = |time_ns: u64| time_ns as f64 / 1e9;
        match self.healed {
            Some(healed) => write!(f, "{:.3} to {:.3} s", seconds(self.started), seconds(healed))?,
            None => write!(f, "from {:.3} s", seconds(self.started))?,
        }
        write!(f, "  {}", self.what)
    }
}

impl FaultRecord {
    /// Creates the record of a fault that has had no effect yet.
    pub fn new(kind: Kind, what: String, started: u64) -> FaultRecord {
        let (healed, quorum_ns, affected, ok, written, write_outage_ns) = Default::default();
        FaultRecord {
            kind,
            what,
            struck: None,
            started,
            healed,
            quorum_ns,
            affected,
            affected_unit: String::new(),
            ok,
            written,
            write_outage_ns,
            is_outage_shared: Some(false),
        }
    }

    /// Whether the fault was active at some moment of this time.
    pub fn overlaps(&self, time_ns: &Range<u64>) -> bool {
        self.started < time_ns.end && self.healed.is_none_or(|healed| healed > time_ns.start)
    }

    /// Returns the record with the longest of the outages of writes. `all`: each fault of the run, this one too.
    pub(super) fn with_outage(
        &self,
        all: &[FaultRecord],
        outages_ns: &[Range<u64>],
    ) -> FaultRecord {
        let during = outages_ns.iter().filter(|time_ns| self.overlaps(time_ns));
        let length_ns = |time_ns: &Range<u64>| time_ns.end - time_ns.start.max(self.started);
        let Some(time_ns) = during.max_by_key(|time_ns| length_ns(time_ns)) else {
            return self.clone();
        };
        FaultRecord {
            write_outage_ns: length_ns(time_ns),
            is_outage_shared: Some(all.iter().filter(|fault| fault.overlaps(time_ns)).count() > 1),
            ..self.clone()
        }
    }

    /// Whether no other fault can have caused its write outage. `all`: each fault of the run, this one too.
    pub fn caused_outage_alone(&self, all: &[FaultRecord]) -> bool {
        if let Some(is_shared) = self.is_outage_shared {
            return !is_shared;
        }
        // An outage starts while its fault is active.
        let end_ns = |fault: &FaultRecord| {
            fault.healed.map_or(u64::MAX, |healed| healed.saturating_add(fault.write_outage_ns))
        };
        all.iter()
            .filter(|other| other.started <= end_ns(self) && self.started <= end_ns(other))
            .count()
            == 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::kill::KILL;
    use crate::service::table::{MS, service_of};

    fn fault(started_ms: u64, healed_ms: Option<u64>) -> FaultRecord {
        FaultRecord {
            healed: healed_ms.map(|ms| ms * MS),
            ..FaultRecord::new(KILL, String::new(), started_ms * MS)
        }
    }

    fn measured(faults: &[FaultRecord], events: &str, now_ms: u64) -> Vec<FaultRecord> {
        let outages = service_of(events).write_outages(now_ms * MS);
        faults.iter().map(|fault| fault.with_outage(faults, &outages)).collect()
    }

    #[test]
    fn write_outage_may_end_after_the_fault_is_healed() {
        let faults = measured(&[fault(100, Some(500))], "0-5 write ok; 200-1200 write ok", 5_000);
        assert_eq!(faults[0].write_outage_ns, 1_000 * MS);
    }

    #[test]
    fn write_outage_ends_with_the_load() {
        let faults =
            measured(&[fault(100, Some(500))], "0-5 write ok; 100-110 write fail; 1200 end", 9_000);
        assert_eq!(faults[0].write_outage_ns, 1_100 * MS);
    }

    #[test]
    fn time_in_which_no_client_writes_is_not_an_outage() {
        let faults = measured(&[fault(100, None)], "0-5 write ok; 1800-1805 write ok", 5_000);
        assert_eq!(faults[0].write_outage_ns, 0);
    }

    #[test]
    fn outage_beside_another_fault_is_not_charged() {
        let faults = [fault(100, Some(200)), fault(1_000, Some(1_200)), fault(1_210, Some(1_300))];
        let mut faults =
            measured(&faults, "0-5 write ok; 100-250 write ok; 1000-1400 write ok", 5_000);
        let alone = |all: &[FaultRecord]| {
            Vec::from_iter(all.iter().map(|fault| fault.caused_outage_alone(all)))
        };
        assert_eq!(alone(&faults), [true, false, false]);

        faults.iter_mut().for_each(|fault| fault.is_outage_shared = None);
        assert_eq!(alone(&faults), [true, false, false], "as an earlier release has stored them");
    }
}
