//! `checker run` with several schedules: the campaign of each in turn, with one JUnit file and one exit code.
//!
//! - A mistake in any file is refused before the first run starts.
//! - Each schedule starts at the next seed. `--seeds`, `--for`, `--jobs`, `--shard` and `--resume`
//!   apply to each schedule.
//! - The JUnit file has a case for each run, such as `slow-links.txt · seed 8`.
//! - The remaining schedules are skipped after Ctrl-C, after a finding with `--stop-at-first`, and
//!   after a run that has not passed on a running cluster.

use quorate_harness::nodes;
use quorate_terminal::stdio;

use super::conclusion::{Conclusion, Failure, Kind};
use super::results::junit::JunitFile;
use super::{Campaign, Prepared};
use crate::error::Error;
use crate::exit_code::BAD_ARGUMENTS;
use crate::exit_code::Verdict::{Crashed, Invalid, Unknown, Vacuous, Valid};
use crate::run::RunOptions;
use crate::terminal;
use crate::terminal::typed;
use crate::verdict::many::{Decision, ManyRuns, RunResult, decide_many};

/// Checks all campaigns before the first one runs, and returns the worst exit code. `campaigns`: at least one, with
/// the same options apart from the schedule and the seed.
pub(super) fn run(campaigns: &[Campaign]) -> Result<Conclusion, Failure> {
    let output = &campaigns[0].output;
    let junit = JunitFile::new(output.junit.as_deref());
    let prepared = campaigns.iter().map(|campaign| campaign.prepare(&junit));
    let prepared: Vec<Prepared<'_>> = prepared.collect::<Result<_, _>>()?;
    let options = output.run_options()?;

    let mut results = Vec::new();
    let mut objects = Vec::new();
    for (campaign, prepared) in campaigns.iter().zip(prepared) {
        let number = results.len() + 1;
        let name = name_of(campaign);
        stdio::print_error(format_args!("\nschedule {number} of {}: {name}", campaigns.len()));

        let may_leave_damage = prepared.outline.may_leave_damage();
        let ended = prepared.run(RunOptions { spin: Default::default(), ..options.clone() });
        let is_refused = ended.as_ref().is_err_and(|failure| failure.error.is_refusal());
        let conclusion = match ended {
            Ok(conclusion) => conclusion,
            Err(Failure { error: Error::Cluster(nodes::Error::Cancelled), .. }) => break,
            Err(failure)
                if results.is_empty() && (is_refused || failure.error.code() == BAD_ARGUMENTS) =>
            {
                return Err(failure);
            }
            Err(failure) => {
                failure.print();
                Conclusion::of_failure(&failure)
            }
        };
        let result = result_of(conclusion.exit_code);
        results.push(result);
        objects.push(conclusion.with("schedule", name).json());
        // By the same rules as for seeds.
        let must_stop = (may_leave_damage && !result.passes())
            || (campaign.test.stop_at_first && result.is_accusation());
        if is_refused || options.interrupts.received() || must_stop {
            break;
        }
    }

    let is_interrupted = options.interrupts.received();
    let decision = decide(&results, is_interrupted);
    let mut text = String::from("\n");
    for (position, campaign) in campaigns.iter().enumerate() {
        let word = results.get(position).map_or("not run", |result| result.word());
        text += &format!("{word:<10} {}\n", name_of(campaign));
    }
    text += &format!("{} · the worst of {} schedules", decision.word(), campaigns.len());
    text += if is_interrupted { " · interrupted\n" } else { "\n" };
    stdio::print(terminal::with_colour(&text)).map_err(Error::io("standard output"))?;
    Ok(Conclusion::of_decision(Kind::Schedules, &decision)
        .in_dir(&output.store)
        .with("interrupted", is_interrupted)
        .with("schedules", objects))
}

fn name_of(campaign: &Campaign) -> String {
    typed(&campaign.test.requested(campaign.seed).schedule_name.clone().unwrap_or_default())
}

/// The result that the exit code of one schedule stands for.
fn result_of(code: u8) -> RunResult {
    let mut verdicts = [Valid, Invalid, Unknown, Vacuous, Crashed].into_iter();
    verdicts.find(|verdict| verdict.code() == code).map_or(RunResult::Failed, RunResult::of)
}

fn decide(results: &[RunResult], is_interrupted: bool) -> Decision {
    let results = results.iter().copied().collect();
    decide_many(&ManyRuns { results, is_interrupted, ..ManyRuns::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_code_is_the_worst_and_never_zero_after_an_interrupt() {
        for (codes, is_interrupted, worst) in [
            (&[0, 0][..], false, 0),
            (&[1, 0], false, 1),
            (&[3, 4, 2], false, 4),
            (&[255, 1], false, 1),
            (&[0, 254], false, 255),
            (&[0], true, 3),
            (&[], true, 3),
        ] {
            let results = Vec::from_iter(codes.iter().copied().map(result_of));
            assert_eq!(decide(&results, is_interrupted).code(), worst, "{codes:?}");
        }
    }
}
