//! The proxy between real sockets: routes, addresses, faults and counters.

use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_lab::proxy::{
    Bottleneck, Counts, Endpoint, Late, Lateness, Link, LinkFaults, MessageEvent, Proxy,
};

/// For actions that take milliseconds on an idle machine.
const TIMEOUT: Duration = Duration::from_secs(30);
const A: NodeId = NodeId(1);
const B: NodeId = NodeId(2);
const CLIENTS: Endpoint = Endpoint::Client(0);

fn socket() -> UdpSocket {
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a socket");
    socket.set_read_timeout(Some(TIMEOUT)).expect("it is not zero");
    socket
}

fn address(socket: &UdpSocket) -> SocketAddr {
    socket.local_addr().expect("it is bound")
}

/// Two nodes, and two sets of clients.
struct Rig {
    a: UdpSocket,
    b: UdpSocket,
    proxy: Proxy,
}

impl Rig {
    fn new(seed: u64) -> Rig {
        let (a, b) = (socket(), socket());
        let proxy =
            Proxy::of_sockets(&[(A, address(&a)), (B, address(&b))], 2, seed, Default::default());
        Rig { a, b, proxy: proxy.expect("sockets on loopback") }
    }

    fn with_faults(seed: u64, link_faults: LinkFaults) -> Rig {
        let rig = Rig::new(seed);
        rig.proxy.set(Link::between(A, B), link_faults);
        rig
    }

    /// Counters of the link from a to b.
    fn counts(&self) -> Counts {
        self.proxy.counters()[&Link::between(A, B)]
    }

    fn send(&self, datagram: &[u8]) {
        let to = self.proxy.address(Endpoint::Node(A), B);
        self.a.send_to(datagram, to).expect("loopback takes it");
    }

    /// Waits until all datagrams from a to b have left the proxy. Returns the counters.
    fn settled(&self, sent: u64) -> Counts {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let counts = self.counts();
            let Counts { received, passed, cut, lost, crowded, .. } = counts;
            if received == sent && received == passed + cut + lost + crowded {
                return counts;
            }
            assert!(Instant::now() < deadline, "{sent} sent: {counts:?}");
            std::thread::yield_now();
        }
    }

    /// Sends numbered datagrams from a to b, few at a time, so that no buffer overflows. Returns
    /// the received ones.
    fn through(&self, numbers: std::ops::Range<u32>) -> Vec<Vec<u8>> {
        let mut came = Vec::new();
        let before = self.counts();
        let arrived = |counts: Counts| counts.passed + counts.duplicated + counts.replayed;
        for number in numbers.clone() {
            self.send(&numbered(number));
            let sent = u64::from(number - numbers.start + 1);
            if sent % 32 == 0 || number + 1 == numbers.end {
                let counts = self.settled(before.received + sent);
                while came.len() as u64 + arrived(before) < arrived(counts) {
                    came.push(receive(&self.b).0);
                }
            }
        }
        came
    }
}

/// A number, followed by bytes that can be damaged.
fn numbered(number: u32) -> Vec<u8> {
    [&number.to_le_bytes()[..], &[7; 60]].concat()
}

fn receive(socket: &UdpSocket) -> (Vec<u8>, SocketAddr) {
    let mut buffer = [0; 2048];
    let (size_bytes, from) = socket.recv_from(&mut buffer).expect("something comes");
    (buffer[..size_bytes].to_vec(), from)
}

/// Whether nothing has arrived. Reliable for datagrams that were sent before another one that has
/// arrived.
fn is_silent(socket: &UdpSocket) -> bool {
    socket.set_nonblocking(true).expect("it is ours");
    let silent = socket.recv_from(&mut [0]).is_err();
    socket.set_nonblocking(false).expect("it is ours");
    silent
}

