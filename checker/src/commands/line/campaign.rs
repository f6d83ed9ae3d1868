//! The options of `checker run` for continuous integration.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::unusable;
use crate::campaign::{Campaign, OutputOptions, Request, Seeds, Shard};
use crate::plan::Test;

const SEEDS_MAX: u32 = 100_000;
pub(super) const JOBS_MAX: i64 = 1_024;

#[derive(Args, Clone)]
#[command(next_help_heading = "Continuous integration")]
#[command(group = clap::ArgGroup::new("several").args(["seeds", "budget"]).multiple(true))]
pub(super) struct CampaignLine {
    /// Run N consecutive seeds from --seed on, print one table, and exit with the code of the worst
    /// run
    #[arg(long, value_name = "N",
          value_parser = clap::value_parser!(u32).range(1..=i64::from(SEEDS_MAX)))]
    seeds: Option<u32>,

    /// Run seeds from --seed on for this long, as in 30m; with --seeds, at most that many. A deterministic
    /// seed that is still running then is given up
    #[arg(long = "for", value_name = "TIME",
          value_parser = super::determinism::budget)]
    budget: Option<Duration>,

    /// Run only part I of N of these seeds, as in 1/4. Without --seed, the first seed is 1, so that
    /// all parts agree
    #[arg(long, value_name = "I/N", requires = "several")]
    shard: Option<Shard>,

    /// Skip the seeds that earlier campaigns of this test have finished in --store, and count their results
    #[arg(long, requires = "several")]
    resume: bool,

    /// Run this many seeds at the same time [default: 1; with --deterministic, one for each core]
    #[arg(long, value_name = "N",
          value_parser = clap::value_parser!(u16).range(1..=JOBS_MAX))]
    jobs: Option<u16>,

    /// Write the verdicts to this file as JUnit XML, with one test case for each seed and schedule
    #[arg(long, value_name = "FILE", conflicts_with = "shrink")]
    junit: Option<PathBuf>,

    /// Keep the data directories of the nodes, or the keys in a running cluster, also after a valid
    /// run. Logs are always kept
    #[arg(long)]
    keep_data: bool,
}

impl CampaignLine {
    /// Options that do not belong into the command of one run.
    pub(crate) const OF_ALL_RUNS: [&str; 7] =
        ["jobs", "seeds", "for", "shard", "junit", "resume", "json"];

    pub(super) fn output(&self, store: PathBuf) -> OutputOptions {
        OutputOptions { store, junit: self.junit.clone(), keeps_data: self.keep_data }
    }

    pub(super) fn options(&self, seed: Option<u64>) -> CampaignOptions {
        let CampaignLine { seeds, budget, shard, resume, jobs, .. } = *self;
        CampaignOptions { seed, seeds, budget, shard, resume, jobs, shrinks: false }
    }
}

/// What a user has stated about the seeds of a test, in any subcommand.
#[derive(Default)]
pub(super) struct CampaignOptions {
    pub seed: Option<u64>,
    pub seeds: Option<u32>,
    pub budget: Option<Duration>,
    pub shard: Option<Shard>,
    pub resume: bool,
    pub jobs: Option<u16>,
    pub shrinks: bool,
}

impl CampaignOptions {
    pub(super) fn request(self, test: Test, output: OutputOptions) -> Result<Request, clap::Error> {
        let seed = self.stated_seed().map_or_else(default_seed, Ok)?;
        Ok(Request::Test(Box::new(self.campaign(test, seed, output)?)))
    }

    /// `tests`: one for each schedule. The first seed of each is one above that of the test before it.
    pub(crate) fn request_of_schedules(
        self,
        tests: Vec<Test>,
        output: &OutputOptions,
    ) -> Result<Request, clap::Error> {
        let first = self.stated_seed().map_or_else(default_seed, Ok)?;
        let mut campaigns = Vec::new();
        for (offset, test) in (0..).zip(tests) {
            campaigns.push(self.campaign(test, first.wrapping_add(offset), output.clone())?);
        }
        Ok(Request::Schedules(campaigns))
    }

    fn stated_seed(&self) -> Option<u64> {
        // The jobs of a CI system share nothing but their command line, so their first seed is not random.
        self.seed.or(self.shard.map(|_| 1))
    }

    fn campaign(
        &self,
        test: Test,
        seed: u64,
        output: OutputOptions,
    ) -> Result<Campaign, clap::Error> {
        let seeds_left = (u64::MAX - seed).saturating_add(1).min(u32::MAX.into()) as u32;
        let most = if test.is_search() { seeds_left } else { SEEDS_MAX };
        let count = self.seeds.or(self.budget.map(|_| most));
        let seeds = count.map(|count| Seeds::new(seed, count, self.shard));
        Ok(Campaign {
            test,
            seed,
            has_stated_seed: self.stated_seed().is_some(),
            seeds: seeds.transpose().map_err(unusable)?,
            budget: self.budget,
            jobs: self.jobs.map(usize::from),
            resumes: self.resume,
            shrinks: self.shrinks,
            output,
        })
    }
}

/// The seed of a run without `--seed`: that of the variable `CHECKER_SEED`, or a random one.
fn default_seed() -> Result<u64, clap::Error> {
    let text = std::env::var_os("CHECKER_SEED").unwrap_or_default();
    if text.is_empty() {
        // 32 bits are easier to type, and every JSON parser keeps them.
        return Ok(fastrand::u32(..).into());
    }
    text.to_string_lossy().parse().map_err(|_| {
        unusable(format!(
            "CHECKER_SEED: expected an integer from 0, found {text:?}; correct or unset it"
        ))
    })
}

#[cfg(test)]
mod tests {
    use crate::commands::line::tests::{campaign, requested};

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
        let second = campaign("etcd --seeds 2 --seed 7").expect("it is valid").test.requested(8);
        let alone = requested("etcd --seed 8");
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
