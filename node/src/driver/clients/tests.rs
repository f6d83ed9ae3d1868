use super::*;
use crate::wire::{CLIENT, DATAGRAM_BYTES, MESSAGE_BYTES_MAX, Reply, Request, RequestBody};

/// The limit for the replies that wait for one client.
const ONE_BYTES_MAX: usize = 2 * REPLY_BYTES_MAX / REPLY_SHARE;

fn packer() -> Packer {
    Packer::new(&Keys::new(b"", 0, NodeId(1), []), CLIENT, 1, 0, DATAGRAM_BYTES)
}

fn address(port: usize) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port as u16))
}

/// Admits a packet with this number and a token of this time.
fn admit(clients: &mut Clients, port: usize, token_us: u64, number: u64) -> Result<usize, Dropped> {
    clients.admit(address(port), (token_us, number), packer)
}

/// Sends a request in its own packet; returns its caller.
fn request(clients: &mut Clients, port: usize) -> Caller {
    let number = clients.clock;
    let place = admit(clients, port, 1 + port as u64, number).expect("a new packet");
    clients.caller(place, 7, Arrival::Datagram)
}

fn sent(clients: &mut Clients) -> Vec<SocketAddr> {
    let mut sent = Vec::new();
    clients.flush(Instant::now(), 1, |address, _| sent.push(address));
    sent
}

#[test]
fn replies_go_to_their_clients_in_shared_datagrams() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let calls = [1, 2, 1].map(|port| request(&mut clients, port));
    for (number, call) in calls.into_iter().enumerate() {
        clients.reply(call, number as u64, GroupId(0), ResponseBody::Busy);
    }
    assert_eq!(sent(&mut clients), [address(1), address(2)]);
    assert!(sent(&mut clients).is_empty());
}

#[test]
fn only_the_reply_to_a_streamed_request_awaits_an_acknowledgement() {
    for is_streamed in [false, true] {
        let mut clients = Clients::new(DATAGRAM_BYTES);
        let place = admit(&mut clients, 1, 1, 0).unwrap();
        clients.links[place].outbox.has_stream = true;
        let call =
            clients.caller(place, 7, if is_streamed { Arrival::Large } else { Arrival::Datagram });
        clients.reply(call, 1, GroupId(0), ResponseBody::Busy);
        assert_eq!(sent(&mut clients), [address(1)]);
        assert_eq!(clients.next_timer().is_some(), is_streamed);
    }
}

#[test]
fn new_address_replaces_the_one_idle_for_longest() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let calls: Vec<Caller> = (0..CLIENTS_MAX).map(|port| request(&mut clients, port)).collect();
    request(&mut clients, 0);
    request(&mut clients, CLIENTS_MAX);
    assert_eq!(clients.count(), CLIENTS_MAX);
    for call in &calls[..3] {
        clients.reply(*call, 1, GroupId(0), ResponseBody::Busy);
    }
    assert_eq!(sent(&mut clients), [address(0), address(2)]);
}

#[test]
fn client_whose_session_was_evicted_need_not_repeat_its_write() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let sessions_max = quorate_core::session::Limits::default().sessions_max as usize;
    for port in 0..3 * sessions_max {
        request(&mut clients, port);
    }
    assert_eq!(admit(&mut clients, 0, 1, 1), Ok(0));
}

#[test]
fn pending_requests_are_limited() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let caller = request(&mut clients, 1);
    let calls = Vec::from_iter((0..=CALLERS_MAX).map(|_| clients.add_reader(caller)));
    assert!(clients.reader(calls[0]).is_none());
    assert!(clients.reader(calls[1]).is_some());
}

#[test]
fn repeated_packet_is_dropped_even_if_its_client_was_forgotten() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    assert!(admit(&mut clients, 0, 5, 7).is_ok());
    assert_eq!(admit(&mut clients, 0, 5, 7), Err(Dropped::Replayed));
    assert!(admit(&mut clients, 0, 5, 6).is_ok(), "overtaken, but new");
    for port in 1..=CLIENTS_MAX {
        assert!(admit(&mut clients, port, 6, 0).is_ok());
    }
    assert!(!clients.places.contains_key(&address(0)));
    for number in [7, 8] {
        assert_eq!(admit(&mut clients, 0, 5, number), Err(Dropped::Unverified));
    }
    assert!(admit(&mut clients, 0, 7, 8).is_ok(), "a new token makes it a client again");
}

#[test]
fn client_that_returns_to_an_address_gets_packet_numbers_above_those_of_its_other_one() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let place = admit(&mut clients, 0, 5, 1).unwrap();
    admit(&mut clients, 0, Token::OFFERS_STREAMS | 9_000, 2).unwrap();
    assert_eq!(clients.links[place].outbox.packer.next_number(), 9_000);
}

#[test]
fn clients_may_follow_each_other_at_one_address() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    assert!(admit(&mut clients, 0, 5, 700).is_ok());
    assert!(admit(&mut clients, 0, 6, 0).is_ok(), "another client, which counts from zero");
    assert_eq!(admit(&mut clients, 0, 5, 701), Err(Dropped::Unverified), "the first again");
    assert!(admit(&mut clients, 0, 7, 702).is_ok());
}

