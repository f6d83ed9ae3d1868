//! The options of `checker run` for continuous integration.

use std::path::PathBuf;

use clap::Args;

use super::{Given, unusable};
use crate::campaign::{Campaign, Identity, Seeds, Shard};

const SEEDS_MAX: u32 = 100_000;
pub(super) const JOBS_MAX: i64 = 1_024;

#[derive(Args, Clone)]
#[command(next_help_heading = "Continuous integration")]
#[command(group = clap::ArgGroup::new("several").args(["seeds", "budget"]).multiple(true))]
pub(super) struct CampaignLine {
    /// Run N consecutive seeds from --seed on, print one table, and exit with the code of the worst
    /// run
    #[arg(long, value_name = "N", conflicts_with = "replay",
          value_parser = clap::value_parser!(u32).range(1..=i64::from(SEEDS_MAX)))]
    pub seeds: Option<u32>,

    /// Run seeds from --seed on for this long, as in 30m; with --seeds, at most that many. A deterministic
    /// seed that is still running then is given up
    #[arg(long = "for", value_name = "TIME", conflicts_with = "replay",
          value_parser = super::determinism::budget)]
    pub budget: Option<std::time::Duration>,

    /// Run only part I of N of these seeds, as in 1/4. Without --seed, the first seed is 1, so that
    /// all parts agree
    #[arg(long, value_name = "I/N", requires = "several", conflicts_with = "replay")]
    shard: Option<Shard>,

    /// Skip the seeds that earlier campaigns of this test have finished in --store, and count their results
    #[arg(long, requires = "several", conflicts_with = "replay")]
    resume: bool,

    /// Run this many seeds at the same time [default: 1; with --deterministic, one for each core]
    #[arg(long, value_name = "N", conflicts_with = "replay",
          value_parser = clap::value_parser!(u16).range(1..=JOBS_MAX))]
    jobs: Option<u16>,

    /// Write the verdicts to this file as JUnit XML, with one test case for each seed
    #[arg(long, value_name = "FILE", conflicts_with = "shrink")]
    junit: Option<PathBuf>,

    /// Keep the data directories of the nodes, or the keys in a running cluster, also after a valid
    /// run. Logs are always kept
    #[arg(long)]
    keep_data: bool,
}

impl CampaignLine {
    /// Options that do not belong into the command of one run.
    pub const OF_ALL_RUNS: [&str; 6] = ["jobs", "seeds", "for", "shard", "junit", "resume"];

    /// What `--resume` and `checker summary` need to know of a command line.
    pub fn identity(given: &Given) -> Identity {
        // The contents of the program count, and not its path.
        let without_effect =
            ["seed", "store", "stop-at-first", "no-shrink", "keep-data", "node-bin"];
        Identity {
            options: given.without(&[&without_effect[..], &CampaignLine::OF_ALL_RUNS].concat()),
            has_first_seed: given.has("seed") || given.has("shard"),
            resumes: given.has("resume"),
        }
    }

    /// The first seed if none is given; `None` if it may be random. The jobs of a CI system share
    /// nothing but their command line.
    pub fn default_seed(&self) -> Option<u64> {
        self.shard.map(|_| 1)
    }

    /// Adds these options to a campaign of one run.
    pub fn apply(self, one: Campaign, given: &Given) -> Result<Campaign, clap::Error> {
        let CampaignLine { seeds, budget, shard, jobs, junit, keep_data, .. } = self;
        let seeds = seeds.or(budget.map(|_| SEEDS_MAX));
        let seeds = seeds.map(|count| Seeds::new(one.settings.seed, count, shard));
        let seeds = seeds.transpose().map_err(unusable)?;
        Ok(Campaign {
            seeds,
            budget,
            jobs: jobs.map(usize::from),
            junit,
            keeps_data: keep_data,
            identity: CampaignLine::identity(given),
            ..one
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::command_line::tests::campaign;

    fn seeds(flags: &str) -> Vec<u64> {
        campaign(flags).expect(flags).seeds.expect(flags).of_shard().collect()
    }

    #[test]
    fn shards_agree_on_their_seeds_even_without_a_first_one() {
        assert_eq!(seeds("--seeds 3 --seed 7"), [7, 8, 9]);
        assert_eq!(seeds("--seeds 5 --shard 2/2 --seed 7"), [8, 10]);
        assert_eq!(seeds("--seeds 5 --shard 1/2"), [1, 3, 5]);
        assert_eq!(seeds("--seeds 5 --shard 2/2"), [2, 4]);
        assert_eq!(seeds("--for 2s --shard 2/2")[..2], [2, 4]);
    }

    /// More than the schedule depends on the seed: the phases of the load, for example.
    #[test]
    fn each_run_of_a_campaign_is_the_run_of_its_own_command() {
        let [first, alone] = ["etcd --seeds 2 --seed 7", "etcd --seed 8"];
        let [first, alone] = [first, alone].map(|flags| campaign(flags).expect(flags).settings);
        let second = first.with_seed(8);
        assert_eq!(format!("{second:?}"), format!("{alone:?}"));
    }

    #[test]
    fn invalid_options_are_refused() {
        for flags in [
            "--seeds 0",
            "--seeds 2 --jobs 0",
            "--shard 1/2",
            "--resume",
            "--seeds 4 --shard 0/2",
            "--seeds 4 --shard 3/2",
            "--seeds 4 --shard 1/0",
            "--seeds 4 --shard 2",
            "--seeds 4 --shard 1/5",
            "--seeds 2 --seed 18446744073709551615",
            "--seeds 2 --replay dir",
            "--shard 1/2 --replay dir",
            "--junit file --replay dir --shrink",
        ] {
            assert!(matches!(campaign(flags), Err(254)), "{flags}");
        }
    }
}
