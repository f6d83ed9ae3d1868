//! The packets that a receiver must refuse, and those it must never reply to.

use super::samples::{Sample, all};
use super::{
    Any, AnyRequest, CLUSTER, GROUP, HEADER_BYTES, N1, N2, SECRET, decrypted, encrypted, keys,
    open, packer, sealed,
};
use quorate_client::config::Limits;
use quorate_client::wire::{
    CLIENT, Command, DATAGRAM_BYTES, Dropped, Drops, Keyring, MESSAGE_BYTES_MAX, Operation,
    PAIR_BYTES_MAX, Packer, PacketKind, PeerLink, Request, RequestBody, ResponseBody, SessionId,
    Stream, TimeLeft, Token, Tokens, Vote, challenge, votes,
};
use quorate_core::protocol::{Ballot, GroupId, Message, NodeId};

/// Returns a packet from node 1 to node 2.
fn prepare() -> Vec<u8> {
    let mut packer = packer(PacketKind::Node, DATAGRAM_BYTES);
    Any::Node(Message::Prepare { ballot: Ballot::NONE }).pack(&mut packer);
    sealed(&mut packer).remove(0)
}

/// Returns a packet from a client to node 1.
fn status() -> Vec<u8> {
    let mut packer = packer(PacketKind::Request, DATAGRAM_BYTES);
    Any::Request(AnyRequest::Status).pack(&mut packer);
    sealed(&mut packer).remove(0)
}

/// Returns a packet from node 1 to a client.
fn busy() -> Vec<u8> {
    let mut packer = packer(PacketKind::Response, DATAGRAM_BYTES);
    Any::Response(ResponseBody::Busy).pack(&mut packer);
    sealed(&mut packer).remove(0)
}

fn token() -> Token {
    Tokens::new([1; 32]).token(([10, 0, 0, 1], 1).into(), 1)
}

/// Returns the packet with some bytes replaced and the right tag.
fn changed(datagram: &[u8], at: usize, bytes: &[u8]) -> Vec<u8> {
    let mut clear = decrypted(datagram);
    clear[at..at + bytes.len()].copy_from_slice(bytes);
    encrypted(&clear)
}

fn refusal(datagram: &[u8], receiver: NodeId) -> Dropped {
    open(datagram, receiver).expect_err("not for us")
}

fn votes_in(packer: &mut Packer, receiver: NodeId) -> Vec<Vote> {
    votes(&open(&sealed(packer)[0], receiver).expect("authentic")).collect()
}

#[test]
fn votes_are_found_among_all_messages() {
    for Sample { message, .. } in all() {
        let kind = message.kind();
        let [mut alone, mut both] = [DATAGRAM_BYTES; 2].map(|bytes| packer(kind, bytes));
        message.pack(&mut alone);
        let found = votes_in(&mut alone, super::ends(kind).1);
        let wanted = match &message {
            Any::Node(Message::Promise(report)) => {
                vec![Vote::Promise(GROUP, report.accepted.0)]
            }
            Any::Node(Message::Accepted { accepted, .. }) => {
                vec![Vote::Accepted(GROUP, accepted.0)]
            }
            _ => vec![],
        };
        assert_eq!(found, wanted);
        // Also after another frame.
        message.pack(&mut both);
        message.pack(&mut both);
        assert_eq!(votes_in(&mut both, super::ends(kind).1).len(), 2 * wanted.len());
    }
}

#[test]
fn packets_are_dropped_for_the_right_reason() {
    let packet = prepare();
    let refusal_with = |secret, cluster, peers: &[NodeId]| {
        let mut keyring = Keyring::new([secret], cluster, N2);
        peers.iter().for_each(|peer| keyring.add(*peer));
        keyring.open(&packet, &mut Vec::new()).expect_err("not for us")
    };
    assert!(open(&packet, N2).is_ok());
    assert_eq!(refusal(&changed(&packet, 0, b"X"), N2), Dropped::Version);
    assert_eq!(refusal(&changed(&packet, 3, &[1]), N2), Dropped::Version);
    assert_eq!(refusal(&changed(&packet, 5, &[2]), N2), Dropped::Version);
    assert_eq!(refusal_with(SECRET, 1, &[N1]), Dropped::Cluster);
    assert_eq!(refusal(&packet, NodeId(3)), Dropped::Destination);
    assert_eq!(refusal_with(SECRET, CLUSTER, &[]), Dropped::Source);
    assert_eq!(refusal_with(b"other", CLUSTER, &[N1]), Dropped::Tag);
    assert_eq!(refusal(b"QRT", N2), Dropped::Malformed);
    let mut large = packet.clone();
    large.resize(9_000, 0);
    assert_eq!(refusal(&large, N2), Dropped::TooLarge);
}

#[test]
fn tag_covers_every_byte_of_a_packet() {
    let packet = prepare();
    for at in 0..packet.len() {
        let mut damaged = packet.clone();
        damaged[at] ^= 1;
        assert!(open(&damaged, N2).is_err(), "byte {at}");
    }
}

#[test]
fn packet_cannot_be_reflected_to_its_sender() {
    let mut packet = prepare();
    assert_eq!(refusal(&packet, N1), Dropped::Destination);
    packet[6..10].rotate_left(2);
    assert_eq!(refusal(&packet, N1), Dropped::Tag);
}

#[test]
fn kind_must_fit_the_source_and_destination() {
    let mut datagram = Vec::new();
    challenge(&keys(N1), (5, None), token(), 0, &mut datagram);
    let packets = [(prepare(), N2), (status(), N1), (busy(), CLIENT), (datagram, CLIENT)];
    for (kind, (packet, receiver)) in (1..).zip(&packets) {
        for other in 0..=255 {
            let packet = changed(packet, 4, &[other]);
            // Introductions have the same source and destination as node packets, but other frames.
            let opened = open(&packet, *receiver);
            let opened = opened.ok().filter(|packet| packet.kind != PacketKind::Introduction);
            assert_eq!(opened.is_some(), other == kind);
        }
    }
}

