//! The list of outages, and the forms in which waits, narration and results read it.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{
    End, Function, IN_FLIGHT_NS, OUTAGE_NS_MIN, Outage, Part, Period, STALL_NS_MIN, Service,
};

/// An outage of a function, with all keys that had one at the same time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListedOutage {
    /// The function that was not served.
    pub function: Function,
    /// The numbers of the keys that were seen to be out, ascending; `None` if no key was served.
    pub keys: Option<Vec<usize>>,
    /// The start and the end of the outage.
    pub time_ns: Range<u64>,
    /// Whether a success has ended it.
    pub has_ended: bool,
}

impl Service {
    /// The outages of all parts that end at or after `since_ns`, and those that last at `now_ns`.
    pub fn outages(&self, since_ns: u64, now_ns: u64) -> Vec<Outage> {
        let first = self.closed.partition_point(|(closed_ns, _)| *closed_ns < since_ns);
        let closed = self.closed[first..].iter().map(|(_, outage)| outage.clone());
        let open = self.unserved.iter().filter_map(|part| self.latest(*part, now_ns));
        closed.chain(open).filter(|outage| outage.time_ns.end >= since_ns).collect()
    }

    /// The outages of functions among [`Service::outages`]. Leaves out the start of the system, ordinary
    /// latency, and the outage of a key that one of all keys includes.
    pub fn of_functions(&self, since_ns: u64, now_ns: u64) -> Vec<Outage> {
        let mut outages = self.outages(since_ns, now_ns);
        outages.retain(|outage| {
            let served_ns = outage.part.function().and_then(|of| self.first_served_ns.get(&of));
            let length_ns =
                if outage.part.key().is_some() { outage.known_ns() } else { outage.length_ns() };
            served_ns.is_some_and(|served_ns| *served_ns <= outage.time_ns.start)
                && length_ns >= STALL_NS_MIN
        });

        // The outages of all keys follow each other.
        let totals = Function::BASIC.map(|function| {
            let totals = outages.iter().filter(|outage| outage.part == Part::AllKeys(function));
            Vec::from_iter(totals.map(|outage| outage.time_ns.clone()))
        });
        outages.retain(|outage| {
            let Part::Key(function, _) = outage.part else { return true };
            let totals = &totals[function as usize];
            let earlier = totals.partition_point(|total| total.start <= outage.time_ns.start);
            totals[..earlier].last().is_none_or(|total| total.end < outage.unserved_ns)
        });
        outages
    }

    /// Whether an outage of a dependent function has failures, but a node that might serve has had no probe. Only one
    /// node may serve such a function, and its probes are too rare to find that node soon.
    pub(super) fn has_missed_node(&self, outage: &Outage) -> bool {
        let Outage { part, time_ns, tried_nodes, .. } = outage;
        if !part.function().is_some_and(Function::is_dependent)
            || outage.failure_count() == 0
            || tried_nodes.contains(&None)
        {
            return false;
        }
        let periods = &self.periods[self.period_at(time_ns.start)..=self.period_at(time_ns.end)];
        let was_lost = |node: &u16| {
            periods
                .iter()
                .filter_map(|period| period.lost_nodes.as_ref())
                .any(|lost| lost.contains(node))
        };
        // Several clients may try the same nodes, and a redirect may always lead back to one node.
        outage.failure_count() < 2 * self.nodes().count() as u64
            && self.nodes().any(|node| !was_lost(&node) && !tried_nodes.contains(&Some(node)))
    }

    /// The nodes at which an operation has ended.
    pub(super) fn nodes(&self) -> impl Iterator<Item = u16> {
        let parts = self.tracks.range(Part::Node(0)..).map(|(part, _)| *part);
        parts.filter_map(|part| if let Part::Node(node) = part { Some(node) } else { None })
    }

    /// The outage of a part that lasts at `now_ns`, if an attempt has failed in it.
    pub fn failing(&self, part: Part, now_ns: u64) -> Option<Outage> {
        self.latest(part, now_ns)
            .filter(|outage| outage.end == End::Lasts && outage.failure_count() > 0)
    }

    /// Whether an operation on a part has succeeded that was invoked at or after `since_ns`.
    pub fn has_served(&self, part: Part, since_ns: u64) -> bool {
        self.track(part).is_some_and(|track| track.confirmed_ns >= Some(since_ns))
    }

