use super::*;
use crate::wire::{CLIENT, DATAGRAM_BYTES, MESSAGE_BYTES_MAX, Reply, Request, RequestBody};
use crate::wire::{Keyring, TimeLeft};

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
    admit(&mut clients, 0, 9_000, 2).unwrap();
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
    let (mut responder, group) = (clients.at(place), GroupId(0));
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
    let modest = request(&mut clients, 100);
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
    assert!(turns.len() > 1, "one turn sends only some");
    assert!(turns[0].1.contains(&address(100)), "small replies do not wait for large ones");
    let turn_bytes_max = FLUSH_BYTES + ONE_BYTES_MAX;
    assert!(turns.iter().all(|(bytes, _)| *bytes < turn_bytes_max * 11 / 10), "{turns:?}");
    let waiting_bytes = clients.replies.replied_bytes;
    assert!(waiting_bytes > REPLY_BYTES_MAX / 2, "large ones wait for their acknowledgements");

    let streamed_bytes = clients.links[0].outbox.replied_bytes;
    assert!(streamed_bytes > greedy / 2, "the rest were refusals");

    // With a new token, the client drops its stream.
    let place = admit(&mut clients, 0, 2, 0).expect("a new packet");
    clients.at(place).wake();
    while clients.links[place].outbox.replied_bytes > 0 {
        sent(&mut clients);
    }
    assert_eq!(
        clients.replies.replied_bytes,
        waiting_bytes - streamed_bytes,
        "there is room again"
    );
}

#[test]
fn small_replies_behind_large_ones_are_bounded() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    assert!(give_large(&mut clients, 0, 100) > 900_000);
    let number = clients.clock;
    let place = admit(&mut clients, 0, 1, number).expect("a new packet");
    let (mut responder, group) = (clients.at(place), GroupId(0));
    for number in 0..1_000_000 {
        responder.give(Response { client: 7, number, group, body: ResponseBody::Busy });
    }
    let mut sent_bytes = 0;
    clients.flush(Instant::now(), 64, |_, run| sent_bytes += run.contents.len());
    let queued_bytes = clients.links[place].outbox.stream.queued_bytes();
    assert!(
        sent_bytes + queued_bytes < ONE_BYTES_MAX * 11 / 10,
        "{sent_bytes} + {queued_bytes} bytes"
    );
    assert!(clients.replies.replied_bytes <= queued_bytes);
}

#[test]
#[ignore = "slow"]
fn incomplete_requests_of_all_clients_are_bounded() {
    let mut clients = Clients::new(DATAGRAM_BYTES);
    let keys = Keys::new(b"", 0, CLIENT, [NodeId(1)]);
    let [mut of_node, mut of_client] = [NodeId(1), CLIENT].map(|node| Keyring::new([], 0, node));
    of_client.add(NodeId(1));
    let mut frames = Vec::new();
    let entry = vec![7; MESSAGE_BYTES_MAX - 100];
    for port in 0..600 {
        let mut packer = Packer::new(&keys, NodeId(1), port as u64, 0, DATAGRAM_BYTES);
        let (group, body) = (GroupId(0), RequestBody::Write(&entry));
        let request = Request { client: 1, number: 1, group, body };
        let mut stream = Stream::new(DATAGRAM_BYTES);
        let mut acknowledged = Stream::<()>::new(DATAGRAM_BYTES);
        let (mut acknowledging, mut now) = (self::packer(), Instant::now());
        stream.queue_request(&request, TimeLeft::UNKNOWN, ());
        while stream.queued_bytes() > 0 {
            now += Duration::from_millis(1);
            stream.transmit(&mut packer, now);
            for run in packer.seal(1) {
                let (packet, _) =
                    of_node.open(run.contents, &mut frames).expect("sealed by a client");
                acknowledged.receive(&packet, now).expect("sound");
                // The node gets all but the first.
                if packet.number > 0 {
                    let place = admit(&mut clients, port, 1, packet.number).expect("a new packet");
                    let requests = clients.at(place).receive(&packet, now, &mut Drops::default());
                    assert_eq!(requests.iter().count(), 0);
                    clients.settle(place);
                }
            }
            acknowledged.acknowledge(&mut acknowledging, now);
            for run in acknowledging.seal(1) {
                let (packet, _) =
                    of_client.open(run.contents, &mut frames).expect("sealed by a node");
                stream.receive(&packet, now).expect("sound");
            }
        }
        let held: usize =
            clients.links.iter().map(|link| link.outbox.stream.incomplete_bytes()).sum();
        assert_eq!(held, clients.incomplete_bytes);
        assert!(held <= INCOMPLETE_BYTES_MAX && clients.links[port].incomplete_bytes > 0);
    }
    assert_eq!(clients.links[0].incomplete_bytes, 0, "idle for longest");
}
