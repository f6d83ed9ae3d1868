//! The packets of earlier releases: the one that is answered, and those that are refused.

use quorate_client::wire::{Mismatch, Notice, Token, Tokens, challenge};
use quorate_core::protocol::Ballot;

use super::*;

/// Returns a message in the unencrypted format 3, with the right tag. `change` gets its header and frames.
fn in_format_3(message: &Any, change: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut packer = packer(message.kind(), DATAGRAM_BYTES);
    message.pack(&mut packer);
    let clear = decrypted(&sealed(&mut packer)[0]);
    let mut packet =
        [b"QRT\x03", &[clear[4], 0][..], &clear[6..34], &clear[HEADER_BYTES..]].concat();
    change(&mut packet);

    let secret =
        if message.kind() == PacketKind::Node { SECRET.to_vec() } else { client_secret(SECRET) };
    let key =
        blake3::derive_key("Quorate wire 1, packet tags", &[&packet[6..10], &secret].concat());
    [&packet[..], &blake3::keyed_hash(&key, &packet).as_bytes()[..16]].concat()
}

fn as_offer(packet: &mut Vec<u8>) {
    packet.splice(50..58, *b"format 4");
}

fn prepare() -> Any {
    Any::Node(Message::Prepare { ballot: Ballot::NONE })
}

fn token() -> Token {
    Tokens::new([1; 32]).token(([10, 0, 0, 1], 1).into(), 1)
}

#[test]
fn offer_gets_a_challenge_that_is_no_larger_and_its_request_is_never_read() {
    for request in [AnyRequest::Status, AnyRequest::Write(b"entry".to_vec())] {
        let offer = in_format_3(&Any::Request(request), as_offer);
        let packet = open(&offer, N1).expect("it is answered");
        assert_eq!((packet.kind, packet.token), (PacketKind::Request, Some(Token::NONE)));
        assert_eq!(packet.frames().count(), 0);

        let mut reply = Vec::new();
        challenge(&keys(N1), (5, None), token(), packet.number, &mut reply);
        assert!(reply.len() <= offer.len());
    }
}

#[test]
fn offer_with_another_secret_or_any_change_is_refused() {
    let offer = in_format_3(&Any::Request(AnyRequest::Status), as_offer);
    let mut other = Keyring::new([&b"other"[..]], CLUSTER, N1);
    assert_eq!(other.open(&offer, &mut Vec::new()), Err(Dropped::Tag));
    assert!(Notice::about(&offer, Mismatch::Secret).is_some());
    for at in 0..offer.len() {
        let mut changed = offer.clone();
        changed[at] ^= 1;
        assert!(open(&changed, N1).is_err() && open(&offer[..at], N1).is_err(), "byte {at}");
    }
}

#[test]
fn any_other_packet_of_format_3_is_dropped_without_a_notice() {
    for message in [prepare(), Any::Request(AnyRequest::Status), Any::Response(ResponseBody::Busy)]
    {
        let datagram = in_format_3(&message, |_| {});
        assert_eq!(open(&datagram, ends(message.kind()).1), Err(Dropped::Version));
        assert_eq!(Notice::about(&datagram, Mismatch::Version), None);
    }
}

#[test]
fn unencrypted_copy_of_an_introduction_is_no_mismatch() {
    let copy = in_format_3(&prepare(), |packet| (packet[4], packet[26]) = (5, 4));
    assert_eq!(Mismatch::of(open(&copy, N2).expect_err("it is not encrypted")), None);
}

#[test]
fn packets_without_the_marks_of_release_0_8_are_refused() {
    let mut of_node = packer(PacketKind::Node, DATAGRAM_BYTES);
    prepare().pack(&mut of_node);
    let mut of_client = packer(PacketKind::Request, DATAGRAM_BYTES);
    of_client.present(token());
    Any::Request(AnyRequest::Status).pack(&mut of_client);
    let mut to_client = Vec::new();
    challenge(&keys(N1), (5, None), token(), 0, &mut to_client);

    let (flags_of_token, end_of_time) = (HEADER_BYTES + 3, HEADER_BYTES + 15);
    for (datagram, receiver, at, mark) in [
        (sealed(&mut of_node).remove(0), N2, 42, 1),
        (sealed(&mut of_client).remove(0), N1, flags_of_token, 1),
        (to_client.clone(), CLIENT, end_of_time, 0x20),
        (to_client, CLIENT, end_of_time, 0x40),
    ] {
        assert!(open(&datagram, receiver).is_ok());
        let mut clear = decrypted(&datagram);
        clear[at] &= !mark;
        let old = encrypted(&clear);
        assert_eq!(open(&old, receiver), Err(Dropped::Version), "byte {at}");
        assert_eq!(Notice::about(&old, Mismatch::Version).is_some(), receiver != CLIENT);
    }
}
