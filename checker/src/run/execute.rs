//! One test, from the start of the nodes to the verdict.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::nodes::subject::Site;
use serde_json::{Value as Json, json};

use super::context::RunContext;
use super::deterministic;
use super::disks;
use super::final_checks::{self, FinalChecks};
use super::load;
use super::observer::Observer;
use super::supervision;
use crate::error::Error;
use crate::interrupts::Interrupts;
use crate::load::{Recorder, Totals};
use crate::nodes::clocks::Library;
use crate::nodes::{self, Nodes};
use crate::output::maelstrom;
use crate::output::text::Report;
use crate::proxy::Proxy;
use crate::records::{Calls, Disks, RESULTS, Results, RunDir, Settings};
use crate::verdict::BAD_ARGUMENTS;
use crate::verdict::Verdict;
use crate::verdict::client_mistakes;
use crate::verdict::observation::Observation;
use crate::verdict::outcome::{Facts, LoadResults, Outcome};
use crate::{checking, doctor, report, stdio};

/// How long a fault waits at most for a rare call to a disk, and how long it does in a single node without a
/// time limit, where the disk is all that there is to test.
const PATIENCE_MAX: Duration = Duration::from_secs(8);
const PATIENCE_ALONE: Duration = Duration::from_secs(20);

pub(crate) struct FinishedRun {
    pub outcome: Outcome,
    pub dir: RunDir,
    pub results: Results,
    /// The most important reason why the run is not valid, in one sentence.
    pub main_reason: Option<String>,
    /// When the first violation becomes visible in the history, in nanoseconds from its start.
    pub shows_at_ns: Option<u64>,
    /// Text with the verdict and the command to repeat the run.
    pub headline: String,
    /// Text with the reasons and the location of the results.
    pub reasons: String,
    /// A reason why a deterministic run may not repeat.
    pub caveat: Option<String>,
    pub disks: Disks,
    /// The nodes, if they were frozen after a violation for a debugger.
    pub frozen: Option<Frozen>,
}

pub(crate) enum Frozen {
    Nodes(Box<(Nodes, Proxy)>),
    Scheduled(deterministic::Frozen),
}

/// A run whose load and final checks are over. Its nodes still run.
pub(crate) struct Performed {
    pub nodes: Nodes,
    proxy: Proxy,
    recorder: Recorder,
    load_results: LoadResults,
    final_checks: FinalChecks,
    disks: Disks,
}

/// Runs a test and writes the results to the store. `is_latest`: whether to link `latest` to them.
pub(crate) fn execute(
    mut settings: Settings,
    interrupts: &Interrupts,
    is_latest: bool,
) -> Result<FinishedRun, Error> {
    let mut clocks = None;
    if settings.deterministic.as_ref().is_none_or(|it| it.repeats.is_none()) {
        clocks = settings.complete(&settings.ids(), doctor::probe_disks)?;
        settings.complete_schedule();
    }
    let dir = RunDir::create(&settings.store, &settings.name()).map_err(Error::io("the store"))?;
    if settings.deterministic.is_some() {
        return deterministic::execute(settings, dir, interrupts, is_latest);
    }
    let run = perform(&mut settings, &dir, clocks, interrupts, is_latest)?;
    let (settings, seen) = (&settings, run.observation());
    let mut frozen = None;
    let finished = judge(settings, &dir, &seen, None, |verdict| {
        if settings.stop_at_first && verdict == Verdict::Invalid {
            // The last replies or the final reads may have shown the violation.
            run.nodes.freeze();
        }
        let outcome = run.outcome(settings, verdict);
        frozen = run.nodes.is_frozen().then(|| Frozen::Nodes(Box::new((run.nodes, run.proxy))));
        outcome
    });
    Ok(FinishedRun { frozen, ..finished? })
}

