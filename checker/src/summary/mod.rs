//! `checker summary`: a table of past runs, and one of the cost of each kind of fault.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::fs;
use std::path::{Path, PathBuf};

use quorate_terminal::counted;

use crate::records::{self, Error, Label, Results, Settings};
use crate::stdio;
use crate::verdict::{CHECKER_FAILED, Verdict};

#[derive(Clone, Debug)]
struct Run {
    test: Settings,
    label: Label,
    /// The results of the run; `None` if it has no verdict.
    results: Option<Results>,
}

/// All runs below a directory, at least one.
#[derive(Clone, Debug)]
struct Summary(Vec<Run>);

/// The cost of one kind of fault.
#[derive(Default)]
struct Cost {
    count: usize,
    /// Number of faults without an effect.
    idle: usize,
    /// For each fault with an effect, the longest time without a successful write.
    outages_ns: Vec<u64>,
}

/// Prints the tables of the runs at or below this directory. Returns the worst verdict of all.
pub fn print(dir: &Path) -> Result<Verdict, Error> {
    let summary = Summary::read(dir)?;
    let printed = stdio::print(crate::output::with_colour(&summary.to_string()));
    printed.map_err(|error| Error::io(Path::new("standard output"), error))?;
    Ok(summary.worst())
}

impl Summary {
    /// Reads all runs at or below this directory, in the order of their start.
    fn read(dir: &Path) -> Result<Summary, Error> {
        let mut found = Vec::new();
        find(dir, &mut found)?;
        // The directory of a run is named after its start time.
        found.sort_by_key(|dir| dir.file_name().map(ToOwned::to_owned));
        let runs: Vec<Run> = found.iter().map(|dir| Run::read(dir)).collect::<Result<_, _>>()?;
        match runs.is_empty() {
            true => {
                Err(Error::malformed(dir, "contains no runs; give the --store of `checker run`"))
            }
            false => Ok(Summary(runs)),
        }
    }

    /// Returns the worst verdict of all runs. A run without a verdict counts as crashed.
    fn worst(&self) -> Verdict {
        let verdict = |run: &Run| run.results.as_ref().map_or(Verdict::Crashed, |of| of.verdict);
        self.0.iter().map(verdict).max().expect("there is at least one run")
    }

    /// Returns the cost of each kind of fault. The kind is the first part of the description, such
    /// as "kill leader" or "partition chained".
    fn costs(&self) -> BTreeMap<&str, Cost> {
        let mut costs: BTreeMap<&str, Cost> = BTreeMap::new();
        let faults = self.0.iter().filter_map(|run| run.results.as_ref());
        for fault in faults.flat_map(|results| &results.faults) {
            let name = fault.what.split(':').next().expect("split returns at least one part");
            let cost = costs.entry(name).or_default();
            cost.count += 1;
            match fault.affected {
                0 => cost.idle += 1,
                _ => cost.outages_ns.push(fault.write_outage_ns),
            }
        }
        costs
    }
}

/// Finds the directories of runs at any depth. Does not follow `latest`, which would list a run
/// twice.
pub(crate) fn find(dir: &Path, found: &mut Vec<PathBuf>) -> Result<(), Error> {
    let failed = |error| Error::io(dir, error);
    if dir.join(records::TEST).exists() {
        found.push(dir.to_path_buf());
        return Ok(());
    }
    for entry in fs::read_dir(dir).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        if entry.file_type().map_err(failed)?.is_dir() {
            find(&entry.path(), found)?;
        }
    }
    Ok(())
}

impl Run {
    fn read(dir: &Path) -> Result<Run, Error> {
        let is_finished = dir.join(records::RESULTS).exists();
        let results = is_finished.then(|| Results::read(dir)).transpose()?;
        // A run whose load did not start has results, but is unfinished.
        let results =
            results.filter(|of| (of.verdict, of.exit_code) != (Verdict::Vacuous, CHECKER_FAILED));
        let test = Settings::read(dir)?;
        Ok(Run { label: Label::of(&test), test, results })
    }

