//! Configuration of a measurement, as on the command line.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

use clap::Args;
use clap::builder::PossibleValue;
use quorate_client::wire::PAIR_BYTES_MAX;
use quorate_terminal::duration::seconds;

use super::load::{ClientLoad, Generator, KEY_BYTES, Keys, Pace};

/// Measure throughput, latency and resource use of a cluster
///
/// Starts nodes on this machine, without proxies and faults, and runs clients that put and get.
/// Prints the operations per second, their latency, the processor time of each process, and the
/// datagrams, bytes and syncs of each node. Leaves no process running. Ctrl-C ends the measurement
/// early; the results so far are still printed.
#[derive(Clone, Debug, Args)]
pub(crate) struct Plan {
    /// Number of clients, each with its own thread and socket
    #[arg(long, value_name = "C", default_value_t = 1, help_heading = LOAD,
          value_parser = clap::value_parser!(u16).range(1..=256))]
    pub clients: u16,

    /// Maximum number of operations in flight per client [default: 16; 1000 with --rate; 1 with
    /// --baseline]
    #[arg(long, value_name = "N", help_heading = LOAD,
          value_parser = clap::value_parser!(u16).range(1..=8_000))]
    in_flight: Option<u16>,

    /// Operations per second over all clients, sent on schedule even if earlier ones are pending
    /// [default: the next one starts when one ends]
    #[arg(long, value_name = "R", help_heading = LOAD,
          value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    pub rate: Option<u32>,

    /// Percentage of reads; the other operations are puts
    #[arg(long = "reads", value_name = "PERCENT", default_value_t = 50, help_heading = LOAD,
          value_parser = clap::value_parser!(u8).range(0..=100))]
    pub reads_percent: u8,

    /// Number of keys, drawn uniformly
    #[arg(long, value_name = "K", default_value_t = 10_000, help_heading = LOAD,
          value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    pub keys: u64,

    /// Size of a value in bytes; a key has 16, or 31 with --cluster
    #[arg(long = "value-size", value_name = "BYTES", default_value_t = 16, help_heading = LOAD,
          value_parser = clap::value_parser!(u32).range(0..=VALUE_BYTES_MAX))]
    pub value_bytes: u32,

    /// Duration of the measurement, in seconds
    #[arg(long, value_name = "TIME", default_value = "10", help_heading = LOAD,
          value_parser = |text: &str| seconds(text, 0.1..=86_400.0))]
    pub duration: Duration,

    /// Duration of the same load before the measurement, in seconds
    #[arg(long, value_name = "TIME", default_value = "1", help_heading = LOAD,
          value_parser = |text: &str| seconds(text, 0.0..=86_400.0))]
    pub warm_up: Duration,

    /// Measure a running cluster, given by its cluster file. Uses only keys with a fresh prefix,
    /// and deletes them afterwards
    #[arg(long, value_name = "FILE", help_heading = CLUSTER, conflicts_with_all = OF_A_NEW_CLUSTER)]
    pub cluster: Option<PathBuf>,

    /// Number of nodes
    #[arg(long, value_name = "N", default_value_t = 3, help_heading = CLUSTER,
          value_parser = clap::value_parser!(u16).range(1..=32))]
    pub nodes: u16,

    /// Number of replication groups that share the keys
    #[arg(long, value_name = "P", default_value_t = 1, help_heading = CLUSTER,
          value_parser = clap::value_parser!(u32).range(1..=64))]
    pub partitions: u32,

    /// When a write counts as durable
    #[arg(long, value_name = "WHEN", default_value = "always", help_heading = CLUSTER,
          value_parser = [
              PossibleValue::new("always").help("After the write is on the disk"),
              PossibleValue::new("os").help("After the operating system has received the write"),
          ])]
    pub sync: String,

    /// The directory for results, logs and data [default: temporary]
    #[arg(long, value_name = "DIR", help_heading = CLUSTER)]
    pub store: Option<PathBuf>,

    /// The program of a node [default: `quorate-node` beside this program, or on PATH]
    #[arg(long, value_name = "PROGRAM", help_heading = CLUSTER)]
    pub node_bin: Option<PathBuf>,

    /// Compare with the hardware minimum, one operation at a time: the four datagrams in sequence
    /// that a write needs, and an append with fdatasync
    #[arg(long, help_heading = CLUSTER)]
    pub baseline: bool,

    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

