//! Finds out which build a campaign tests, by one short run in virtual time.

use std::fs::File;
use std::io::Read;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use crate::campaign::execute::{FinishedRun, execute};
use crate::campaign::jobs::Jobs;
use crate::campaign::journal::build::Build;
use crate::campaign::results::row::{Finished, Row, State};
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{self, Plan};
use crate::run::RunOptions;
use crate::verdict::record::Fact;
use crate::verdict::rules;

/// The real time for a survey, and for one on which `--resume` depends.
const TIME_MAX: Duration = Duration::from_secs(15);
const TIME_WITH_RESUME_MAX: Duration = Duration::from_secs(300);

/// Returns the build, and the run if that has shown a violation.
pub(super) fn run(jobs: &Jobs<'_>) -> (Build, Option<Row>) {
    if jobs.outline.target.is_running() {
        return (Build::unknown("the programs of a running cluster may have changed"), None);
    }
    if let Some(program) = only_program(&jobs.outline) {
        return (Build { surveyed: jobs.base.hash([&*program]), ..Build::default() }, None);
    }

    let plan =
        plan::survey(&jobs.campaign.test, &jobs.outline, &jobs.machine).in_campaign(&jobs.id);
    let started = Instant::now();
    let time = if jobs.campaign.resumes { TIME_WITH_RESUME_MAX } else { TIME_MAX };
    let options = RunOptions {
        is_latest: false,
        is_quiet: true,
        deadline: Some(started + time),
        ..jobs.options.clone()
    };
    let late = || {
        Build::unknown(
            "the survey of the programs did not end in time; with --resume, it gets more",
        )
    };
    let run = match execute(plan.clone(), &options) {
        Ok(run) => run,
        Err(_) if options.is_cut_short() => return (late(), None),
        Err(error) => {
            let has_failed = matches!(error, Error::WithCode(..));
            let why = format!(
                "the programs cannot be traced: {}",
                error.to_string().lines().next().unwrap_or_default()
            );
            return (Build { has_failed, ..Build::unknown(&why) }, None);
        }
    };

    let mut build = if run.was_cut_short { late() } else { Build::of_survey(&run.dir, &jobs.base) };
    if !jobs.outline.time.is_virtual() {
        build.doubt = build.doubt.or_else(|| gap(&run));
    }
    let finished = Finished::of(&run);
    if !has_violation(&run, &jobs.outline) {
        // The survey runs all endings in a row, which they need not survive.
        let endings =
            run.results.commands.iter().filter(|command| command.kind.is_ending()).count();
        if finished.verdict.is_accusation() && !finished.is_accepted && endings <= 1 {
            let reason = printable(finished.reason.as_deref().unwrap_or_default());
            stdio::print_error(format_args!(
                "not counted, because the survey is shorter than a seed: {reason}"
            ));
        }
        finished.remove();
        return (build, None);
    }
    (
        build,
        Some(Row {
            state: State::Finished(finished),
            took: started.elapsed(),
            ..Row::planned(plan.seed, plan.command.clone())
        }),
    )
}

/// The program of Quorate's nodes, unless it is a script that may start others.
fn only_program(outline: &Plan) -> Option<PathBuf> {
    if outline.target.description().is_some() {
        return None;
    }
    let program = quorate_systems::quorate::program(outline.target.node_bin()).ok()?;
    let mut magic = [0; 4];
    File::open(&program).and_then(|mut file| file.read_exact(&mut magic)).ok()?;
    if magic == *b"\x7fELF" { program.canonicalize().ok() } else { None }
}

/// The reason why seeds may use programs that the survey has not.
fn gap(run: &FinishedRun) -> Option<String> {
    if matches!(run.results.verdict, Verdict::Unknown | Verdict::Crashed) {
        return Some(format!("the survey of the programs was {}", run.results.verdict.name()));
    }
    let name = &run.results.commands.iter().find(|command| !command.has_ended())?.name;
    Some(format!("the programs that {name} uses are unknown without --deterministic"))
}

/// The survey is far shorter than the user's runs, so demands for progress do not apply to it. Test commands
/// may have such demands, too. A node need not work in virtual time unless the user has asked for that.
fn has_violation(run: &FinishedRun, outline: &Plan) -> bool {
    let mut standing = run.outcome.findings.iter().filter(|finding| finding.waiver.is_none());
    standing.any(|finding| match finding.fact() {
        Some(Fact::AssertionFailed { reporter, .. }) => {
            run.results.commands.iter().all(|command| command.name != *reporter)
        }
        Some(Fact::NodeExited { .. }) => outline.time.is_virtual(),
        Some(Fact::TestCommandFailed { .. }) => false,
        _ => finding.rule.verdict == Verdict::Invalid && finding.rule != rules::UNAVAILABLE,
    })
}
