//! The journal of a campaign: a file in its store, with a line of JSON for each seed that has ended.
//!
//! Each process appends to a file of its own, so shards need no locks, and a kill cuts off at most one line.
//! `merge.rs` reads these files.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use build::{Build, Files};
use quorate_terminal::stdio::located;
use serde::{Deserialize, Serialize};

use super::Seeds;
use super::results::CampaignResults;
use super::results::coverage::SeedCoverage;
use super::results::row::{Row, State};
use crate::storage::{RunDir, journal_name, passwords};
use crate::verdict::many::Requirements;

pub(super) mod build;
pub(super) mod merge;
pub(super) mod named_files;

/// Raise it only if an earlier program would misread a journal, and keep reading the earlier formats.
pub(super) const FORMAT: u64 = 2;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Entry {
    /// The first line.
    Start(Header),
    /// It comes before the first seed.
    Build(Build),
    /// The files that the next seed was the first to use.
    Files(Files),
    /// A file of the build has changed, which ends the campaign.
    Changed(String),
    Seed(SeedEntry),
    /// The smallest run of a seed, or the seed itself with a remark.
    Shrunk(SeedEntry),
    /// The last line, unless the process was interrupted or killed.
    End {
        obstacle: Option<String>,
    },
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Header {
    pub format: u64,
    /// A hash of all that distinguishes the test from others, except for its seeds.
    pub test: String,
    /// The test in words.
    pub name: String,
    /// The command that runs the first seed of all shards alone.
    pub command: String,
    pub seeds: Seeds,
    /// Whether a time ends the campaign, so that it need not run all its seeds.
    pub has_time_limit: bool,
    /// The store, as the paths in the texts name it.
    pub store: String,
    /// Present for a search.
    pub requirements: Option<Requirements>,
    /// The entries of `documented` that some seed should match, in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expected_entries: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct SeedEntry {
    pub seed: u64,
    /// Whether it is a run of the survey, which has the seed 0, or a further run of a seed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_survey: bool,
    /// The time of day, in milliseconds since 1970.
    pub ended_ms: u64,
    pub took_ms: u64,
    /// The directory of its run is relative to the store, and empty if it was removed.
    pub state: State,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<SeedCoverage>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remark: Option<String>,
}

/// The journal of this process, and the results of all its seeds, resumed ones included.
pub(super) struct Journal {
    path: PathBuf,
    file: File,
    store: PathBuf,
    has_entries: bool,
    pub build: Build,
    pub results: CampaignResults,
}

impl Header {
    pub(crate) fn command_of(&self, seed: u64) -> String {
        let first = self.seeds.first_of_all();
        self.command.replacen(&format!(" --seed {first}"), &format!(" --seed {seed}"), 1)
    }
}

impl Journal {
    /// Errors contain the path.
    pub(super) fn create(store: &Path, header: Header) -> io::Result<Journal> {
        let mut results = CampaignResults::new(header.requirements.clone());
        results.expected_entries.clone_from(&header.expected_entries);
        fs::create_dir_all(store).map_err(located(store))?;
        let path = store.join(journal_name());
        let file =
            File::options().append(true).create_new(true).open(&path).map_err(located(&path))?;
        let mut journal = Journal {
            path,
            file,
            store: store.to_path_buf(),
            has_entries: false,
            build: Build::default(),
            results,
        };
        journal.append(&Entry::Start(header))?;
        Ok(journal)
    }

    pub(crate) fn set_build(&mut self, build: Build) -> io::Result<()> {
        self.build = build.clone();
        self.append(&Entry::Build(build))
    }

    pub(crate) fn add_change(&mut self, file: String) -> io::Result<()> {
        self.results.changed_file = Some(file.clone());
        self.append(&Entry::Changed(file))
    }

    pub(crate) fn add_files(&mut self, files: Files) -> io::Result<()> {
        let new = self.build.add(files);
        if new.is_empty() { Ok(()) } else { self.append(&Entry::Files(new)) }
    }

    /// Adds a seed that has run. In a search, removes its directory unless it is one of the first of a cause.
    /// `remark`: a line that follows the row, if that is the first of its cause.
    pub(crate) fn add_seed(
        &mut self,
        row: &Row,
        mut coverage: Option<SeedCoverage>,
        remark: Option<String>,
    ) -> io::Result<()> {
        if let Some(coverage) = &mut coverage {
            self.results.coverage.remove_known(coverage);
        }
        let entry =
            SeedEntry { coverage: coverage.clone(), remark: remark.clone(), ..self.entry(row) };
        // A finding must reach the output even if the disk is full.
        let appended = self.append_seed(row, entry);
        self.results.add_seed(row, coverage, remark);
        appended
    }

    /// Adds a finding in the survey.
    pub(crate) fn add_survey(&mut self, row: &Row, remark: Option<String>) -> io::Result<()> {
        self.results.findings.add_survey(row, remark.clone());
        self.has_entries = true;
        self.append(&Entry::Seed(SeedEntry { is_survey: true, remark, ..self.entry(row) }))
    }

    /// See [`Entry::Shrunk`].
    pub(crate) fn add_shrunk(&mut self, row: Row, remark: Option<String>) -> io::Result<()> {
        self.append(&Entry::Shrunk(SeedEntry { remark: remark.clone(), ..self.entry(&row) }))?;
        self.results.findings.add_shrunk(row, remark);
        Ok(())
    }

    /// Notes that the campaign has ended by itself.
    pub(super) fn end(&mut self) -> io::Result<()> {
        self.append(&Entry::End { obstacle: self.results.obstacle.clone() })
    }

    /// Removes the journal of a campaign that an error has ended before its first seed.
    pub(crate) fn remove_if_empty(&self) {
        if !self.has_entries {
            // If this fails, a summary only lists its seeds as missing.
            let _ = fs::remove_file(&self.path);
        }
    }

    fn append_seed(&mut self, row: &Row, mut entry: SeedEntry) -> io::Result<()> {
        let is_kept = self.results.findings.keeps(row);
        let is_removed = !is_kept && self.results.requirements.is_some();
        if let State::Finished(run) = &mut entry.state {
            if !is_kept {
                run.text.clear();
            }
            if is_removed {
                run.dir = RunDir::at(Path::new(""));
                run.replay.clear();
            }
        }

        self.append(&Entry::Seed(entry))?;
        self.has_entries = true;
        if is_removed && let Some(run) = row.finished() {
            run.remove();
        }
        Ok(())
    }

    fn entry(&self, row: &Row) -> SeedEntry {
        let mut state = row.state.clone();
        if let State::Finished(run) = &mut state {
            run.dir =
                RunDir::at(run.dir.path().strip_prefix(&self.store).unwrap_or(run.dir.path()));
        }
        let since_1970 = SystemTime::UNIX_EPOCH.elapsed().unwrap_or(Duration::ZERO);
        SeedEntry {
            seed: row.seed,
            is_survey: false,
            ended_ms: since_1970.as_millis() as u64,
            took_ms: row.took.as_millis() as u64,
            state,
            coverage: None,
            remark: None,
        }
    }

    fn append(&mut self, entry: &Entry) -> io::Result<()> {
        let mut line =
            serde_json::to_string(entry).map_err(|error| located(&self.path)(error.into()))?;
        if passwords::occur_in(&line) {
            let mut json = serde_json::json!(entry);
            passwords::mask_json(&mut json);
            line = json.to_string();
        }
        line.push('\n');
        self.file.write_all(line.as_bytes()).map_err(located(&self.path))
    }
}
