//! Intervals in which each node claimed to lead.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::stops::Stop;
use crate::storage::{self, Error};

/// Maximum number of intervals that the page shows. Of a longer record, it shows the beginning.
const INTERVALS_MAX: usize = 20_000;

/// The times in which each node claimed to lead, for all groups.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub(super) struct Leaders {
    /// One row per node of each group.
    pub rows: Vec<Row>,
    /// Time after which the record is not shown, because it is too long; microseconds.
    pub cut_us: Option<u64>,
    /// The time from one reading of a node to the next, in microseconds.
    pub interval_us: u64,
}

/// The record of one node in one group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Row {
    pub group: u64,
    pub node: u16,
    /// The states of the node, sorted by time, without overlaps.
    pub intervals: Vec<Interval>,
}

/// The time from the first to the last of the readings of a node that were equal. Times are microseconds since
/// the start of the run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Interval {
    pub from: u64,
    pub to: u64,
    pub state: State,
    /// The highest ballot that the node knew; empty if it did not reply.
    pub ballot: String,
}

/// A line of `leaders.jsonl`: the new state of a node from `time` on, in nanoseconds since the
/// start of the run.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct LeaderRecord {
    pub time: u64,
    pub node: u16,
    /// The replication group; `None` if the node did not reply.
    pub group: Option<u64>,
    #[serde(default)]
    pub leads: bool,
    #[serde(default)]
    pub ballot: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum State {
    Leads,
    Follows,
    Silent,
}

/// A lower limit of the elections in the run in `dir`, without the first one of each group; `None` if no node
/// was seen to lead.
pub(crate) fn count_elections(dir: &Path) -> Option<u64> {
    let records = read(dir).unwrap_or_default();
    records.iter().any(|record| record.leads).then(|| elections(&records))
}

/// A node repeats its claim after each silence. So a claim is new only if it has a new ballot, or if its node
/// was seen not to lead since its last one.
fn elections(records: &[LeaderRecord]) -> u64 {
    let mut ballots = BTreeSet::new();
    let mut leading = BTreeSet::new();
    let mut groups = BTreeSet::new();
    let mut claims = 0;
    for LeaderRecord { node, group, leads, ballot, .. } in records {
        let Some(group) = group else { continue };
        if !leads {
            leading.remove(&(group, node));
            continue;
        }
        groups.insert(group);
        let is_new = if ballot.is_empty() {
            leading.insert((group, node))
        } else {
            ballots.insert((group, ballot))
        };
        claims += u64::from(is_new);
    }
    claims - groups.len() as u64
}

/// Reads `leaders.jsonl` of the run in `dir`; empty if there is none.
pub(super) fn read(dir: &Path) -> Result<Vec<LeaderRecord>, Error> {
    let file = dir.join(storage::LEADERS);
    if !file.exists() {
        return Ok(Vec::new());
    }
    let text = fs::read_to_string(&file).map_err(|error| Error::io(&file, error))?;
    // The last line may be incomplete if the run was killed.
    let whole = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let records = whole.map(serde_json::from_str).collect::<Result<Vec<LeaderRecord>, _>>();
    let mut records = records.map_err(|error| Error::malformed(&file, error))?;
    // Each node has its own thread, so the lines are only roughly sorted.
    records.sort_by_key(|record| record.time);
    Ok(records)
}

