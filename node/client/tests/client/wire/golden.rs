//! Golden files: each contains the packet of one sample, field by field. The frames stand in the clear, and the
//! tag is that for a nonce of zeros.

use super::samples::{Sample, all};
use super::{
    Any, AnyRequest, GROUP, N1, N2, NAMES, decrypted, encrypted, keys, open, packer, sealed,
};
use quorate_client::wire::{
    CLIENT, DATAGRAM_BYTES, DATAGRAM_BYTES_MIN, Greeting, Introduction, Known, NodeId, PacketKind,
    PeerLink, PeerMessage, Relay, Request, RequestBody, Response, ResponseBody, Shortage, Stream,
    TimeLeft, Tokens, Version, WriteState, challenge,
};
use quorate_core::protocol::DiskId;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const HEADER: &str = "magic and version 4, kind 1, protection 1, source 2, destination 2, \
                      cluster tag 8, boot 8, packet number 8, cluster id 8, digest or source 4, nonce 12";
const FRAME: &str = "length 2, kind of frame 1, flags 1, group 4";
const TOKEN: &str = "length 2, kind of frame 1, flags 1, group 4, token 16";

/// The position of the kind of the first frame.
const FRAME_KIND: usize = 60;

fn path(name: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "tests/golden/wire", &format!("{name}.hex")].iter().collect()
}

/// Formats a datagram in lines of at most 16 bytes. The first line of each field has its name.
fn dump(datagram: &[u8], layout: &str) -> String {
    let (mut text, mut rest) = (String::new(), datagram);
    for field in layout.split(", ").chain(["tag 16"]) {
        let (name, size) = field.rsplit_once(' ').expect("a name and a size");
        let size_bytes = size.parse().unwrap_or(rest.len() - 16);
        let (content, after) = rest.split_at(size_bytes);
        rest = after;
        for (at, line) in content.chunks(16).enumerate() {
            let hex: Vec<_> = line.iter().map(|byte| format!("{byte:02x}")).collect();
            let name = if at == 0 { format!("# {name}") } else { String::new() };
            let line = format!("{:48}{name}", hex.join(" "));
            writeln!(text, "{}", line.trim_end()).expect("writing to a string cannot fail");
        }
    }
    assert!(rest.is_empty(), "{} bytes without a name", rest.len());
    text
}

/// Parses a golden file. `--` separates packets.
fn parse(text: &str) -> Vec<Vec<u8>> {
    let bytes = |line: &str| -> Vec<u8> {
        let hex = line.split('#').next().unwrap_or_default().split_whitespace();
        hex.map(|byte| u8::from_str_radix(byte, 16).expect("hex")).collect()
    };
    text.split("\n--\n").map(|packet| packet.lines().flat_map(bytes).collect()).collect()
}

