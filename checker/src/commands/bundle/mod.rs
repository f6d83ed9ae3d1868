//! `checker bundle`: writes what a maintainer needs to see a finding.

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use quorate_lab::scratch::Scratch;
use quorate_terminal::stdio;

use crate::campaign::{plan_replay, shrink};
use crate::checking;
use crate::error::Error;
use crate::exit_code::Verdict;
use crate::plan::{DEFAULT_STORE, Plan, Replay};
use crate::storage::{self, Results, RunDir, passwords};

mod contents;
mod exact;

use contents::{Contents, RUN};

use crate::storage::ISSUE;

/// The command that replays a bundle, in its directory.
const REPLAY: &str = "checker run --replay run";

/// The most lines of an explanation in the text.
const LINES_MAX: usize = 40;

/// Writes the bundle of the run in `dir` to a new directory. `included`: the paths of `--include`.
pub(super) fn write(
    dir: &Path,
    to: Option<PathBuf>,
    shrinks: bool,
    included: &[PathBuf],
) -> Result<(), Error> {
    let refused = |path: &Path, why: String| Error::Bundle(storage::Error::malformed(path, why));
    let (first, verdict) = (
        Plan::read_checked(dir).map_err(Error::Bundle)?,
        Results::read(dir).map_err(Error::Bundle)?.verdict,
    );
    if first.target.is_running() {
        let why = "it is of a running cluster, which a bundle cannot start; send its report.html and history.jsonl";
        return Err(refused(dir, why.to_string()));
    }
    first.subject().check().map_err(|why| refused(dir, why))?;
    if !matches!(verdict, Verdict::Invalid | Verdict::Crashed) {
        return Err(refused(
            dir,
            format!("the run is {}; name one that is invalid or crashed", verdict.name()),
        ));
    }
    passwords::learn_from_plan(&first);
    // A wrong path must not show only after the run was shrunk.
    Contents::select(dir, &first, included).map_err(Error::Bundle)?;

    let name = first.target.description().map_or("quorate", |system| system.short_name());
    let to = to.unwrap_or_else(|| format!("{name}-{}", first.seed).into());
    fs::create_dir(&to)
        .map_err(|error| refused(&to, format!("{error}; name a new directory with --to")))?;
    let mut run = dir.canonicalize().map_err(Error::file(dir))?;
    if shrinks {
        // The shrunk run joins the store of the first one.
        let store = run.ancestors().nth(2).filter(|store| store.join("latest").is_symlink());
        let store = store.unwrap_or(Path::new(DEFAULT_STORE)).to_path_buf();
        let replay = plan_replay(&Replay::of(dir));
        match replay.and_then(|plan| shrink(dir, plan, None, &store)) {
            Ok((found, Some(smallest))) if found == verdict => run = smallest.path().to_path_buf(),
            Ok(_) => stdio::print_error("checker: the bundle has the whole run"),
            Err(error) => {
                stdio::print_error(format_args!("checker: {error}; the bundle has the whole run"))
            }
        }
    }

    let run = run.canonicalize().map_err(Error::file(&run))?;
    let plan = Plan::read(&run).map_err(Error::Bundle)?;
    let mut contents = Contents::select(&run, &plan, included).map_err(Error::Bundle)?;
    let mut exactness = None;
    let scratch = Scratch::create("checker-bundle-").map_err(Error::of_scratch)?;
    if plan.time.is_virtual() {
        let system = contents.system(&plan);
        let mut repeated =
            Err(String::from("--include names files of the original run, which is therefore kept"));
        if !contents.includes_files_of_run() {
            repeated = exact::repeat(&run, system.clone(), verdict, scratch.path());
            if repeated.is_err() && shrinks {
                // A shrunk finding needs one of few orders.
                repeated = exact::repeat(dir, system, verdict, scratch.path());
            }
        }
        if let Ok(repeated) = &repeated {
            contents.replace_run(repeated, &plan).map_err(Error::io("the bundle"))?;
        }
        exactness = Some(repeated.map(drop));
    }

    let plan = Plan::read(contents.run().path()).map_err(Error::Bundle)?;
    let results = Results::read(contents.run().path()).map_err(Error::Bundle)?;
    contents.write(&to, plan.clone()).map_err(Error::io("the bundle"))?;
    let exactness =
        exactness.map(|so_far| so_far.and_then(|()| exact::check(&to.join(RUN), scratch.path())));
    let listing = contents.listing(&plan);
    let is_exact = exactness.as_ref().map(Result::is_ok);
    let text = issue(&plan, &results, contents.run(), is_exact) + "\n## Files\n\n" + &listing;
    // An earlier release may have written the run.
    passwords::mask_run(&plan, &RunDir::at(&to.join(RUN))).map_err(Error::io("the bundle"))?;
    fs::write(to.join(ISSUE), passwords::mask(&text)).map_err(Error::file(&to))?;

    let replayed = match exactness {
        None => String::new(),
        Some(Ok(())) => String::from("replayed the bundle: repeated exactly\n"),
        Some(Err(why)) => format!(
            "warning: the bundle does not repeat exactly: {why}. If a file is missing, add it with --include; \
             if a variable is, name it in the field `env` of the description\n"
        ),
    };
    let to = to.display();
    stdio::print(format_args!(
        "{listing}\n{replayed}wrote {to}; read {to}/{ISSUE} before you send it\n"
    ))
    .map_err(Error::io("standard output"))
}