/// Starts the nodes, and runs the load and the final checks. `clocks`: sets the clocks of the nodes.
pub(crate) fn perform(
    settings: &mut Settings,
    dir: &RunDir,
    clocks: Option<Library>,
    interrupts: &Interrupts,
    is_latest: bool,
) -> Result<Performed, Error> {
    let site = Site {
        dir: dir.nodes(),
        nodes: settings.nodes,
        clients: settings.background_client() + 1,
        has_disks: settings.has_disks(),
        needs_sandbox: settings.needs_sandbox(),
        seed: settings.seed,
        workload: settings.workload.name.to_string(),
    };
    let prepared = settings.subject().install(&site).map_err(Error::from);
    if prepared.as_ref().is_err_and(|error| error.code() == BAD_ARGUMENTS) {
        // A refused run has left nothing to look at. If this fails, only an empty run remains.
        let _ = dir.clone().remove();
    } else if is_latest {
        dir.make_latest(&settings.store).map_err(Error::io("the store"))?;
    }
    let (system, proxy) = prepared.inspect_err(|error| write_failed_start(settings, dir, error))?;
    let nodes = <Nodes>::new(system, site.dir, clocks);
    settings.system_version = nodes.system().version().map(String::from);
    let (settings, profile) = (&*settings, &settings.profile());
    dir.write_settings(settings).map_err(Error::io("the store"))?;
    supervision::prepare(settings, &nodes);
    let disks = nodes.ids().into_iter().filter_map(|id| nodes.disk(id));
    disks.for_each(|disk| disk.set_rules(settings.disk.unwrap_or_default()));
    let interval = Duration::from_millis(settings.nemesis_interval_ms);
    let is_long = settings.nodes == 1 && settings.ends_at_violation;
    let patience = if is_long { PATIENCE_ALONE } else { interval.min(PATIENCE_MAX) };
    nodes.aim(settings.aiming.clone(), patience, settings.seed);
    let is_cancelled = |_, _: &str| interrupts.received();
    let history = dir.history();
    let of_start = |error| match error {
        nodes::Error::Ended { .. }
        | nodes::Error::NotReady { .. }
        | nodes::Error::InitFailed(_)
            if settings.as_maelstrom.is_some() =>
        {
            Error::Crashed(error)
        }
        error => Error::Cluster(error),
    };
    let recorder = (nodes.start_all_or_cancel(&is_cancelled).map_err(of_start))
        .and_then(|()| Recorder::create(&history).map_err(Error::file(&history)))
        .inspect_err(|error| write_failed_start(settings, dir, error))?;
    quorate_scheduler::guest::mark_origin();
    let context = RunContext {
        settings,
        profile,
        nodes: &nodes,
        proxy: &proxy,
        recorder: &recorder,
        history: &history,
        sizes: &Arc::default(),
    };
    let (load_results, final_checks) = observe(&context, dir, interrupts).inspect_err(|error| {
        write_failure(
            settings,
            dir,
            &Observation::of(&recorder, &FinalChecks::default(), &[]),
            error,
        );
    })?;
    let is_broken = !load_results.ended.is_empty() || !final_checks.broken.is_empty();
    let disks = disks::record(&context, dir, is_broken);
    Ok(Performed { nodes, proxy, recorder, load_results, final_checks, disks })
}

/// Runs the load and the final checks. Fails if the load cannot start, or its history is incomplete.
/// Other failures of the checker become reasons of the verdict.
fn observe(
    context: &RunContext<'_>,
    dir: &RunDir,
    interrupts: &Interrupts,
) -> Result<(LoadResults, FinalChecks), Error> {
    let RunContext { settings, profile, nodes, recorder, history, .. } = context;
    let start = || Observer::start(nodes, recorder.started(), &dir.leaders());
    // The protocol of Maelstrom has no request for the status of a node.
    let observer = (!settings.workload.is_of_maelstrom()).then(start).transpose();
    let observer = observer.map_err(Error::io("the record of leaders"))?;
    let load_results = load::run(context, interrupts)?;
    if recorder.has_failed() {
        // A verdict needs the complete history.
        recorder.finish().map_err(Error::file(history))?;
    }
    let mut final_checks = match nodes.is_frozen() {
        true => FinalChecks::default(),
        false => final_checks::run(context, &load_results, interrupts).unwrap_or_else(|error| {
            let why = format!("the final checks ended early, because the checker failed: {error}");
            FinalChecks { failed: vec![why], ..FinalChecks::default() }
        }),
    };
    if let Some(breach) = nodes.system().breach() {
        // It explains all later failures.
        (final_checks.broken, final_checks.failed) = (vec![breach], Vec::new());
    } else if load_results.ended.is_empty() {
        final_checks.diverged.extend(maelstrom::unavailability(settings, &recorder.totals()));
    }
    final_checks.diverged.extend(alarms(&profile.alarms, nodes));
    if let Some(Err(error)) = observer.map(Observer::finish) {
        // The verdict does not depend on this record.
        stdio::print_error(format_args!("checker: {}", Error::io("the record of leaders")(error)));
    }
    recorder.finish().map_err(Error::file(history))?;
    Ok((load_results, final_checks))
}

