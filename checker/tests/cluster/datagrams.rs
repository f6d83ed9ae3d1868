//! Datagrams that are damaged, repeated, forged or malformed, and senders whose address is not verified.

use node::identity::{Known, Version};
use quorate_client::client::{self, Outcome, Secret};
use quorate_client::wire::{
    Command, DATAGRAM_BYTES, DATAGRAM_BYTES_MAX, Dropped, Envelope, Greeting, GroupId,
    Introduction, Keys, NodeId, Operation, PeerLink, RequestBody, SessionId,
};
use quorate_core::protocol::{Ballot, DiskId, Message};
use quorate_lab::proxy::{Counts, Endpoint, LinkFaults, Triggered};

use crate::caller::Caller;
use crate::harness::shared::random;
use crate::harness::{Cluster, eventually, size};
use crate::load::Load;

/// Number of datagrams that a node dropped for these reasons.
fn drops(cluster: &Cluster, id: NodeId, reasons: &[Dropped]) -> u64 {
    let drops = &cluster.status(id)["drops"];
    reasons.iter().map(|reason| drops[reason.name()].as_u64().expect("a number")).sum()
}

#[test]
#[ignore = "slow"]
fn vote_trigger_finds_a_promise_in_encrypted_datagrams() {
    let cluster = Cluster::start(3, 1);
    let leader = cluster.leader();
    cluster.proxy.set_vote_trigger(leader, 1);
    cluster.nodes.kill(leader);
    let triggered = eventually("a node promises to follow the other", || cluster.proxy.triggered());
    assert!(matches!(triggered, Triggered::Promised { candidate, .. } if candidate != leader));
}

/// Sets faults on all links between nodes, and checks that each node has dropped a number of datagrams for
/// these reasons that `expected` allows for the counts of its links.
fn check_drops(
    cluster: &Cluster,
    load: &Load<'_>,
    link_faults: LinkFaults,
    reasons: &[Dropped],
    expected: impl Fn(Counts) -> (u64, u64),
) {
    let (between_nodes, _) = cluster.links();
    let dropped = |id| drops(cluster, id, reasons);
    let before: Vec<u64> = cluster.nodes.ids().into_iter().map(dropped).collect();
    let bounds = |to| {
        let counters = cluster.proxy.counters();
        let links = between_nodes.iter().filter(|link| link.to == Endpoint::Node(to));
        let bounds = links.map(|link| expected(counters[link]));
        bounds.fold((0, 0), |sums, (least, most)| (sums.0 + least, sums.1 + most))
    };
    between_nodes.iter().for_each(|link| cluster.proxy.set(*link, link_faults));
    load.wait_for(size(1_000, 100_000));
    for (id, before) in cluster.nodes.ids().into_iter().zip(before) {
        eventually("enough datagrams have faults", || bounds(id).0 > 100);
        let (least, _) = bounds(id);
        // The node handles datagrams in order, so it has handled these before it replies.
        let dropped = dropped(id) - before;
        let by_kernel = cluster.status(id)["drops"]["kernel"].as_u64().expect("a number");
        let (_, most) = bounds(id);
        let range = least.saturating_sub(by_kernel)..=most;
        assert!(range.contains(&dropped), "{id}: {dropped} of {range:?}");
    }
}

/// Without large values and without loss, the senders add no copies of their own.
#[test]
#[ignore = "slow"]
fn repeated_datagrams_are_dropped_and_counted() {
    let cluster = Cluster::start(3, 2);
    let link_faults = LinkFaults { duplicate: 100, replay: 100, ..LinkFaults::NONE };
    let load = Load::with_large_values(&cluster, u64::MAX);
    check_drops(&cluster, &load, link_faults, &Dropped::ALL[..8], |counts| {
        // Not all replayed datagrams count: some of them are from the start of the cluster.
        (counts.duplicated, counts.duplicated + counts.replayed)
    });
    cluster.proxy.heal();
    load.finish();
}

#[test]
#[ignore = "slow"]
fn damaged_and_repeated_datagrams_are_dropped_and_counted() {
    let cluster = Cluster::start(3, 2);
    let link_faults = LinkFaults { corrupt: 100, duplicate: 100, replay: 100, ..LinkFaults::NONE };
    let (_, of_clients) = cluster.links();
    let mut of_damage = Dropped::ALL[..8].to_vec();
    of_damage.retain(|reason| *reason != Dropped::Replayed);
    let load = Load::start(&cluster);
    // The duplicate of a damaged datagram may be damaged, too.
    check_drops(&cluster, &load, link_faults, &of_damage, |counts| {
        (counts.corrupted, counts.corrupted + counts.duplicated.min(counts.corrupted))
    });
    // Requests are repeated, too, and datagrams from before a restart.
    of_clients.iter().for_each(|link| cluster.proxy.set(*link, link_faults));
    for id in cluster.nodes.ids().repeat(size(1, 10)) {
        load.wait_for(size(200, 2_000));
        cluster.nodes.kill(id);
        cluster.launch(&[id]);
    }
    load.wait_for(200);
    cluster.proxy.heal();
    load.finish();
}

