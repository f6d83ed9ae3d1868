//! Finds the times without a success, whether or not clients have tried.
//!
//! An outage needs attempts that failed, so it can accuse a system. A *silence* needs none, and only shows that the run
//! has no evidence of progress. The sweep of the probes may take longer than the limit, so a single key is silent only if
//! it has also failed while other keys were served. The keys that the sweep has reached are the sample for the others.

use super::{
    ClaimedOutage, End, Function, IN_FLIGHT_NS, OUTAGE_NS_MIN, Outage, Part, Proof, Service,
};

impl Service {
    /// The silences of these functions during claims that are at least `least_ns` long.
    pub fn claimed_silences(
        &self,
        functions: &[Function],
        proof: Proof,
        least_ns: u64,
        now_ns: u64,
    ) -> Vec<ClaimedOutage> {
        let now_ns = now_ns.min(self.ended_ns);
        let lasting = self.tracks.keys().filter_map(|part| self.silence(*part, End::Lasts, now_ns));
        let all = Vec::from_iter(self.silences.iter().cloned().chain(lasting));

        let mut claimed = Vec::new();
        for silence in all.iter().filter(|silence| silence.length_ns() >= least_ns) {
            let Some(function) = silence.part.function().filter(|of| functions.contains(of)) else {
                continue;
            };
            for periods in self.spans(silence) {
                let mut cut = self.cut(silence, periods, proof, now_ns);
                // The probe of a dependent function starts with a write.
                let delays = |writes: &&Outage| {
                    writes.part == Part::AllKeys(Function::Writes)
                        && writes.time_ns.contains(&(cut.time_ns.start + IN_FLIGHT_NS))
                };
                if function.is_dependent()
                    && let Some(writes) = all.iter().find(delays)
                {
                    cut.time_ns.start = writes.time_ns.end.min(cut.time_ns.end);
                }
                claimed.push(cut);
            }
        }
        claimed.retain(|cut| cut.length_ns() >= least_ns);
        claimed
    }

    /// Whether one of these functions has worked before, but no operation of it has succeeded that was invoked since.
    pub fn is_silent(&self, functions: &[Function], since_ns: u64) -> bool {
        let mut parts = functions.iter().copied().map(Part::AllKeys);
        parts.any(|part| self.served_ns(part).is_some() && !self.has_served(part, since_ns))
    }

    /// The time from the latest success of a part until `now_ns`, if that is a silence.
    pub(super) fn silence(&self, part: Part, end: End, now_ns: u64) -> Option<Outage> {
        let track = self.track(part)?;
        let start_ns = match part {
            Part::AllKeys(_) => track.served_ns?,
            Part::Key(..) if track.stays_out => track.served_ns.unwrap_or(0),
            Part::Key(..) | Part::Node(_) => return None,
        };
        (now_ns >= start_ns + OUTAGE_NS_MIN).then(|| Outage {
            time_ns: start_ns..now_ns,
            end,
            ..Outage::new(part, start_ns, start_ns)
        })
    }
}
