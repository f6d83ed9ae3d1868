//! The options for the load, with their defaults, and the option for disks.

use std::ops::RangeInclusive;
use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use quorate_harness::workloads::{self, Values, Workload};
use quorate_lab::disk::Rules;
use quorate_systems::described::{Source, VALUE_BYTES_MAX};
use quorate_terminal::duration::seconds;

use crate::plan::{Load, Target, size_bytes};

/// The defaults of a system without a client. Each of its operations starts a program.
const CONCURRENCY_OF_COMMANDS: usize = 3;
const RATE_OF_COMMANDS: u32 = 4;

const RATE: u32 = 200;
const KEYS: usize = 10;

/// A heading of `--help`.
pub(super) const LOAD: &str = "Load and faults";

#[derive(Args, Clone, Default)]
#[group(skip)]
pub(super) struct LoadLine {
    /// Duration of the load, in seconds or as in 5m; the run lasts longer if a requested fault is missing [default: 30, or more
    /// if the system is slow to replace a leader; a violation ends the load]
    #[arg(long, value_name = "TIME", value_parser = |text: &str| seconds(text, 1.0..=86_400.0))]
    pub time_limit: Option<Duration>,

    /// Number of concurrent clients, or clients per node, as in 2n. Every other client only reads,
    /// and only from one node [default: 2n, and at least 6, or as in the description]
    #[arg(long, value_name = "C", value_parser = concurrency)]
    #[arg(help_heading = LOAD)]
    pub concurrency: Option<Concurrency>,

    /// Operations per second over all clients; 0 means no limit [default: 200; without --keys, it
    /// varies in phases]
    #[arg(long, value_name = "R")]
    #[arg(help_heading = LOAD)]
    pub rate: Option<u32>,

    /// The operations of the clients. Quorate has only register and counter [default: register, or
    /// the first in the description]
    #[arg(long, value_name = "WORKLOAD", value_parser = workloads())]
    pub workload: Option<String>,

    /// Number of keys in use at a time [default: 10; without --rate, it varies in phases]
    #[arg(long, value_name = "K", value_parser = clap::value_parser!(u64).range(1..=100_000))]
    #[arg(help_heading = LOAD)]
    pub keys: Option<u64>,

    /// Pad every value to this many bytes, as in 64k, or to sizes as in 100..1m; 0 means no large values
    /// [default: without --rate and --keys, one more client writes values up to the limit of the system]
    #[arg(long, value_name = "SIZE", value_parser = value_size)]
    #[arg(help_heading = LOAD)]
    pub value_size: Option<RangeInclusive<usize>>,
}

impl LoadLine {
    /// Returns the load with all defaults, and whether it has phases. `is_written`: whether the faults are.
    pub(super) fn load(&self, system: &Target, is_written: bool) -> Result<(Load, bool), String> {
        let workload = workload(self.workload.as_deref(), system)?;
        // The load must last long enough for a fault of each kind.
        let usual_limit_s = (9 * failover(system)).as_secs_f64().ceil().max(30.0);
        let time_limit = self.time_limit.unwrap_or(Duration::from_secs_f64(usual_limit_s));
        let nodes = usize::from(system.nodes);
        let usual_rate = if workload.has_clients() { RATE } else { RATE_OF_COMMANDS };
        let usual_concurrency =
            if workload.has_clients() { (2 * nodes).max(6) } else { CONCURRENCY_OF_COMMANDS };
        let described_concurrency = system.description().and_then(Source::concurrency);

        let mut load = Load {
            workload,
            time_limit_ms: time_limit.as_millis() as u64,
            concurrency: match self.concurrency {
                Some(Concurrency::Total(number)) => number,
                Some(Concurrency::EachNode(number)) => number * nodes,
                None => described_concurrency.unwrap_or(usual_concurrency),
            },
            rate: self.rate.unwrap_or(usual_rate),
            keys: self.keys.map_or(KEYS, |keys| keys as usize),

            ends_at_violation: self.time_limit.is_none(),
            ..Load::default()
        };
        // Under a steady load, each change in the results comes from a written fault.
        let has_phases =
            !is_written && self.rate.is_none() && self.keys.is_none() && workload.has_clients();
        choose_values(
            &mut load,
            has_phases,
            self.value_size.clone(),
            system.profile().value_bytes_max,
        )?;
        Ok((load, has_phases))
    }
}

