//! Prepares the jobs of a campaign: its identity, the journals to resume, and a new journal.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use quorate_harness::nodes::CrashPoints;
use quorate_lab::lock::lock;
use quorate_terminal::stdio;

use super::{Copies, Jobs, Queue, Shared, Strategy, resume};
use crate::campaign::journal::build::Base;
use crate::campaign::journal::{FORMAT, Header, Journal, named_files};
use crate::campaign::{Campaign, Conclusion, Prepared, Seeds, StoredJournal};
use crate::error::Error;
use crate::plan::Style;
use crate::run::RunOptions;
use crate::verdict::many::Requirements;

/// A campaign before its first run.
pub(in crate::campaign) struct Setup<'a> {
    pub prepared: Prepared<'a>,
    /// The identity of its test.
    pub id: String,
    pub seeds: Seeds,
    options: RunOptions,
    /// The order of the styles, if the seeds have such.
    pub rotation: Vec<Style>,
    /// See [`Jobs::needed`].
    pub needed: Vec<u64>,
    /// What the seeds must cover in sum.
    pub requirements: Option<Requirements>,
    /// Whether each seed gets a row for the table. Otherwise only the findings remain.
    pub keeps_rows: bool,
    /// The campaign ends after this many seeds without a verdict.
    pub failures_max: u64,
    /// The journals to resume.
    earlier: Vec<StoredJournal>,
}

impl<'a> Setup<'a> {
    /// Reads the journals to resume, whose first seed may replace that of `seeds`.
    pub(crate) fn new(prepared: Prepared<'a>, mut seeds: Seeds, options: RunOptions) -> Setup<'a> {
        let Prepared { campaign, outline, junit, .. } = &prepared;
        let id = campaign.test.id(outline, &named_files::hash(&campaign.test.target));
        let mut earlier = Vec::new();
        if campaign.resumes {
            let schedule = junit.schedule.as_deref();
            earlier = resume::read_journals(&campaign.output.store, &id, &junit.name, schedule);
        }
        if !campaign.has_stated_seed
            && let Some(latest) = earlier.last()
        {
            seeds = seeds.starting_at(latest.header.seeds.first_of_all());
        }
        Setup {
            prepared,
            id,
            seeds,
            options,
            rotation: Vec::new(),
            needed: Vec::new(),
            requirements: None,
            keeps_rows: true,
            failures_max: u64::MAX,
            earlier,
        }
    }

    /// Creates the journal, and calls `run` with the jobs.
    pub(crate) fn run(
        self,
        strategy: &'a dyn Strategy,
        run: impl FnOnce(&mut Jobs<'a>) -> Result<Conclusion, Error>,
    ) -> Result<Conclusion, Error> {
        let mut jobs = self.start(strategy)?;
        run(&mut jobs).inspect_err(|_| {
            let journal = jobs.journal();
            journal.remove_if_empty();
            // The error may be a full disk, and then only this output has the findings.
            let findings = &journal.results.findings;
            if let Some(worst) = findings.worst().filter(|run| run.verdict.is_accusation()) {
                let _ = stdio::print(format_args!("{}{findings}", worst.text));
            }
        })
    }

    fn start(self, strategy: &'a dyn Strategy) -> Result<Jobs<'a>, Error> {
        let Setup { id, seeds, .. } = self;
        let Prepared { campaign, machine, outline, junit, .. } = self.prepared;
        let Campaign { test, output, .. } = campaign;
        let header = Header {
            format: FORMAT,
            test: id.clone(),
            name: junit.name.clone(),
            command: test.command.with_seed(seeds.first_of_all()),
            seeds,
            has_time_limit: campaign.budget.is_some(),
            store: output.store.to_string_lossy().into_owned(),
            requirements: self.requirements,
            expected_entries: outline.expected_entries(),
        };
        let shared = Mutex::new(Shared {
            journal: Journal::create(&output.store, header).map_err(Error::of_new_store)?,
            rows: self.keeps_rows.then(BTreeMap::new),
            earlier: self.earlier,
            crash_points: CrashPoints::default(),
            queue: Queue::new(seeds, self.rotation),
        });

        // Runs in real time disturb each other, unless their load is as light as in a search.
        let (usual_count, lists_seeds) = if test.time.is_virtual() {
            (thread::available_parallelism().map_or(1, usize::from), false)
        } else {
            (1, true)
        };
        let jobs = Jobs {
            base: Base::of(&outline),
            count: campaign.jobs.unwrap_or(usual_count).min(seeds.count()),
            copies: Copies::new(test.stop_at_first),
            options: self.options,
            needed: self.needed,
            failures_max: self.failures_max,
            started: Instant::now(),
            campaign,
            id,
            seeds,
            machine,
            outline,
            junit,
            strategy,
            lists_seeds,
            shared,
        };
        jobs.write_junit(&lock(&jobs.shared), None)?;
        Ok(jobs)
    }
}