    /// The `known` keys, and all others of a function that were out during `time_ns`, ascending. One failure does not
    /// show that, because the probe may have gone to a node that is cut off.
    pub(super) fn keys_out(
        &self,
        function: Function,
        time_ns: &Range<u64>,
        known: &[usize],
        now_ns: u64,
    ) -> Vec<usize> {
        let mut attempts: BTreeMap<usize, u64> = known.iter().map(|key| (*key, 2)).collect();
        for outage in self.outages(time_ns.start, now_ns) {
            let Part::Key(of, key) = outage.part else { continue };
            let has_returned = matches!(outage.end, End::Served(_))
                && outage.time_ns.end + OUTAGE_NS_MIN < time_ns.end;
            let was_only_slow = matches!(outage.end, End::Served(_))
                && outage.failure_count() == 0
                && outage.length_ns() < OUTAGE_NS_MIN;
            let was_served = has_returned
                || was_only_slow
                || outage.served_before_ns > time_ns.start + IN_FLIGHT_NS;
            if of == function && outage.time_ns.start < time_ns.end && !was_served {
                *attempts.entry(key).or_default() += if outage.known_ns() > 0 { 2 } else { 1 };
            }
        }
        attempts.into_iter().filter(|(_, count)| *count >= 2).map(|(key, _)| key).collect()
    }

    /// The long outages of functions, ordered by start. Overlapping outages of single keys are merged.
    pub fn list(&self, now_ns: u64) -> Vec<ListedOutage> {
        let mut outages = self.of_functions(0, now_ns);
        outages.retain(|outage| !self.has_missed_node(outage));
        outages.sort_by_key(|outage| outage.time_ns.start);

        let mut list: Vec<ListedOutage> = Vec::new();
        for outage in outages {
            let Some(function) = outage.part.function() else { continue };
            let time_ns = self.dated(&outage);
            let has_ended = matches!(outage.end, End::Served(_));
            let Some(key) = outage.part.key() else {
                if time_ns.end - time_ns.start >= OUTAGE_NS_MIN {
                    list.push(ListedOutage { function, keys: None, time_ns, has_ended });
                }
                continue;
            };
            if !self.stands_out(&outage, now_ns) {
                continue;
            }

            let is_of_keys =
                |listed: &&mut ListedOutage| listed.function == function && listed.keys.is_some();
            match list
                .iter_mut()
                .rfind(is_of_keys)
                .filter(|listed| listed.time_ns.end >= time_ns.start)
            {
                Some(listed) => {
                    listed.keys.get_or_insert_default().push(key);
                    if time_ns.end > listed.time_ns.end {
                        listed.time_ns.end = time_ns.end;
                        listed.has_ended = has_ended;
                    }
                }
                None => {
                    list.push(ListedOutage { function, keys: Some(vec![key]), time_ns, has_ended })
                }
            }
        }

        for ListedOutage { function, keys, time_ns, .. } in &mut list {
            if let Some(keys) = keys {
                *keys = self.keys_out(*function, time_ns, keys, now_ns);
            }
        }
        list
    }

    /// An outage of a function, with the other keys that were out in its time.
    pub fn listed(&self, outage: &Outage, now_ns: u64) -> ListedOutage {
        let function = outage.part.function().unwrap_or_default();
        let keys =
            outage.part.key().map(|key| self.keys_out(function, &outage.time_ns, &[key], now_ns));
        let has_ended = matches!(outage.end, End::Served(_));
        ListedOutage { function, keys, time_ns: self.dated(outage), has_ended }
    }

    /// Whether a key was out for long while other keys were served. A slow system has many short waits.
    pub fn stands_out(&self, outage: &Outage, now_ns: u64) -> bool {
        if outage.known_ns() < OUTAGE_NS_MIN {
            return false;
        }
        let all_keys = outage.part.function().map(Part::AllKeys);
        let shared_ns = |other: &Outage| {
            other
                .time_ns
                .end
                .min(outage.unserved_ns)
                .saturating_sub(other.time_ns.start.max(outage.time_ns.start))
        };
        let others = self.outages(outage.time_ns.start, now_ns);
        let longest_ns =
            others.iter().filter(|other| Some(other.part) == all_keys).map(shared_ns).max();
        let alone_ns = outage.known_ns() - longest_ns.unwrap_or(0);
        alone_ns >= if outage.failure_count() > 0 { OUTAGE_NS_MIN } else { self.unwatched_ns_max }
    }