#[derive(Clone, Copy)]
pub(super) enum Concurrency {
    Total(usize),
    EachNode(usize),
}

pub(super) fn concurrency(text: &str) -> Result<Concurrency, String> {
    let (number, is_each) = match text.strip_suffix('n') {
        Some("") => ("1", true),
        Some(number) => (number, true),
        None => (text, false),
    };
    let number = number.parse().ok().filter(|number| (1..=1_000).contains(number));
    let number = number.ok_or("expected a number from 1 to 1000, or one per node, as in 2n")?;
    Ok(if is_each { Concurrency::EachNode(number) } else { Concurrency::Total(number) })
}

pub(super) fn workloads() -> PossibleValuesParser {
    Workload::all().map(|workload| PossibleValue::new(workload.name).help(workload.help)).into()
}

pub(super) fn failover(system: &Target) -> Duration {
    match system.description() {
        Some(description) if system.nodes > 1 => description.failover(),
        _ => Duration::ZERO,
    }
}

/// Returns the workload of a run, if its system supports it. `name`: the option, if it was given.
fn workload(name: Option<&str>, system: &Target) -> Result<&'static Workload, String> {
    let supported = system.profile().workloads;
    let renamed = name
        .and_then(workloads::maelstrom::in_place_of)
        .filter(|workload| supported.contains(workload));
    let workload = renamed.or(name.and_then(Workload::named)).unwrap_or(supported[0]);
    match system.description() {
        Some(system) => system.check_support(workload).map(|()| workload),
        None if supported.contains(&workload) => Ok(workload),
        None => Err(format!(
            "Quorate lacks the workload {}; use {}, or name another system",
            workload.name,
            Vec::from_iter(supported.iter().map(|workload| workload.name)).join(" or ")
        )),
    }
}

/// Parses a size such as `4096` or `64k`, or two of them as in `100..1m`.
pub(super) fn value_size(text: &str) -> Result<RangeInclusive<usize>, &'static str> {
    let size = |text: &str| {
        let size = usize::try_from(size_bytes(text)?).ok()?;
        (size <= VALUE_BYTES_MAX as usize).then_some(size)
    };
    let (least, most) = text.split_once("..").unwrap_or((text, text));
    let sizes = size(least).zip(size(most)).map(|(least, most)| least..=most);
    sizes
        .filter(|sizes| !sizes.is_empty())
        .ok_or("expected bytes up to 2m, as in 4096, 64k or 100..1m")
}

pub(super) fn rules(text: &str) -> Result<Rules, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected strict or ext4")
}

/// Sets the sizes of values and the background client. `given`: the value of `--value-size`.
/// `most`: the size of the largest value that the system takes.
fn choose_values(
    load: &mut Load,
    has_phases: bool,
    given: Option<RangeInclusive<usize>>,
    most: usize,
) -> Result<(), String> {
    let workload = load.workload;
    if workload.values == Values::Fixed {
        let fixed = || {
            format!(
                "--value-size: the values of the workload {} have a fixed size; leave it out",
                workload.name
            )
        };
        return given.filter(|sizes| *sizes.end() > 0).map_or(Ok(()), |_| Err(fixed()));
    }
    let most = if given.is_some() { 0 } else { most };
    load.background_bytes_max = (has_phases && most > 0).then_some(most);
    load.value_bytes = given.filter(|sizes| *sizes.end() > 0);
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::commands::line::tests::campaign;

    #[test]
    fn large_values_come_from_the_option_or_else_from_the_background_client() {
        for (options, sizes, background) in [
            ("etcd", None, Some(256 << 10)),
            ("etcd --rate 30", None, None),
            ("etcd --value-size 0", None, None),
            ("etcd --workload lock", None, None),
            ("etcd --workload set --value-size 100..1KiB", Some(100..=1_024), None),
        ] {
            let load = campaign(options).expect(options).test.load;
            assert_eq!(load.value_bytes, sizes, "{options}");
            assert_eq!(load.background_bytes_max, background, "{options}");
        }
        for size in ["3m", "2..1", "1g", "..", "99999999999999999999", "9 --workload counter"] {
            assert!(matches!(campaign(&format!("--value-size {size}")), Err(254)), "{size}");
        }
    }
}