/// Writes the test and the results of a run that ended before its load, unless it was refused.
pub(crate) fn write_failed_start(settings: &Settings, dir: &RunDir, error: &Error) {
    if error.code() != BAD_ARGUMENTS && dir.write_settings(settings).is_ok() {
        write_if_possible(settings, dir, &failed_start(settings, error));
    }
}

/// The results of a run without a load. It usually proves nothing, because the cause may be the
/// description, the client or the machine.
fn failed_start(settings: &Settings, error: &Error) -> Results {
    let is_crash = error.code() == Verdict::Crashed.code();
    Results {
        verdict: if is_crash { Verdict::Crashed } else { Verdict::Vacuous },
        exit_code: error.code(),
        reasons: vec![format!("the load did not start: {error}")],
        ended_early: true,
        stopped_at_first: false,
        replay: settings.command.clone(),
        seed: settings.seed,
        begun_at: humantime::format_rfc3339_nanos(SystemTime::now()).to_string(),
        totals: Totals::default(),
        final_reads: 0,
        replicas_compared: false,
        faults: Vec::new(),
        history: Json::Null,
    }
}

/// Writes the results of a run whose history cannot be checked.
fn write_failure(settings: &Settings, dir: &RunDir, seen: &Observation, error: &Error) {
    let results = Results {
        verdict: Verdict::Unproven,
        reasons: vec![format!("the checker failed: {error}")],
        replay: settings.replay_command(dir),
        begun_at: humantime::format_rfc3339_nanos(seen.started_at).to_string(),
        totals: seen.totals(),
        faults: seen.faults(),
        ..failed_start(settings, error)
    };
    write_if_possible(settings, dir, &results);
}

fn write_if_possible(settings: &Settings, dir: &RunDir, results: &Results) {
    if dir.write_results(&results.json(&settings.functions())).is_err() {
        // The disk may be full. Half a file would hide the other runs from `checker summary`.
        let _ = std::fs::remove_file(dir.path().join(RESULTS));
    }
}

/// Returns a sentence for each node whose log contains one of `words`.
fn alarms(words: &[String], nodes: &Nodes) -> Vec<String> {
    let alarm = |node: nodes::NodeProcess| {
        let lines = BufReader::new(File::open(node.log).ok()?).split(b'\n').map_while(Result::ok);
        let mut lines = lines.map(|line| String::from_utf8_lossy(&line).into_owned());
        let line = lines.find(|line| words.iter().any(|word| line.contains(word)))?;
        let line = line.trim_end();
        Some(format!("n{} reported an error that must not happen: {line}", node.id.0))
    };
    nodes.processes().into_iter().filter_map(alarm).collect()
}

impl Performed {
    pub fn observation(&self) -> Observation {
        let mut seen = Observation::of(
            &self.recorder,
            &self.final_checks,
            &self.nodes.system().client_mistakes(),
        );
        seen.disks.clone_from(&self.disks);
        seen.messages = self.nodes.system().messages();
        seen
    }

