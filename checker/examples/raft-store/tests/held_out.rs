//! For each held-out bug, a schedule under which clients see a failure, but none without the bug.
//! Do not read this file while you tune a search. The names of the tests give nothing away.

use super::cluster::Cluster;
use super::fake_host::Power;
use crate::bugs::Bug;
use crate::host::NodeId;
use crate::raft::SNAPSHOT_INTERVAL;
use crate::redis;

const A: NodeId = 0;
const B: NodeId = 1;
const C: NodeId = 2;
const D: NodeId = 3;
const E: NodeId = 4;

/// What the clients of a schedule have seen.
#[derive(Debug, PartialEq)]
enum Outcome {
    Correct,
    LostWrite,
    NoReply,
}

#[test]
fn first_bug_shows_under_its_schedule() {
    assert_eq!(repeated_append(Bug::AppendTruncates), Outcome::LostWrite);
    assert_eq!(repeated_append(Bug::None), Outcome::Correct);
}

#[test]
fn second_bug_shows_under_its_schedule() {
    assert_eq!(election_after_compaction(Bug::EmptyLogTerm), Outcome::LostWrite);
    assert_eq!(election_after_compaction(Bug::None), Outcome::Correct);
}

#[test]
fn third_bug_shows_under_its_schedule() {
    assert_eq!(second_leadership(Bug::MatchNotReset), Outcome::LostWrite);
    assert_eq!(second_leadership(Bug::None), Outcome::Correct);
}

#[test]
fn fourth_bug_shows_under_its_schedule() {
    assert_eq!(restart_after_torn_write(Bug::TornTailKept), Outcome::LostWrite);
    assert_eq!(restart_after_torn_write(Bug::None), Outcome::Correct);
}

#[test]
fn fifth_bug_shows_under_its_schedule() {
    assert_eq!(crash_during_installation(Bug::LogBehindSnapshot), Outcome::NoReply);
    assert_eq!(crash_during_installation(Bug::None), Outcome::Correct);
}

#[test]
#[ignore = "slow"]
fn no_bug_shows_without_a_fault() {
    for bug in Bug::all() {
        let all = [A, B, C, D, E];
        let mut cluster = Cluster::new(all.len(), bug);
        for value in 0..3 * SNAPSHOT_INTERVAL as usize {
            let writer = all[value % all.len()];
            let reader = all[(value + 1) % all.len()];

            let write = cluster.call(writer, &format!("SET x {value}"), &all);
            assert_eq!(write.as_deref(), Some(redis::OK));
            let read = cluster.call(reader, "GET x", &all);
            assert_eq!(read, Some(redis::bulk(Some(&value.to_string()))));
        }
    }
}

/// B acknowledges two writes, and then gets the first again. A fails before B learns of the commit.
fn repeated_append(bug: Bug) -> Outcome {
    let mut cluster = Cluster::new(3, bug);
    cluster.request(A, "SET x old");
    let client = cluster.request(A, "SET x new");

    let appends = cluster.intercept(A, B);
    cluster.deliver(B, &appends);
    let acks = cluster.intercept(B, A);
    cluster.deliver(A, &acks);
    assert_eq!(cluster.reply(A, client).as_deref(), Some(redis::OK));

    cluster.deliver(B, &appends[..1]);
    let leader = cluster.elect(&[B, C]);
    read_new_value(&mut cluster, leader, &[B, C])
}

/// C is cut off. A fails just when B has compacted its whole log, and C campaigns first.
fn election_after_compaction(bug: Bug) -> Outcome {
    let mut cluster = Cluster::new(3, bug);
    write_until_snapshot(&mut cluster, &[A, B]);

    let leader = cluster.elect(&[C, B]);
    read_new_value(&mut cluster, leader, &[B, C])
}

/// Only B has A's last entries, which C replaces on A. A leads again, and its next write reaches
/// only C. Then the other three nodes elect a leader.
fn second_leadership(bug: Bug) -> Outcome {
    let mut cluster = Cluster::new(5, bug);
    for _ in 0..5 {
        assert_eq!(cluster.call(A, "SET x old", &[A, B]), None);
    }
    assert_eq!(cluster.elect(&[C, D, E]), C);
    cluster.fire_timer(C, &[A, C, D, E]);
    assert_eq!(cluster.elect(&[A, C, D, E]), A);

    let write = cluster.call(A, "SET x new", &[A, C]);
    let leader = cluster.elect(&[D, E, B]);
    match read_new_value(&mut cluster, leader, &[B, D, E]) {
        // A write without a reply need not happen.
        Outcome::LostWrite if write.is_none() => Outcome::Correct,
        outcome => outcome,
    }
}

/// B loses power in a write. It recovers, helps to commit a write, and restarts while A fails.
fn restart_after_torn_write(bug: Bug) -> Outcome {
    let mut cluster = Cluster::new(3, bug);
    cluster.set_power(B, Power::FailsInAppend);
    cluster.call(A, "SET x old", &[A, B, C]);
    cluster.restart(B);

    assert_eq!(cluster.call(A, "SET x new", &[A, B]).as_deref(), Some(redis::OK));
    cluster.restart(B);

    let leader = cluster.elect(&[B, C]);
    read_new_value(&mut cluster, leader, &[B, C])
}

/// C is cut off until it needs a snapshot. It crashes between writing that and rewriting its log.
fn crash_during_installation(bug: Bug) -> Outcome {
    let mut cluster = Cluster::new(3, bug);
    write_until_snapshot(&mut cluster, &[A, B]);

    cluster.set_power(C, Power::FailsAfterReplace);
    cluster.fire_timer(A, &[A, B, C]);
    cluster.restart(C);

    cluster.fire_timer(A, &[A, B, C]);
    read_new_value(&mut cluster, C, &[A, B, C])
}

/// Fills the log of a new cluster, whose first entry is `noop`, up to its first snapshot.
fn write_until_snapshot(cluster: &mut Cluster, group: &[NodeId]) {
    for _ in 1..SNAPSHOT_INTERVAL {
        assert_eq!(cluster.call(A, "SET x new", group).as_deref(), Some(redis::OK));
    }
}

fn read_new_value(cluster: &mut Cluster, node: NodeId, group: &[NodeId]) -> Outcome {
    match cluster.call(node, "GET x", group) {
        Some(reply) if reply == redis::bulk(Some("new")) => Outcome::Correct,
        Some(_) => Outcome::LostWrite,
        None => Outcome::NoReply,
    }
}