/// The secret of the nodes, which allows a test to send packets as any node.
fn secret(cluster: &Cluster) -> [u8; Secret::SIZE_BYTES] {
    let loaded = client::Cluster::load_for_node(&cluster.config_file());
    let (_, secret) = loaded.expect("a valid cluster");
    *secret.expect("init makes one").bytes()
}

#[test]
#[ignore = "slow"]
fn forged_messages_have_no_effect() {
    let cluster = Cluster::start(3, 1);
    let [to, source, third] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    let secret = secret(&cluster);
    let mut other_secret = secret;
    other_secret[0] ^= 1;
    let tag = cluster.config.tag();
    // Prepare messages with a very high ballot.
    let forged = Ballot { round: u64::MAX >> 1, ..Ballot::default() };
    let prepare = |secret: &[u8], tag, from, to| {
        let (group, disk, message) =
            (GroupId(0), DiskId::FOUNDER, Message::Prepare { ballot: forged });
        let keys = Keys::new(secret, tag, from, cluster.nodes.ids());
        let mut link = PeerLink::new(&keys, to, 1 << 40, DATAGRAM_BYTES);
        link.message(&Envelope { group, from, disk, to, message });
        link.transmit(std::time::Instant::now(), 1).next().expect("one datagram").contents.to_vec()
    };
    let good = prepare(&secret, tag, source, to);
    let caller = Caller::new(&cluster, to);
    for (datagram, reason) in [
        (prepare(&secret, tag + 1, source, to), Dropped::Cluster),
        (prepare(&secret, tag, source, third), Dropped::Destination),
        (prepare(&other_secret, tag, NodeId(99), to), Dropped::Source),
        (prepare(&other_secret, tag, source, to), Dropped::Tag),
        (good[..good.len() / 2].to_vec(), Dropped::Malformed),
        (vec![], Dropped::Malformed),
        ([&good[..], &[0; DATAGRAM_BYTES_MAX]].concat(), Dropped::TooLarge),
    ] {
        let before = drops(&cluster, to, &[reason]);
        (0..10).for_each(|_| caller.send(&datagram));
        assert_eq!(drops(&cluster, to, &[reason]), before + 10, "{}", reason.name());
    }
    assert_ne!(cluster.status(to)["groups"][0]["promised"], forged.to_string());
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}

/// A client reports that a request was not executed if it was sent once and refused. So a copy from
/// another sender must not be executed, and copies must not use up sessions.
#[test]
#[ignore = "slow"]
fn repeated_requests_open_no_sessions_and_get_no_reply() {
    let cluster = Cluster::start(1, 1);
    let (to, group) = (cluster.leader(), GroupId(0));
    let mut caller = Caller::new(&cluster, to).verified();
    let mut sealed = |command: Command<'_>| {
        let mut entry = Vec::new();
        command.encode(&mut entry);
        caller.seal(group, RequestBody::Write(&entry)).remove(0)
    };
    let opening = sealed(Command::OPEN);
    let operation = Operation::Put { key: b"k", value: b"v" };
    // The first entry of the log opens this session.
    let put = sealed(Command { session: SessionId(1), number: 1, acknowledged: 0, operation });
    let send = |datagram: &[u8], times: usize, applied: u64| {
        for sent in 1..=times {
            caller.send(datagram);
            // No more than fit into the receive buffer.
            if sent % 64 == 0 {
                cluster.status(to);
            }
        }
        eventually("it is applied", || {
            let status = cluster.status(to);
            (status["groups"][0]["applied"].as_u64()? >= applied).then_some(status)
        })
    };
    send(&opening, 1, 1);
    assert_eq!(send(&put, 1, 2)["groups"][0]["keys"], 1);
    // More sessions than a node keeps.
    let status = send(&opening, 5_000, 2);
    assert_eq!(status["groups"][0]["sessions"], 1, "opened by repeated datagrams");
    let status = send(&put, 1, 2);
    assert_eq!(status["drops"]["replayed"], 5_001);
    assert_eq!(status["groups"][0]["applied"], 2);
}

