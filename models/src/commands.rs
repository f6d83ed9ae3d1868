//! The commands `list`, `check` and `explore`: their options and their output.

use crate::catalogue::{Entry, MODELS};
use crate::check::{Limits, Progress, Report, Violation};
use crate::explore;
use crate::memory;
use crate::output::{self, HOLDS, INCOMPLETE, VIOLATED};
use crate::overrides::Overrides;
use crate::pages::{self, Searched};
use crate::report::grouped;
use crate::search::{Search, Size};
use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use quorate_terminal::counted;
use quorate_terminal::duration::{self, Unit};
use serde_json::json;
use stateright::Expectation;
use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Search the states of a model.
#[derive(Args)]
#[command(after_long_help = CHECK_HELP)]
pub struct Check {
    /// A model from `models list`, or `all`.
    model: String,
    /// Only the small searches, as in scripts/slow.sh.
    #[arg(long)]
    small: bool,
    /// Only searches whose bounds, as printed by `models list`, contain TEXT.
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Threads. With more than one, the paths to violations may differ between runs.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: u16,
    /// Stop each search after N states.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    states: Option<u64>,
    /// Stop each search after this time, in seconds or as in 5m.
    #[arg(long, value_name = "TIME", value_parser = duration::whole(Unit::Seconds, 1..=u64::MAX))]
    time: Option<u64>,
    /// Stop each search when the process uses MIB of memory.
    #[arg(long, value_name = "MIB", default_value_t = MEMORY_MIB, value_parser = clap::value_parser!(u64).range(64..=1 << 20))]
    memory: u64,
    /// Search only paths of at most ACTIONS actions.
    #[arg(long, value_name = "ACTIONS", value_parser = clap::value_parser!(u64).range(1..))]
    depth: Option<u64>,
    /// Print one JSON object per search, for scripts.
    #[arg(long)]
    pub json: bool,
    /// Write the counterexamples to this page, which works without a network.
    #[arg(long, value_name = "FILE.html")]
    report: Option<PathBuf>,
    #[command(flatten)]
    overrides: Overrides,
}

const CHECK_HELP: &str = "\
A property holds only if the search visits every state within the bounds. Searches run depth \
first, and take about 45 bytes a state. With --depth they run breadth first, and take about 750 \
bytes a state.

The options under Bounds apply to every search of the model. A model rejects options that it does \
not support. Messages may be lost and reordered without an option: a lost message is one that \
never arrives on a path.

Exit codes: 0 holds, 1 violated, 2 truncated, 254 bad arguments. Three searches of `course` \
demonstrate faults: they hold if they find the violation.";

/// Step through a model in a browser.
#[derive(Args)]
pub struct Explore {
    /// A model from `models list`.
    model: String,
    /// The address to listen on.
    #[arg(default_value = "127.0.0.1:3000", value_parser = node::internal::address_argument)]
    address: SocketAddr,
    /// The first search whose bounds, as printed by `models list`, contain TEXT [default: one with two
    /// elections, so that leaders compete].
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    #[command(flatten)]
    overrides: Overrides,
}

/// The default limit of a search.
const MEMORY_MIB: u64 = 4096;

/// Prints the models and their searches.
pub fn list() -> ExitCode {
    for Entry { name, proves, searches, .. } in &MODELS {
        println!("{name:<12} {proves}");
        for Search { bounds, size, pinned, .. } in searches(&Overrides::default()) {
            let states =
                pinned.map_or("not counted".into(), |n| format!("{} states", grouped(n as u64)));
            let size = if size == Size::Small { "small" } else { "full " };
            println!("             {size}  {states:>18}  {bounds}");
        }
    }
    ExitCode::SUCCESS
}

/// Returns the model with this name, or all, if they support the overrides. The error is one line.
fn entries(name: &str, overrides: &Overrides) -> Result<Vec<&'static Entry>, String> {
    let entries: Vec<&Entry> =
        MODELS.iter().filter(|entry| name == "all" || name == entry.name).collect();
    if entries.is_empty() {
        let names: Vec<&str> = MODELS.iter().map(|entry| entry.name).collect();
        return Err(format!("unknown model `{name}`; choose one of {}", names.join(", ")));
    }
    for entry in &entries {
        overrides.check_support(entry.name, entry.unsupported)?;
    }
    Ok(entries)
}

