//! The table of models: what each one proves, its bounds and its number of states.

use crate::overrides::Overrides;
use crate::search::Search;
use crate::{clients, course, election, recovery, replication, roster, snapshot};

/// A model and its searches.
pub struct Entry {
    pub name: &'static str,
    /// The statement that the model proves, in one line.
    pub proves: &'static str,
    /// The searches, smallest first.
    pub searches: fn(&Overrides) -> Vec<Search>,
    /// Options that the model does not support, each with the reason.
    pub unsupported: &'static [(&'static str, &'static str)],
}

const HEARTBEATS: &str = "its nodes exchange only heartbeats";
const SCRIPTS: &str = "its clients follow fixed scripts";
const ROSTERS: &str = "its rosters name the nodes";
const PROCESSES: &str = "it always has three processes, and elects them without heartbeats";

/// All models, in the order in which to read them.
pub const MODELS: [Entry; 7] = [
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
        searches: clients::searches,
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::Size;

    #[test]
    fn gate_runs_every_search_of_less_than_a_million_states() {
        for search in MODELS.iter().flat_map(|entry| (entry.searches)(&Overrides::default())) {
            let is_small = search.pinned.is_none_or(|states| states < 1_000_000);
            assert_eq!(search.size == Size::Small, is_small, "{}", search.bounds);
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
}
