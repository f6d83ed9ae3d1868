//! The command `check`: its options, and the exhaustive searches of the models that it names.

use super::MEMORY_MIB;
use super::campaign::cores;
use super::output::{self, INCOMPLETE};
use super::quick::Quick;
use super::searched::Searched;
use super::simulate::SEED_MAX;
use crate::explore::pages::{self, Section};
use crate::memory;
use crate::models;
use crate::models::overrides::Overrides;
use crate::numbers::grouped;
use crate::search::check::{Limits, Progress};
use crate::search::{Search, Size};
use crate::walk;
use clap::Args;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use quorate_terminal::duration::{self, Unit};
use std::path::PathBuf;
use std::time::Duration;

/// Search the states of a model.
#[derive(Args)]
#[command(after_long_help = CHECK_HELP)]
pub(crate) struct Check {
    /// A model from `models list`, `all` of them, or `walks` [default: walks, the smallest searches and the
    /// simulator, for about a processor minute].
    model: Option<String>,
    /// The first seed of the walks and of the simulator [default: the variable SEED, or a random one].
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=SEED_MAX))]
    seed: Option<u64>,
    /// Only the small searches, as in scripts/slow.sh.
    #[arg(long)]
    small: bool,
    /// Only searches whose bounds, as printed by `models list`, contain TEXT.
    #[arg(long, value_name = "TEXT")]
    only: Option<String>,
    /// Threads. With more than one, the paths that a search finds may differ between runs [default: 1 for a
    /// model or `all`, otherwise one per core].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: Option<u16>,
    /// Stop each search after N states.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    states: Option<u64>,
    /// Stop each search after this time, in seconds or as in 5m. `walks` go on for this time.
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
Without a model, this is the check after an edit of the protocol. It stops at the first violation, and prints \
its steps. Walks and the simulator are random samples, so they prove nothing.

A property holds only if the search visits every state within the bounds. Searches run depth \
first, and take about 45 bytes a state. With --depth they run breadth first, and take about 750 \
bytes a state. Each also caches about 50 MiB of steps.

The options under Bounds apply to every search of the model. A model rejects options that it does \
not support. Messages may be lost and reordered without an option: a lost message is one that \
never arrives on a path.

Exit codes: 0 no violation; 1 a violation, or a built-in search has lost a goal; 2 a limit stopped a search, \
or your bounds exclude a goal; 254 bad arguments. Three searches of `course` \
demonstrate faults: they hold if they find the violation.";

