//! Nodes that are killed or stopped under load, and leaderships that are handed over.

use std::thread;
use std::time::Duration;

use quorate_client::client::{Client, Completion, Done, Failure, Outcome, Request};
use quorate_client::wire::NodeId;
use quorate_lab::proxy::LinkFaults;
use serde_json::json;

use crate::harness::shared::{Text, random};
use crate::harness::{Cluster, TIMEOUT, eventually, repeat_during, size};
use crate::load::Load;

/// A single node has no other one that still has what it lost. Snapshots are frequent, so that some are
/// unfinished.
#[test]
#[ignore = "slow"]
fn killed_clusters_keep_all_acknowledged_writes() {
    let mut random = random();
    let shapes = [(3, 1, "always"), (1, 2, "always"), (3, 2, "os"), (1, 1, "os")];
    let larger =
        [(4, 5, "always"), (2, 1, "always"), (5, 8, "always"), (7, 3, "os"), (3, 64, "always")];
    for (nodes, groups, sync) in shapes.into_iter().chain(larger).take(size(4, 9)) {
        let limits = json!({"snapshot_every": 40, "keep": 10});
        let cluster = Cluster::prepare(nodes, groups, limits, &["--sync", sync]);
        cluster.start_all();
        let load = Load::start(&cluster);
        for _ in 0..size(3, 50) {
            load.wait_for(random.usize(100..400));
            cluster.kill_all();
            cluster.launch(&cluster.nodes.ids());
        }
        load.wait_for(200);
        load.finish();
    }
}

/// Nodes with new and old data directories, killed at any moment between the first instruction and
/// the first reply.
#[test]
#[ignore = "slow"]
fn nodes_killed_while_starting_can_start_again() {
    let mut random = random();
    for _ in 0..size(1, 10) {
        let cluster = Cluster::prepare(3, 2, json!({}), &[]);
        let ids = cluster.nodes.ids();
        let mut kill_starting = || {
            for _ in 0..20 {
                ids.iter().for_each(|id| cluster.start_as(*id, cluster.command(*id)));
                thread::sleep(Duration::from_micros(random.u64(..20_000)));
                cluster.kill_all();
            }
        };
        kill_starting();
        cluster.launch(&ids);
        let (keys, mut client) = ((0..20_u64).map(u64::to_le_bytes), cluster.client());
        keys.clone().for_each(|key| assert_eq!(client.put(&key, &key), Outcome::Ok(())));
        cluster.kill_all();
        kill_starting();
        cluster.launch(&ids);
        keys.for_each(|key| assert_eq!(client.get(&key), Outcome::Ok(key.as_slice().into())));
    }
}

/// Whether a node leads the first group.
fn leads(cluster: &Cluster, id: NodeId) -> bool {
    cluster.status(id)["groups"][0]["phase"] == "leader"
}

/// At first, the heartbeats of the others still report that they reach no quorum.
#[test]
#[ignore = "slow"]
fn leader_that_stops_right_after_its_election_hands_over() {
    for _ in 0..3 {
        let cluster = Cluster::prepare(3, 1, json!({}), &[]);
        let mut others = cluster.nodes.ids();
        cluster.launch(&others);
        let is_elected = |id: &NodeId| cluster.log(*id).contains("elected");
        let first = others.remove(eventually("an election", || others.iter().position(is_elected)));
        assert!(cluster.stop(first).success());
        assert!(others.iter().any(|id| leads(&cluster, *id)), "{first} has a successor");
    }
}

#[test]
#[ignore = "slow"]
fn rolling_restart_is_clean_and_fails_no_operation() {
    let cluster = Cluster::start(3, 1);
    let load = Load::start(&cluster);
    for id in cluster.nodes.ids().repeat(size(1, 20)) {
        load.wait_for(100);
        assert!(cluster.stop(id).success());
        let others = cluster.nodes.ids().into_iter().filter(|other| *other != id);
        let leaders = others.filter(|other| leads(&cluster, *other));
        assert_eq!(leaders.count(), 1, "{id} has a successor");
        cluster.rejoin(id);
    }
    load.finish();
    for id in cluster.nodes.ids() {
        assert!(!cluster.log(id).contains("cut off"), "a clean stop leaves no torn log");
    }
}

#[test]
#[ignore = "slow"]
fn leader_is_moved_and_drained() {
    let cluster = Cluster::start(3, 1);
    let kv = |words: &[&str]| cluster.kv(words);
    for node in ["n2", "n3", "n1"] {
        let leads = format!("{node} leads 1 of 1 group\n");
        let moved = kv(&["leader", "move", node]).expect(0, &[]);
        assert_eq!((moved.out, moved.err), (leads, String::new()));
    }
    let text = kv(&["--json", "leader", "drain", "1"]).expect(0, &[]).out;
    assert_eq!(text, "{\"leads\":0,\"node\":1,\"outcome\":\"ok\"}\n");
    assert!(!leads(&cluster, NodeId(1)));
    let error = kv(&["leader", "move", "2", "--group", "7"]).expect(1, &[]).err;
    assert_eq!(error, "kv: refused: n2 is not a member of group 7; see kv route\n");
    kv(&["leader", "drain", "9"]).expect(254, &[]).err.has(&["no node has the id 9"]);
}

