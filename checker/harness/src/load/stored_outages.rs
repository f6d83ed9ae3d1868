//! The outages of writes and of nodes in the forms of `record.json`.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Availability, Usage};
use crate::service::{End, Function, OUTAGE_NS_MIN, Outage, Part, Service};

/// The long outages of one part, in nanoseconds since the start of the run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StoredOutages {
    /// The outages that a success has ended, the earliest first.
    pub ended: Vec<Range<u64>>,
    /// The time from the first to the latest failure since the latest success.
    present: Option<Range<u64>>,
    served_ns: u64,
}

/// The failures of one part since its latest success.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredFailures {
    since_ns: u64,
    calm_failures: u64,
    last_error: String,
}

impl StoredOutages {
    /// The long outage that no success has ended, until its latest failure.
    pub fn unended(&self) -> Option<Range<u64>> {
        self.present.clone().filter(|time_ns| time_ns.end - time_ns.start >= OUTAGE_NS_MIN)
    }
}

impl Availability {
    /// Returns the same numbers with the outages of a whole load.
    pub fn with_outages(mut self, service: &Service, now_ns: u64) -> Availability {
        let outages = service.outages(0, now_ns);
        let writes = Part::AllKeys(Function::Writes);
        self.write_outages = store(writes, &mut self.writes, &outages, service);
        for (&node, usage) in &mut self.nodes {
            self.node_outages.insert(node, store(Part::Node(node), usage, &outages, service));
        }
        self
    }
}

fn store(part: Part, usage: &mut Usage, all: &[Outage], service: &Service) -> StoredOutages {
    let mut stored =
        StoredOutages { served_ns: service.served_ns(part).unwrap_or(0), ..Default::default() };
    for outage in all.iter().filter(|outage| outage.part == part) {
        usage.calm_outage_max_ns = usage.calm_outage_max_ns.max(service.calm_length_ns(outage));
        if outage.end == End::Lasts && outage.failure_count() > 0 {
            stored.present = Some(outage.time_ns.start..outage.failed_ns);
            usage.failures = Some(StoredFailures {
                since_ns: outage.time_ns.start,
                calm_failures: service.calm_failures(outage),
                last_error: outage.last_error.clone(),
            });
        } else if outage.end != End::Lasts && outage.length_ns() >= OUTAGE_NS_MIN {
            stored.ended.push(outage.time_ns.clone());
        }
    }
    stored
}