impl Check {
    /// Runs the checks and prints the results. Returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
        if let Some(file) = &self.report {
            output::check_writable("--report", file)?;
        }
        let (code, sections) = match self.model.as_deref() {
            None if self.time.is_some() => {
                return Err("--time needs a model; for more random walks, run `models check walks --time 5m`".into());
            }
            None => self.quick()?.check_all(),
            Some(walk::NAME) => self.quick()?.check_walks(self.time.map(Duration::from_secs)),
            Some(model) => self.search_all(model)?,
        };
        if let Some(file) = &self.report {
            output::write("--report", file, &pages::counterexamples(&sections))?;
            if !self.json {
                println!("report: {}", file.display());
            }
        }
        Ok(code)
    }

    fn quick(&self) -> Result<Quick, String> {
        self.overrides.check_support(walk::NAME, &[])?;
        let overrides = self.overrides.arguments();
        let of_searches = [
            self.small.then_some("--small"),
            self.only.as_ref().map(|_| "--only"),
            self.states.map(|_| "--states"),
            self.depth.map(|_| "--depth"),
            overrides.split_whitespace().next(),
        ];
        if let Some(option) = of_searches.into_iter().flatten().next() {
            return Err(format!(
                "{option} is for exhaustive searches; name a model from `models list`, or `all`"
            ));
        }

        let seed = match (self.seed, std::env::var("SEED")) {
            (Some(seed), _) => seed,
            (None, Ok(text)) if !text.is_empty() => {
                let seed = text.parse().ok().filter(|seed| *seed <= SEED_MAX);
                seed.ok_or(format!("SEED is {text:?}; expected an integer from 0 to {SEED_MAX}"))?
            }
            (None, _) => fastrand::u32(..).into(),
        };
        Ok(Quick::start(seed, self.limits(cores()), self.json))
    }

    fn search_all(&self, model: &str) -> Result<(u8, Vec<Section>), String> {
        let entries = models::entries(model, &self.overrides)?;
        if self.seed.is_some() {
            return Err(format!(
                "`{model}` is searched exhaustively, without a seed; omit --seed or the model"
            ));
        }
        let mut all = Vec::new();
        for entry in entries {
            for search in entry.searches(&self.overrides) {
                let wanted = self.only.as_ref().is_none_or(|text| search.bounds.contains(text));
                if wanted && (!self.small || search.size == Size::Small) {
                    all.push(self.search(entry.name, &search));
                }
            }
        }
        if all.is_empty() {
            return Err("no search matches --only and --small; see `models list`".to_owned());
        }

        if !self.json {
            println!();
            print_table(&Vec::from_iter(all.iter().map(row)));
        }
        let code = output::worst(all.iter().map(|searched| searched.code));
        if let Some(searched) =
            all.iter().find(|searched| code == INCOMPLETE && searched.code == code)
        {
            eprintln!("incomplete: {}", why_incomplete(searched));
        }
        Ok((code, all.into_iter().map(|searched| searched.section).collect()))
    }

    fn limits(&self, default_threads: usize) -> Limits {
        Limits {
            threads: self.threads.map_or(default_threads, usize::from),
            states: self.states.map(|states| states as usize),
            time: self.time.map(Duration::from_secs),
            memory_bytes: memory::available_bytes(self.memory << 20),
            depth: self.depth.map(|depth| depth as usize),
        }
    }

    fn search(&self, model: &'static str, search: &Search) -> Searched {
        if !self.json {
            search.introduction.iter().for_each(|text| println!("\n{text}\n"));
            println!("{model}: {}", search.bounds);
        }
        let limits = self.limits(1);
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        bar.set_style(ProgressStyle::with_template("  {msg}").expect("a valid template"));
        let mut watch = |progress: &Progress| {
            let Progress { states, depth, elapsed, .. } = progress;
            let rate = *states as f64 / elapsed.as_secs_f64().max(0.001);
            let (states, rate) = (grouped(*states as u64), grouped(rate as u64));
            bar.set_message(format!("{states} states, depth {depth}, {rate} states/s"));
        };
        let searched = Searched::run(model, search, &self.overrides, &limits, &mut watch);
        bar.finish_and_clear();
        if self.json {
            println!("{}", searched.json());
        } else {
            searched.print();
        }
        searched
    }
}

fn why_incomplete(searched: &Searched) -> String {
    match &searched.report.truncated {
        Some(limit) => {
            format!(
                "a search stopped at {limit}; raise its --memory, --states, --time or --depth, or lower the bounds"
            )
        }
        None => format!(
            "no violation, but these bounds exclude the goal {:?}; raise them",
            searched.report.missing[0]
        ),
    }
}

fn row(Searched { section, report, .. }: &Searched) -> Row {
    let seconds = report.took.as_secs_f64();
    [
        section.model.to_owned(),
        section.bounds.clone(),
        grouped(report.states as u64),
        report.depth.to_string(),
        format!("{seconds:.1}"),
        grouped((report.states as f64 / seconds.max(0.001)) as u64),
        (report.memory_bytes >> 20).to_string(),
        section.verdict.clone(),
    ]
}

/// A search in the final table.
type Row = [String; 8];

/// Prints a table, with text aligned to the left and numbers to the right.
fn print_table(rows: &[Row]) {
    let head = ["model", "bounds", "states", "depth", "seconds", "states/s", "MiB", "verdict"];
    let rows = [&[head.map(str::to_owned)], rows].concat();
    println!("{}", quorate_terminal::aligned(&rows, &[2, 3, 4, 5, 6]).join("\n"));
}
