//! Reads journals, and merges those of one test so that each seed counts once.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value as Json;

use super::{Entry, FORMAT, Header, SeedEntry};
use crate::campaign::results::CampaignResults;
use crate::campaign::results::row::{Finished, Row, State};
use crate::campaign::{Build, Seeds};
use crate::exit_code::Verdict;
use crate::storage::RunDir;
use crate::terminal::typed;
use crate::verdict::many::RunResult;
use crate::verdict::rules;

/// The journal of one process.
pub(crate) struct StoredJournal {
    pub path: PathBuf,
    pub header: Header,
    /// Whether its campaign has ended by itself, with a verdict on some run.
    pub has_ended: bool,
    /// A sentence if some lines cannot be read. All others count.
    pub damage: Option<String>,
    /// The reason why its search could run no seed.
    pub obstacle: Option<String>,
    changed_file: Option<String>,
    /// Parsed entries would take several times the memory.
    text: String,
    lines: Vec<Line>,
    /// The positions of the lines about its build.
    build_lines: Vec<std::ops::Range<usize>>,
}

/// A line with a seed or a shrunk run.
struct Line {
    bytes: std::ops::Range<usize>,
    ended_ms: u64,
    run: RunOf,
    result: RunResult,
    has_evidence: bool,
    /// Those of an accusation.
    causes: BTreeSet<String>,
}

/// What a run belongs to. Of several runs of a seed, one counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RunOf {
    Survey,
    Seed(u64),
    Shrinking,
}

/// All journals of one test together.
pub(crate) struct Merged {
    pub results: CampaignResults,
    /// The seeds that have a verdict.
    pub finished: BTreeSet<u64>,
    /// Number of the runs that do not count, because their seed has another one.
    pub repeated: u64,
}

/// How a run counts in a merge.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Seed,
    /// Another run of its seed counts in its place.
    Repeated,
    Shrunk,
    Survey,
}

impl StoredJournal {
    /// Fails with one line if not even the first line can be read.
    pub(crate) fn read(path: &Path) -> Result<StoredJournal, String> {
        let failed = |why: String| format!("{}: {why}", path.display());
        let bytes = fs::read(path).map_err(|error| failed(error.to_string()))?;
        let text = String::from_utf8(bytes)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
        let header = parse_header(text.lines().next().unwrap_or_default()).map_err(failed)?;
        let mut journal = StoredJournal {
            path: path.to_path_buf(),
            header,
            has_ended: false,
            damage: None,
            obstacle: None,
            changed_file: None,
            text: String::new(),
            lines: Vec::new(),
            build_lines: Vec::new(),
        };

        let mut end = 0;
        for (number, line) in (1..).zip(text.split_inclusive('\n')) {
            let bytes = end..end + line.len();
            end = bytes.end;
            if number > 1 && !line.trim().is_empty() && journal.add_line(line, bytes).is_none() {
                let describe = || {
                    failed(format!(
                        "line {number} is cut off or damaged; --resume runs its seed again"
                    ))
                };
                journal.damage.get_or_insert_with(describe);
                // It may have listed files of later seeds.
                if end < text.len() && !line.starts_with(r#"{"seed""#) {
                    journal.build_lines.clear();
                }
            }
        }
        Ok(StoredJournal { text, ..journal })
    }

    pub(crate) fn build(&self) -> Build {
        let mut build = Build::unknown("their journal does not list the programs");
        for bytes in &self.build_lines {
            match serde_json::from_str(&self.text[bytes.clone()]) {
                Ok(Entry::Build(surveyed)) => build = surveyed,
                Ok(Entry::Files(files)) => build.later.extend(files),
                _ => unreachable!("the line was parsed before"),
            }
        }
        build
    }

    /// Whether it has one of these seeds, or a run that belongs to all.
    pub(crate) fn has_results_for(&self, seeds: Seeds) -> bool {
        self.lines.iter().any(|line| match line.run {
            RunOf::Seed(seed) => seeds.contains(seed),
            RunOf::Survey | RunOf::Shrinking => true,
        })
    }

