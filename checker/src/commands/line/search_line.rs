//! The command line of `checker search`.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use quorate_lab::disk::Rules;
use quorate_systems::described::Source;
use quorate_terminal::duration::seconds;

use super::campaign::{CampaignLine, CampaignOptions, JOBS_MAX};
use super::load::{Concurrency, LoadLine, concurrency, workloads};
use super::test_options::TestOptions;
use super::{Given, determinism, load, manual, typed};
use crate::campaign::{OutputOptions, Request, Shard};
use crate::commands::json_output;
use crate::plan::{BudgetOption, Determinism, Fixed, Mode, SearchOptions, SeedCommand, Technique};

const USUAL_TIME: Duration = Duration::from_secs(300);

/// Headings of `--help`. The common options have none, and so come first.
const FIXED: &str = "What the seeds would vary";
const OTHER: &str = "Other options of `checker run`";

/// Hunt for bugs, with many short tests that all differ
///
/// Runs deterministic seeds on all cores, for five minutes. Each seed has its own nodes, load and faults. The
/// faults are short, follow elections and writes, and make messages late. Nodes also start on copies of their disks,
/// as a crash would leave them. The first finding of each cause is replayed and shrunk. Only three seeds of each cause
/// keep their files. Needs no option.
#[derive(Args)]
#[command(arg = json_output::option())]
#[command(after_long_help = [manual::SEARCH, manual::CODES].concat())]
pub(crate) struct SearchLine {
    #[arg(help = format!(
        "The system to test: {}, or the path of a description, such as mydb.toml [default: Quorate]",
        Source::built_in_names()
    ))]
    #[arg(value_name = "SYSTEM")]
    system: Option<String>,

    /// A setting of the description; may be repeated
    #[arg(long, value_name = "NAME=VALUE", requires = "system")]
    set: Vec<String>,

    /// Run seeds for this long, as in 30m; shrinking comes on top [default: 5m, unless --seeds is given]
    #[arg(long = "for", value_name = "TIME", value_parser = determinism::budget)]
    budget: Option<Duration>,

    /// The lowest seed; those with cheap styles run first [default: $CHECKER_SEED, or random; it is printed]
    #[arg(long, value_name = "SEED")]
    seed: Option<u64>,

    /// Run at most N seeds, and a further one if none of these tests the failover
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    seeds: Option<u32>,

    /// Run only part I of N of the seeds, as in 1/4. Without --seed, the first seed is 1, so that all parts agree
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,

    /// Skip the seeds that earlier searches of this test have finished in --store, and count their results
    #[arg(long)]
    resume: bool,

    /// Run this many seeds at the same time [default: one for each core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=JOBS_MAX))]
    jobs: Option<u16>,

    /// Start no further seed after the first finding
    #[arg(long)]
    stop_at_first: bool,

    /// Neither replay nor shrink the findings
    #[arg(long)]
    no_shrink: bool,

    /// The directory for the runs with a finding, the journal and the summary
    #[arg(long, value_name = "DIR", default_value = crate::plan::DEFAULT_STORE)]
    store: PathBuf,

    /// Write JUnit XML to this file, with a test case for each kept finding, and one for the coverage
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,

    /// Kinds of faults, as for `checker run`. Late messages need delay and duplicate [default: all]
    #[arg(long, value_name = "KINDS", help_heading = FIXED)]
    nemesis: Vec<String>,

    /// Number of nodes
    #[arg(long, value_name = "N", help_heading = FIXED, value_parser = clap::value_parser!(u16).range(1..=32))]
    nodes: Option<u16>,

    /// The operations of the clients
    #[arg(long, value_name = "WORKLOAD", help_heading = FIXED, value_parser = workloads(), hide_possible_values = true)]
    workload: Option<String>,

    /// Number of concurrent clients, or clients per node, as in 2n
    #[arg(long, value_name = "C", help_heading = FIXED, value_parser = concurrency)]
    concurrency: Option<Concurrency>,

    /// Operations per second over all clients; 0 means no limit
    #[arg(long, value_name = "R", help_heading = FIXED)]
    rate: Option<u32>,

    /// Number of keys in use at a time
    #[arg(long, value_name = "K", help_heading = FIXED, value_parser = clap::value_parser!(u64).range(1..=100_000))]
    keys: Option<u64>,

    /// Pad every value to this many bytes, as in 64k, or to sizes as in 100..1m; 0 means no large values
    #[arg(long, value_name = "SIZE", help_heading = FIXED, value_parser = load::value_size)]
    value_size: Option<RangeInclusive<usize>>,

    /// Approximate duration of the faults of each seed, in seconds or as in 1m
    #[arg(long, value_name = "TIME", help_heading = FIXED, value_parser = |text: &str| seconds(text, 1.0..=3_600.0))]
    time_limit: Option<Duration>,

    /// Simulate the disks in all seeds, with these rules for a power loss: strict, or the milder ext4
    #[arg(long, value_name = "RULES", help_heading = OTHER, value_parser = load::rules)]
    disk: Option<Rules>,

    /// Change a limit at which a seed ends as unknown, as in disk=8g; may be repeated
    #[arg(id = "budgets", long = "budget", value_name = "NAME=VALUE", help_heading = OTHER, value_delimiter = ',')]
    budgets: Vec<BudgetOption>,

    /// Of Quorate: number of replication groups that share the keys [default: 1]
    #[arg(long, visible_alias = "groups", value_name = "N", help_heading = OTHER,
          value_parser = clap::value_parser!(u32).range(1..=64))]
    partitions: Option<u32>,

    /// Of Quorate: the program of a node [default: `quorate-node` beside this program, or on PATH]
    #[arg(long, value_name = "PROGRAM", help_heading = OTHER)]
    node_bin: Option<PathBuf>,

    /// For the benchmark of the search: leave out these techniques
    #[arg(long, value_delimiter = ',', hide = true)]
    without: Vec<Technique>,
}

