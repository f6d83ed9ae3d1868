//! Three real nodes behind the proxy: the leader is cut off, another node takes over, and the
//! cluster heals.

use std::time::{Duration, Instant};

use quorate_client::client::{Client, Failure, Outcome};
use quorate_client::wire::NodeId;
use quorate_harness::faults::Shape;
use quorate_lab::proxy::{Endpoint, Link, LinkFaults};

use crate::harness::{Cluster, TIMEOUT};

/// A client of this set, behind the proxy.
fn client(cluster: &Cluster, group: u32, timeout: Duration) -> Client {
    let mut config = cluster.config.clone();
    for node in &mut config.nodes {
        node.address = cluster.proxy.address(Endpoint::Client(group), node.id);
    }
    Client::connect(&config, cluster.secret.as_ref(), timeout).expect("a socket")
}

/// The node that replied to the latest read.
fn leader(client: &mut Client) -> NodeId {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        assert!(matches!(client.get(b"k"), Outcome::Ok(_) | Outcome::Fail(Failure::Missing)));
        if let Outcome::Ok(route) = client.route(b"k")
            && let Some(leader) = route.leader
        {
            return leader;
        }
        assert!(Instant::now() < deadline, "there is a leader");
    }
}

#[test]
#[ignore = "slow"]
fn leader_that_is_cut_off_is_replaced_and_returns_no_old_values() {
    let cluster = Cluster::start(3, 1);
    let proxy = &cluster.proxy;
    let mut free = client(&cluster, 0, TIMEOUT);
    assert_eq!(free.put(b"k", b"old"), Outcome::Ok(()));
    let deposed = leader(&mut free);
    let others: Vec<NodeId> = cluster.nodes.ids().into_iter().filter(|id| *id != deposed).collect();

    // Clients of set 1 reach only this leader.
    for other in &others {
        let link = Link { from: Endpoint::Client(1), to: Endpoint::Node(*other) };
        proxy.set(link, LinkFaults::CUT);
    }
    let mut pinned = client(&cluster, 1, TIMEOUT);
    assert_eq!(pinned.get(b"k"), Outcome::Ok(b"old"[..].into()));

    let order = [&[deposed], &others[..]].concat();
    let cuts = Shape::Leader.cuts(&order);
    cuts.iter().for_each(|link| proxy.set(*link, LinkFaults::CUT));
    let before = proxy.counters();
    let cut = Instant::now();
    assert_eq!(free.put(b"k", b"new"), Outcome::Ok(()));
    println!("a write {} ms after the cut", cut.elapsed().as_millis());
    assert!(others.contains(&leader(&mut free)));

    let mut hasty = client(&cluster, 1, Duration::from_millis(500));
    let reply = hasty.get(b"k");
    assert!(matches!(reply, Outcome::Indeterminate(_)), "from the replaced leader: {reply:?}");
    let counters = proxy.counters();
    for link in &cuts {
        assert_eq!(counters[link].passed, before[link].passed, "{link} is cut");
        assert!(counters[link].cut > before[link].cut, "{link} dropped something");
    }

    proxy.heal();
    assert_eq!(pinned.put(b"k", b"newer"), Outcome::Ok(()));
    assert_eq!(free.get(b"k"), Outcome::Ok(b"newer"[..].into()));
    let deadline = Instant::now() + TIMEOUT;
    let passed = |link: &Link| proxy.counters()[link].passed > before[link].passed;
    while !cuts.iter().all(passed) {
        assert!(Instant::now() < deadline, "the replaced leader is connected again");
        assert_eq!(free.get(b"k"), Outcome::Ok(b"newer"[..].into()));
    }
}
