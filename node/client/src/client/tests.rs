//! Tests of the clients against scripted nodes, each in a thread.

mod pipeline;

use std::net::UdpSocket;
use std::path::Path;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use super::*;
use crate::wire::{
    self, CLIENT, Command, DATAGRAM_BYTES_MAX, Keyring, PAIR_BYTES_MAX, Packer, Reply, RequestBody,
    Response, ResponseBody, SessionId, Stream, Token, Tokens, challenge,
};

/// Scripts count requests, so a client must not repeat one only because a node waits for a core.
const LATENCY: Duration = Duration::from_millis(500);

/// A request of the client as text.
type Text = String;

/// A request that a node received.
struct Received {
    node: u16,
    /// The number of the datagram with this request, among all that reached the node.
    datagram: usize,
    request: Text,
    /// The numbers that a command acknowledges; zero for other requests.
    acknowledged: u64,
}

/// Returns the response of a node to its `nth` verified request, if any.
type Script = fn(node: u16, nth: usize, request: &str) -> Option<ResponseBody>;

/// Scripted nodes and a client.
struct Scripted {
    client: Client,
    received: mpsc::Receiver<Received>,
}

/// Starts `nodes` nodes, each in a thread. The threads end with the process.
fn scripted(nodes: u16, script: Script, timeout_ms: u64) -> Scripted {
    let mut scripted = scripted_with_loss(nodes, script, timeout_ms, usize::MAX);
    scripted.client.pipeline.expect_latency(LATENCY);
    scripted
}

/// As [`scripted`], but each node drops every `lost`-th datagram.
fn scripted_with_loss(nodes: u16, script: Script, timeout_ms: u64, lost: usize) -> Scripted {
    let (cluster, received) = serving(nodes, script, lost);
    let timeout = Duration::from_millis(timeout_ms);
    let client = Client::connect(&cluster, None, timeout).expect("a socket");
    Scripted { client, received }
}

