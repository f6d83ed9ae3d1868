//! Holds the plans of many command lines and seeds against their hashes in `tests/plans/pinned.tsv`.
//! After an intended change, `REWRITE=1` writes that file again.

use std::ffi::OsString;

use serde_json::json;

use super::SearchPlan;
use crate::command_line::{Command, MaelstromLine, parse};
use crate::doctor::Probe;
use crate::storage::Settings;

const FILE: &str = "tests/plans/pinned.tsv";
const SEEDS: [u64; 4] = [1, 2, 3, 4_242];

/// `None` if the command line is refused.
fn plan_of(machine: &str, line: &str, seed: u64) -> Option<Settings> {
    let line = format!("checker {line} --seed {seed}");
    let campaign = match parse(line.split(' ').map(OsString::from)).ok()? {
        (Command::Run(line), given) => line.campaign(&given).ok()?,
        (Command::Search(line), given) => line.campaign(&given).ok()?,
        (Command::Maelstrom(MaelstromLine::Test(line)), given) => line.campaign(&given).ok()?,
        _ => return None,
    };
    let has = |has: bool| if has { Ok(()) } else { Err(String::new()) };
    let probe = Probe { hosts: has(machine != "no-sandbox"), disks: has(machine == "full") };
    let mut settings = campaign.settings;
    if let Some(search) = campaign.search {
        settings.select_faults_of_search(|| Ok(())).ok()?;
        let mut plan = SearchPlan {
            base: settings,
            fixed: search.fixed,
            omitted: search.omitted,
            failover_ms: Some(300),
            has_five_nodes: false,
        };
        plan.has_five_nodes = plan.wants_five_nodes();
        settings = plan.seed(seed);
    } else {
        settings.fit_machine(|| probe.clone());
    }
    settings.complete(&settings.ids(), || probe.disks).ok()?;
    settings.complete_schedule();
    settings.budgets = Some(settings.default_budgets(3 << 30));
    settings.complete_budgets();
    Some(settings)
}

/// A hash of the stored plan, without what depends on the release or on this machine.
fn hash_of(plan: &Settings) -> String {
    let mut stored = plan.json();
    stored["version"].take();
    stored["system"] = json!(plan.system.as_ref().map(|system| (&system.name, &system.set)));
    stored["running"] = json!(plan.running.as_ref().map(|cluster| &cluster.nodes));
    if let Some(environment) = stored.pointer_mut("/deterministic/environment") {
        environment.take();
    }
    stored.sort_all_objects();
    blake3::hash(stored.to_string().as_bytes()).to_hex()[..8].to_string()
}

#[test]
#[ignore = "slow"]
fn plans_are_the_pinned_ones() {
    let pinned = std::fs::read_to_string(FILE).expect("it is there");
    let mut rows = Vec::new();
    for row in pinned.lines() {
        let [machine, line, _] = Vec::from_iter(row.split('\t'))[..] else { panic!("{row}") };
        let hashes = SEEDS.map(|seed| {
            plan_of(machine, line, seed).map_or(String::from("refused"), |plan| hash_of(&plan))
        });
        rows.push(format!("{machine}\t{line}\t{}\n", hashes.join(" ")));
    }
    if std::env::var_os("REWRITE").is_some() {
        return std::fs::write(FILE, rows.concat()).expect("ours");
    }
    rows.retain(|row| !pinned.contains(row));
    assert!(rows.is_empty(), "these plans have changed:\n{}", rows.concat());
}
