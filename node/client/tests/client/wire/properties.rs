//! Properties of the wire format for random messages, random bytes and a faulty network.

use super::random::{KINDS, Random};
use super::{
    Any, HEADER_BYTES, decrypted, encrypted, ends, keyring, keys, open, packer, sealed, transfer,
};
use crate::mutation::check_damaged;
use quorate_client::wire::{
    DATAGRAM_BYTES, DATAGRAM_BYTES_MAX, DATAGRAM_BYTES_MIN, Dropped, Drops, Frame, GroupId,
    MESSAGE_BYTES_MAX, Packer, Packet, PacketKind, PeerLink, PeerMessage, Request, RequestBody,
    Stream,
};
use quorate_core::kv::mvcc::Command;
use quorate_core::protocol::Message;
use std::time::Instant;

const KINDS_OF_PACKETS: [PacketKind; 3] =
    [PacketKind::Node, PacketKind::Request, PacketKind::Response];

/// Returns a random message for this kind of packet.
fn any(random: &mut Random, kind: PacketKind, size_bytes_max: usize) -> Any {
    loop {
        let number = random.below(KINDS);
        let message = random.any(number, size_bytes_max);
        if message.kind() == kind {
            return message;
        }
    }
}

#[test]
#[ignore = "slow"]
fn decode_of_encode_is_identity_for_every_kind() {
    let mut random = Random::seeded();
    for kind in 0..KINDS {
        for round in 0..60 {
            let size_bytes_max = [0, 60, 2_000, MESSAGE_BYTES_MAX - 100][round % 4];
            let message = random.any(kind, size_bytes_max);
            let sent = [message];
            assert_eq!(transfer(&sent, sent[0].kind(), DATAGRAM_BYTES, 0).1, sent);
        }
    }
}

#[test]
#[ignore = "slow"]
fn messages_share_datagrams_in_order_and_within_the_size_limit() {
    let mut random = Random::seeded();
    for round in 0..300 {
        let kind = KINDS_OF_PACKETS[round % 3];
        let budget = [DATAGRAM_BYTES_MIN, DATAGRAM_BYTES, DATAGRAM_BYTES_MAX][round / 3 % 3];
        let size_bytes_max = [10, 100, 1_500, 20_000][random.below(4) as usize];
        let count = random.below(40);
        let mut sent = Vec::from_iter((0..count).map(|_| any(&mut random, kind, size_bytes_max)));
        let (datagrams, mut arrived) = transfer(&sent, kind, budget, 0);
        assert!(datagrams.iter().all(|datagram| datagram.len() <= budget));
        if size_bytes_max <= 100 {
            // The messages of two consecutive datagrams would not fit into one.
            assert!(
                datagrams.array_windows().all(|[one, next]| one.len() + next.len() + 100 > budget)
            );
        } else {
            // Small messages overtake those in the stream.
            sent.sort_by_cached_key(|message| format!("{message:?}"));
            arrived.sort_by_cached_key(|message| format!("{message:?}"));
        }
        assert_eq!(arrived, sent);
    }
}

#[test]
#[ignore = "slow"]
fn packets_without_the_right_tag_are_refused() {
    let mut random = Random::seeded();
    for round in 0..20_000 {
        let kind = KINDS_OF_PACKETS[round % 3];
        let mut keyring = keyring(ends(kind).1);
        let mut is_refused = |datagram: &[u8]| keyring.open(datagram, &mut Vec::new()).is_err();
        let mut noise = random.bytes(200);
        assert!(is_refused(&noise));
        let mut packer = packer(kind, DATAGRAM_BYTES);
        any(&mut random, kind, 200).pack(&mut packer);
        let datagram = sealed(&mut packer).remove(0);
        let start = noise.len().min(HEADER_BYTES);
        noise[..start].copy_from_slice(&datagram[..start]);
        assert!(is_refused(&noise));
        let mut damaged = datagram.clone();
        random.damage(&mut damaged);
        assert!(damaged == datagram || is_refused(&damaged));
    }
}

