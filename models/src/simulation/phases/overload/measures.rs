//! Measures a cluster under a flood.

use crate::simulation::world::{Demand, Violation, World};
use quorate_client::client::Outcome;

const SAMPLE_US: u64 = 50_000;
/// A client that looks for the leader sends at most one request in this time, on average.
const SEARCH_US: u64 = 20_000;

/// What has happened in one part of a run.
#[derive(Debug, Default)]
pub(super) struct Measured {
    pub succeeded: u64,
    pub indeterminate: u64,
    /// The size of the values of the requests that have succeeded.
    pub useful_bytes: u64,
    /// The size of the datagrams between hosts.
    pub sent_bytes: u64,
    pub single_put_us_max: u64,
    pub undecided_bytes_max: u64,
    pub elections: u64,
    pub overflowed: u64,
    pub misdirected: u64,
    /// The misdirected requests that one search of each client explains.
    pub searches_max: u64,
    repeated_puts: u64,
    repeated_entries: u64,
}

impl Measured {
    /// Fails if any layer has taken a delay for a failure.
    pub(super) fn check_slow_is_not_lost(&self) -> Result<(), Violation> {
        at_most("elections", self.elections, 0)?;
        at_most("entries that a follower gets again", self.repeated_entries, 0)?;
        // A put whose reply is lost must be sent again, and so may one that bypasses the stream.
        at_most(
            "puts that the leader gets again",
            self.repeated_puts,
            64 + self.succeeded / 20 + self.overflowed,
        )?;
        at_most("requests to nodes that do not lead", self.misdirected, self.searches_max)
    }
}

pub(super) fn measure_flood(
    world: &mut World,
    flood: Demand,
    duration_us: u64,
) -> Result<Measured, Violation> {
    set_flood(world, flood);
    let before = world.tally().clone();
    let start_us = world.now_us();
    let mut measured = Measured::default();
    // A step may end late. Two measurements of one duration must still have the same number of samples.
    for sample in 1..=duration_us.div_ceil(SAMPLE_US) {
        world.run_until(start_us + sample * SAMPLE_US)?;
        if let Some(leader) = world.leader().and_then(|at| world.nodes()[at].replica()) {
            let status = leader.status();
            let undecided = leader.log().iter(status.decided, status.accepted);
            let undecided_bytes = undecided.map(|entry| entry.len() as u64).sum();
            measured.undecided_bytes_max = measured.undecided_bytes_max.max(undecided_bytes);
        }
        for started_us in world.loads()[0].started.values() {
            measured.single_put_us_max =
                measured.single_put_us_max.max(world.now_us() - started_us);
        }
    }

    for load in world.loads() {
        for ended in load.ended.iter().filter(|ended| ended.ended_us > start_us) {
            if ended.outcome == Outcome::Ok(()) {
                measured.succeeded += 1;
                measured.useful_bytes += load.demand.value_bytes as u64;
            }
            measured.indeterminate += u64::from(matches!(ended.outcome, Outcome::Indeterminate(_)));
        }
        measured.searches_max += duration_us / SEARCH_US;
    }
    (measured.repeated_puts, measured.misdirected) = world.take_needless_requests();
    measured.sent_bytes = world.tally().sent_bytes - before.sent_bytes;
    measured.elections = world.tally().elections - before.elections;
    measured.overflowed = world.tally().overflowed - before.overflowed;
    measured.repeated_entries = world.tally().repeated_entries - before.repeated_entries;
    world.note_measurement(|| format!("{flood:?}: {measured:?}"));
    Ok(measured)
}

/// Divides a demand among the flooding clients.
pub(super) fn set_flood(world: &mut World, flood: Demand) {
    let count = world.loads().len() - 1;
    let share = Demand {
        per_second: flood.per_second / count as u64,
        in_flight_max: flood.in_flight_max / count,
        ..flood
    };
    (1..=count).for_each(|load| world.set_demand(load, share));
}

pub(super) fn at_most(what: &str, value: u64, limit: u64) -> Result<(), Violation> {
    if value <= limit {
        Ok(())
    } else {
        Err(format!("under overload, too many {what}: {value}; the limit is {limit}"))
    }
}

pub(super) fn at_least(what: &str, value: u64, limit: u64) -> Result<(), Violation> {
    if value >= limit {
        Ok(())
    } else {
        Err(format!("under overload, too few {what}: {value}; the least is {limit}"))
    }
}