/// The text for a bug tracker. `is_exact`: for a deterministic run, whether its bundle has repeated it.
fn issue(plan: &Plan, results: &Results, run: &RunDir, is_exact: Option<bool>) -> String {
    let label = storage::Label::of(plan);
    let mut explanation = Vec::new();
    let checked = checking::check_file(&plan.checking(), &run.history(), "run/history.jsonl");
    // The reasons remain without it.
    let _ = checked.iter().try_for_each(|checked| checking::explain(&mut explanation, checked));
    let explanation = results.reasons.join("\n") + "\n" + &String::from_utf8_lossy(&explanation);
    let is_own_check = results.assertions.iter().any(|record| record.failed_ns.is_some())
        || results.commands.iter().any(|record| record.failed > 0);
    let what = if is_own_check {
        "a check of the test fails"
    } else if results.verdict == Verdict::Invalid {
        "clients get wrong results"
    } else {
        "a node ends, or does not recover"
    };
    let kinds = if plan.faults.kinds.is_empty() {
        String::from("without faults")
    } else {
        format!("after {}", quorate_harness::faults::Kind::join(&plan.faults.kinds, ", "))
    };
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let mut faults = Vec::from_iter(results.faults.iter().map(ToString::to_string));
    faults.extend(results.restarts_before_failure(run));
    let repeats = match is_exact {
        Some(true) => {
            "The run is deterministic: with the same programs, the faults strike at the same calls."
        }
        Some(false) => {
            "The run is deterministic, but a replay from this directory may take another course."
        }
        None => "The run depends on timing, so it may take several replays.",
    };
    let mut text = format!("# {}: {what} {kinds}\n", label.system);
    for (heading, prose, code) in [
        ("What happens", "", explanation.trim().to_string()),
        (
            "Faults",
            "The description in this directory has the commands of the nodes, and of any faults of its own.",
            faults.join("\n"),
        ),
        (
            "Versions",
            "",
            format!(
                "{label}\n{}\nchecker {}\nLinux {}",
                plan.system_version.as_deref().unwrap_or("the description has no field `version`"),
                env!("CARGO_PKG_VERSION"),
                kernel.trim()
            ),
        ),
        ("To repeat it", repeats, format!("{REPLAY}  # in this directory")),
    ] {
        // Indented, so that no text of the system can end the block.
        let code = Vec::from_iter(
            code.lines()
                .take(LINES_MAX)
                .map(|line| format!("    {}", quorate_terminal::printable::printable(line))),
        );
        let _ = write!(
            text,
            "\n## {heading}\n\n{prose}{}{}\n",
            if prose.is_empty() { "" } else { "\n\n" },
            code.join("\n")
        );
    }
    text + "\n`run/report.html` shows the run on one timeline, `run/history.jsonl` has all requests and replies, and `run/nodes` the logs.\n"
}
