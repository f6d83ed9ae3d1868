//! The campaigns below a directory: the journals of each test, merged.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use hashbrown::HashMap;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::missing;
use crate::campaign::journal::merge::merge;
use crate::campaign::{Build, Header, Merged, Role, Row, StoredJournal, Suite};
use crate::verdict::many::Decision;

/// Up to this number, each seed of `checker run` gets a row in the table, and a case in the JUnit file.
pub(super) const LISTED_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct Campaigns {
    /// The one with the newest journal last.
    pub tests: Vec<MergedTest>,
    /// The directories of the runs that the journals name.
    pub roles: HashMap<PathBuf, Role>,
    /// One sentence for each journal that cannot be read at all.
    pub unreadable: Vec<String>,
    /// One sentence for each damaged line, each shard without a seed, and each campaign that mixes tests.
    pub warnings: Vec<String>,
}

/// All campaigns of one test.
pub(super) struct MergedTest {
    /// That of its first journal.
    pub header: Header,
    pub journals: usize,
    /// The name of the latest one, which has its time.
    pub latest_journal: String,
    pub merged: Merged,
    /// See [`missing::describe`].
    pub missing: Vec<String>,
    /// The first seeds; one more than are listed.
    rows: Vec<Row>,
}

impl Campaigns {
    pub(super) fn read(mut files: Vec<PathBuf>) -> Campaigns {
        let mut campaigns = Campaigns::default();
        // A journal is named after its start time.
        files.sort_by_key(|file| file.file_name().map(ToOwned::to_owned));
        let mut by_test: BTreeMap<String, Vec<StoredJournal>> = BTreeMap::new();
        for file in files {
            match StoredJournal::read(&file) {
                Ok(journal) => {
                    campaigns.warnings.extend(journal.damage.clone());
                    by_test.entry(journal.header.test.clone()).or_default().push(journal);
                }
                Err(why) => campaigns.unreadable.push(why),
            }
        }

        let mut groups = Vec::from_iter(
            by_test.into_values().flat_map(|journals| campaigns.split_by_build(journals)),
        );
        groups.sort_by_key(|journals| {
            journals.last().and_then(|last| last.path.file_name()).map(ToOwned::to_owned)
        });
        let mut incomplete: Vec<(PathBuf, Header)> = Vec::new();
        for journals in groups {
            let test = campaigns.merge_test(&journals);
            if !test.missing.is_empty() && test.header.seeds.shard().count > 1 {
                campaigns.warn_of_mixed_shards(&journals[0].path, &test.header, &incomplete);
                incomplete.push((journals[0].path.clone(), test.header.clone()));
            }
            campaigns.tests.push(test);
        }
        campaigns
    }

    /// Groups the journals of one test, so that no seed of one build stands in for that of another.
    fn split_by_build(&mut self, journals: Vec<StoredJournal>) -> Vec<Vec<StoredJournal>> {
        let mut groups: Vec<(Build, Vec<StoredJournal>)> = Vec::new();
        // By the number of the shard, from its latest journal.
        let mut rejections = BTreeMap::new();
        for journal in journals {
            let build = journal.build();
            let seeds = journal.header.seeds;
            rejections.insert(seeds.shard().number, (seeds, build.rejected.clone()));
            if let Some((known, group)) =
                groups.iter_mut().rfind(|(known, _)| known.difference(&build).is_none())
            {
                known.absorb(build);
                group.push(journal);
                continue;
            }
            if let Some((known, group)) = groups.last() {
                self.warnings.push(format!(
                    "{} and {} are of different builds, and are not merged: {}; use a new store for each build",
                    group[0].path.display(), journal.path.display(), known.difference(&build).unwrap_or_default()
                ));
            }
            groups.push((build, vec![journal]));
        }
        for journal in groups.iter_mut().flat_map(|(_, group)| group) {
            let name = journal.file_name();
            for (seeds, _) in rejections.values().filter(|(_, rejected)| rejected.contains(&name)) {
                journal.reject(*seeds);
            }
        }
        groups.into_iter().map(|(_, group)| group).collect()
    }

    fn merge_test(&mut self, journals: &[StoredJournal]) -> MergedTest {
        let mut rows = Vec::new();
        let mut merged = merge(
            journals,
            |_, _| true,
            |row, role| {
                if let Some(run) =
                    row.finished().filter(|run| !run.dir.path().as_os_str().is_empty())
                {
                    let known = self.roles.entry(run.dir.path().to_path_buf()).or_insert(role);
                    // A copy of a journal names the same runs.
                    if role == Role::Seed {
                        *known = role;
                    }
                }
                if role == Role::Seed && rows.len() <= LISTED_MAX {
                    rows.push(row.clone());
                }
            },
        );
        rows.sort_by_key(|row| row.seed);
        // Otherwise the test itself is vacuous for that reason.
        if merged.results.findings.count() > 0 {
            for journal in journals {
                if let Some(obstacle) = &journal.obstacle {
                    let first_line = obstacle.lines().next().unwrap_or_default();
                    self.warnings
                        .push(format!("{}: no seed ran: {first_line}", journal.path.display()));
                }
            }
        }
        let missing = missing::describe(journals, &merged.finished);
        merged.results.is_part = !missing.is_empty();
        MergedTest {
            header: journals[0].header.clone(),
            journals: journals.len(),
            latest_journal: journals[journals.len() - 1].file_name(),
            merged,
            missing,
            rows,
        }
    }

    /// `others`: the first journal of each other test that lacks shards.
    fn warn_of_mixed_shards(&mut self, file: &Path, header: &Header, others: &[(PathBuf, Header)]) {
        let plan = |header: &Header| (header.seeds.of_all_shards(), header.seeds.shard().count);
        if let Some((other_file, _)) = others
            .iter()
            .find(|(_, other)| plan(other) == plan(header) && other.test != header.test)
        {
            self.warnings.push(format!(
                "{} and {} are shards of different tests, and are not merged; give all shards the same options, files, programs and kinds of faults",
                other_file.display(),
                file.display()
            ));
        }
    }
}

impl MergedTest {
    pub(super) fn is_search(&self) -> bool {
        self.header.requirements.is_some()
    }

    /// `must_be_complete`: whether missing seeds make it vacuous.
    pub(super) fn decide(&self, must_be_complete: bool) -> Decision {
        self.merged.results.decide(false, if must_be_complete { &self.missing } else { &[] })
    }

    pub(super) fn describe(&self, must_be_complete: bool) -> String {
        let results = &self.merged.results;
        let decision = self.decide(must_be_complete);
        let mut text = format!("{}\n", printable(&self.title()));
        text += results.describe(&decision).trim_start();
        if self.merged.repeated > 0 {
            let runs = counted(self.merged.repeated, "run");
            writeln!(
                text,
                "left out: {runs} of seeds that ran more than once; the worst run of each counts"
            )
            .expect("it is in memory");
        }
        for sentence in &self.missing {
            writeln!(text, "missing: {sentence}").expect("it is in memory");
        }
        text + &results.summary_line(&decision) + "\n"
    }

    pub(super) fn title(&self) -> String {
        let kind = if self.is_search() { "search" } else { "campaign" };
        format!("{kind} of {} · test {}", self.header.name, self.header.test)
    }

    pub(crate) fn suite(&self, must_be_complete: bool) -> Suite {
        let results = &self.merged.results;
        let is_listed = !self.is_search() && self.rows.len() <= LISTED_MAX;
        let mut suite =
            Suite::of_campaign(&self.header.name, results, is_listed.then_some(&self.rows));
        suite.add_coverage(&self.decide(must_be_complete), self.describe(must_be_complete));
        suite
    }
}