/// A follower that missed entries must fetch them before another quorum contains it. With large
/// values, that takes many datagrams, of which some are lost.
#[test]
#[ignore = "slow"]
fn large_values_are_written_after_a_kill_despite_loss() {
    let mut random = random();
    let cluster = Cluster::start(3, 1);
    let loss = LinkFaults { loss: 10, ..LinkFaults::NONE };
    cluster.links().0.into_iter().for_each(|link| cluster.proxy.set(link, loss));
    let load = Load::with_large_values(&cluster, 1);
    load.wait_for(size(100, 5_000));
    for _ in 0..size(3, 30) {
        let id = *random.choice(&cluster.nodes.ids()).expect("there are nodes");
        cluster.nodes.kill(id);
        // More than the operations that may have been completed before the kill.
        load.wait_for(20);
        cluster.launch(&[id]);
        load.wait_for(size(50, 1_000));
    }
    load.finish();
}

/// Two hundred counters are incremented at the same time, each by one compare-and-swap after another.
#[test]
#[ignore = "slow"]
fn increments_in_a_pipeline_take_effect_once_although_the_leader_is_killed() {
    const INCREMENTS: u64 = 6_000;
    let cluster = Cluster::start(3, 1);
    let (mut pipeline, mut values) = (cluster.pipeline(TIMEOUT), [0_u64; 200]);
    let text = |number: u64| number.to_string().into_bytes();
    let (mut done, mut submitted) = (0, 0);
    while done < INCREMENTS {
        let tag = if submitted < values.len() as u64 {
            submitted
        } else {
            let Some(Completion { tag, outcome, .. }) = pipeline.poll(TIMEOUT) else { continue };
            let value = &mut values[tag as usize];
            *value += 1;
            // No other client writes the key, so an unexpected value means that an increment was lost
            // or executed twice. Only a minority is down, so there are no unknown outcomes.
            assert_eq!(outcome, Outcome::Ok(Done::Swapped(text(*value).into())), "counter {tag}");
            done += 1;
            if done == INCREMENTS / 3 {
                cluster.nodes.kill(cluster.leader());
            }
            tag
        };
        if submitted < INCREMENTS {
            let value = values[tag as usize];
            let (key, old, new) = (text(tag), (value > 0).then(|| text(value)), text(value + 1));
            pipeline.submit(tag, Request::Cas { key: &key, old: old.as_deref(), new: &new });
            submitted += 1;
        }
    }
    let mut client = cluster.client();
    for (counter, value) in (0..).zip(values) {
        let found = client.get(&text(counter));
        assert_eq!(found, Outcome::Ok(text(value).into()), "counter {counter}");
    }
}

/// Five basic tests of a store. `own`: the prefix of the keys.
fn pass_five_tests(client: &mut Client, own: &str) {
    let key = |name: &str| format!("{own}-{name}").into_bytes();
    let pairs = (0..10).map(|number| (key(&number.to_string()), key("value")));
    pairs.clone().for_each(|(key, value)| assert_eq!(client.put(&key, &value), Outcome::Ok(())));
    pairs.for_each(|(key, value)| assert_eq!(client.get(&key), Outcome::Ok(value.into())));

    assert_eq!(client.get(b"initial"), Outcome::Ok(b"value".as_slice().into()));

    let missing = key("missing");
    assert_eq!(client.cas(&missing, Some(b"old"), b"new"), Outcome::Fail(Failure::Missing));
    assert_eq!(client.get(&missing), Outcome::Fail(Failure::Missing));

    let (key, value) = (key("swapped"), |value: &[u8]| Outcome::Ok(value.into()));
    assert_eq!(client.put(&key, b"old"), Outcome::Ok(()));
    let mismatch = Failure::Mismatch(b"old".as_slice().into());
    assert_eq!(client.cas(&key, Some(b"wrong"), b"new"), Outcome::Fail(mismatch));
    assert_eq!(client.get(&key), value(b"old"));

    assert_eq!(client.cas(&key, Some(b"old"), b"new"), value(b"new"));
    assert_eq!(client.get(&key), value(b"new"));
}

#[test]
#[ignore = "slow"]
fn five_tests_pass_while_followers_and_leaders_are_killed() {
    let cluster = Cluster::start(3, 1);
    assert_eq!(cluster.client().put(b"initial", b"value"), Outcome::Ok(()));
    let testers = (0..4).map(|number| {
        let mut client = cluster.client();
        let mut rounds = 0..;
        move || pass_five_tests(&mut client, &format!("{number}-{}", rounds.next().unwrap()))
    });
    repeat_during(testers, || {
        for round in 0..size(4, 100) {
            let id = cluster.victim(round % 2 == 0);
            cluster.nodes.kill(id);
            pass_five_tests(&mut cluster.client(), &format!("without {id} {round}"));
            cluster.rejoin(id);
        }
    });
}

#[test]
#[ignore = "slow"]
fn largest_values_are_stored() {
    const SIZE_BYTES_MAX: usize = (64 << 10) - 1;
    let cluster = Cluster::start(3, 1);
    let mut client = cluster.client();
    let large = |letter: u8| vec![letter; SIZE_BYTES_MAX];
    assert_eq!(client.put(b"k", &large(b'a')), Outcome::Ok(()));
    let swapped = client.cas(b"k", Some(&large(b'a')), &large(b'b'));
    assert!(swapped == Outcome::Ok(large(b'b').into()));
    assert!(client.get(b"k") == Outcome::Ok(large(b'b').into()));
    let too_large = Outcome::Fail(Failure::TooLarge { size_bytes_max: SIZE_BYTES_MAX });
    assert_eq!(client.put(b"k", &vec![0; SIZE_BYTES_MAX + 1]), too_large);
    assert_eq!(client.delete(b"k"), Outcome::Ok(()));
    assert_eq!(client.cas(b"k", None, b"first"), Outcome::Ok(b"first".as_slice().into()));
}