/// Compares datagrams with the golden file, or writes it. Returns the datagrams of the file.
fn golden(title: &str, name: &str, datagrams: &[Vec<u8>], layouts: &[String]) -> Vec<Vec<u8>> {
    let with_tag =
        |clear: Vec<u8>| [&clear[..], encrypted(&clear).last_chunk::<16>().unwrap()].concat();
    let shown = datagrams.iter().map(|datagram| with_tag(decrypted(datagram)));
    let dumps = Vec::from_iter(shown.zip(layouts).map(|(bytes, layout)| dump(&bytes, layout)));
    let text = format!("# {title}\n{}", dumps.join("--\n"));
    let path = path(name);
    if std::env::var_os("REWRITE").is_some() {
        fs::write(&path, &text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
    let expected =
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert_eq!(text, expected, "{name}: the format has changed");
    parse(&expected).iter().map(|shown| encrypted(&shown[..shown.len() - 16])).collect()
}

/// Decodes packets with the keys of their receiver.
fn read(datagrams: &[Vec<u8>], kind: PacketKind) -> Vec<Any> {
    let mut messages = Vec::new();
    for datagram in datagrams {
        let packet = open(datagram, super::ends(kind).1).expect("a golden packet");
        messages.extend(
            packet.frames().map(|frame| Any::read(&packet, &frame).expect("a golden message")),
        );
    }
    messages
}

fn title(file: &str, message: &Any) -> String {
    match message {
        Any::Node(message) => format!("Node: {message}"),
        Any::Request(_) => format!("Request: {file}"),
        Any::Response(_) => format!("Response: {file}"),
    }
}

fn prologue(kind: PacketKind) -> String {
    if kind == PacketKind::Request { format!("{HEADER}, {TOKEN}") } else { HEADER.to_owned() }
}

#[test]
fn every_kind_of_frame_equals_its_golden_file() {
    let mut kinds = BTreeSet::new();
    for Sample { file, layout, message } in all() {
        let kind = message.kind();
        let mut packer = packer(kind, DATAGRAM_BYTES);
        message.pack(&mut packer);
        let layout = format!("{}, {FRAME}, {layout}", prologue(kind));
        let datagrams = golden(&title(file, &message), file, &sealed(&mut packer), &[layout]);
        let behind_token = if kind == PacketKind::Request { 24 } else { 0 };
        kinds.insert(decrypted(&datagrams[0])[FRAME_KIND + behind_token]);
        assert_eq!(read(&datagrams, kind), [message], "{file}");
    }
    let expected = (1..=16).chain([19]).chain(33..=39).chain(64..=70);
    assert!(kinds.into_iter().eq(expected), "a kind has no sample");
}

#[test]
fn segments_and_their_acknowledgement_equal_their_golden_files() {
    let now = Instant::now();
    let json: String = ('a'..='z').cycle().take(600).collect();
    let body = ResponseBody::Status(json.into());
    let response = Response { client: NAMES.0, number: NAMES.1, group: GROUP, body };
    let mut sender = Stream::new(DATAGRAM_BYTES_MIN);
    let mut of_sender = packer(PacketKind::Response, DATAGRAM_BYTES_MIN);
    sender.response(&mut of_sender, &response, ()).expect("it is small enough");
    sender.transmit(&mut of_sender, now);
    let layout = format!("{HEADER}, {FRAME}, stream 8, offset 8, bytes *");
    let title = "Response: a status of 600 bytes, in a stream";
    let segments = golden(title, "segment", &sealed(&mut of_sender), &[layout.clone(), layout]);

    let mut receiver = Stream::<()>::new(DATAGRAM_BYTES_MIN);
    let open = |datagram| open(datagram, CLIENT).expect("a golden packet");
    receiver.receive(&open(&segments[1]), now).expect("a sound segment");
    let mut of_receiver = packer(PacketKind::Request, DATAGRAM_BYTES_MIN);
    receiver.acknowledge(&mut of_receiver, now);
    let fields = "stream 8, packet 8, its arrival 4, complete 8, start of a range 4, its end 4";
    let layout = format!("{HEADER}, {TOKEN}, {FRAME}, {fields}");
    golden(
        "Request: only the second segment has arrived",
        "ack",
        &sealed(&mut of_receiver),
        &[layout],
    );

    receiver.receive(&open(&segments[0]), now).expect("a sound segment");
    assert_eq!(receiver.next_message().expect("it is complete").response(), Ok(response));
}

#[test]
fn packet_of_several_frames_equals_its_golden_file() {
    let mut packer = packer(PacketKind::Request, DATAGRAM_BYTES);
    let keys = [b"k1", b"k2"].map(|key| Any::Request(AnyRequest::Read(key.to_vec())));
    keys.iter().for_each(|message| message.pack(&mut packer));
    let read_frame = "client 8, number 8, key 2";
    let layout = format!("{HEADER}, {TOKEN}, {FRAME}, {read_frame}, {FRAME}, {read_frame}");
    let datagrams = golden("Request: two reads at once", "batch", &sealed(&mut packer), &[layout]);
    assert_eq!(read(&datagrams, PacketKind::Request), keys);
}

#[test]
fn inquiry_and_the_states_of_a_write_equal_their_golden_files() {
    let client = NAMES.0;
    let number = 7;
    let mut of_client = packer(PacketKind::Request, DATAGRAM_BYTES);
    let inquiry = Request { client, number, group: GROUP, body: RequestBody::Inquiry };
    of_client.request(&inquiry);
    let layout = format!("{HEADER}, {TOKEN}, {FRAME}, client 8, number 8, entry *");
    golden("Request: the state of write 7", "inquiry", &sealed(&mut of_client), &[layout]);

    let mut of_node = packer(PacketKind::Response, DATAGRAM_BYTES);
    let mut datagrams = Vec::new();
    for state in [WriteState::Pending, WriteState::Refused, WriteState::Unknown] {
        let response = Response { client, number, group: GROUP, body: ResponseBody::State(state) };
        Stream::new(DATAGRAM_BYTES)
            .response(&mut of_node, &response, ())
            .expect("it is small enough");
        datagrams.extend(sealed(&mut of_node));
        let packet = open(datagrams.last().unwrap(), CLIENT).expect("authentic");
        assert_eq!(packet.frames().next().unwrap().response(), Ok(response));
    }
    let layouts = vec![format!("{HEADER}, {FRAME}, client 8, number 8, body *"); 3];
    golden("Response: write 7 is pending, refused, unknown", "write-states", &datagrams, &layouts);
}

#[test]
fn write_with_a_time_and_its_states_equal_their_golden_files() {
    let client = NAMES.0;
    let mut of_client = packer(PacketKind::Request, DATAGRAM_BYTES);
    let address = "192.0.2.1:7000".parse().expect("an address");
    of_client.present(Tokens::new([7; 32]).token(address, 1));
    let write = Request { client, number: 7, group: GROUP, body: RequestBody::Write(b"entry") };
    let time_left = TimeLeft::of(Duration::from_secs(5));
    let mut stream = Stream::new(DATAGRAM_BYTES);
    stream.request(&mut of_client, &write, time_left, ()).expect("it is small enough");
    let layout = format!("{HEADER}, {TOKEN}, {FRAME}, client 8, number 8, entry *");
    let title = "Request: write 7, with 4,864 ms left";
    let datagrams = golden(title, "timed-write", &sealed(&mut of_client), &[layout]);

    let packet = open(&datagrams[0], N1).expect("a golden packet");
    let frame = packet.frames().next().expect("a frame");
    let (request, time_left) = frame.timed_request().expect("a golden message");
    assert_eq!((request, time_left.duration()), (write, Some(Duration::from_millis(4_864))));

    let mut of_node = packer(PacketKind::Response, DATAGRAM_BYTES);
    let mut datagrams = Vec::new();
    for state in [WriteState::Late, WriteState::Delivered] {
        let response =
            Response { client, number: 7, group: GROUP, body: ResponseBody::State(state) };
        Stream::new(DATAGRAM_BYTES)
            .response(&mut of_node, &response, ())
            .expect("it is small enough");
        datagrams.extend(sealed(&mut of_node));
        let packet = open(datagrams.last().unwrap(), CLIENT).expect("authentic");
        assert_eq!(packet.frames().next().unwrap().response(), Ok(response));
    }
    let layouts = vec![format!("{HEADER}, {FRAME}, client 8, number 8, body *"); 2];
    golden("Response: write 7 is late, delivered", "timed-write-states", &datagrams, &layouts);
}

#[test]
fn shortages_equal_their_golden_file() {
    use Shortage::{Exhausted, Full, Outgrown, Waiting};
    let shortages = [None, Some(Waiting), Some(Full), Some(Outgrown), Some(Exhausted)];
    let mut link = PeerLink::new(&keys(N1), N2, 5, DATAGRAM_BYTES);
    shortages.into_iter().for_each(|shortage| link.announce(shortage));
    let datagrams =
        Vec::from_iter(link.transmit(Instant::now(), 1).map(|run| run.contents.to_vec()));
    let layout = HEADER.to_owned() + &format!(", {FRAME}, lack 8, zero 2, degree 1").repeat(5);
    let datagrams = golden(
        "Node: no shortage; waiting, full, outgrown, exhausted",
        "shortages",
        &datagrams,
        &[layout],
    );

    let packet = open(&datagrams[0], N2).expect("a golden packet");
    let read = packet.frames().map(|frame| frame.peer_message(&packet).expect("a golden message"));
    assert!(read.eq(shortages.map(PeerMessage::Shortage)));
}

#[test]
fn challenge_equals_its_golden_file() {
    let address = "192.0.2.1:7000".parse().expect("an address");
    let token = Tokens::new([7; 32]).token(address, 1);
    let mut datagram = Vec::new();
    challenge(&keys(N1), (5, None), token, 9, &mut datagram);
    let datagrams = golden("Challenge", "challenge", &[datagram], &[format!("{HEADER}, {TOKEN}")]);
    let packet = open(&datagrams[0], CLIENT).expect("a golden packet");
    assert_eq!((packet.kind, packet.token), (PacketKind::Challenge, Some(token)));
    assert_eq!(packet.frames().count(), 0);
}

#[test]
fn introduction_equals_its_golden_file() {
    let introduction = Introduction {
        recorded: Some(Known { disk: DiskId(0x7f3a91c2), version: Version(0x0000_0005_9f03_c2aa) }),
        version: Version(0x0000_0002_14c3_f0a7),
        next: Version(0x0000_0003_b01b_55d9),
        wants_reply: true,
        is_known: false,
        is_founder: true,
        takes_part: false,
        relay: None,
    };
    let relay = Some(Relay::From(NodeId(3), DiskId(0xb2a9_0713)));
    let introductions = [introduction, Introduction { relay, ..introduction }];
    let datagrams = introductions.map(|introduction| {
        let mut datagram = Vec::new();
        Greeting::Introduction(introduction).encode(
            &keys(N1),
            N2,
            (DiskId(0x0c55d1e0).boot(5), None),
            &mut datagram,
        );
        datagram
    });
    let layout = format!("{HEADER}, {FRAME}, disk 4, recorded version 8, version 8, next 8");
    let relayed = format!("{layout}, other end 2, its disk 4");
    let datagrams = golden("Introduction", "introduction", &datagrams, &[layout, relayed]);
    for (datagram, introduction) in datagrams.iter().zip(introductions) {
        let packet = open(datagram, N2).expect("a golden packet");
        assert_eq!(packet.kind, PacketKind::Introduction);
        assert_eq!(Greeting::decode(&packet), Ok(Greeting::Introduction(introduction)));
    }
}

#[test]
fn every_golden_file_belongs_to_a_test() {
    let known: BTreeSet<_> = all()
        .iter()
        .map(|s| s.file)
        .chain(["shortages", "batch", "challenge", "introduction", "segment", "ack"])
        .chain(["inquiry", "write-states", "timed-write", "timed-write-states"])
        .map(path)
        .collect();
    let dir = path("").with_file_name("");
    let files = fs::read_dir(dir).expect("the directory of golden files");
    let found: BTreeSet<_> = files.map(|file| file.expect("a file").path()).collect();
    assert_eq!(found, known);
}