#[test]
fn nodes_receive_from_the_address_to_which_they_send() {
    let Rig { a, b, proxy } = Rig::new(1);
    let address_of_b = proxy.address(Endpoint::Node(A), B);
    let address_of_a = proxy.address(Endpoint::Node(B), A);
    a.send_to(b"question", address_of_b).expect("loopback takes it");
    assert_eq!(receive(&b), (b"question".to_vec(), address_of_a));
    b.send_to(b"answer", address_of_a).expect("loopback takes it");
    assert_eq!(receive(&a), (b"answer".to_vec(), address_of_b));
}

#[test]
fn clients_receive_replies_from_the_address_to_which_they_sent() {
    let Rig { a, b, proxy } = Rig::new(1);
    let clients = [socket(), socket(), socket()];
    let mut seen = Vec::new();
    for (number, client) in (0..).zip(&clients) {
        // The last client is in another set.
        let group = Endpoint::Client(number / 2);
        for (name, node) in [(A, &a), (B, &b)] {
            let proxy_address = proxy.address(group, name);
            client.send_to(&[number as u8], proxy_address).expect("loopback takes it");
            let (datagram, from) = receive(node);
            assert_eq!(datagram, [number as u8]);
            seen.push(from);
        }
    }
    // Replies come later and in another order.
    for (at, from) in seen.iter().enumerate().rev() {
        let node = if at % 2 == 0 { &a } else { &b };
        node.send_to(&[at as u8], from).expect("loopback takes it");
    }
    for (at, _) in seen.iter().enumerate().rev() {
        let group = Endpoint::Client(at as u32 / 4);
        let proxy_address = proxy.address(group, if at % 2 == 0 { A } else { B });
        assert_eq!(receive(&clients[at / 2]), (vec![at as u8], proxy_address));
    }
    seen.dedup();
    assert_eq!(seen.len(), clients.len(), "each client has one address, for both nodes");
}

#[test]
fn link_faults_of_clients_affect_only_their_set() {
    let Rig { a, proxy, .. } = Rig::new(1);
    let link = Link { from: CLIENTS, to: Endpoint::Node(A) };
    proxy.set(link, LinkFaults::CUT);
    let client = socket();
    client.send_to(b"cut off", proxy.address(CLIENTS, A)).expect("loopback takes it");
    client.send_to(b"heard", proxy.address(Endpoint::Client(1), A)).expect("loopback takes it");
    assert_eq!(receive(&a).0, b"heard");
    proxy.heal();
    client.send_to(b"healed", proxy.address(CLIENTS, A)).expect("loopback takes it");
    assert_eq!(receive(&a).0, b"healed");
    assert_eq!(proxy.counters()[&link].cut, 1);
}

#[test]
fn more_clients_than_sockets_are_served() {
    let Rig { a, proxy, .. } = Rig::new(1);
    let proxy_address = proxy.address(CLIENTS, A);
    let ask = |client: &UdpSocket| {
        client.send_to(b"question", proxy_address).expect("loopback takes it");
        let (_, from) = receive(&a);
        a.send_to(b"answer", from).expect("loopback takes it");
        assert_eq!(receive(client).0, b"answer");
    };
    let clients: Vec<UdpSocket> = (0..300).map(|_| socket()).collect();
    clients.iter().for_each(ask);
    ask(&clients[0]);
}

#[test]
fn datagram_from_a_stranger_is_dropped() {
    let rig = Rig::new(1);
    let proxy_address = rig.proxy.address(Endpoint::Node(A), B);
    socket().send_to(b"I am a", proxy_address).expect("loopback takes it");
    rig.send(b"I am");
    assert_eq!(receive(&rig.b).0, b"I am");
    assert!(is_silent(&rig.b));
    assert_eq!(rig.counts().received, 1);
}

#[test]
fn seed_decides_which_datagrams_are_lost_and_duplicated() {
    let link_faults = LinkFaults { loss: 100, burst_max: 4, duplicate: 200, ..LinkFaults::NONE };
    let runs = [7, 7, 8].map(|seed| {
        let rig = Rig::with_faults(seed, link_faults);
        let came = rig.through(0..1000);
        assert!(is_silent(&rig.b));
        (came, rig.counts())
    });
    assert_eq!(runs[0], runs[1]);
    assert_ne!(runs[0].0, runs[2].0);
    let (came, counts) = &runs[0];
    let mut numbers = came.clone();
    numbers.sort();
    numbers.dedup();
    assert_eq!(numbers.len() as u64, 1000 - counts.lost);
    assert_eq!((came.len() - numbers.len()) as u64, counts.duplicated);
    assert!(counts.lost > 100 && counts.duplicated > 80, "{counts:?}");
}

