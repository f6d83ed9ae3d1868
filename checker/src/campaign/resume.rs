//! Starts the journal of a campaign, and with `--resume` continues those of the same test.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use quorate_terminal::counted;

use super::coverage::Requirements;
use super::journal::{FORMAT, Header, Journal, is_journal};
use super::merge::{Role, StoredJournal, merge};
use super::results::CampaignResults;
use super::row::Row;
use super::{Campaign, Seeds, junit};
use crate::error::Error;
use crate::run::deterministic::hash_of_file;
use crate::stdio;
use crate::storage::Settings;
use crate::verdict::Verdict;

/// The digits of the hash that identifies a test.
const TEST_DIGITS: usize = 16;

/// The command line of a campaign, as far as `--resume` needs it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Identity {
    /// The options that change what a seed does.
    pub options: Vec<String>,
    pub has_first_seed: bool,
    pub resumes: bool,
}

/// A campaign before the first seed of this process.
pub(super) struct Start {
    pub seeds: Seeds,
    pub journal: Journal,
    /// The seeds that earlier processes have finished.
    pub finished: BTreeSet<u64>,
    /// Their rows, except in a search.
    pub rows: BTreeMap<u64, Row>,
    /// Whether an earlier process had a finding in its survey.
    pub has_survey: bool,
}

/// `settings`: those of the campaign, after they were fitted to the machine.
pub(super) fn start(
    campaign: &Campaign,
    settings: &Settings,
    mut seeds: Seeds,
) -> Result<Start, Error> {
    let test = hash_of_test(campaign, settings);
    let name = junit::name_of(settings);
    let mut earlier = Vec::new();
    if campaign.identity.resumes {
        earlier = read_journals(&settings.store, &test, &name);
    }
    if !campaign.identity.has_first_seed
        && let Some(latest) = earlier.last()
    {
        seeds = seeds.starting_at(latest.header.seeds.first_of_all());
    }

    let requirements = campaign.search.as_ref().map(|_| Requirements::of(settings));
    let mut results = CampaignResults::new(requirements.clone());
    let mut finished = BTreeSet::new();
    let mut rows = BTreeMap::new();
    let mut has_survey = false;
    if !earlier.is_empty() {
        // A seed without a verdict gets another try.
        let is_wanted = |seed, verdict: Option<Verdict>| seeds.contains(seed) && verdict.is_some();
        let merged = merge(&earlier, is_wanted, |row, role| {
            if role == Role::Seed && campaign.search.is_none() {
                rows.insert(row.seed, row.clone());
            }
        });
        results = CampaignResults { obstacle: None, ..merged.results };
        finished = merged.finished;
        has_survey = merged.has_survey;
        stdio::print_error(format_args!(
            "resuming after {}",
            counted(finished.len() as u64, "finished seed")
        ));
    }

    let header = Header {
        format: FORMAT,
        test,
        name,
        command: settings.command_with_seed(seeds.first_of_all()),
        seeds,
        has_time_limit: campaign.budget.is_some(),
        store: settings.store.to_string_lossy().into_owned(),
        requirements,
    };
    let journal =
        Journal::create(&settings.store, header, results).map_err(Error::io("the store"))?;
    Ok(Start { seeds, journal, finished, rows, has_survey })
}

/// The journals of this test in a store, the oldest first. Prints what it cannot use.
fn read_journals(store: &Path, test: &str, name: &str) -> Vec<StoredJournal> {
    let entries = fs::read_dir(store).into_iter().flatten().flatten();
    let mut files = Vec::from_iter(
        entries
            .filter(|entry| is_journal(&entry.file_name().to_string_lossy()))
            .map(|entry| entry.path()),
    );
    files.sort();

    let mut journals = Vec::new();
    let mut has_other_test = false;
    for file in files {
        match StoredJournal::read(&file) {
            Ok(journal) if journal.header.test == test => journals.push(journal),
            Ok(journal) => has_other_test |= journal.header.name == name,
            Err(why) => stdio::print_error(format_args!("checker: {why}")),
        }
    }
    if journals.is_empty() && has_other_test {
        stdio::print_error(
            "nothing to resume: the earlier campaign had other options, files or programs, or another release \
             of the checker, so all seeds run",
        );
    }
    journals
}

/// Paths are no part of it, so that the shards of different machines agree.
fn hash_of_test(campaign: &Campaign, settings: &Settings) -> String {
    let mut texts = BTreeMap::new();
    let mut programs = Vec::new();
    if let Some(system) = &settings.system {
        let selection = system.select_files(&[]).unwrap_or_default();
        texts = selection.files;
        if let Some(dir) = system.own_directory() {
            programs.extend(selection.omitted.keys().map(|name| dir.join(name)));
            programs.extend(system.paths_of_commands_and_roots());
        }
        programs.extend(system.maelstrom().map(|options| options.program));
    } else if settings.running.is_none() {
        programs.extend(quorate_systems::quorate::program(settings.node_bin.as_deref()).ok());
    }

    let parts = serde_json::json!([
        env!("CARGO_PKG_VERSION"),
        campaign.search.is_some(),
        campaign.identity.options,
        settings.nemesis,
        settings.deterministic.is_some(),
        texts,
        Vec::from_iter(programs.iter().map(|path| hash_of_contents(path))),
    ]);
    blake3::hash(parts.to_string().as_bytes()).to_hex()[..TEST_DIGITS].to_string()
}

/// A hash of a file, or of all that is in a directory. It follows no link in a directory.
fn hash_of_contents(path: &Path) -> Option<String> {
    let Ok(entries) = fs::read_dir(path) else { return hash_of_file(path) };
    let mut hashes = BTreeMap::new();
    for entry in entries.flatten() {
        let kind = entry.file_type().ok()?;
        let hash = if kind.is_file() || kind.is_dir() {
            hash_of_contents(&entry.path())
        } else {
            entry.path().read_link().ok().map(|target| target.to_string_lossy().into_owned())
        };
        hashes.insert(entry.file_name().to_string_lossy().into_owned(), hash);
    }
    Some(blake3::hash(serde_json::json!(hashes).to_string().as_bytes()).to_hex().to_string())
}
