//! Five nodes with eight groups: every node knows the right leaders, which are spread over all nodes.

use std::collections::BTreeMap;

use quorate_client::client::{Outcome, Table};
use quorate_client::wire::{GroupId, NodeId, RequestBody};

use crate::caller::Caller;
use crate::harness::{Cluster, eventually};

/// Waits until the leaders are spread as evenly as eight groups can be over five nodes. Returns the leader
/// of each group.
fn spread(cluster: &Cluster) -> Vec<NodeId> {
    eventually("leaders are spread 2-2-2-1-1", || {
        let leaders: Vec<NodeId> =
            (0..8).map(|group| cluster.nodes.leader(group)).collect::<Option<_>>()?;
        let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
        leaders.iter().for_each(|leader| *counts.entry(*leader).or_default() += 1);
        let mut counts: Vec<usize> = counts.into_values().collect();
        counts.sort();
        (counts == [1, 1, 2, 2, 2]).then_some(leaders)
    })
}

/// A key of each group.
fn keys(cluster: &Cluster) -> Vec<Vec<u8>> {
    let table = Table::new(&cluster.config);
    let key_of = |group| {
        let mut keys = (0..).map(|number: u32| format!("key-{number}").into_bytes());
        keys.find(|key| table.group_of(key) == group).expect("each group has keys")
    };
    table.groups().map(key_of).collect()
}

#[test]
#[ignore = "slow"]
fn every_node_names_the_group_and_the_leader_of_every_key() {
    let cluster = Cluster::start(5, 8);
    spread(&cluster);
    for id in cluster.nodes.ids() {
        let mut caller = Caller::new(&cluster, id).verified();
        for (key, group) in keys(&cluster).iter().zip((0..).map(GroupId)) {
            eventually(&format!("{id} knows the leader of group {}", group.0), || {
                let leader = cluster.nodes.leader(group.0.into())?;
                let route = caller.redirect(GroupId(0), RequestBody::Route(key));
                (route == (group, Some(leader))).then_some(())
            });
            let wrong = GroupId((group.0 + 1) % 8);
            assert_eq!(caller.redirect(wrong, RequestBody::Read(key)), (group, None));
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_group_serves_while_any_single_node_is_down() {
    let cluster = Cluster::start(5, 8);
    let (mut client, keys) = (cluster.client(), keys(&cluster));
    let mut written: Vec<u8> = b"before".to_vec();
    keys.iter().for_each(|key| assert_eq!(client.put(key, &written), Outcome::Ok(())));
    for id in cluster.nodes.ids() {
        // All members of every group are running again.
        spread(&cluster);
        cluster.nodes.kill(id);
        let next = format!("without {id}").into_bytes();
        for key in &keys {
            assert_eq!(client.get(key), Outcome::Ok(written[..].into()), "{id} is down");
            assert_eq!(client.put(key, &next), Outcome::Ok(()), "{id} is down");
        }
        written = next;
        cluster.launch(&[id]);
    }
}

#[test]
#[ignore = "slow"]
fn two_of_three_members_suffice_to_restart_a_group_of_a_larger_cluster() {
    let cluster = Cluster::start(5, 8);
    let [one, two, _] = Table::new(&cluster.config).preference(GroupId(0))[..] else {
        panic!("three members")
    };
    let key = &keys(&cluster)[0];
    assert_eq!(cluster.client().put(key, b"before"), Outcome::Ok(()));
    cluster.kill_all();
    cluster.launch(&[one, two]);
    assert_eq!(cluster.client().get(key), Outcome::Ok(b"before".as_slice().into()));
    // The groups that lack a majority come back with it.
    cluster.start_all();
    spread(&cluster);
}