    /// Forgets the results of these seeds, except for those with evidence.
    pub(crate) fn reject(&mut self, seeds: Seeds) {
        self.lines.retain(|line| {
            line.has_evidence || !matches!(line.run, RunOf::Seed(seed) if seeds.contains(seed))
        });
        self.has_ended = false;
    }

    pub(crate) fn file_name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    fn add_line(&mut self, line: &str, bytes: std::ops::Range<usize>) -> Option<()> {
        let (entry, is_seed) = match serde_json::from_str(line).ok()? {
            Entry::Start(_) => return None,
            Entry::Changed(file) => {
                self.changed_file = Some(file);
                return Some(());
            }
            Entry::Build(_) | Entry::Files(_) => {
                self.build_lines.push(bytes);
                return Some(());
            }
            Entry::Seed(entry) => (self.upgraded(entry), true),
            Entry::Shrunk(entry) => (entry, false),
            Entry::End { obstacle } => {
                self.has_ended = self.lines.iter().any(|line| line.result != RunResult::Failed);
                self.obstacle = obstacle;
                return Some(());
            }
        };
        let run = if !is_seed {
            RunOf::Shrinking
        } else if entry.is_survey {
            RunOf::Survey
        } else {
            RunOf::Seed(entry.seed)
        };
        let has_evidence = matches!(&entry.state, State::Finished(run) if run.has_evidence);
        let mut line = Line {
            bytes,
            ended_ms: entry.ended_ms,
            run,
            result: entry.state.result(),
            has_evidence,
            causes: BTreeSet::new(),
        };
        if let State::Finished(finished) = entry.state
            && finished.verdict.is_accusation()
        {
            line.causes
                .extend(finished.causes.into_iter().map(|cause| cause.name).chain(finished.cause));
        }
        self.lines.push(line);
        Some(())
    }

    fn entry(&self, line: &Line) -> SeedEntry {
        match serde_json::from_str(&self.text[line.bytes.clone()]) {
            Ok(Entry::Seed(entry) | Entry::Shrunk(entry)) => self.upgraded(entry),
            _ => unreachable!("the line was parsed before"),
        }
    }

    /// Adds to an entry of format 1 what it has only in its texts.
    fn upgraded(&self, mut entry: SeedEntry) -> SeedEntry {
        if self.header.format > 1 {
            return entry;
        }
        let (State::Finished(run), Some(coverage)) = (&mut entry.state, &mut entry.coverage) else {
            return entry;
        };
        let requirements = self.header.requirements.as_ref();
        // A test command had ended only if its seed had a fault.
        if requirements.is_none_or(|search| search.kinds.is_empty()) {
            coverage.covered.commands.clear();
        }
        if run.verdict == Verdict::Vacuous && !coverage.may_hide_failure {
            let name = run.cause.as_deref().unwrap_or_default().trim();
            let rule = rules::ALL.iter().find(|rule| rule.name == name);
            let reason = run.reason.as_deref().unwrap_or_default();
            run.lacks_only_coverage = rule.is_some_and(|rule| rule.is_coverage)
                || reason.contains(" refuses to start after ");
        }
        entry
    }

    fn row(&self, seed: u64, took_ms: u64, mut state: State) -> Row {
        if let State::Finished(run) = &mut state
            && !run.dir.path().as_os_str().is_empty()
        {
            self.locate(run);
        }
        Row {
            seed,
            command: self.header.command_of(seed),
            took: Duration::from_millis(took_ms),
            state,
        }
    }

    /// Makes the paths of a run lead to where its store is now.
    fn locate(&self, run: &mut Finished) {
        let old_dir = Path::new(&self.header.store).join(run.dir.path());
        let new_dir = self.path.with_file_name(run.dir.path());
        run.dir = RunDir::at(&new_dir);
        if old_dir == new_dir {
            return;
        }

        let old_dir = old_dir.to_string_lossy();
        let new_dir = new_dir.to_string_lossy();
        let old_store = format!(" --store {}", typed(&self.header.store));
        let replay =
            run.replay.replacen(&old_store, "", 1).replacen(&typed(&old_dir), &typed(&new_dir), 1);
        let parts = run.text.split(&run.replay).map(|part| part.replace(&*old_dir, &new_dir));
        run.text = Vec::from_iter(parts).join(&replay);
        run.replay = replay;
    }
}