impl Leaders {
    /// Converts `records`, which are sorted by time, to intervals. Leaves out everything after
    /// `end_ns`, because nodes are observed slightly longer than the run.
    pub(super) fn of(
        records: &[LeaderRecord],
        interval: Duration,
        stops: &[Stop],
        end_ns: u64,
    ) -> Leaders {
        let interval_us = interval.as_micros() as u64;
        let records = &records[..records.partition_point(|record| record.time < end_ns)];
        let groups: BTreeSet<u64> = records.iter().filter_map(|record| record.group).collect();
        let mut rows: BTreeMap<(u64, u16), Vec<Interval>> = BTreeMap::new();
        let mut cut_us = None;
        let mut count = 0;
        for record in records {
            let from = record.time / 1_000;
            if count >= INTERVALS_MAX {
                cut_us = Some(from);
                break;
            }
            let state = match (record.group, record.leads) {
                (None, _) => State::Silent,
                (Some(_), true) => State::Leads,
                (Some(_), false) => State::Follows,
            };
            for &group in groups.iter().filter(|group| record.group.is_none_or(|of| of == **group))
            {
                let row = rows.entry((group, record.node)).or_default();
                if let Some(last) = row.last_mut() {
                    // Only changes are recorded. The reading before this one was the last that was equal.
                    last.to = from.saturating_sub(interval_us).max(last.from);
                }
                row.push(Interval { from, to: from, state, ballot: record.ballot.clone() });
                count += 1;
            }
        }
        let end = cut_us.unwrap_or(end_ns / 1_000);
        for row in rows.values_mut() {
            row.iter_mut().last().expect("each row has at least one interval").to = end;
        }
        let row = |((group, node), intervals)| Row { group, node, intervals };
        let mut rows = Vec::from_iter(rows.into_iter().map(row));
        for row in &mut rows {
            row.end_claims(stops);
        }
        Leaders { rows, cut_us, interval_us }
    }

    /// How often two nodes claimed to lead the same group at the same time, and the longest such
    /// time in microseconds.
    pub(crate) fn overlapping_claims(&self) -> (usize, u64) {
        let (mut count, mut longest) = (0, 0);
        for (index, row) in self.rows.iter().enumerate() {
            let rivals = self.rows[index + 1..].iter().filter(|other| other.group == row.group);
            for rival in rivals {
                for took in overlaps(&row.intervals, &rival.intervals) {
                    count += 1;
                    longest = longest.max(took);
                }
            }
        }
        (count, longest)
    }
}

impl Row {
    /// Ends each claim when its node is stopped, because a reading notices that only after its timeout.
    fn end_claims(&mut self, stops: &[Stop]) {
        for stop in stops.iter().filter(|stop| stop.node == self.node) {
            let from_us = stop.from_ns / 1_000;
            let started = self.intervals.partition_point(|interval| interval.from <= from_us);
            let Some(claim) = self.intervals[..started].last_mut() else { continue };
            // A claim that outlasts a short stop was read again afterwards.
            if claim.state == State::Leads && claim.to > from_us {
                let rest = Interval { from: stop.to_ns / 1_000, ..claim.clone() };
                claim.to = from_us;
                if rest.from < rest.to {
                    self.intervals.insert(started, rest);
                }
            }
        }
    }
}