    /// The kinds of faults, after the name of the system unless that is Quorate.
    fn nemesis(&self) -> String {
        let names: Vec<String> = self.test.nemesis.iter().map(ToString::to_string).collect();
        let names = if names.is_empty() { String::from("none") } else { names.join(",") };
        let system = self.test.system.as_ref().map(|_| format!("{}: ", self.label.system));
        system.unwrap_or_default() + &names
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.0.iter().map(|run| run.nemesis().chars().count()).fold(7, usize::max);
        writeln!(
            f,
            "{:<10} {:>5} {:>6} {:>10} {:>10} {:>13} {:>9}  {:<width$}  workload     settings",
            "verdict",
            "nodes",
            "groups",
            "seed",
            "operations",
            "indeterminate",
            "effective",
            "nemesis"
        )?;
        let (mut operations, mut effective, mut all) = (0, 0, 0);
        for run @ Run { test, label, results } in &self.0 {
            let (nemesis, settings) = (run.nemesis(), label.settings.join(" "));
            let names = format!("{nemesis:<width$}  {:<11}  {settings}", label.workload);
            let names = names.trim_end();
            let Settings { nodes, partitions, seed, .. } = test;
            let Some(results) = results else {
                writeln!(
                    f,
                    "{:<10} {nodes:>5} {partitions:>6} {seed:>10} {:>34}  {names}",
                    "unfinished", ""
                )?;
                continue;
            };
            let affecting = results.faults.iter().filter(|fault| fault.affected > 0).count();
            let faults = results.faults.len();
            writeln!(
                f,
                "{:<10} {nodes:>5} {partitions:>6} {seed:>10} {:>10} {:>13} {:>9}  {names}",
                results.verdict.name(),
                results.totals.invoked,
                results.totals.indeterminate,
                format!("{affecting}/{faults}"),
            )?;
            operations += results.totals.invoked;
            (effective, all) = (effective + affecting, all + faults);
        }
        writeln!(
            f,
            "{}, {}, {effective} of {} had an effect",
            counted(self.0.len() as u64, "run"),
            counted(operations, "operation"),
            counted(all as u64, "fault")
        )?;
        if self.costs().is_empty() {
            return Ok(());
        }
        let width = self.costs().keys().map(|name| name.len()).fold(24, usize::max);
        writeln!(f, "\n{:<width$} {:>6} {:>15} {:>6}", "fault", "count", "write outage ms", "max")?;
        for (name, mut cost) in self.costs() {
            cost.outages_ns.sort_unstable();
            let ms =
                |ns: Option<&u64>| ns.map_or(String::from("-"), |ns| (ns / 1_000_000).to_string());
            let median = ms(cost.outages_ns.get(cost.outages_ns.len() / 2));
            let max = ms(cost.outages_ns.last());
            let mut line = format!("{name:<width$} {:>6} {median:>15} {max:>6}", cost.count);
            if cost.idle > 0 {
                write!(line, "  {} without effect", cost.idle)?;
            }
            writeln!(f, "{line}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::kinds::kill::KILL;
    use crate::load::{FaultRecord, Totals};
    use crate::verdict::BAD_ARGUMENTS;

    fn leave(store: &Path, name: &str, verdict: Verdict, faults: &[(&str, u64, u64)]) {
        let dir = store.join("kill").join(name);
        fs::create_dir_all(dir.join("nodes")).expect("a directory");
        let (seed, nodes, partitions, nemesis) = (7, 3, 4, vec![KILL]);
        let test = Settings { seed, nodes, partitions, nemesis, ..Settings::default() };
        fs::write(dir.join("test.json"), test.json().to_string()).expect("a file");
        let faults = faults.iter().map(|&(what, affected, ms)| {
            let mut fault = FaultRecord::new(KILL, what.to_string(), 0);
            (fault.affected, fault.write_outage_ns) = (affected, ms * 1_000_000);
            fault
        });
        let results = Results {
            outages: None,
            commands: Vec::new(),
            assertions: Vec::new(),
            verdict,
            exit_code: verdict.code(),
            reasons: Vec::new(),
            waivers: Vec::new(),
            ended_early: false,
            stopped_at_first: false,
            replay: String::new(),
            seed,
            begun_at: String::new(),
            totals: Totals { invoked: 100, indeterminate: 2, ..Totals::default() },
            final_reads: 0,
            replicas_compared: true,
            faults: faults.collect(),
            history: serde_json::Value::Null,
        };
        fs::write(dir.join("results.json"), results.json(&[]).to_string()).expect("a file");
    }

    #[test]
    fn summary_counts_runs_and_faults_and_returns_the_worst_verdict() {
        let store = tempfile::tempdir().expect("a directory");
        let leader = "kill leader: n1, n1 leads";
        leave(store.path(), "2", Verdict::Vacuous, &[(leader, 1, 100), (leader, 1, 300)]);
        leave(store.path(), "1", Verdict::Valid, &[(leader, 1, 200), ("kill one: n2", 0, 0)]);
        std::os::unix::fs::symlink("kill/2", store.path().join("latest")).expect("a link");
        let summary = Summary::read(store.path()).expect("runs");
        assert_eq!(summary.worst(), Verdict::Vacuous);
        let text = summary.to_string();
        let lines: Vec<Vec<&str>> =
            text.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(lines[1], ["valid", "3", "4", "7", "100", "2", "1/2", "kill", "register"]);
        assert_eq!(lines[2][0], "vacuous");
        assert_eq!(lines[3].join(" "), "2 runs, 200 operations, 3 of 4 faults had an effect");
        assert_eq!(lines[6], ["kill", "leader", "3", "200", "300"]);
        assert_eq!(lines[7].join(" "), "kill one 1 - - 1 without effect");

        leave(store.path(), "3", Verdict::Invalid, &[]);
        assert_eq!(Summary::read(store.path()).expect("runs").worst(), Verdict::Invalid);
        fs::remove_file(store.path().join("kill/3/results.json")).expect("it was there");
        let summary = Summary::read(store.path()).expect("runs");
        assert_eq!(summary.worst(), Verdict::Crashed, "a run without a verdict proves nothing");
        assert!(summary.to_string().contains("unfinished"));
    }

    #[test]
    fn row_has_the_workload_and_the_given_settings_on_one_line() {
        let store = tempfile::tempdir().expect("a directory");
        let set = ["reads=serializable", "flags=--a\n--b"].map(String::from);
        let system = Some(crate::described::Source::read("etcd", &set).expect("it is built in"));
        let test = Settings {
            system,
            workload: &crate::workloads::transactions::APPEND,
            ..Settings::default()
        };
        let json = test.json();
        fs::write(store.path().join("test.json"), json.to_string()).expect("a file");
        let text = Summary::read(store.path()).expect("a run").to_string();
        let row = r"etcd: none  append       flags='--a\n--b' reads=serializable";
        assert!(text.lines().nth(1).is_some_and(|line| line.ends_with(row)), "{text}");
    }

    #[test]
    fn directory_without_runs_is_an_error_that_names_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let refused = |path: &Path| {
            let error = Summary::read(path).expect_err("nothing is there");
            assert_eq!(error.code(), BAD_ARGUMENTS);
            error.to_string()
        };
        assert!(refused(dir.path()).contains("no runs"));
        assert!(refused(&dir.path().join("none")).contains("none: No such file"));
        fs::write(dir.path().join("test.json"), "{}").expect("a file");
        assert!(refused(dir.path()).contains("test.json: no version"));
    }
}
