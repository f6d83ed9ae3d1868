//! The command line of Maelstrom.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use quorate_harness::faults::kinds::ALL;
use quorate_harness::workloads::maelstrom;
use quorate_terminal::duration::seconds;
use quorate_terminal::{quoted, stdio};

use super::campaign::CampaignOptions;
use super::load::{Concurrency, LoadLine, concurrency};
use super::test_options::TestOptions;
use super::{Given, Stop, manual, typed, unusable};
use crate::campaign::{OutputOptions, Request};
use crate::commands::serve;
use crate::commands::verify::test_options::strongest;
use crate::plan::{AsMaelstrom, BudgetOption, Determinism, Mode, SeedCommand};

#[derive(Subcommand)]
pub(crate) enum MaelstromLine {
    Test(Box<TestLine>),
    Serve(serve::Options),
    #[command(hide = true, alias = "doc")]
    Demo,
}

/// The error for [`MaelstromLine::Demo`].
pub(crate) fn lacking_command() -> Stop {
    unusable(String::from(
        "the checker lacks Maelstrom's commands demo and doc; use `test --bin FILE`, and see `test --help`",
    ))
    .into()
}

/// Run one workload of Maelstrom on a program
#[derive(Args)]
#[command(after_long_help = [manual::MAELSTROM, manual::CODES].concat(), args_override_self = true)]
pub(crate) struct TestLine {
    /// The program of a node
    #[arg(long, value_name = "FILE")]
    bin: String,

    /// The operations of the clients
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv",
          value_parser = PossibleValuesParser::new(maelstrom::ALL.iter().map(|it| it.name)))]
    workload: String,

    /// Number of nodes, which are called n0, n1 and so on [default: five, n1 to n5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=32))]
    node_count: Option<u16>,

    /// The names of the nodes, as in n1,n2,n3; they must count up from n0 or n1
    #[arg(short = 'n', long, visible_alias = "node", value_name = "NAMES", value_delimiter = ',')]
    nodes: Vec<String>,

    /// Seconds of load
    #[arg(long, value_name = "TIME", default_value = "60", value_parser = |text: &str| seconds(text, 1.0..=86_400.0))]
    time_limit: Duration,

    /// Requests per second over all clients; 0 means none
    #[arg(long, value_name = "R", default_value_t = 5.0, value_parser = rate)]
    rate: f64,

    /// Number of clients, or clients per node, as in 2n
    #[arg(long, value_name = "C", default_value = "1n", value_parser = concurrency)]
    concurrency: Concurrency,

    /// Kinds of faults: partition, as in Maelstrom, or any of `checker run`, such as pause, kill and loss
    #[arg(long, value_name = "KINDS", default_value = "none")]
    nemesis: String,

    /// Average seconds between the start and the end of a fault, and until the next one
    #[arg(long, value_name = "TIME", default_value = "10", value_parser = |text: &str| seconds(text, 0.1..=1_800.0))]
    nemesis_interval: Duration,

    /// Mean latency of the messages between servers [default: 0]
    #[arg(long, value_name = "MS")]
    latency: Option<String>,

    /// constant, uniform or exponential [default: constant]
    #[arg(long, value_name = "TYPE")]
    latency_dist: Option<String>,

    /// For broadcast: grid, line, total, tree, tree2, tree3 or tree4 [default: grid]
    #[arg(long, value_name = "SPEC")]
    topology: Option<String>,

    /// The share of the requests that must succeed: total, or a number from 0 to 1
    #[arg(long, value_name = "EXPECTED")]
    availability: Option<String>,

    /// The levels that transactions must satisfy, separated by commas
    #[arg(long, value_name = "MODELS", default_value = "strict-serializable")]
    consistency_models: String,

    /// Number of keys in use at a time [default: 3 for lin-kv, otherwise 5]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000))]
    key_count: Option<u64>,

    /// The most steps of a transaction [default: 4]
    #[arg(long, value_name = "N")]
    max_txn_length: Option<String>,

    /// Number of writes after which transactions and logs move on to a new key [default: 16]
    #[arg(long, value_name = "N")]
    max_writes_per_key: Option<String>,

    /// Run this many consecutive seeds, and print a table
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    test_count: Option<u32>,

    /// Print the standard error of the nodes
    #[arg(long)]
    log_stderr: bool,

    /// Print each message when it is sent
    #[arg(long)]
    log_net_send: bool,

    /// Print each message when it arrives
    #[arg(long)]
    log_net_recv: bool,

    /// The arguments of the program
    #[arg(value_name = "ARGUMENT")]
    arguments: Vec<String>,

    /// Seed of the operations and the faults [default: $CHECKER_SEED, or random; it is printed]
    #[arg(long, help_heading = OWN)]
    seed: Option<u64>,

    /// Run in virtual time, so that the same seed gives the same run
    #[arg(long, help_heading = OWN)]
    deterministic: bool,

    /// Try seeds for this long, as in 10m
    #[arg(long = "for", value_name = "TIME", help_heading = OWN,
          value_parser = super::determinism::budget)]
    budget: Option<Duration>,

    /// Seconds between the end of the faults and the final reads [default: 10]
    #[arg(long, value_name = "TIME", help_heading = OWN)]
    final_wait: Option<String>,

    /// Change a limit at which the run ends as unknown, as in disk=8g: disk, log, line and queue in bytes,
    /// messages, or stall in seconds; may be repeated
    #[arg(long = "budget", value_name = "NAME=VALUE", value_delimiter = ',', help_heading = OWN)]
    budgets: Vec<BudgetOption>,

    /// The directory for results
    #[arg(long, value_name = "DIR", default_value = crate::plan::DEFAULT_STORE, help_heading = OWN)]
    store: PathBuf,

    #[command(flatten)]
    of_jepsen: OfJepsen,
}