/// Durations of the times in which both nodes claimed to lead, in microseconds.
fn overlaps(one: &[Interval], other: &[Interval]) -> Vec<u64> {
    let leads = |interval: &&Interval| interval.state == State::Leads;
    let mut others = other.iter().filter(leads).peekable();
    let mut overlaps = Vec::new();
    for interval in one.iter().filter(leads) {
        while others.next_if(|other| other.to <= interval.from).is_some() {}
        for other in others.clone().take_while(|other| other.from < interval.to) {
            overlaps.push(interval.to.min(other.to) - interval.from.max(other.from));
        }
    }
    overlaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leader_that_repeats_its_claim_after_a_silence_was_not_elected_again() {
        let count = |claims: &[(u16, Option<bool>, &str)]| {
            let record = |&(node, leads, ballot): &(u16, Option<bool>, &str)| LeaderRecord {
                time: 0,
                node,
                group: leads.map(|_| 0),
                leads: leads == Some(true),
                ballot: ballot.to_string(),
            };
            elections(&Vec::from_iter(claims.iter().map(record)))
        };
        let [leads, follows, silent] = [Some(true), Some(false), None];
        assert_eq!(count(&[]), 0);
        assert_eq!(count(&[(1, leads, "2"), (1, silent, ""), (2, leads, "3"), (1, leads, "2")]), 1);
        assert_eq!(count(&[(1, leads, "2"), (1, silent, ""), (1, leads, "5")]), 1);
        assert_eq!(count(&[(1, leads, ""), (1, silent, ""), (2, leads, ""), (1, leads, "")]), 1);
        assert_eq!(count(&[(1, leads, ""), (1, follows, ""), (1, leads, "")]), 1);
    }

    fn record(time: u64, node: u16, leads: bool, ballot: &str) -> LeaderRecord {
        LeaderRecord { time: time * 1_000, node, group: Some(0), leads, ballot: ballot.to_string() }
    }

    /// The intervals if the readings have no pause between them.
    fn without_pauses(records: &[LeaderRecord], end_ns: u64) -> Leaders {
        Leaders::of(records, Duration::ZERO, &[], end_ns)
    }

    #[test]
    fn claim_ends_with_its_last_reading_or_with_a_kill() {
        let records =
            [record(10, 1, true, "b1"), record(70, 2, true, "b2"), silent(90, 1), silent(95, 2)];
        let claims = |stops: &[Stop]| {
            let leaders = Leaders::of(&records, Duration::from_micros(10), stops, 100_000);
            let ends = leaders.rows.iter().map(|row| row.intervals[0].to);
            (Vec::from_iter(ends), leaders.overlapping_claims().0)
        };
        assert_eq!(claims(&[]), (vec![80, 85], 1));
        let kill = Stop { node: 1, from_ns: 55_000, to_ns: 99_000, is_pause: false };
        assert_eq!(claims(&[kill]), (vec![55, 85], 0));
    }

    fn silent(time: u64, node: u16) -> LeaderRecord {
        LeaderRecord { group: None, ..record(time, node, false, "") }
    }

    #[test]
    fn state_lasts_until_the_next_change() {
        let records = [
            record(1, 1, true, "b1.1"),
            record(2, 2, false, "b1.1"),
            silent(5, 1),
            record(7, 2, true, "b2.2"),
        ];
        let leaders = without_pauses(&records, 9_000);
        let found: Vec<_> =
            leaders.rows[0].intervals.iter().map(|i| (i.from, i.to, i.state)).collect();
        assert_eq!(found, [(1, 5, State::Leads), (5, 9, State::Silent)]);
        assert_eq!(leaders.rows[1].intervals[1].ballot, "b2.2");
        assert_eq!(leaders.overlapping_claims(), (0, 0));
    }

    #[test]
    fn overlapping_leaders_are_counted() {
        let records = [
            record(1, 1, true, "b1.1"),
            record(4, 2, true, "b2.2"),
            record(6, 2, false, "b2.2"),
            record(7, 3, true, "b3.3"),
            record(10, 1, false, "b3.3"),
        ];
        assert_eq!(without_pauses(&records, 20_000).overlapping_claims(), (2, 3));
    }

    #[test]
    fn records_after_the_end_are_left_out() {
        let records =
            [record(1, 1, true, "b1.1"), record(12, 1, false, "b2.2"), record(13, 2, true, "b2.2")];
        let leaders = without_pauses(&records, 10_000);
        assert_eq!(leaders, without_pauses(&records[..1], 10_000));
        assert_eq!((leaders.rows[0].intervals[0].to, leaders.overlapping_claims()), (10, (0, 0)));
        let both = [
            record(1, 1, true, "b1.1"),
            record(2, 2, true, "b2.2"),
            record(12, 1, true, "b3.1"),
            record(13, 2, true, "b3.1"),
        ];
        assert_eq!(without_pauses(&both, 10_000).overlapping_claims(), (1, 8));
    }

    #[test]
    fn long_record_is_cut() {
        let flips = (0..100_000).map(|time| record(time, 1, time % 2 == 0, "b"));
        let leaders = without_pauses(&flips.collect::<Vec<_>>(), 100_000_000);
        assert_eq!(leaders.rows[0].intervals.len(), INTERVALS_MAX);
        assert_eq!(leaders.cut_us, Some(INTERVALS_MAX as u64));
    }
}