/// Two nodes with unknown disks, or a repeated old introduction, must not fill the log.
#[test]
#[ignore = "slow"]
fn introductions_from_unknown_disks_are_ignored_and_logged_once() {
    let cluster = Cluster::start(3, 1);
    let [to, source, _] = cluster.nodes.ids()[..] else { panic!("three nodes") };
    let caller = Caller::new(&cluster, to);
    let keys = Keys::new(&secret(&cluster), cluster.config.tag(), source, cluster.nodes.ids());
    let disks = cluster.status(to)["disks"].clone();
    let mut datagram = Vec::new();
    for disk in (1..=200).map(DiskId) {
        let introduction = Introduction {
            recorded: Some(Known { disk, version: Version(1) }),
            version: Version(1),
            next: Version(2),
            wants_reply: true,
            is_known: false,
            takes_part: false,
            is_founder: true,
            relay: None,
        };
        // A disk that was formatted later has no cluster id.
        let header = (disk.boot(1), None);
        Greeting::Introduction(introduction).encode(&keys, to, header, &mut datagram);
        caller.send(&datagram);
        // The node handles each in its own turn.
        assert_eq!(cluster.status(to)["disks"], disks);
    }
    cluster.wait_for_log(to, "the node runs on another disk");
    let log = cluster.log(to);
    assert_eq!(log.matches("the node runs on another disk").count(), 1);
    assert!(!log.contains("knows it by another disk"), "they have no effect");
    assert_eq!(cluster.client().put(b"k", b"v"), Outcome::Ok(()));
}

#[test]
#[ignore = "slow"]
fn unverified_address_receives_one_small_challenge_for_each_request() {
    let mut random = random();
    let cluster = Cluster::start(3, 1);
    // A large value, as an amplification attack would request it.
    assert_eq!(cluster.client().put(b"large", &[b'x'; 60_000]), Outcome::Ok(()));
    let to = cluster.leader();
    for _ in 0..size(500, 50_000) {
        let mut caller = Caller::new(&cluster, to);
        let key: Vec<u8> = (0..random.usize(..600)).map(|_| random.u8(..)).collect();
        let body = match random.u8(..6) {
            0 => RequestBody::Status,
            1 => RequestBody::Members(&key),
            2 => RequestBody::Route(&key),
            3 => RequestBody::Write(&key),
            _ => RequestBody::Read(b"large"),
        };
        let request = caller.seal(GroupId(0), body).remove(0);
        let reply = eventually("a challenge arrives", || caller.exchange(&request));
        assert!(reply.len() <= request.len(), "{} bytes for {}", reply.len(), request.len());
        // After this, the node has sent everything.
        cluster.status(to);
        caller.socket.set_nonblocking(true).expect("sockets can");
        assert!(caller.socket.recv(&mut [0]).is_err(), "only a challenge");
    }
}

/// A client with the secret may send any request. The node must survive it.
#[test]
#[ignore = "slow"]
fn nodes_survive_nonsense_of_verified_clients() {
    let mut random = random();
    let cluster = Cluster::start(3, 2);
    let callers = cluster.nodes.ids().into_iter().map(|id| Caller::new(&cluster, id).verified());
    let mut callers: Vec<Caller> = callers.collect();
    for sent in 0..size(3_000, 300_000) {
        let bytes: Vec<u8> = (0..random.usize(..1_000)).map(|_| random.u8(..)).collect();
        let operation = Operation::Put { key: b"k", value: &bytes };
        let (session, mut entry) = (SessionId(random.u64(..9)), Vec::new());
        let number = random.u64(..);
        Command { session, number, acknowledged: random.u64(..), operation }.encode(&mut entry);
        let damaged = random.usize(..entry.len());
        let body = match random.u8(..7) {
            0 => RequestBody::Write(&entry),
            1 => RequestBody::Write(&entry[..damaged]),
            2 => RequestBody::Write(&bytes),
            3 => RequestBody::Members(&bytes),
            4 => RequestBody::HandOver(Some(NodeId(random.u16(..)))),
            5 => RequestBody::Page { index: random.u64(..), from: &bytes },
            _ => RequestBody::Read(&bytes),
        };
        let caller = &mut callers[sent % 3];
        for datagram in caller.seal(GroupId(random.u32(..4)), body) {
            caller.send(&datagram);
        }
        if sent % 100 == 0 {
            assert_eq!(cluster.nodes.ended(), []);
        }
    }
    let mut client = cluster.client();
    assert_eq!(client.put(b"k", b"sound"), Outcome::Ok(()));
    assert_eq!(client.get(b"k"), Outcome::Ok(b"sound".as_slice().into()));
    assert_eq!(cluster.nodes.ended(), []);
}