/// Merges journals of one test; at least one, the oldest first. Of several runs of a seed, the worst counts. `is_wanted`: selects
/// the seeds by their number and verdict. `visit`: gets each selected run, unless it does not
/// count although it has a cause of its own.
pub(crate) fn merge(
    journals: &[StoredJournal],
    is_wanted: impl Fn(u64, RunResult) -> bool,
    mut visit: impl FnMut(&Row, Role),
) -> Merged {
    let mut lines = Vec::new();
    for journal in journals {
        lines.extend(journal.lines.iter().map(|line| (journal, line)));
    }
    lines.retain(|(_, line)| match line.run {
        RunOf::Seed(seed) => is_wanted(seed, line.result),
        RunOf::Survey | RunOf::Shrinking => true,
    });
    // A shrunk run must follow its seed, whatever the clocks of the machines were.
    lines.sort_by_key(|(_, line)| (line.run == RunOf::Shrinking, line.ended_ms));

    let mut counted: BTreeMap<RunOf, usize> = BTreeMap::new();
    for (index, (_, line)) in lines.iter().enumerate() {
        let worst = counted.entry(line.run).or_insert(index);
        if line.result > lines[*worst].1.result {
            *worst = index;
        }
    }

    let mut results = CampaignResults::new(journals[0].header.requirements.clone());
    results.expected_entries.clone_from(&journals[0].header.expected_entries);
    // A later process may have overcome the obstacle of a shard.
    let latest = BTreeMap::from_iter(
        journals.iter().map(|journal| (journal.header.seeds.shard().number, journal)),
    );
    results.obstacle = latest.values().find_map(|journal| journal.obstacle.clone());
    results.changed_file = latest.values().find_map(|journal| journal.changed_file.clone());
    let mut merged = Merged { results, finished: BTreeSet::new(), repeated: 0 };
    for (index, (journal, line)) in lines.iter().enumerate() {
        let SeedEntry { seed, took_ms, state, coverage, remark, .. } = journal.entry(line);
        let row = journal.row(seed, took_ms, state);
        let worst = counted[&line.run];
        let role = match line.run {
            RunOf::Shrinking => Role::Shrunk,
            RunOf::Survey => Role::Survey,
            _ if worst == index => Role::Seed,
            _ => Role::Repeated,
        };
        // A summary lists such a run by itself.
        let has_other_cause =
            role == Role::Repeated && !line.causes.is_subset(&lines[worst].1.causes);
        if !has_other_cause {
            visit(&row, role);
        }

        let results = &mut merged.results;
        match role {
            Role::Shrunk => results.findings.add_shrunk(row, remark),
            Role::Survey => results.findings.add_survey(&row, remark),
            Role::Seed => {
                results.add_seed(&row, coverage, remark);
                if line.result != RunResult::Failed {
                    merged.finished.insert(seed);
                }
            }
            Role::Repeated => {
                // The later lines of its journal lack what this one has listed.
                if let Some(coverage) = coverage {
                    results.coverage.add_novelties(row.seed, coverage);
                }
                merged.repeated += 1;
            }
        }
    }
    merged
}

fn parse_header(line: &str) -> Result<Header, String> {
    let damaged =
        || String::from("its first line is cut off or damaged; copy the file again, or remove it");
    let json: Json =
        serde_json::from_str(line.trim_start_matches('\u{feff}')).map_err(|_| damaged())?;
    if let Some(format) = json["start"]["format"].as_u64().filter(|format| *format > FORMAT) {
        return Err(format!(
            "found format {format}, expected format {FORMAT}; use a newer checker"
        ));
    }
    match serde_json::from_value(json) {
        Ok(Entry::Start(header)) if header.seeds.is_consistent() => Ok(header),
        _ => Err(damaged()),
    }
}