#[test]
fn truncated_packet_is_refused_even_with_the_right_tag() {
    let mut random = Random::seeded();
    for kind in 0..KINDS {
        let message = random.any(kind, 100);
        let (mut packer, receiver) = (packer(message.kind(), 1_200), ends(message.kind()).1);
        message.pack(&mut packer);
        let datagram = sealed(&mut packer).remove(0);
        let clear = decrypted(&datagram);
        for size_bytes in 0..datagram.len() {
            assert!(open(&datagram[..size_bytes], receiver).is_err());
        }
        for size_bytes in 0..clear.len() {
            assert!(open(&encrypted(&clear[..size_bytes]), receiver).is_err());
        }
    }
}

/// Decodes all frames of an authentic packet, and checks that each decoded message has only this
/// encoding.
fn read_all(packet: &Packet<'_>) -> usize {
    let mut read = 0;
    for whole in packet.messages() {
        if let Ok(message) = Any::read(packet, &whole) {
            let (mut again, given) = (content_of(&message), format!("{whole:?}"));
            // The flag of level 3 is not required, so only that may be added.
            if again != given && has_level_3(&message) {
                again = (0..4).fold(again, |text, flags| {
                    text.replacen(&format!("flags: {},", flags + 4), &format!("flags: {flags},"), 1)
                });
            }
            assert_eq!(again, given, "one message, one encoding");
            read += 1;
        }
    }
    read
}

fn has_level_3(message: &Any) -> bool {
    let Any::Node(Message::Accept { entries, .. } | Message::Pulled { entries, .. }) = message
    else {
        return false;
    };
    Command::has_level_3(entries)
}

/// Returns the frame of a message as text, because its fields are not public.
fn content_of(message: &Any) -> String {
    let mut packer = packer(message.kind(), DATAGRAM_BYTES_MAX);
    message.pack(&mut packer);
    let datagram = sealed(&mut packer).remove(0);
    let packet = open(&datagram, ends(message.kind()).1).expect("an authentic packet");
    let frame: Frame = packet.frames().next().expect("a frame");
    format!("{frame:?}")
}

#[test]
#[ignore = "slow"]
fn malformed_authentic_packets_never_panic_and_have_one_meaning() {
    let mut random = Random::seeded();
    let (mut opened, mut read) = (0, 0);
    for round in 0..60_000 {
        let kind = KINDS_OF_PACKETS[round % 3];
        let size_bytes_max = if round % 50 == 0 { 900 } else { 60 };
        let mut packer = packer(kind, DATAGRAM_BYTES);
        any(&mut random, kind, size_bytes_max).pack(&mut packer);
        any(&mut random, kind, 20).pack(&mut packer);
        let mut datagram = decrypted(&sealed(&mut packer)[0]);
        // Usually after the header.
        let mut body = datagram.split_off(if random.below(8) == 0 { 0 } else { HEADER_BYTES });
        random.damage(&mut body);
        datagram.append(&mut body);
        if let Ok(packet) = open(&encrypted(&datagram), ends(kind).1) {
            opened += 1;
            read += read_all(&packet);
        }
    }
    println!("{opened} of 60000 opened, {read} messages read");
    assert!(opened > 10_000 && read > 10_000);
}

