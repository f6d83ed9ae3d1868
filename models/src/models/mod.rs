//! The models, and their table: what each one proves, its bounds and its number of states. Each model turns the
//! bounds from the command line into a list of [`Search`]es. `store` and `course` have their own types of
//! states; the others are bounds and goals for the model in `append.rs`. A model does not know whether it is
//! searched, walked or explored.

pub(crate) mod append;
pub(crate) mod course;
mod election;
pub(crate) mod overrides;
mod recovery;
mod replication;
mod roster;
mod snapshot;
pub(crate) mod store;

use crate::search::Search;
use overrides::Overrides;

/// A model and its searches.
pub(crate) struct Entry {
    pub name: &'static str,
    /// The statement that the model proves, in one line.
    pub proves: &'static str,
    /// The searches, smallest first.
    searches: fn(&Overrides) -> Vec<Search>,
    /// Options that the model does not support, each with the reason.
    pub unsupported: &'static [(&'static str, &'static str)],
}

const HEARTBEATS: &str = "its nodes exchange only heartbeats";
const SCRIPTS: &str = "its clients follow fixed scripts";
const ROSTERS: &str = "its rosters name the nodes";
const PROCESSES: &str = "it always has three processes, and elects them without heartbeats";

/// All models, in the order in which to read them.
pub(crate) const MODELS: [Entry; 7] = [
    Entry {
        name: "election",
        proves: "on full, chained and hub topologies, only nodes that reach a quorum are elected",
        searches: election::searches,
        unsupported: &[("--elections", HEARTBEATS), ("--entries", HEARTBEATS)],
    },
    Entry {
        name: "replication",
        proves: "decided entries survive competing leaders on a lossy, duplicating, reordering network",
        searches: replication::searches,
        unsupported: &[],
    },
    Entry {
        name: "recovery",
        proves: "nodes that crash between a write and its sync, and restart, break no promise",
        searches: recovery::searches,
        unsupported: &[],
    },
    Entry {
        name: "store",
        proves: "the store is linearizable, even if clients retry or read from a deposed leader",
        searches: store::searches,
        unsupported: &[("--entries", SCRIPTS)],
    },
    Entry {
        name: "snapshot",
        proves: "followers that need trimmed entries reach the same state from snapshots",
        searches: snapshot::searches,
        unsupported: &[],
    },
    Entry {
        name: "roster",
        proves: "decided entries survive changes of members, even if leaders of both rosters compete",
        searches: roster::searches,
        unsupported: &[("--nodes", ROSTERS)],
    },
    Entry {
        name: "course",
        proves: "three bugs each make textbook Sequence Paxos lose a decided command; without them, it loses none",
        searches: course::searches,
        unsupported: &[("--nodes", PROCESSES), ("--heartbeats", PROCESSES)],
    },
];

/// The numbers of states when the tests last recorded them. They show progress, and which searches are the
/// smallest. A search with another number still holds.
const COUNTS: &str = include_str!("../../tests/models/counts.tsv");

/// Returns the model with this name, or all, if they support the overrides. The error is one line.
pub(crate) fn entries(name: &str, overrides: &Overrides) -> Result<Vec<&'static Entry>, String> {
    let name = if name == "paxos" { "replication" } else { name };
    let entries: Vec<&Entry> =
        MODELS.iter().filter(|entry| name == "all" || name == entry.name).collect();
    if entries.is_empty() {
        let names: Vec<&str> = MODELS.iter().map(|entry| entry.name).collect();
        return Err(format!(
            "unknown model `{}`; choose one of paxos, {}; `check` also takes all or walks",
            name.escape_debug(),
            names.join(", ")
        ));
    }
    for entry in &entries {
        overrides.check_support(entry.name, entry.unsupported)?;
    }
    Ok(entries)
}

impl Entry {
    /// Returns the searches with `overrides`, without duplicates. Leaves out those that need other nodes.
    pub(crate) fn searches(&self, overrides: &Overrides) -> Vec<Search> {
        let mut searches: Vec<Search> = Vec::new();
        for search in (self.searches)(overrides) {
            if search.needs_own_nodes && overrides.nodes.is_some() {
                eprintln!(
                    "skipped, because its setup needs its own number of nodes: {}",
                    search.bounds
                );
            } else if searches.iter().all(|other| other.bounds != search.bounds) {
                searches.push(Search { states: self.recorded_states(&search.bounds), ..search });
            }
        }
        searches
    }

    fn recorded_states(&self, bounds: &str) -> Option<usize> {
        let label = format!("\t{}\t{bounds}", self.name);
        COUNTS.lines().find_map(|line| line.strip_suffix(&label)?.parse().ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::model::Selection;

    #[test]
    fn each_search_without_a_fault_has_a_recorded_count() {
        for search in MODELS.iter().flat_map(|entry| entry.searches(&Overrides::default())) {
            assert_eq!(
                search.states.is_some(),
                search.expected_violation.is_none(),
                "{}",
                search.bounds
            );
        }
    }

    #[test]
    fn search_labels_are_unique() {
        for Entry { name, searches, .. } in &MODELS {
            let labels: Vec<String> =
                searches(&Overrides::default()).into_iter().map(|search| search.bounds).collect();
            for (at, label) in labels.iter().enumerate() {
                assert!(!labels[..at].contains(label), "{name}: {label}");
            }
        }
    }

    #[test]
    fn examples_of_all_searches_are_paths_without_a_violation() {
        let mut count = 0;
        for search in MODELS.iter().flat_map(|entry| entry.searches(&Overrides::default())) {
            let examples = search.model.examples();
            for address in examples.round.iter().chain(&examples.change_of_leader) {
                let nodes = serde_json::json!(search.model.nodes_at(address).expect("a path"));
                assert_eq!(nodes["violated"], serde_json::json!([]), "{}", search.bounds);
                count += 1;
            }
        }
        assert!(count > 2 * MODELS.len(), "only {count} examples");
    }

    /// Tests each reduction alone, on the searches of a model that have at most `states_max` states.
    fn compare_searches(entry: &Entry, states_max: usize) -> Vec<(usize, usize)> {
        let mut searches = entry.searches(&Overrides::default());
        searches.retain(|search| search.states.is_some_and(|states| states <= states_max));
        let compare = |search: &Search| {
            search.model.compare(Selection { forgets_arrived: false, ..Selection::ALL });
            search.model.compare(Selection { caches_steps: false, ..Selection::ALL })
        };
        searches.iter().map(compare).collect()
    }

    #[test]
    fn reductions_keep_the_behaviour_of_tiny_searches() {
        let counts = Vec::from_iter(MODELS.iter().flat_map(|entry| compare_searches(entry, 150)));
        assert!(counts.iter().any(|(full, reduced)| reduced < full), "{counts:?}");
    }

    #[test]
    #[ignore = "slow"]
    fn reductions_keep_the_behaviour_of_each_model() {
        for entry in &MODELS {
            let smallest = entry
                .searches(&Overrides::default())
                .iter()
                .filter_map(|search| search.states)
                .min();
            assert!(
                !compare_searches(entry, smallest.expect("it is counted").max(2_000)).is_empty()
            );
        }
    }
}