impl SearchLine {
    /// Returns the search to perform.
    pub(crate) fn request(self, given: &Given) -> Result<Request, clap::Error> {
        let command = self.command(given);
        let fixed = Fixed {
            nodes: self.nodes.is_some(),
            workload: self.workload.is_some(),
            keys: self.keys.is_some(),
            rate: self.rate.is_some(),
            concurrency: self.concurrency.is_some(),
            value_size: self.value_size.is_some(),
            time_limit: self.time_limit.is_some(),
        };
        let SearchLine { workload, time_limit, concurrency, rate, keys, value_size, .. } = self;
        #[allow(clippy::needless_update, reason = "a search need not have each option of a run")]
        let load = LoadLine {
            workload,
            time_limit,
            concurrency,
            rate,
            keys,
            value_size,
            ..LoadLine::default()
        };
        let options = TestOptions {
            system: self.system,
            set: self.set,
            node_bin: self.node_bin,
            nodes: self.nodes,
            partitions: self.partitions,
            disk: self.disk,
            load,
            budgets: self.budgets,
            stop_at_first: self.stop_at_first,
            nemesis: if self.nemesis.is_empty() { vec![String::from("all")] } else { self.nemesis },
            deterministic: Some(Determinism::usual()),
            clean_env: true,
            ..TestOptions::default()
        };
        let test =
            options.test(Mode::Search(SearchOptions { fixed, omitted: self.without }), command)?;

        let campaign = CampaignOptions {
            seed: self.seed,
            seeds: self.seeds,
            budget: self.budget.or(self.seeds.is_none().then_some(USUAL_TIME)),
            shard: self.shard,
            resume: self.resume,
            jobs: self.jobs,
            shrinks: !self.no_shrink,
        };
        campaign.request(
            test,
            OutputOptions { store: self.store, junit: self.junit, keeps_data: false },
        )
    }

    /// The command that runs only one seed.
    fn command(&self, given: &Given) -> SeedCommand {
        let mut before = vec![String::from("checker search")];
        before.extend(self.system.as_deref().map(typed));
        let mut after = vec![String::from("--seeds 1")];
        after.extend(
            given.without(&[&["seed", "stop-at-first"], &CampaignLine::OF_ALL_RUNS[..]].concat()),
        );
        SeedCommand { before, after }
    }
}