const LOAD: &str = "The load";
const CLUSTER: &str = "The cluster";

/// Options of a cluster that is started for the measurement.
const OF_A_NEW_CLUSTER: [&str; 6] =
    ["nodes", "partitions", "sync", "store", "node_bin", "baseline"];

const VALUE_BYTES_MAX: i64 = (PAIR_BYTES_MAX - KEY_BYTES) as i64;

impl Plan {
    /// Checks that the options are compatible. Returns the reason if they are not.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        let is_sequential = (self.clients, self.in_flight(), self.rate) == (1, 1, None);
        match self.baseline && !is_sequential {
            true => Err("--baseline runs one operation at a time: remove --clients, --in-flight \
                         and --rate"),
            false => Ok(()),
        }
    }

    /// Maximum number of operations in flight per client.
    pub(super) fn in_flight(&self) -> usize {
        let default = match (self.baseline, self.rate) {
            (true, _) => 1,
            (false, Some(_)) => 1_000,
            (false, None) => 16,
        };
        self.in_flight.unwrap_or(default).into()
    }

    pub(super) fn generator(&self, client: u64, keys: &Keys) -> Generator {
        Generator::new(client, keys.clone(), self.reads_percent, self.value_bytes as usize)
    }

    pub(super) fn load<'a>(
        &self,
        client: u64,
        is_over: &'a AtomicBool,
        ended: &'a AtomicU64,
    ) -> ClientLoad<'a> {
        let clients = u64::from(self.clients);
        let pace = self.rate.map_or(Pace::Closed, |rate| {
            let every_ns = 1_000_000_000 * clients / u64::from(rate);
            Pace::Open { first_ns: every_ns * client / clients, every_ns }
        });
        ClientLoad { in_flight: self.in_flight(), pace, is_over, ended }
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use super::*;
    use crate::commands::line::{Command, parse};

    fn plan(flags: &str) -> Result<Plan, String> {
        let words = ["checker", "bench"].into_iter().chain(flags.split_whitespace());
        match parse(words.map(OsString::from)) {
            Ok((Command::Bench(plan), _)) => Ok(plan),
            Ok(_) => unreachable!("the subcommand is bench"),
            Err(stop) => {
                assert_eq!(stop.code(), 254, "{flags}");
                Err(stop.to_string())
            }
        }
    }

    #[test]
    fn default_of_in_flight_depends_on_the_load() {
        let in_flight = |flags| plan(flags).expect("it is valid").in_flight();
        assert_eq!(in_flight(""), 16);
        assert_eq!(in_flight("--rate 10"), 1_000);
        assert_eq!(in_flight("--baseline"), 1);
        assert_eq!(in_flight("--rate 10 --in-flight 7"), 7);
    }

    #[test]
    fn running_cluster_excludes_options_of_a_new_one() {
        let running = plan("--cluster c.json --reads 0").expect("it is valid");
        assert_eq!(running.cluster, Some("c.json".into()));
        for flags in ["--nodes 3", "--partitions 1", "--sync os", "--store s", "--node-bin n"] {
            let why = plan(&format!("--cluster c.json {flags}")).expect_err(flags);
            assert!(why.contains("--cluster") && why.lines().count() == 1, "{why}");
        }
    }

    #[test]
    fn invalid_options_are_refused() {
        for flags in [
            "--clients 0",
            "--in-flight 0",
            "--in-flight 8001",
            "--rate 0",
            "--reads 101",
            "--reads -1",
            "--keys 0",
            "--value-size 65521",
            "--duration 0",
            "--duration NaN",
            "--warm-up -1",
            "--nodes 0",
            "--sync never",
            "--baseline --clients 2",
            "--baseline --rate 10",
            "--baseline --cluster c.json",
            "more",
        ] {
            let why = plan(flags).expect_err(flags);
            assert_eq!(why.lines().count(), 1, "{flags}: {why}");
        }
    }
}
