//! Properties of the verdict on many runs, through real journals of random results.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use fastrand::Rng;
use serde_json::json;

use super::jobs::resume;
use super::journal::merge::merge;
use super::journal::{FORMAT, Header, Journal};
use super::results::CampaignResults;
use super::results::coverage::SeedCoverage;
use super::results::row::{Row, State};
use super::{Seeds, Shard, StoredJournal};
use crate::exit_code::Verdict::{Crashed, Invalid, Unknown, Vacuous, Valid};
use crate::verdict::many::RunResult;
use crate::verdict::tests::seeded;

const CASES: usize = 300;

/// The results that the seeds from 1 on would have.
struct Outcomes {
    is_search: bool,
    seeds: BTreeMap<u64, (State, Option<SeedCoverage>)>,
}

impl Outcomes {
    fn draw(random: &mut Rng, is_search: bool) -> Outcomes {
        let seeds = (1..=random.u64(1..=8)).map(|seed| (seed, draw_result(random)));
        Outcomes { is_search, seeds: seeds.collect() }
    }

    fn shard(&self, number: u32, count: u32) -> Seeds {
        Seeds::new(1, self.seeds.len() as u32, Some(Shard { number, count })).expect("they fit")
    }

    /// One process, which is killed after `limit` seeds. `earlier`: the journals that it resumes.
    fn run(
        &self,
        store: &Path,
        seeds: Seeds,
        earlier: &[StoredJournal],
        limit: usize,
    ) -> CampaignResults {
        let requirements = json!({ "kinds": ["kill"], "named_kinds": [], "usual_kinds": ["kill"], "needs_overlap": true });
        let header = Header {
            expected_entries: Vec::new(),
            format: FORMAT,
            test: String::new(),
            name: String::new(),
            command: String::new(),
            seeds,
            has_time_limit: false,
            store: String::new(),
            requirements: self
                .is_search
                .then(|| serde_json::from_value(requirements).expect("they are valid")),
        };
        let mut journal = Journal::create(store, header).expect("ours");
        let mut finished = BTreeSet::new();
        if !earlier.is_empty() {
            let merged = resume::finished(earlier, seeds, None);
            journal.results = merged.results;
            finished = merged.finished;
        }
        for seed in seeds.of_shard().filter(|seed| !finished.contains(seed)).take(limit) {
            let (mut state, coverage) = self.seeds[&seed].clone();
            if let State::Finished(run) = &mut state {
                run.dir = crate::storage::RunDir::create(store, "runs").expect("ours");
            }
            journal.add_seed(&Row::made(seed, state), coverage, None).expect("ours");
        }
        journal.results
    }
}

fn draw_result(random: &mut Rng) -> (State, Option<SeedCoverage>) {
    let mut state = State::from(match random.u8(..40) {
        0 => return (State::failed(String::new()), None),
        1 => Invalid,
        2 => Crashed,
        3 => Unknown,
        4..12 => Vacuous,
        _ => Valid,
    });
    if let State::Finished(run) = &mut state {
        run.lacks_only_coverage = run.verdict == Vacuous && random.u8(..5) > 0;
        run.cause = Some(random.u8(..2).to_string());
    }
    let coverage = json!({
        "successes": { "read": random.u8(..9) },
        "overlapping": random.u8(..9),
        "faults": if random.bool() { json!({ "kill": 1 }) } else { json!({}) },
        "commands": { "finally_a": random.bool() },
        "has_driver_succeeded": random.bool(),
        "has_reached_assertion": random.bool().then(|| random.bool()),
    });
    (state, Some(serde_json::from_value(coverage).expect("it is valid")))
}

fn journals(store: &Path) -> Vec<StoredJournal> {
    resume::read_journals(store, "", "", None)
}

fn summary(store: &Path, random: &mut Rng) -> CampaignResults {
    let mut journals = journals(store);
    random.shuffle(&mut journals);
    merge(&journals, |_, _| true, |_, _| {}).results
}

/// All rules that are broken, with their reasons.
fn decision(results: &CampaignResults) -> String {
    format!("{:?}", results.decide(false, &[]))
}

#[test]
fn search_without_any_finished_seed_asks_for_more_time() {
    let store = tempfile::tempdir().expect("a directory");
    let outcomes = Outcomes::draw(&mut seeded(), true);
    let results = outcomes.run(store.path(), outcomes.shard(1, 1), &[], 0);
    assert!(results.decide(false, &[]).gaps()[0].starts_with("no seed ended in time; raise --for"));
}

#[test]
fn any_shards_kills_resumes_and_order_give_the_verdict_of_one_campaign() {
    let random = &mut seeded();
    let mut codes = BTreeSet::new();
    for case in 0..CASES {
        let [alone, store] = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
        let store = store.path();
        let outcomes = Outcomes::draw(random, case % 4 > 0);
        let all = outcomes.shard(1, 1);
        let whole = outcomes.run(alone.path(), all, &[], usize::MAX);
        codes.insert((outcomes.is_search, whole.decide(false, &[]).code()));

        for limit in [random.usize(..3), usize::MAX] {
            let count = random.u32(1..=all.count() as u32);
            let mut numbers = Vec::from_iter(1..=count);
            random.shuffle(&mut numbers);
            for number in numbers {
                let earlier = if random.bool() { journals(store) } else { Vec::new() };
                outcomes.run(store, outcomes.shard(number, count), &earlier, limit);
            }
        }
        assert_eq!(decision(&summary(store, random)), decision(&whole), "case {case}");
        let resumed = outcomes.run(store, all, &journals(store), usize::MAX);
        assert_eq!(decision(&resumed), decision(&whole), "case {case}");
    }
    assert!([0, 1, 2, 3, 4, 255].iter().all(|code| codes.contains(&(true, *code))), "{codes:?}");
}

#[test]
fn further_run_never_hides_an_accusation() {
    let random = &mut seeded();
    let mut accused_cases = 0;
    for case in 0..CASES {
        let store = tempfile::tempdir().expect("a directory");
        let mut worst = None;
        for _ in 0..3 {
            let outcomes = Outcomes::draw(random, case % 2 == 0);
            let own = outcomes.run(store.path(), outcomes.shard(1, 1), &[], usize::MAX);
            worst = worst.max(own.findings.results().filter(|result| result.is_accusation()).max());
            let verdict =
                summary(store.path(), random).decide(random.bool(), &[]).verdict_of_summary();
            assert!(worst.is_none_or(|worst| RunResult::of(verdict) == worst), "case {case}");
        }
        accused_cases += usize::from(worst.is_some());
    }
    assert!(accused_cases > CASES / 10);
}