/// Each input is a series of datagrams, each after its length in two bytes. Segments and acknowledgements
/// have an effect only in a series.
#[test]
#[ignore = "slow"]
fn damaged_datagrams_never_panic_a_link() {
    let mut random = Random::seeded();
    let mut series = Vec::new();
    for number in 0..KINDS {
        let message = random.any(number, if number % 4 == 0 { 3_000 } else { 60 });
        let kind = message.kind();
        series.push(with_lengths(transfer(&[message], kind, DATAGRAM_BYTES_MIN, 0).0));
    }
    let now = Instant::now();
    let mut streaming = packer(PacketKind::Request, DATAGRAM_BYTES_MIN);
    sending_stream(&mut streaming, now);
    let segments = sealed(&mut streaming);
    series.push(with_lengths(segments.clone()));

    // The acknowledgement of every second segment.
    let mut receiver: Stream<()> = Stream::new(DATAGRAM_BYTES_MIN);
    for segment in segments.iter().step_by(2) {
        receiver.receive(&open(segment, ends(PacketKind::Request).1).unwrap(), now).unwrap();
    }
    let mut acknowledging = packer(PacketKind::Response, DATAGRAM_BYTES_MIN);
    receiver.acknowledge(&mut acknowledging, now);
    series.push(with_lengths(sealed(&mut acknowledging)));

    let mut receivers = KINDS_OF_PACKETS.map(|kind| keyring(ends(kind).1));
    let (from, to) = ends(PacketKind::Node);
    let mut read = 0;
    check_damaged(&Vec::from_iter(series.iter().map(Vec::as_slice)), 300, |mut rest| {
        let mut link = PeerLink::new(&keys(to), from, 5, DATAGRAM_BYTES_MIN);
        let mut requests = packer(PacketKind::Request, DATAGRAM_BYTES_MIN);
        let mut stream = sending_stream(&mut requests, now);
        while let Some((length, after)) = rest.split_first_chunk() {
            let length = usize::from(u16::from_le_bytes(*length)).min(after.len());
            let datagram = encrypted(&after[..length]);
            rest = &after[length..];
            for receiver in &mut receivers {
                let mut frames = Vec::new();
                let Ok((packet, _)) = receiver.open(&datagram, &mut frames) else { continue };
                read += read_all(&packet);
                link.receive(&packet, now, &mut Drops::default(), &mut Vec::new());
                link.transmit(now, 1).for_each(drop);
                let _ = stream.receive(&packet, now);
                stream.take_messages();
                stream.transmit(&mut requests, now);
            }
        }
    });
    assert!(read > 500, "{read}");
}

/// Returns a stream that has packed the segments of one request.
fn sending_stream(packer: &mut Packer, now: Instant) -> Stream<()> {
    let mut stream = Stream::new(DATAGRAM_BYTES_MIN);
    let body = RequestBody::Write(&[7; 2_000]);
    stream
        .request(
            packer,
            &Request { client: 1, number: 1, group: GroupId(0), body },
            quorate_client::wire::TimeLeft::UNKNOWN,
            (),
        )
        .unwrap();
    stream.transmit(packer, now);
    stream
}

/// Returns the datagrams in the clear, each after its length.
fn with_lengths(datagrams: Vec<Vec<u8>>) -> Vec<u8> {
    let with_length =
        |datagram: Vec<u8>| [&(datagram.len() as u16).to_le_bytes()[..], &datagram].concat();
    datagrams.iter().map(|datagram| decrypted(datagram)).flat_map(with_length).collect()
}

#[test]
#[ignore = "slow"]
fn datagrams_reordered_and_repeated_give_each_message_once() {
    let mut random = Random::seeded();
    let (kind, (from, to)) = (PacketKind::Node, ends(PacketKind::Node));
    for _ in 0..60 {
        let sent = Vec::from_iter((0..12).map(|_| any(&mut random, kind, 40_000)));
        let (datagrams, _) = transfer(&sent, kind, DATAGRAM_BYTES, 0);
        let copies = |datagram: &Vec<u8>| vec![datagram.clone(); 1 + random.below(3) as usize];
        let mut in_flight = Vec::from_iter(datagrams.iter().flat_map(copies));
        random.shuffle(&mut in_flight);

        let mut link = PeerLink::new(&keys(to), from, 5, DATAGRAM_BYTES);
        let (mut drops, mut messages) = (Drops::default(), Vec::new());
        for datagram in &in_flight {
            let packet = open(datagram, to).expect("an authentic packet");
            link.receive(&packet, Instant::now(), &mut drops, &mut messages);
        }
        let text = |message| match message {
            PeerMessage::Replica(envelope) => format!("{:?}", Any::Node(envelope.message)),
            PeerMessage::Shortage(_) => panic!("none was sent"),
        };
        let mut received = Vec::from_iter(messages.into_iter().map(text));
        let mut expected = Vec::from_iter(sent.iter().map(|message| format!("{message:?}")));
        received.sort();
        expected.sort();
        assert!(received == expected, "{} of {}", received.len(), expected.len());
        assert_eq!(drops.of(Dropped::Replayed) as usize, in_flight.len() - datagrams.len());
    }
}