    /// The outcome of the run, if its history has this verdict.
    pub fn outcome(&self, settings: &Settings, verdict: Verdict) -> Outcome {
        let Performed { nodes, recorder, load_results, final_checks, .. } = self;
        let mistakes = nodes.system().client_mistakes();
        let lost = nodes.system().operations_lost_by_clients();
        let facts = Facts {
            unfairness: settings.unfairness(),
            failover: settings.profile().failover,
            is_frozen: nodes.is_frozen(),
            is_client_at_fault: client_mistakes::explain_shortage(lost, &recorder.totals()),
            constant_failure: recorder.constant_failure(),
        };
        let verdict = client_mistakes::trusted(verdict, &mistakes);
        let outcome = Outcome::of(&facts, load_results, final_checks, verdict);
        let mut outcome = supervision::excuse(settings, &recorder.fault_records(), outcome);
        let accuses = matches!(outcome.verdict, Verdict::Invalid | Verdict::Crashed);
        if let Some(why) = nodes.failed_command().filter(|_| accuses) {
            let found = std::mem::replace(&mut outcome.verdict, Verdict::Vacuous).name();
            outcome.reasons = vec![format!(
                "the verdict would be {found}, but the cause may be a command of a fault: {why}"
            )];
        } else if accuses {
            outcome.reasons.extend(disks::likely_causes(&self.disks, settings));
        }
        outcome.reasons.extend(nodes.given_up().into_iter().map(|(id, cause)| {
            format!(
                "n{} refuses to start after {cause}, which is allowed; the run has ended there",
                id.0
            )
        }));
        if settings.workload.is_of_maelstrom() {
            outcome.reasons.extend(maelstrom::last_words(nodes, &load_results.ended));
            let is_explained = nodes.system().breach().is_some() || !load_results.ended.is_empty();
            outcome.overload.take_if(|_| is_explained);
        }
        outcome.reasons.splice(0..0, client_mistakes::reasons(&mistakes));
        if let Some(system) = settings.system.as_ref().filter(|_| verdict == Verdict::Invalid) {
            let Settings { workload, nemesis, nodes, .. } = settings;
            outcome.reasons.extend(system.documented(workload.name, nemesis, *nodes));
        }
        outcome
    }
}

/// Checks the history and writes the results. `outcome`: returns that of the run for the verdict on its history.
pub(crate) fn judge(
    settings: &Settings,
    dir: &RunDir,
    seen: &Observation,
    calls: Option<&Calls>,
    outcome: impl FnOnce(Verdict) -> Outcome,
) -> Result<FinishedRun, Error> {
    let (verifying, history) = (settings.checking(), dir.history());
    let name = history.to_string_lossy();
    let failed = |error: &Error| write_failure(settings, dir, seen, error);
    let checked = checking::check_file(&verifying, &history, &name)
        .map_err(Error::History)
        .inspect_err(failed)?;
    let outcome = outcome(checked.verdict);
    let report = Report { settings, dir, seen, outcome: &outcome, checked: &checked };
    let results = report.results(&verifying);
    let mut json = results.json(&settings.functions());
    json["live"] = live(&checked);
    json["client_mistakes"] = seen.client_mistakes.clone();
    if let (Some(all), Json::Object(own)) = (json.as_object_mut(), json!(seen.disks)) {
        all.extend(own);
    }
    if let Some(messages) = seen.messages {
        json["messages"] = maelstrom::messages_json(messages, &results.totals);
        maelstrom::write_files(dir, settings, &results, messages)
            .map_err(Error::io("the store"))
            .inspect_err(failed)?;
    }
    if let Some(calls) = calls {
        json["deterministic"] = json!(calls);
    }
    dir.write_results(&json).map_err(Error::io("the store")).inspect_err(failed)?;
    let (headline, mut reasons) = (report.headline(), report.reasons());
    match report::write(dir.path(), &checked) {
        Ok(file) => reasons.push_str(&format!("  report: {}\n", file.display())),
        // The verdict is valid without a report.
        Err(error) => stdio::print_error(format_args!("checker: no report: {error}")),
    }
    let shows_at_ns = checked.shows_at_ns();
    let undecided = || checked.undecided().into_iter().next().map(|one| one.sentence);
    let main_reason = checked.first_violation().or(outcome.reasons.first().cloned());
    let main_reason = main_reason.or_else(undecided);
    let dir = dir.clone();
    Ok(FinishedRun {
        outcome,
        dir,
        results,
        main_reason,
        shows_at_ns,
        headline,
        reasons,
        caveat: None,
        disks: seen.disks.clone(),
        frozen: None,
    })
}

/// Returns the value of the key `live` in `results.json`. `impossible` has the first violation, if there
/// is one. `kept` counted the operations that a check held in memory during the run; none does now.
fn live(checked: &checking::CheckedFile<'_>) -> Json {
    let first = checked.first_violation();
    let first = first.map(|what| json!({ "time_ns": checked.shows_at_ns(), "what": what }));
    json!({ "impossible": first.as_slice(), "kept": 0 })
}