#[test]
fn node_refuses_packets_for_clients() {
    let mut datagram = Vec::new();
    challenge(&keys(N1), (5, None), token(), 0, &mut datagram);
    for packet in [busy(), datagram] {
        assert_eq!(refusal(&packet, N1), Dropped::Destination);
        assert_eq!(refusal(&packet, N2), Dropped::Destination);
        assert_eq!(refusal(&changed(&packet, 8, &[2, 0]), N2), Dropped::Malformed);
    }
}

#[test]
fn every_packet_that_causes_a_challenge_is_at_least_as_large() {
    let mut datagram = Vec::new();
    challenge(&keys(N1), (5, None), token(), 0, &mut datagram);
    let status = decrypted(&status());
    let mut opened = 0;
    for size_bytes in 0..=status.len() {
        let request = encrypted(&status[..size_bytes]);
        if open(&request, N1).is_ok() {
            assert!(datagram.len() <= request.len());
            opened += 1;
        }
    }
    assert_eq!(opened, 1, "a request without frames is malformed");
    // The same bytes without the token frame, or with a token that is too short.
    let (header, frames) = status.split_at(HEADER_BYTES);
    assert_eq!(refusal(&encrypted(&[header, &frames[24..]].concat()), N1), Dropped::Malformed);
    let short = [header, &[15], &frames[1..23], &frames[24..]].concat();
    assert_eq!(refusal(&encrypted(&short), N1), Dropped::Malformed);
}

#[test]
fn client_is_served_after_it_has_returned_its_token() {
    let (server, tokens) = (keys(N1), Tokens::new([1; 32]));
    let (here, there) = (([10, 0, 0, 1], 1).into(), ([10, 0, 0, 2], 1).into());
    let client = keys(CLIENT);
    let mut packer = Packer::new(&client, N1, 99, 0, DATAGRAM_BYTES);
    let mut seal_request = |token| {
        packer.present(token);
        Any::Request(AnyRequest::Status).pack(&mut packer);
        sealed(&mut packer).remove(0)
    };
    let first = seal_request(Token::NONE);
    let packet = open(&first, N1).expect("a request");
    assert_eq!(tokens.verify(&packet, here, 7), Err(Dropped::Unverified));
    let mut datagram = Vec::new();
    challenge(&server, (5, None), tokens.token(here, 7), packet.number, &mut datagram);
    let token = open(&datagram, CLIENT).expect("a challenge").token.expect("its token");
    let second = seal_request(token);
    let packet = open(&second, N1).expect("a request");
    let end_us = 7 + Tokens::LIFETIME_US;
    assert_eq!(tokens.verify(&packet, here, end_us), Ok(7));
    assert_eq!(tokens.verify(&packet, here, end_us + 1), Err(Dropped::Unverified));
    assert_eq!(tokens.verify(&packet, there, 8), Err(Dropped::Unverified));
}

#[test]
fn replayed_packet_is_dropped_but_not_one_after_a_restart() {
    let mut link = PeerLink::new(&keys(N2), N1, 1, DATAGRAM_BYTES);
    let mut drops = Drops::default();
    let mut count = |boot, number| {
        let mut packer = Packer::new(&keys(N1), N2, boot, number, DATAGRAM_BYTES);
        Any::Node(Message::Prepare { ballot: Ballot::NONE }).pack(&mut packer);
        let datagram = sealed(&mut packer).remove(0);
        let packet = open(&datagram, N2).expect("authentic");
        assert_eq!((packet.boot, packet.number), (boot, number));
        let mut messages = Vec::new();
        link.receive(&packet, std::time::Instant::now(), &mut drops, &mut messages);
        messages.len()
    };
    assert_eq!((count(1, 7), count(1, 7), count(1, 6)), (1, 0, 1));
    assert_eq!((count(2, 0), count(1, 8), count(2, 1)), (1, 0, 1));
    assert_eq!(drops.of(Dropped::Replayed), 2);
}

#[test]
fn key_and_value_of_64_kib_fit_and_larger_ones_are_refused() {
    let half = vec![b'v'; PAIR_BYTES_MAX - 1];
    let limits = |key: &[u8]| {
        let operation = Operation::Cas { key, old: Some(&half), new: &half };
        let mut entry = Vec::new();
        Command { session: SessionId(1), number: 1, acknowledged: 0, operation }.encode(&mut entry);
        let (group, body) = (GroupId(0), RequestBody::Write(&entry));
        let request = Request { client: 1, number: 1, group, body };
        let mut packer = packer(PacketKind::Request, DATAGRAM_BYTES);
        (
            Limits::default().exceeded(key, [&half; 2]),
            Stream::new(DATAGRAM_BYTES)
                .request(&mut packer, &request, TimeLeft::UNKNOWN, ())
                .is_ok(),
        )
    };
    assert_eq!(limits(b"k"), (None, true));
    assert_eq!(limits(b"k2"), (Some(PAIR_BYTES_MAX - 2), true));
    let entry = vec![0; MESSAGE_BYTES_MAX];
    let (group, body) = (GroupId(0), RequestBody::Write(&entry));
    let mut packer = packer(PacketKind::Request, DATAGRAM_BYTES);
    let request = Request { client: 1, number: 1, group, body };
    let refused = Stream::new(DATAGRAM_BYTES).request(&mut packer, &request, TimeLeft::UNKNOWN, ());
    let refused = refused.expect_err("too large").to_string();
    assert_eq!(refused, "a message of 135184 bytes; the limit is 135168");
    assert!(packer.is_empty());
}