const OWN: &str = "Options that Maelstrom lacks";

/// Options that Maelstrom has from Jepsen.
#[derive(Args)]
struct OfJepsen {
    /// These have no effect in Maelstrom either.
    #[arg(long, hide = true, aliases = ["password", "ssh-private-key"])]
    username: Option<String>,
    #[arg(long, hide = true, alias = "strict-host-key-checking")]
    no_ssh: bool,

    #[arg(long, hide = true)]
    nodes_file: Option<String>,
    #[arg(long, hide = true)]
    leave_db_running: bool,
    #[arg(long, hide = true)]
    logging_json: bool,
}

fn rate(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|rate| (0.0..=1e6).contains(rate))
        .ok_or("expected a number from 0 to 1000000")
}

impl TestLine {
    /// Returns the runs to perform.
    pub(crate) fn request(self, given: &Given) -> Result<Request, clap::Error> {
        self.warn_of_dashes();
        let mut after = given.without(&["seed", "test-count", "for"]);
        if !self.arguments.is_empty() {
            after.push(String::from("--"));
            after.extend(self.arguments.iter().map(|argument| typed(argument)));
        }
        let command = SeedCommand { before: vec![String::from("checker maelstrom test")], after };
        let options = self.test_options().map_err(unusable)?;
        let test = options.test(Mode::Maelstrom(AsMaelstrom { rate: self.rate }), command)?;

        let campaign = CampaignOptions {
            seed: self.seed,
            seeds: self.test_count.filter(|count| *count > 1),
            budget: self.budget,
            ..CampaignOptions::default()
        };
        campaign.request(test, OutputOptions { store: self.store, junit: None, keeps_data: false })
    }

    /// An option that was copied from a web page may start with a typographic dash. As in Maelstrom, it then
    /// becomes an argument of the node.
    fn warn_of_dashes(&self) {
        let is_dash = |c| {
            matches!(c, '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{fe58}' | '\u{fe63}' | '\u{ff0d}')
        };
        for word in self.arguments.iter().filter(|word| word.starts_with(is_dash)) {
            let name = word.replace(is_dash, "-");
            let name = name.trim_start_matches('-');
            let hyphens = if name.len() == 1 { "-" } else { "--" };
            stdio::print_error(format_args!(
                "checker: warning: {} starts with a typographic dash, so it is passed to the node; \
                 if you mean the option, type {hyphens}{}",
                typed(word),
                typed(name)
            ));
        }
    }

    fn test_options(&self) -> Result<TestOptions, String> {
        self.of_jepsen.check()?;
        let (first_id, count) = self.ids()?;
        let keys = match self.workload.as_str() {
            "lin-kv" => self.key_count.unwrap_or(3),
            "kafka" | "txn-list-append" | "txn-rw-register" => self.key_count.unwrap_or(5),
            _ => 1,
        };

        // One node has no links, and Maelstrom then partitions nothing.
        let mut kinds: Vec<&str> = self.nemesis.split(',').map(str::trim).collect();
        kinds.retain(|kind| count > 1 || *kind != "partition");
        let mut nemesis = kinds.join(",");
        if nemesis.is_empty() {
            nemesis = String::from("none");
        }

        Ok(TestOptions {
            system: Some(String::from("maelstrom")),
            set: self.settings_of_description(first_id)?,
            nodes: Some(count as u16),
            load: LoadLine {
                workload: Some(self.workload.clone()),
                time_limit: Some(self.time_limit),
                rate: Some(self.rate.ceil().max(1.0) as u32),
                keys: Some(keys),
                concurrency: Some(self.concurrency),
                ..LoadLine::default()
            },
            nemesis: vec![nemesis],
            // The checker's interval is from start to start.
            nemesis_interval: Some(self.nemesis_interval * 3 / 2),
            budgets: self.budgets.clone(),
            deterministic: self.deterministic.then(Determinism::usual),
            ..TestOptions::default()
        })
    }