#[test]
fn cut_drops_waiting_datagrams() {
    let rig = Rig::with_faults(1, LinkFaults { delay_ms: 500, ..LinkFaults::NONE });
    for number in 0..20 {
        rig.send(&numbered(number));
    }
    let deadline = Instant::now() + TIMEOUT;
    while rig.counts().received < 20 {
        assert!(Instant::now() < deadline, "the proxy receives all datagrams");
        std::thread::yield_now();
    }
    rig.proxy.set(Link::between(A, B), LinkFaults::CUT);
    let passed = rig.counts().passed;
    let counts = rig.settled(20);
    assert_eq!((counts.passed, counts.cut), (passed, 20 - passed));
    rig.proxy.heal();
    rig.send(b"healed");
    (0..passed).for_each(|_| assert_ne!(receive(&rig.b).0, b"healed"));
    assert_eq!(receive(&rig.b).0, b"healed");
}

#[test]
fn cut_affects_one_direction() {
    let rig = Rig::with_faults(1, LinkFaults::CUT);
    rig.send(b"dropped");
    rig.settled(1);
    rig.b.send_to(b"heard", rig.proxy.address(Endpoint::Node(B), A)).expect("loopback takes it");
    assert_eq!(receive(&rig.a).0, b"heard");
    assert!(is_silent(&rig.b));
}

#[test]
fn delayed_datagram_does_not_arrive_early() {
    let rig = Rig::with_faults(1, LinkFaults { delay_ms: 20, jitter_ms: 10, ..LinkFaults::NONE });
    for number in 0..20 {
        let sent = Instant::now();
        rig.send(&numbered(number));
        assert_eq!(receive(&rig.b).0, numbered(number));
        assert!(sent.elapsed() >= Duration::from_millis(20));
    }
    assert_eq!(rig.counts().delayed, 20);
}

#[test]
fn reordered_datagrams_all_arrive() {
    let rig = Rig::with_faults(1, LinkFaults { reorder: 200, ..LinkFaults::NONE });
    let came = rig.through(0..500);
    let mut sorted = came.clone();
    sorted.sort_by_key(|datagram| u32::from_le_bytes(*datagram.first_chunk().expect("a number")));
    assert_ne!(came, sorted);
    assert_eq!(sorted, (0..500).map(numbered).collect::<Vec<_>>());
    assert!(rig.counts().reordered > 50);
}

#[test]
fn counter_matches_the_damaged_datagrams() {
    let rig = Rig::with_faults(1, LinkFaults { corrupt: 300, ..LinkFaults::NONE });
    let came = rig.through(0..500);
    let damaged = (0..).zip(&came).filter(|(number, came)| **came != numbered(*number)).count();
    let shorter = came.iter().filter(|came| came.len() < 64).count();
    assert_eq!((came.len(), damaged as u64), (500, rig.counts().corrupted));
    assert!(damaged > 100 && shorter > 10 && shorter < damaged);
}

#[test]
fn old_datagrams_are_replayed() {
    let rig = Rig::new(1);
    let before = rig.through(0..100);
    rig.proxy.set(Link::between(A, B), LinkFaults { replay: 500, ..LinkFaults::NONE });
    let came = rig.through(100..200);
    let replayed = came.len() as u64 - 100;
    assert_eq!(replayed, rig.counts().replayed);
    assert!(came.iter().any(|datagram| before.contains(datagram)));
}

