//! The lessons: scenarios whose comments explain Paxos. The tests run them like all other
//! scenarios.
//!
//! A lesson runs the present protocol code, and stops at a step that breaks an invariant. *An old
//! entry on a majority* does so if a new leader always prefers its own log.

/// The texts, in the order in which to play them.
pub(crate) const LESSONS: [&str; 9] = [
    include_str!("../../../scenarios/lessons/normal_round.txt"),
    include_str!("../../../scenarios/lessons/election.txt"),
    include_str!("../../../scenarios/lessons/split_1_2.txt"),
    include_str!("../../../scenarios/lessons/split_2_2.txt"),
    include_str!("../../../scenarios/lessons/replaced_leaders_read.txt"),
    include_str!("../../../scenarios/lessons/duelling_leaders.txt"),
    include_str!("../../../scenarios/lessons/old_entry_on_a_majority.txt"),
    include_str!("../../../scenarios/lessons/change_of_members.txt"),
    include_str!("../../../scenarios/lessons/partial_partition.txt"),
];