    /// The values of `--set` for the description of Maelstrom's nodes.
    fn settings_of_description(&self, first_id: usize) -> Result<Vec<String>, String> {
        let level = strongest(self.consistency_models.split(',').map(str::trim));
        let level = level.map_err(|why| format!("--consistency-models: {why}"))?;
        if level.is_weak() && self.workload == "txn-list-append" {
            return Err(format!(
                "--consistency-models: {} is checked only for txn-rw-register",
                level.name()
            ));
        }
        let is_on = |is_on: bool| is_on.then(|| String::from("yes"));
        let arguments = Vec::from_iter(self.arguments.iter().map(|word| quoted(word)));
        // In Maelstrom, each echo must come back.
        let needs_all = self.workload == "echo" && ["none", "partition"].contains(&&*self.nemesis);
        let set = [
            ("program", Some(self.bin.clone())),
            ("arguments", Some(arguments.join(" ")).filter(|it| !it.is_empty())),
            ("first_id", (first_id == 1).then(|| String::from("1"))),
            ("promise", self.workload.starts_with("txn-").then(|| level.name())),
            ("durable", is_on(self.names_a_restart())),
            ("latency", self.latency.clone()),
            ("latency_dist", self.latency_dist.clone()),
            ("topology", self.topology.clone()),
            (
                "availability",
                self.availability.clone().or(needs_all.then(|| String::from("total"))),
            ),
            ("max_txn_length", self.max_txn_length.clone()),
            ("max_writes_per_key", self.max_writes_per_key.clone()),
            ("final_wait", self.final_wait.clone()),
            ("log_stderr", is_on(self.log_stderr)),
            ("log_net_send", is_on(self.log_net_send)),
            ("log_net_recv", is_on(self.log_net_recv)),
        ];
        Ok(set.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?))).collect())
    }

    /// The id of the first node, and the number of nodes.
    fn ids(&self) -> Result<(usize, usize), String> {
        if self.node_count.is_some() || self.nodes.is_empty() {
            return Ok(self.node_count.map_or((1, 5), |count| (0, count.into())));
        }
        let counts_up = |first: &usize| {
            (*first..).zip(&self.nodes).all(|(id, name)| name.trim() == format!("n{id}"))
        };
        let first = (0..=1).find(counts_up).filter(|_| self.nodes.len() <= 32).ok_or_else(|| {
            let names = typed(&self.nodes.join(","));
            format!("--nodes {names}: expected up to 32 names that count up from n0 or n1; or use --node-count")
        })?;
        Ok((first, self.nodes.len()))
    }

    /// Whether a fault is named that only a node with its state on a disk survives.
    fn names_a_restart(&self) -> bool {
        let kinds = ALL.iter().filter(|kind| kind.needs_durable_state());
        let mut names = self.nemesis.split(',').filter_map(|word| word.trim().split(':').next());
        names.any(|name| kinds.clone().any(|kind| kind.name == name))
    }
}

impl OfJepsen {
    fn check(&self) -> Result<(), String> {
        let lacking = [
            (self.nodes_file.is_some(), "--nodes-file", "use --node-count"),
            (
                self.leave_db_running,
                "--leave-db-running",
                "`checker run maelstrom --stop-at-first` keeps the nodes",
            ),
            (self.logging_json, "--logging-json", "read store/latest/results.json"),
        ];
        let given = lacking.into_iter().find(|(is_given, ..)| *is_given);
        given.map_or(Ok(()), |(_, name, remedy)| {
            Err(format!("the checker lacks Maelstrom's option {name}; {remedy}"))
        })
    }
}

#[cfg(test)]
mod tests {

    use quorate_consistency::transactions::Level;

    use super::*;
    use crate::commands::line::tests;

    #[test]
    #[ignore = "slow"]
    fn every_model_is_accepted_with_every_workload_that_can_check_it() {
        for workload in maelstrom::ALL.iter().map(|workload| workload.name) {
            for level in Level::all() {
                let model = level.name();
                let line = format!(
                    "maelstrom test --bin /bin/sh -w {workload} --consistency-models {model}"
                );
                let options =
                    format!("--set program=/bin/sh --workload {workload} --set promise={model}");
                let mut campaigns = vec![tests::campaign_of(&line, "").ok()];
                if workload.starts_with("txn-") {
                    campaigns.push(tests::campaign(&format!("maelstrom {options}")).ok());
                }

                for campaign in campaigns {
                    let is_refused = level.is_weak() && workload == "txn-list-append";
                    assert_eq!(campaign.is_none(), is_refused, "{line}");
                    let Some(campaign) = campaign else { continue };
                    let promises = campaign.test.target.profile().promises;
                    let expected = workload.starts_with("txn-").then_some(&model);
                    assert_eq!(promises.get(workload), expected, "{line}");
                }
            }
        }
    }
}