#[test]
fn all_datagrams_are_counted_and_healing_ends_all_faults() {
    let all_faults = LinkFaults {
        loss: 100,
        burst_max: 5,
        duplicate: 100,
        replay: 100,
        reorder: 100,
        corrupt: 100,
        delay_ms: 1,
        jitter_ms: 5,
        ..LinkFaults::NONE
    };
    let rig = Rig::with_faults(1, all_faults);
    for number in 0..500 {
        rig.send(&numbered(number));
        if number % 32 == 0 {
            rig.settled(u64::from(number) + 1);
            while !is_silent(&rig.b) {}
        }
    }
    let counts = rig.settled(500);
    let each = [counts.lost, counts.duplicated, counts.replayed, counts.reordered];
    assert!(each.iter().chain([&counts.corrupted, &counts.delayed]).all(|count| *count > 20));
    rig.proxy.heal();
    while !is_silent(&rig.b) {}
    // Copies may still arrive, but later datagrams pass without faults.
    rig.send(b"healed");
    while receive(&rig.b).0 != b"healed" {}
    assert_eq!(rig.proxy.link_faults(Link::between(A, B)), LinkFaults::NONE);
}

/// Waits until the link from a to b has received this many datagrams.
fn await_received(rig: &Rig, count: u64) {
    let deadline = Instant::now() + TIMEOUT;
    while rig.counts().received < count {
        assert!(Instant::now() < deadline, "{:?}", rig.counts());
        std::thread::yield_now();
    }
}

#[test]
fn holding_cut_delivers_its_datagrams_in_order_when_it_heals() {
    let rig = Rig::new(1);
    rig.proxy.set_with_holding(Link::between(A, B), LinkFaults::CUT, true);
    rig.send(b"first");
    rig.send(b"second");
    await_received(&rig, 2);
    assert!(is_silent(&rig.b));
    rig.proxy.heal();
    assert_eq!([receive(&rig.b).0, receive(&rig.b).0], [&b"first"[..], b"second"]);
}

#[test]
fn late_messages_pass_a_later_cut_and_all_arrive_when_lateness_ends() {
    const HOUR_MS: u32 = 3_600_000;
    let rig = Rig::new(1);
    let always =
        Lateness { latency_ms: 0, ordinary: 1000, notable: 1000, delay_ms: HOUR_MS, release_ms: 1 };
    rig.proxy.start_lateness(Late::Original, always, None);
    (0..40).for_each(|number| rig.send(&numbered(number)));
    await_received(&rig, 40);
    assert!(is_silent(&rig.b));

    rig.proxy.set(Link::between(A, B), LinkFaults::CUT);
    rig.proxy.note_fault();
    let mut arrived = vec![receive(&rig.b).0];
    assert!(rig.counts().passed < 40);

    rig.proxy.end_lateness(Late::Original);
    arrived.extend((1..40).map(|_| receive(&rig.b).0));
    arrived.sort();
    assert_eq!(arrived, Vec::from_iter((0..40).map(numbered)));
}

#[test]
fn fault_of_a_trigger_affects_exactly_the_messages_after_the_counted_ones() {
    let rig = Rig::new(1);
    rig.proxy.watch_messages(TIMEOUT);
    rig.proxy.set_message_trigger(MessageEvent::Request, 2, false);
    (0..3).for_each(|number| rig.send(&numbered(number)));
    assert!(rig.proxy.await_message_trigger(TIMEOUT));
    assert_eq!(rig.proxy.triggering_node(), Some(A));

    rig.proxy.set(Link::between(A, B), LinkFaults::CUT);
    rig.proxy.note_fault();
    let counts = rig.settled(3);
    assert_eq!((counts.passed, counts.cut), (2, 1));
    assert_eq!([receive(&rig.b).0, receive(&rig.b).0], [numbered(0), numbered(1)]);
}

#[test]
fn limited_link_keeps_the_order() {
    // At these rates, the proxy takes about as long to send a packet as the link does.
    for rate_kbit in [10_000, 30_000, 100_000] {
        let rig = Rig::new(1);
        let bottleneck = Bottleneck { rate_kbit, queue_bytes: 100_000 };
        rig.proxy.limit_links(&[Link::between(A, B)], bottleneck);
        let sent = Vec::from_iter((0..1_000).map(numbered));
        assert!(rig.through(0..1_000) == sent, "reordered at {bottleneck}");
    }
}