/// Starts the nodes without a client.
fn serving(nodes: u16, script: Script, lost: usize) -> (Cluster, mpsc::Receiver<Received>) {
    let sockets: Vec<UdpSocket> =
        (0..nodes).map(|_| UdpSocket::bind("127.0.0.1:0").expect("a free port")).collect();
    for socket in &sockets {
        // As in a node. On a busy machine, the default buffer loses the end of each large request.
        socket2::SockRef::from(socket).set_recv_buffer_size(4 << 20).expect("the kernel lowers it");
    }
    let address = |socket: &UdpSocket| socket.local_addr().expect("it is bound");
    let listed: Vec<String> = (1..)
        .zip(&sockets)
        .map(|(id, socket)| format!(r#"{{"id": {id}, "address": "{}"}}"#, address(socket)))
        .collect();
    let text = format!(r#"{{"cluster": "scripted", "nodes": [{}]}}"#, listed.join(", "));
    let cluster = Cluster::parse(Path::new("cluster.json"), text.as_bytes()).expect("valid");

    let (sender, received) = mpsc::channel();
    for (node, socket) in cluster.nodes.iter().zip(sockets) {
        let (id, tag, sender) = (node.id, cluster.tag(), sender.clone());
        thread::spawn(move || serve(&socket, id, tag, script, lost, &sender));
    }
    (cluster, received)
}

fn serve(
    socket: &UdpSocket,
    id: NodeId,
    cluster: u64,
    script: Script,
    lost: usize,
    sender: &mpsc::Sender<Received>,
) {
    let mut keyring = Keyring::new([], cluster, id);
    let keys = keyring.keys()[0].clone();
    let tokens = Tokens::new([id.0 as u8; 32]);
    let mut packer = Packer::new(&keys, CLIENT, 1, 0, wire::DATAGRAM_BYTES);
    let mut stream = Stream::new(wire::DATAGRAM_BYTES);
    let (mut datagram, mut frames) = (vec![0; DATAGRAM_BYTES_MAX], Vec::new());
    let (mut requests, mut received) = (0, 0);
    while let Ok((size_bytes, address)) = socket.recv_from(&mut datagram) {
        received += 1;
        if received % lost == 0 {
            continue;
        }
        let (packet, _) =
            keyring.open(&datagram[..size_bytes], &mut frames).expect("clients send packets");
        if tokens.verify(&packet, address, 1).is_err() {
            let mut reply = Vec::new();
            challenge(&keys, (1, None), tokens.token(address, 1), packet.number, &mut reply);
            socket.send_to(&reply, address).expect("loopback");
            continue;
        }
        stream.receive(&packet, Instant::now()).expect("sound");
        let streamed = stream.take_messages();
        for frame in packet.messages().chain(streamed.iter()) {
            let (wire::Request { client, number, group, body }, _) =
                frame.timed_request().expect("sound");
            if body == RequestBody::Inquiry {
                let body = ResponseBody::State(wire::WriteState::Unknown);
                stream
                    .response(&mut packer, &Response { client, number, group, body }, ())
                    .expect("small");
                continue;
            }
            let (request, acknowledged) = as_text(body);
            let body = script(id.0, requests, &request);
            let received = Received { node: id.0, datagram: received, request, acknowledged };
            if sender.send(received).is_err() {
                return;
            }
            if let Some(body) = body {
                stream
                    .response(&mut packer, &Response { client, number, group, body }, ())
                    .expect("small");
            }
            requests += 1;
        }
        stream.acknowledge(&mut packer, Instant::now());
        stream.transmit(&mut packer, Instant::now());
        for run in packer.seal(1) {
            socket.send_to(run.contents, address).expect("loopback");
        }
    }
}

/// Returns the request as text, and the number that it acknowledges.
fn as_text(body: RequestBody<'_>) -> (Text, u64) {
    match body {
        RequestBody::Write(entry) => {
            let command = Command::decode(entry).expect("a command");
            (command.to_string(), command.acknowledged)
        }
        RequestBody::Read(key) => (format!("get {}", String::from_utf8_lossy(key)), 0),
        RequestBody::Status => ("status".to_owned(), 0),
        RequestBody::Route(_) => ("route".to_owned(), 0),
        RequestBody::Members(_) => ("members".to_owned(), 0),
        other => (format!("{other:?}"), 0),
    }
}

impl Scripted {
    fn requests(&self) -> Vec<(u16, Text)> {
        self.received.try_iter().map(|received| (received.node, received.request)).collect()
    }
}

fn received_by(node: u16, request: &str) -> (u16, Text) {
    (node, request.to_owned())
}

fn opened(id: u64) -> Option<ResponseBody> {
    Some(ResponseBody::Reply(Reply::Opened(SessionId(id))))
}

fn reply(reply: Reply) -> Option<ResponseBody> {
    Some(ResponseBody::Reply(reply))
}

fn found(value: &[u8]) -> Reply {
    Reply::Found(value.into())
}

#[test]
fn session_is_opened_once_and_its_commands_are_numbered() {
    let script = |_, nth, _: &str| if nth == 0 { opened(7) } else { reply(Reply::Put) };
    let mut it = scripted(1, script, 5_000);
    assert_eq!(it.client.put(b"k", b"1"), Outcome::Ok(()));
    assert_eq!(it.client.put(b"k", b"2"), Outcome::Ok(()));
    let expected = ["open", "s7#1 put k=1", "s7#2 put k=2"].map(|request| received_by(1, request));
    assert_eq!(it.requests(), expected);
}

#[test]
fn command_without_reply_is_repeated_at_another_node() {
    let script = |node, nth, _: &str| match (node, nth) {
        (1, 0) => opened(7),
        (1, _) => None,
        _ => reply(Reply::Put),
    };
    let mut it = scripted(2, script, 5_000);
    assert_eq!(it.client.put(b"k", b"1"), Outcome::Ok(()));
    let expected =
        [received_by(1, "open"), received_by(1, "s7#1 put k=1"), received_by(2, "s7#1 put k=1")];
    assert_eq!(it.requests(), expected);
}

#[test]
fn large_command_is_sent_only_to_nodes_that_are_said_to_lead() {
    let script = |node, nth, _: &str| match (node, nth) {
        (1, 0) => opened(7),
        (1, _) => None,
        (2, _) => Some(ResponseBody::Redirect(Some(NodeId(3)))),
        _ => reply(Reply::Put),
    };
    let mut it = scripted(3, script, 5_000);
    assert_eq!(it.client.put(b"k", &[b'v'; 2_000]), Outcome::Ok(()));
    let queries = it.requests().into_iter().map(|(node, request)| (node, request == "route"));
    assert_eq!(queries.collect::<Vec<_>>(), [(1, false), (1, false), (2, true), (3, false)]);
}

#[test]
fn redirects_are_followed_and_the_leader_is_remembered() {
    let script = |node, _, _: &str| match node {
        1 => Some(ResponseBody::Redirect(Some(NodeId(3)))),
        _ => reply(found(b"v")),
    };
    let mut it = scripted(3, script, 5_000);
    assert_eq!(it.client.get(b"k"), Outcome::Ok(Arc::from(&b"v"[..])));
    assert_eq!(it.client.get(b"k"), Outcome::Ok(Arc::from(&b"v"[..])));
    assert_eq!(
        it.requests(),
        [received_by(1, "get k"), received_by(3, "get k"), received_by(3, "get k")]
    );
}

#[test]
fn evicted_session_is_replaced_only_if_the_command_was_sent_once() {
    let script = |_, nth, _: &str| match nth {
        0 => opened(7),
        1 => reply(Reply::Expired),
        2 => opened(9),
        3 => reply(Reply::Put),
        4 => None,
        _ => reply(Reply::Expired),
    };
    let mut it = scripted(1, script, 5_000);
    assert_eq!(it.client.put(b"k", b"1"), Outcome::Ok(()));
    assert_eq!(it.client.put(b"k", b"2"), Outcome::Indeterminate(Cause::Expired));
    let expected = ["open", "s7#1 put k=1", "open", "s9#1 put k=1", "s9#2 put k=2", "s9#2 put k=2"];
    assert_eq!(it.requests(), expected.map(|request| received_by(1, request)));
}

#[test]
fn timeout_is_a_failure_only_if_the_write_was_never_sent() {
    let mut it = scripted(2, |_, _, _| None, 400);
    assert_eq!(it.client.get(b"k"), Outcome::Indeterminate(Cause::NoReply));
    assert_eq!(it.client.put(b"k", b"v"), Outcome::Fail(Failure::NotSent(Cause::NoReply)));
    assert_eq!(it.client.status(NodeId(2)), Outcome::Indeterminate(Cause::NoReply));
    let put = |timeout_ms| {
        let script = |_, _, request: &str| if request == "open" { opened(7) } else { None };
        let mut it = scripted(1, script, timeout_ms);
        let outcome = it.client.put(b"k", b"v");
        // On a busy machine, the time may be over before the session is open.
        let is_unsent = outcome == Outcome::Fail(Failure::NotSent(Cause::NoReply))
            && it.received.try_iter().all(|it| it.request == "open");
        (!is_unsent).then_some(outcome)
    };
    let outcome = [400, 4_000, 40_000].into_iter().find_map(put);
    assert_eq!(outcome, Some(Outcome::Indeterminate(Cause::NoReply)));
}

#[test]
fn definite_failures_carry_the_current_value_or_limit() {
    let script = |_, nth, _: &str| match nth {
        0 => opened(7),
        1 => reply(Reply::Mismatch(b"x"[..].into())),
        2 => reply(Reply::NotFound),
        3 => reply(Reply::NotFound),
        _ => Some(ResponseBody::TooLarge { size_bytes_max: 10 }),
    };
    let mut it = scripted(1, script, 5_000);
    let mismatch = Failure::Mismatch(Arc::from(&b"x"[..]));
    assert_eq!(it.client.cas(b"k", Some(b"a"), b"b"), Outcome::Fail(mismatch));
    assert_eq!(it.client.cas(b"k", Some(b"a"), b"b"), Outcome::Fail(Failure::Missing));
    assert_eq!(it.client.get(b"k"), Outcome::Fail(Failure::Missing));
    let too_large = |size_bytes_max| Outcome::Fail(Failure::TooLarge { size_bytes_max });
    assert_eq!(it.client.put(b"k", b"more than ten"), too_large(10));
    assert_eq!(it.requests().len(), 5);
    let limit = PAIR_BYTES_MAX - 1;
    assert_eq!(it.client.put(b"k", &vec![0; limit + 1]), too_large(limit));
    assert_eq!(
        it.client.get(&vec![0; 1025]),
        Outcome::Fail(Failure::TooLarge { size_bytes_max: 1024 })
    );
    assert!(it.requests().is_empty(), "refused before anything is sent");
}

#[test]
fn the_largest_values_travel_in_fragments() {
    let script = |_, nth, _: &str| match nth {
        0 => opened(7),
        _ => reply(Reply::Swapped(vec![b'n'; PAIR_BYTES_MAX - 1].into())),
    };
    // No attempt arrives complete, but the fragments of two attempts complete each other.
    let mut it = scripted_with_loss(1, script, 5_000, 11);
    let (old, new) = (vec![b'o'; PAIR_BYTES_MAX - 1], vec![b'n'; PAIR_BYTES_MAX - 1]);
    assert!(it.client.cas(b"k", Some(&old), &new) == Outcome::Ok(new.into()));
}

#[test]
fn reply_that_does_not_fit_is_indeterminate() {
    let script = |_, nth, _: &str| if nth == 0 { opened(7) } else { reply(Reply::Deleted) };
    let mut it = scripted(1, script, 5_000);
    assert_eq!(it.client.put(b"k", b"v"), Outcome::Indeterminate(Cause::UnexpectedReply));
    let mut it = scripted(1, |_, _, _| Some(ResponseBody::Status("{}".into())), 5_000);
    assert_eq!(it.client.status(NodeId(1)), Outcome::Ok("{}".to_owned()));
    assert_eq!(it.client.get(b"k"), Outcome::Indeterminate(Cause::UnexpectedReply));
}

#[test]
fn challenge_forged_by_another_client_is_ignored() {
    let node = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    let address = node.local_addr().expect("it is bound");
    let text = format!(r#"{{"cluster": "c", "nodes": [{{"id": 1, "address": "{address}"}}]}}"#);
    let cluster = Cluster::parse(Path::new("cluster.json"), text.as_bytes()).expect("valid");
    let mut pipeline = Pipeline::connect(&cluster, None, Duration::from_secs(5)).expect("a socket");
    pipeline.submit(0, Request::Get { key: b"k" });
    assert_eq!(pipeline.poll(Duration::ZERO), None);

    // Every client can derive these keys.
    let mut keyring = Keyring::new([], cluster.tag(), NodeId(1));
    let (mut datagram, mut frames) = (vec![0; DATAGRAM_BYTES_MAX], Vec::new());
    let (size_bytes, client) = node.recv_from(&mut datagram).expect("loopback");
    let number = keyring.open(&datagram[..size_bytes], &mut frames).expect("a request").0.number;
    let [token, forged] = [1, 2].map(|key| Tokens::new([key; 32]).token(client, 1));
    for (token, number) in [(token, number), (forged, 0), (forged, u64::MAX)] {
        let mut sent = Vec::new();
        challenge(&keyring.keys()[0], (1, None), token, number, &mut sent);
        node.send_to(&sent, client).expect("loopback");
    }
    node.set_nonblocking(true).expect("sockets can");
    let presented = loop {
        assert_eq!(pipeline.poll(Duration::from_millis(1)), None);
        let Ok((size_bytes, _)) = node.recv_from(&mut datagram) else { continue };
        let packet = keyring.open(&datagram[..size_bytes], &mut frames).expect("a request").0;
        if packet.token != Some(Token::NONE) {
            break packet.token;
        }
    };
    assert_eq!(presented, Some(token));
}