/// Returns the searches of a model with `overrides`, without duplicates. If the bounds equal predefined
/// ones, their number of states is known. Leaves out searches whose setup needs other nodes.
fn searches(entry: &Entry, overrides: &Overrides) -> Vec<Search> {
    let counted = (entry.searches)(&Overrides::default());
    let mut searches: Vec<Search> = Vec::new();
    for mut search in (entry.searches)(overrides) {
        if searches.iter().any(|other| other.bounds == search.bounds) {
            continue;
        }
        if search.has_setup && overrides.nodes.is_some() {
            eprintln!(
                "skipped, because its setup needs its own number of nodes: {}",
                search.bounds
            );
            continue;
        }
        let same = counted.iter().find(|known| known.bounds == search.bounds);
        search.pinned = same.and_then(|known| known.pinned);
        searches.push(search);
    }
    searches
}

impl Explore {
    /// Serves the explorer until the process ends.
    pub fn run(&self) -> Result<ExitCode, String> {
        let entries = entries(&self.model, &self.overrides)?;
        let [entry] = entries[..] else {
            return Err("`explore` takes one model, not all".to_owned());
        };
        let all = searches(entry, &self.overrides);
        let has = |text: &str| all.iter().find(|search| search.bounds.contains(text));
        let search = match &self.only {
            Some(text) => has(text).ok_or("no search matches --only; see `models list`")?,
            None if entry.name == "course" => &all[0],
            None => has(", 2 elections").or(all.first()).ok_or("no search has these bounds")?,
        };
        let memory_bytes = memory::available_bytes(MEMORY_MIB << 20);
        let limits = Limits { threads: 1, states: None, time: None, memory_bytes, depth: None };
        explore::serve(entry.name, search, self.address, &limits).map(|()| ExitCode::SUCCESS)
    }
}

impl Check {
    /// Runs the searches and prints the results.
    pub fn run(&self) -> Result<ExitCode, String> {
        let (mut codes, mut rows, mut searched) = (Vec::new(), Vec::new(), Vec::new());
        let entries = entries(&self.model, &self.overrides)?;
        // The searches may take long.
        self.with_report(|file| match File::create_new(file) {
            // A search that is interrupted must leave no empty page.
            Ok(_) => fs::remove_file(file),
            Err(_) => File::options().append(true).open(file).map(drop),
        })?;
        for entry in entries {
            for search in searches(entry, &self.overrides) {
                let wanted = self.only.as_ref().is_none_or(|text| search.bounds.contains(text));
                if !wanted || self.small && search.size > Size::Small {
                    continue;
                }
                let (code, row, violations) = self.search(entry, &search);
                let Search { bounds, introduction, model, .. } = search;
                let (verdict, legend) = (row[7].clone(), model.legend());
                searched.push(Searched {
                    model: entry.name,
                    bounds,
                    verdict,
                    introduction,
                    legend,
                    violations,
                });
                codes.push(code);
                rows.push(row);
            }
        }
        if rows.is_empty() {
            return Err("no search matches --only and --small; see `models list`".to_owned());
        }
        self.with_report(|file| fs::write(file, pages::counterexamples(&searched)))?;
        if !self.json {
            println!();
            print_table(&rows);
            self.report.iter().for_each(|file| println!("report: {}", file.display()));
        }
        Ok(ExitCode::from(output::worst(codes)))
    }

    /// Calls `write` with the file of `--report`, if there is one.
    fn with_report(&self, write: impl FnOnce(&Path) -> io::Result<()>) -> Result<(), String> {
        let Some(file) = &self.report else { return Ok(()) };
        write(file)
            .map_err(|error| format!("--report {file:?}: {error}; give a file that can be written"))
    }

    fn limits(&self) -> Limits {
        Limits {
            threads: self.threads.into(),
            states: self.states.map(|states| states as usize),
            time: self.time.map(Duration::from_secs),
            memory_bytes: memory::available_bytes(self.memory << 20),
            depth: self.depth.map(|depth| depth as usize),
        }
    }

    fn search(&self, entry: &Entry, search: &Search) -> (u8, Row, Vec<Violation>) {
        if !self.json {
            search.introduction.iter().for_each(|text| println!("\n{text}\n"));
            println!("{}: {}", entry.name, search.bounds);
        }
        let limits = self.limits();
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template("  {msg}").expect("a valid template"));
        let mut watch = |progress: &Progress| {
            let Progress { states, depth, elapsed } = progress;
            let rate = *states as f64 / elapsed.as_secs_f64().max(0.001);
            let (states, rate) = (grouped(*states as u64), grouped(rate as u64));
            bar.set_message(format!("{states} states, depth {depth}, {rate} states/s"));
        };
        let report = search.model.check(&limits, search.expected_violation, &mut watch);
        bar.finish_and_clear();
        let (code, verdict) = verdict(&report, search);
        if self.json {
            println!("{}", json(entry, search, &report, &verdict));
        } else {
            print_report(&report, &verdict);
            if code == HOLDS && !report.violations.is_empty() {
                println!("  this search is meant to show the violation, so its exit code is 0");
            }
        }
        let seconds = report.took.as_secs_f64();
        let row = [
            entry.name.to_owned(),
            search.bounds.clone(),
            grouped(report.states as u64),
            report.depth.to_string(),
            format!("{seconds:.1}"),
            grouped((report.states as f64 / seconds.max(0.001)) as u64),
            (report.memory_bytes >> 20).to_string(),
            verdict,
        ];
        (code, row, report.violations)
    }
}

