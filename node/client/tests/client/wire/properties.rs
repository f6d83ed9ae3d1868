//! Properties of the wire format for random messages, random bytes and a faulty network.

use super::random::{KINDS, Random};
use super::{Any, ends, keys, packer, retag, sealed};
use crate::mutation::check_damaged;
use quorate_client::wire::{
    DATAGRAM_BYTES, DATAGRAM_BYTES_MAX, DATAGRAM_BYTES_MIN, Dropped, Drops, Frame, GroupId, Inbox,
    Keys, MESSAGE_BYTES_MAX, Packer, Packet, PacketKind, Reassembly, Request, RequestBody, Stream,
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

/// Decodes the messages that a datagram contains or completes.
fn receive(datagram: &[u8], keys: &Keys, reassembly: &mut Reassembly) -> Vec<Any> {
    let packet = Packet::open(datagram, keys).expect("an authentic packet");
    let mut messages = Vec::new();
    for frame in packet.frames() {
        if let Some(whole) = reassembly.whole(packet.boot, frame).expect("a sound fragment") {
            messages.push(Any::read(&packet, &whole).expect("a sound message"));
        }
    }
    messages
}

#[test]
#[ignore = "slow"]
fn decode_of_encode_is_identity_for_every_kind() {
    let mut random = Random::seeded();
    for kind in 0..KINDS {
        for round in 0..60 {
            let size_bytes_max = [0, 60, 2_000, MESSAGE_BYTES_MAX - 100][round % 4];
            let message = random.any(kind, size_bytes_max);
            let mut packer = packer(message.kind(), DATAGRAM_BYTES);
            message.pack(&mut packer);
            let keys = keys(ends(message.kind()).1);
            let mut reassembly = Reassembly::default();
            let received: Vec<_> = sealed(&mut packer)
                .iter()
                .flat_map(|datagram| receive(datagram, &keys, &mut reassembly))
                .collect();
            assert_eq!(received, [message]);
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
        let (mut packer, keys) = (packer(kind, budget), keys(ends(kind).1));
        let mut reassembly = Reassembly::default();
        for _ in 0..3 {
            let size_bytes_max = [10, 100, 1_500, 20_000][random.below(4) as usize];
            let count = random.below(40);
            let messages: Vec<_> =
                (0..count).map(|_| any(&mut random, kind, size_bytes_max)).collect();
            messages.iter().for_each(|message| message.pack(&mut packer));
            let datagrams = sealed(&mut packer);
            assert!(datagrams.iter().all(|datagram| datagram.len() <= budget));
            // The messages of two consecutive datagrams would not fit into one.
            let neighbours = datagrams.windows(2).map(|pair| pair[0].len() + pair[1].len());
            assert!(neighbours.into_iter().all(|size_bytes| size_bytes + 100 > budget));
            let received: Vec<_> = datagrams
                .iter()
                .flat_map(|datagram| receive(datagram, &keys, &mut reassembly))
                .collect();
            assert_eq!(received, messages);
        }
    }
}

#[test]
#[ignore = "slow"]
fn packets_without_the_right_tag_are_refused() {
    let mut random = Random::seeded();
    for round in 0..20_000 {
        let kind = KINDS_OF_PACKETS[round % 3];
        let keys = keys(ends(kind).1);
        let mut noise = random.bytes(200);
        assert!(Packet::open(&noise, &keys).is_err());
        let mut packer = packer(kind, DATAGRAM_BYTES);
        any(&mut random, kind, 200).pack(&mut packer);
        let datagram = sealed(&mut packer).remove(0);
        let start = noise.len().min(34);
        noise[..start].copy_from_slice(&datagram[..start]);
        assert!(Packet::open(&noise, &keys).is_err());
        let mut damaged = datagram.clone();
        random.damage(&mut damaged);
        assert!(damaged == datagram || Packet::open(&damaged, &keys).is_err());
    }
}

#[test]
fn truncated_packet_is_refused_even_with_the_right_tag() {
    let mut random = Random::seeded();
    for kind in 0..KINDS {
        let message = random.any(kind, 100);
        let (mut packer, keys) = (packer(message.kind(), 1_200), keys(ends(message.kind()).1));
        message.pack(&mut packer);
        let datagram = sealed(&mut packer).remove(0);
        for size_bytes in 0..datagram.len() {
            let mut part = datagram[..size_bytes].to_vec();
            assert!(Packet::open(&part, &keys).is_err());
            retag(&mut part);
            assert!(Packet::open(&part, &keys).is_err());
        }
    }
}

/// Decodes all frames of an authentic packet, and checks that each decoded message has only this
/// encoding.
fn read_all(packet: &Packet<'_>, reassembly: &mut Reassembly) -> usize {
    let mut read = 0;
    for frame in packet.frames() {
        let Ok(Some(whole)) = reassembly.whole(packet.boot, frame) else { continue };
        if let Ok(message) = Any::read(packet, &whole) {
            let (mut again, given) = (content_of(&message), format!("{whole:?}"));
            // Earlier releases pass on any command without the flag of level 3, so only that may be added.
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
    let keys = keys(ends(message.kind()).1);
    let packet = Packet::open(&datagram, &keys).expect("an authentic packet");
    let frame: Frame = packet.frames().next().expect("a frame");
    format!("{frame:?}")
}

#[test]
#[ignore = "slow"]
fn malformed_authentic_packets_never_panic_and_have_one_meaning() {
    let mut random = Random::seeded();
    let (mut reassembly, mut opened, mut read) = (Reassembly::default(), 0, 0);
    for round in 0..60_000 {
        let kind = KINDS_OF_PACKETS[round % 3];
        let keys = keys(ends(kind).1);
        let size_bytes_max = if round % 50 == 0 { 3_000 } else { 60 };
        let mut packer = packer(kind, DATAGRAM_BYTES);
        any(&mut random, kind, size_bytes_max).pack(&mut packer);
        any(&mut random, kind, 20).pack(&mut packer);
        let mut datagram = sealed(&mut packer).remove(0);
        // Usually after the header.
        let mut body = datagram.split_off(if random.below(8) == 0 { 0 } else { 34 });
        random.damage(&mut body);
        datagram.append(&mut body);
        retag(&mut datagram);
        if let Ok(packet) = Packet::open(&datagram, &keys) {
            opened += 1;
            read += read_all(&packet, &mut reassembly);
        }
    }
    println!("{opened} of 60000 opened, {read} messages read");
    assert!(opened > 10_000 && read > 10_000);
}

/// Each input is a series of datagrams, each after its length in two bytes. Reports of lost parts and fragments
/// have an effect only in a series.
#[test]
#[ignore = "slow"]
fn damaged_datagrams_never_panic_a_link() {
    let mut random = Random::seeded();
    let mut series = Vec::new();
    for number in 0..KINDS {
        let message = random.any(number, if number % 4 == 0 { 3_000 } else { 60 });
        let mut packer = packer(message.kind(), DATAGRAM_BYTES_MIN);
        message.pack(&mut packer);
        series.push(with_lengths(sealed(&mut packer)));
    }
    let now = Instant::now();
    let mut streaming = packer(PacketKind::Request, DATAGRAM_BYTES_MIN);
    sending_stream(&mut streaming, now);
    let segments = sealed(&mut streaming);
    series.push(with_lengths(segments.clone()));

    // The acknowledgement of every second segment.
    let mut receiver: Stream<()> = Stream::new(DATAGRAM_BYTES_MIN);
    let node = keys(ends(PacketKind::Request).1);
    for segment in segments.iter().step_by(2) {
        receiver.receive(&Packet::open(segment, &node).unwrap(), now).unwrap();
    }
    let mut acknowledging = packer(PacketKind::Response, DATAGRAM_BYTES_MIN);
    receiver.acknowledge(&mut acknowledging, now);
    series.push(with_lengths(sealed(&mut acknowledging)));

    let receivers = KINDS_OF_PACKETS.map(|kind| keys(ends(kind).1));
    let mut read = 0;
    check_damaged(&Vec::from_iter(series.iter().map(Vec::as_slice)), 300, |mut rest| {
        let mut inbox = Inbox::default();
        let mut reassembly = Reassembly::default();
        let mut replies = packer(PacketKind::Node, DATAGRAM_BYTES_MIN);
        let mut requests = packer(PacketKind::Request, DATAGRAM_BYTES_MIN);
        let mut stream = sending_stream(&mut requests, now);
        while let Some((length, after)) = rest.split_first_chunk() {
            let length = usize::from(u16::from_le_bytes(*length)).min(after.len());
            let mut datagram = after[..length].to_vec();
            rest = &after[length..];
            retag(&mut datagram);
            if let Some(packet) =
                receivers.iter().find_map(|keys| Packet::open(&datagram, keys).ok())
            {
                read += read_all(&packet, &mut reassembly);
                inbox.receive(&packet, &mut Drops::default(), |_| ());
                inbox.repair(&mut replies);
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

fn with_lengths(datagrams: Vec<Vec<u8>>) -> Vec<u8> {
    let with_length =
        |datagram: Vec<u8>| [&(datagram.len() as u16).to_le_bytes()[..], &datagram].concat();
    datagrams.into_iter().flat_map(with_length).collect()
}

#[test]
#[ignore = "slow"]
fn fragments_reordered_repeated_and_lost_give_each_complete_message_once() {
    let mut random = Random::seeded();
    for _ in 0..60 {
        let kind = PacketKind::Node;
        let (mut packer, keys) = (packer(kind, DATAGRAM_BYTES), keys(ends(kind).1));
        let mut inbox = Inbox::default();
        let mut drops = Drops::default();
        let (mut expected, mut in_flight, mut repeated) = (Vec::new(), Vec::new(), 0);
        for _ in 0..12 {
            let message = any(&mut random, kind, 40_000);
            message.pack(&mut packer);
            let mut datagrams = sealed(&mut packer);
            if random.below(3) == 0 {
                datagrams.remove(random.below(datagrams.len() as u64) as usize);
            } else {
                expected.push(format!("{message:?}"));
            }
            let copies = random.below(3) as usize;
            for datagram in datagrams {
                (0..copies).for_each(|_| in_flight.push(datagram.clone()));
                in_flight.push(datagram);
                repeated += copies as u64;
            }
        }
        random.shuffle(&mut in_flight);
        let mut received = Vec::new();
        for datagram in in_flight {
            let packet = Packet::open(&datagram, &keys).expect("an authentic packet");
            inbox.receive(&packet, &mut drops, |frame| {
                let message = Any::read(&packet, &frame).expect("a sound message");
                received.push(format!("{message:?}"));
            });
        }
        received.sort();
        expected.sort();
        assert!(received == expected, "{} of {}", received.len(), expected.len());
        assert_eq!(drops.of(Dropped::Replayed), repeated);
    }
}
