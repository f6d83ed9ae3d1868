//! A replica stays legal whatever messages it receives.
//!
//! Three replicas in memory take actions that are drawn from a seed: ordinary ones (a delivery, a
//! tick, a sync, a crash, a request) and *lies*, which are forged messages. A lie has any content
//! at all, or it fits a real message but has false content. Lies may break the agreement *between*
//! replicas, because the protocol trusts its members. So the test asserts only what a replica can
//! guarantee alone, at every step:
//! - it does not panic, and breaks none of its own invariants;
//! - it writes only records from which it can restart, and claims only what is on its disk;
//! - it allocates, stores and sends only as much as its configuration and its inputs explain;
//! - the messages that one message causes come to an end without a timer.
//!
//! ```text
//! any_message/search.rs     draws runs, and shortens one that fails
//!             replica.rs    a replica and its disk, with the assertions
//!             cluster.rs    three replicas, a network, and the ordinary actions
//!             lies.rs       the ways to lie
//!             forge.rs      the contents of lies
//!             disk.rs       damaged records
//!             random.rs     seeded choices
//!             memory.rs     counts allocations
//! ```
//! `SEED= RUNS= ACTIONS= cargo test -p quorate-core --test any_message -- --include-ignored --nocapture` searches
//! other or longer runs. A run that fails is reduced to the actions that it needs, and its trace is
//! printed.

#[path = "any_message/cluster.rs"]
mod cluster;
#[path = "any_message/disk.rs"]
mod disk;
#[path = "any_message/forge.rs"]
mod forge;
#[path = "any_message/lies.rs"]
mod lies;
#[path = "any_message/memory.rs"]
mod memory;
#[path = "any_message/random.rs"]
mod random;
#[path = "any_message/replica.rs"]
mod replica;
#[path = "any_message/search.rs"]
mod search;

use cluster::Cluster;
use quorate_core::protocol::Contradiction;
use random::{Random, setting};
use search::search;
use std::collections::BTreeSet;
use std::panic::{self, AssertUnwindSafe};

#[test]
#[ignore = "slow"]
fn any_message_in_any_state_leaves_a_legal_replica() {
    let sometimes = [
        "recover",
        "follower",
        "prepare",
        "leader",
        "entries were decided",
        "a snapshot was taken",
        "a snapshot came from a peer",
        "a snapshot was installed",
        "the log was trimmed",
        "a log was replaced",
        "prepare to a leader",
        "promise to a leader",
        "hello to a leader",
        "nack to a leader",
        "accept-sync to a follower",
        "accept to a follower",
        "accepted to a leader",
        "decide to a follower",
        "pull to a leader",
        "pulled to a follower",
        "pulled to a leader in prepare",
        "snapshot-pull to a leader",
        "snapshot-piece to a follower",
        "snapshot-piece to a leader in prepare",
        "confirmed to a leader",
        "heartbeat-reply to a follower",
        "entries overtook others",
        "pieces of a snapshot overtook others",
    ];
    search(Cluster::act, &sometimes);
}

#[test]
#[ignore = "slow"]
fn without_timers_what_a_lie_sets_off_dies_away() {
    let act = |cluster: &mut Cluster, random: &mut Random| match random.below(8) {
        // On a copy, so that the lies of one try do not change the state before the next.
        0 => {
            let mut lied_to = cluster.clone();
            lied_to.die_away(random);
            cluster.met = lied_to.met;
        }
        _ => cluster.act_honestly(random),
    };
    let sometimes = ["prepare", "leader", "a snapshot was installed", "a cause had four effects"];
    search(act, &sometimes);
}

#[test]
#[ignore = "slow"]
fn a_disk_that_contradicts_itself_is_refused_by_name() {
    let mut random = Random::seeded();
    let (mut refused, mut started) = (BTreeSet::new(), 0);
    for _ in 0..setting("RUNS", search::RUNS) {
        let mut cluster = Cluster::new(false);
        (0..60 + random.below(200)).for_each(|_| cluster.act(&mut Random::of(random.next())));
        for _ in 0..20 {
            let at = random.below(3) as usize;
            let mut records = cluster.nodes[at].history.clone();
            (0..1 + random.below(3)).for_each(|_| disk::damage(&mut records, &mut random));
            // Either the disk is refused, or the replica is legal and stays so.
            let live = || -> Result<(), Contradiction> {
                let (mut cluster, mut random) = (cluster.clone(), Random::of(random.next()));
                cluster.nodes[at].start_from(&records, &mut random)?;
                cluster.settle(at);
                (0..40).for_each(|_| cluster.act_honestly(&mut random));
                Ok(())
            };
            match panic::catch_unwind(AssertUnwindSafe(live)) {
                Ok(Ok(())) => started += 1,
                Ok(Err(contradiction)) => {
                    assert!(!contradiction.to_string().is_empty());
                    let name = format!("{contradiction:?}");
                    refused.extend(name.split('(').next().map(str::to_owned));
                }
                Err(panic) => {
                    records.iter().for_each(|record| println!("{record}"));
                    panic::resume_unwind(panic)
                }
            }
        }
    }
    println!("{started} damaged disks are still legal; refused: {refused:?}");
    assert!(started > 0 && refused.len() == 12, "each contradiction was met");
}