/// A search in the final table.
type Row = [String; 8];

/// Prints a table, with text aligned to the left and numbers to the right.
fn print_table(rows: &[Row]) {
    let head = ["model", "bounds", "states", "depth", "seconds", "states/s", "MiB", "verdict"];
    let head = head.map(str::to_owned);
    let all = || std::iter::once(&head).chain(rows);
    let wide: [usize; 7] =
        std::array::from_fn(|column| all().map(|row| row[column].len()).max().unwrap_or(0));
    for [model, bounds, numbers @ .., verdict] in all() {
        let (model_wide, bounds_wide) = (wide[0], wide[1]);
        print!("{model:<model_wide$}  {bounds:<bounds_wide$}");
        for (number, wide) in numbers.iter().zip(&wide[2..]) {
            print!("  {number:>wide$}");
        }
        println!("  {verdict}");
    }
}

/// Returns the exit code and the verdict of a search.
fn verdict(report: &Report, search: &Search) -> (u8, String) {
    let Report { truncated, violations, missing, states, .. } = report;
    if let Some(expected) = search.expected_violation {
        let found = violations.iter().any(|violation| violation.property == expected);
        return match (found, truncated) {
            (true, _) => (HOLDS, "fault found".into()),
            (false, Some(limit)) => (INCOMPLETE, format!("truncated at {limit}, fault not found")),
            (false, None) if search.may_miss_fault => {
                (HOLDS, "bounds too small for the fault".into())
            }
            (false, None) => (VIOLATED, "FAULT NOT FOUND".into()),
        };
    }
    match (violations.is_empty(), truncated, search.pinned) {
        (false, ..) => (VIOLATED, "VIOLATED".into()),
        (true, Some(limit), _) => (INCOMPLETE, format!("truncated at {limit}")),
        (true, None, _) if !missing.is_empty() => (VIOLATED, "VACUOUS".into()),
        (true, None, Some(pinned)) if pinned != *states => {
            (VIOLATED, format!("COUNT CHANGED, was {}", grouped(pinned as u64)))
        }
        (true, None, _) => (HOLDS, "holds".into()),
    }
}

/// Describes what a truncated search has covered.
fn covered(report: &Report) -> String {
    let Report { states, depth, grown_bytes, complete_depth, .. } = report;
    let paths = match complete_depth {
        Some(complete) => format!("everything within {complete} actions of the start"),
        None => format!("some paths of up to {depth} actions"),
    };
    let each = grown_bytes / (*states as u64).max(1);
    let (states, mib) = (grouped(*states as u64), grown_bytes >> 20);
    format!("covered: {paths}; {states} states in {mib} MiB, {each} bytes each")
}

fn json(entry: &Entry, search: &Search, report: &Report, verdict: &str) -> serde_json::Value {
    let violations = report.violations.iter().map(|violation| {
        let Violation { property, length, steps, blame, .. } = violation;
        json!({ "property": property, "length": length, "steps": steps, "blame": blame })
    });
    json!({
        "model": entry.name,
        "bounds": search.bounds,
        "verdict": verdict,
        "states": report.states,
        "violations": violations.collect::<Vec<_>>(),
    })
}

fn print_report(report: &Report, verdict: &str) {
    let always = report.properties.iter().filter(|(kind, _)| *kind == Expectation::Always).count();
    let sometimes = report.properties.len() - always;
    let found = sometimes - report.missing.len();
    let properties = if always == 1 { "property" } else { "properties" };
    let which = if report.truncated.is_some() { "the first" } else { "all" };
    println!(
        "  {verdict}: {always} {properties} checked in {which} {} states ({} steps), {found} of \
         {sometimes} reachability goals reached",
        grouped(report.states as u64),
        grouped(report.transitions as u64),
    );
    if report.truncated.is_some() {
        println!("  {}", covered(report));
    } else {
        report.missing.iter().for_each(|name| println!("  never reached: {name}"));
    }
    for violation in &report.violations {
        println!("  VIOLATED: {}", violation.property);
        println!("  after {}:", counted(violation.length as u64, "step"));
        violation.steps.iter().for_each(|line| println!("  {line}"));
        violation
            .blame
            .iter()
            .for_each(|it| println!("  step {} has the bug: {}", it.step, it.explanation));
    }
}