/// Sends `count` replies of 64 kB to a client; returns the bytes that wait for all clients.
fn give_large(clients: &mut Clients, port: usize, count: usize) -> usize {
    let number = clients.clock;
    let place = admit(clients, port, 1, number).expect("a new packet");
    let body = ResponseBody::Reply(Reply::Found(vec![7; 64_000].into()));
    let (mut responder, group) = (clients.at(place).1, GroupId(0));
    for number in 0..count as u64 {
        responder.give(Response { client: 7, number, group, body: body.clone() });
    }
    clients.replies.replied_bytes
}

#[test]
fn large_replies_are_bounded_and_one_client_leaves_room_for_the_next() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let greedy = give_large(&mut clients, 0, 10_000);
    assert!(greedy > 900_000 && greedy <= ONE_BYTES_MAX, "{greedy}");
    for port in 1..100 {
        let before = clients.replies.replied_bytes;
        assert!(give_large(&mut clients, port, 100) > before, "client {port} gets nothing");
    }
    assert!(clients.replies.replied_bytes <= REPLY_BYTES_MAX);
    let (modest, waiting_bytes) = (request(&mut clients, 100), clients.replies.replied_bytes);
    clients.reply(modest, 1, GroupId(0), ResponseBody::Busy);
    let mut turns = Vec::new();
    while turns.is_empty() || clients.has_replies() {
        let (mut sent_bytes, mut served) = (0, Vec::new());
        clients.flush(Instant::now(), 64, |address, run| {
            sent_bytes += run.contents.len();
            served.push(address);
        });
        turns.push((sent_bytes, served));
    }
    assert!(turns[0].1.contains(&address(100)), "small replies do not wait for large ones");
    let turn_bytes_max = FLUSH_BYTES + ONE_BYTES_MAX;
    assert!(turns.iter().all(|(bytes, _)| *bytes < turn_bytes_max * 11 / 10), "{turns:?}");
    assert!(turns.iter().map(|(bytes, _)| bytes).sum::<usize>() > waiting_bytes);
    assert_eq!(give_large(&mut clients, 0, 1), 64_000, "there is room again");
}

#[test]
fn small_replies_behind_large_ones_are_bounded() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    assert!(give_large(&mut clients, 0, 100) > 900_000);
    let number = clients.clock;
    let place = admit(&mut clients, 0, 1, number).expect("a new packet");
    let (mut responder, group) = (clients.at(place).1, GroupId(0));
    for number in 0..1_000_000 {
        responder.give(Response { client: 7, number, group, body: ResponseBody::Busy });
    }
    let mut sent_bytes = 0;
    clients.flush(Instant::now(), 64, |_, run| sent_bytes += run.contents.len());
    assert!(sent_bytes < ONE_BYTES_MAX * 11 / 10, "{sent_bytes} bytes");
    assert_eq!(clients.replies.replied_bytes, 0);
}

#[test]
fn replies_that_are_kept_for_repairs_are_bounded() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let json: std::sync::Arc<str> = "x".repeat(60_000).into();
    for port in 1..300 {
        let call = request(&mut clients, port);
        clients.reply(call, 1, GroupId(0), ResponseBody::Status(json.clone()));
        sent(&mut clients);
        let kept: usize = clients.links.iter().map(|link| link.outbox.packer.kept_bytes()).sum();
        assert_eq!(kept, clients.kept_bytes);
        assert!(kept <= KEPT_BYTES_MAX && clients.links[port - 1].kept_bytes > 0);
    }
    assert_eq!(clients.links[0].kept_bytes, 0, "the oldest");
}

#[test]
#[ignore = "slow"]
fn incomplete_requests_of_all_clients_are_bounded() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let keys = Keys::new(b"", 0, CLIENT, [NodeId(1)]);
    let entry = vec![7; MESSAGE_BYTES_MAX - 100];
    for port in 0..600 {
        let mut packer = Packer::new(&keys, NodeId(1), port as u64, 0, DATAGRAM_BYTES);
        let (group, body) = (GroupId(0), RequestBody::Write(&entry));
        let request = Request { client: 1, number: 1, group, body };
        packer.request(&request).expect("small enough");
        let runs: Vec<_> = packer.seal(1).map(|run| run.contents.to_vec()).collect();
        // All but the first.
        for (number, datagram) in (0..).zip(&runs[1..]) {
            let node = Keys::new(b"", 0, NodeId(1), []);
            let packet = Packet::open(datagram, &node).expect("sealed by a client");
            let place = admit(&mut clients, port, 1, number).expect("a new packet");
            let (reassembly, _) = clients.at(place);
            for frame in packet.frames() {
                assert_eq!(reassembly.whole(packet.boot, frame), Ok(None));
            }
            clients.settle(place);
        }
        let held: usize = clients.links.iter().map(|link| link.reassembly.size_bytes()).sum();
        assert_eq!(held, clients.incomplete_bytes);
        assert!(held <= INCOMPLETE_BYTES_MAX && clients.links[port].incomplete_bytes > 0);
    }
    assert_eq!(clients.links[0].incomplete_bytes, 0, "idle for longest");
}