    /// Whether an outage is one of another function, and one of writes has lasted at least as long on as many keys.
    pub fn stops_with_writes(&self, outage: &Outage, now_ns: u64) -> bool {
        let includes = |other: &Outage| {
            other.part.function() == Some(Function::Writes)
                && (other.part.key().is_none() || outage.part.key().is_some())
                && other.time_ns.start <= outage.time_ns.start + self.unwatched_ns_max
                && other.time_ns.end + OUTAGE_NS_MIN >= outage.unserved_ns
        };
        outage.part.function() != Some(Function::Writes)
            && self.of_functions(outage.time_ns.start, now_ns).iter().any(includes)
    }

    /// The times of the outages of writes, on all keys or on some.
    pub fn write_outages(&self, now_ns: u64) -> Vec<Range<u64>> {
        let mut outages = self.of_functions(0, now_ns);
        outages.retain(|outage| outage.part.function() == Some(Function::Writes));
        outages.iter().map(|outage| self.dated(outage)).collect()
    }

    /// The longest time in which no write was served, whatever the faults.
    pub fn longest_write_gap(&self, now_ns: u64) -> Option<Range<u64>> {
        let outages = self.of_functions(0, now_ns);
        let gaps = outages.iter().filter(|outage| outage.part == Part::AllKeys(Function::Writes));
        gaps.map(|outage| self.dated(outage)).max_by_key(|time_ns| time_ns.end - time_ns.start)
    }

    /// The time of an outage from the change of the faults that has caused it, if one has.
    pub fn dated(&self, outage: &Outage) -> Range<u64> {
        self.cause_ns(outage).unwrap_or(outage.time_ns.start)..outage.time_ns.end
    }

    /// The latest change of the faults between the last success and the first attempt of an outage.
    pub fn cause_ns(&self, outage: &Outage) -> Option<u64> {
        let start_ns = outage.time_ns.start;
        let change_ns = self.periods[self.period_at(start_ns + IN_FLIGHT_NS)].from_ns;
        let is_cause = change_ns > 0
            && change_ns + IN_FLIGHT_NS >= outage.served_before_ns
            && start_ns <= change_ns + self.backdating_ns_max(outage.part);
        is_cause.then(|| change_ns.max(outage.served_before_ns + 1).min(outage.time_ns.end))
    }

    /// How long before its first attempt an outage may be said to start.
    pub(super) fn backdating_ns_max(&self, part: Part) -> u64 {
        let waits_for_turn =
            part.key().is_some() || part.function().is_some_and(Function::is_dependent);
        if waits_for_turn { OUTAGE_NS_MIN / 2 } else { self.unwatched_ns_max }
    }

    /// The number of the failures of an outage since the latest fault was healed; 0 while one is active.
    pub fn calm_failures(&self, outage: &Outage) -> u64 {
        let calm = self.periods.iter().rposition(|period| period.active_faults > 0);
        outage.failures_in(calm.map_or(0, |position| position + 1)..usize::MAX)
    }

    /// The longest time of an outage with only failures while no fault was active.
    pub(crate) fn calm_length_ns(&self, outage: &Outage) -> u64 {
        let is_calm = |position: &usize| self.periods[*position].active_faults == 0;
        let length_ns = |position: usize| {
            let first = (0..position).rev().take_while(is_calm).last().unwrap_or(position);
            let end_ns = self.period_end_ns(position).min(outage.failed_ns);
            end_ns.saturating_sub(self.periods[first].from_ns.max(outage.time_ns.start))
        };
        let positions = outage.failures.iter().map(|(position, _)| *position);
        positions.filter(is_calm).map(length_ns).max().unwrap_or(0)
    }

    /// The time of the latest success of a part.
    pub fn served_ns(&self, part: Part) -> Option<u64> {
        self.track(part)?.served_ns
    }

    /// The position of the period that includes a time.
    pub(super) fn period_at(&self, time_ns: u64) -> usize {
        self.periods.partition_point(|period: &Period| period.from_ns <= time_ns) - 1
    }

    pub(super) fn period_end_ns(&self, position: usize) -> u64 {
        self.periods.get(position + 1).map_or(u64::MAX, |next| next.from_ns)
    }

    /// The outage of a part that no success has ended.
    fn latest(&self, part: Part, now_ns: u64) -> Option<Outage> {
        let now_ns = now_ns.min(self.ended_ns);
        let outage = self.track(part)?.outage(part, now_ns)?;
        Some(if self.is_unwatched(part, now_ns) { outage.unwatched() } else { outage })
    }
}