/// A packet of 1,000 bytes takes 200 ms, and eight fit the queue.
const BOTTLENECK: Bottleneck = Bottleneck { rate_kbit: 40, queue_bytes: 8_000 };
const PACKET_TIME: Duration = Duration::from_millis(200);
const BURST: u8 = 30;

/// Checks what arrives of a burst of numbered packets. `count`: the number that the queue has taken.
fn assert_burst_loses_its_end(receiver: &UdpSocket, count: u64, started: Instant) {
    // On a busy machine, packets leave the queue while the burst is still being sent.
    let drained = (started.elapsed().as_millis() / PACKET_TIME.as_millis()) as u64;
    assert!((8..=9 + drained).contains(&count), "{count} packets fit");

    let numbers = Vec::from_iter((0..count).map(|_| receive(receiver).0[0]));
    assert!(numbers.is_sorted() && numbers[..8] == [0, 1, 2, 3, 4, 5, 6, 7], "{numbers:?}");
    assert!(started.elapsed() >= PACKET_TIME * (count as u32 - 2), "faster than the rate");
}

#[test]
#[ignore = "slow"]
fn burst_on_a_limited_link_loses_its_end() {
    let rig = Rig::new(1);
    rig.proxy.limit_links(&[Link::between(A, B)], BOTTLENECK);
    let started = Instant::now();
    (0..BURST).for_each(|number| rig.send(&[number; 1_000]));
    while rig.counts().received < BURST.into() {
        assert!(started.elapsed() < TIMEOUT, "{:?}", rig.counts());
        std::thread::yield_now();
    }
    assert_burst_loses_its_end(&rig.b, u64::from(BURST) - rig.counts().crowded, started);
}

/// The same check as above, with the kernel in place of the proxy. The test runs itself in a namespace.
#[test]
#[ignore = "slow"]
fn burst_behind_the_kernels_tbf_loses_its_end() {
    const NAME: &str = "burst_behind_the_kernels_tbf_loses_its_end";
    /// Those of Ethernet, IP and UDP, which `tbf` counts.
    const HEADER_BYTES: usize = 42;

    if std::env::var_os("BEHIND_TBF").is_none() {
        let Bottleneck { rate_kbit, queue_bytes } = BOTTLENECK;
        let in_namespace = |command: &str| {
            let script = format!(
                "PATH=$PATH:/usr/sbin; ip link set lo up && \
                 tc qdisc add dev lo root tbf rate {rate_kbit}kbit burst 1100 limit {queue_bytes} && {command}"
            );
            let mut unshare = Command::new("unshare");
            unshare.args(["--map-root-user", "--net", "sh", "-c", &script]);
            unshare.arg(std::env::current_exe().expect("it runs")).env("BEHIND_TBF", "1").output()
        };
        if !in_namespace("true").is_ok_and(|output| output.status.success()) {
            // The test harness would hide the output of `eprintln!`.
            let line =
                b"skipped: the comparison with tbf (needs iproute2, sch_tbf and user namespaces)\n";
            return std::io::Write::write_all(&mut std::io::stderr(), line).expect("it is open");
        }
        let output =
            in_namespace(&format!("\"$0\" --ignored --exact {NAME}")).expect("it ran before");
        let said = String::from_utf8_lossy(&output.stdout);
        return assert!(said.contains("1 passed"), "{said}");
    }

    let [sender, receiver] = [socket(), socket()];
    let started = Instant::now();
    for number in 0..BURST {
        sender.send_to(&[number; 1_000 - HEADER_BYTES], address(&receiver)).expect("it is taken");
    }
    let statistics = Command::new("tc").args(["-s", "-j", "qdisc", "show", "dev", "lo"]).output();
    let statistics: serde_json::Value =
        serde_json::from_slice(&statistics.expect("it ran before").stdout).expect("JSON");
    let dropped = statistics[0]["drops"].as_u64().expect("a number");
    assert_burst_loses_its_end(&receiver, u64::from(BURST) - dropped, started);
}
