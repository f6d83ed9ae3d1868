//! The wire format through the public interface. `REWRITE=1 cargo test -p quorate-client wire`
//! rewrites the golden files. To change them is to change the format, which the commit message must
//! mention.

mod encryption;
mod golden;
mod old_releases;
mod properties;
mod random;
mod rules;
mod samples;

use std::time::{Duration, Instant};

use quorate_client::wire::{
    CLIENT, DATAGRAM_BYTES, Dropped, Frame, Keyring, Keys, Malformed, NodeId, Packer, Packet,
    PacketKind, PeerMessage, Request, RequestBody, Response, ResponseBody, Run, Stream, TimeLeft,
    client_secret,
};
use quorate_core::protocol::{Envelope, GroupId, Message};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

const SECRET: &[u8] = b"a secret of this cluster";
const CLUSTER: u64 = 0x1122_3344_5566_7788;
const HEADER_BYTES: usize = 58;
const GROUP: GroupId = GroupId(3);
const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);

/// A message of any kind, which determines its sender and receiver.
#[derive(Clone, PartialEq, Debug)]
enum Any {
    /// From node 1 to node 2.
    Node(Message),
    /// From a client to node 1.
    Request(AnyRequest),
    /// From node 1 to a client.
    Response(ResponseBody),
}

/// A [`RequestBody`] that owns its content.
#[derive(Clone, PartialEq, Debug)]
enum AnyRequest {
    Write(Vec<u8>),
    Read(Vec<u8>),
    Status,
    Inquiry,
    Route(Vec<u8>),
    Members(Vec<u8>),
    HandOver(Option<NodeId>),
    Page(u64, Vec<u8>),
}

/// The numbers of the client and its request in all tests.
const NAMES: (u64, u64) = (0xc11e, 42);

impl Any {
    fn kind(&self) -> PacketKind {
        match self {
            Any::Node(_) => PacketKind::Node,
            Any::Request(_) => PacketKind::Request,
            Any::Response(_) => PacketKind::Response,
        }
    }

    /// Packs a message that fits a datagram.
    fn pack(&self, packer: &mut Packer) {
        let mut stream = Stream::new(DATAGRAM_BYTES);
        self.send(&mut stream, packer);
        assert_eq!(stream.queued_bytes(), 0, "it needs a stream");
    }

    fn send(&self, stream: &mut Stream<()>, packer: &mut Packer) {
        let ((client, number), group) = (NAMES, GROUP);
        match self {
            Any::Node(message) => stream.message(packer, group, message, ()),
            Any::Request(body) => {
                let body = match body {
                    AnyRequest::Write(entry) => RequestBody::Write(entry),
                    AnyRequest::Read(key) => RequestBody::Read(key),
                    AnyRequest::Status => RequestBody::Status,
                    AnyRequest::Inquiry => RequestBody::Inquiry,
                    AnyRequest::Route(key) => RequestBody::Route(key),
                    AnyRequest::Members(change) => RequestBody::Members(change),
                    AnyRequest::HandOver(to) => RequestBody::HandOver(*to),
                    AnyRequest::Page(index, from) => RequestBody::Page { index: *index, from },
                };
                stream.request(
                    packer,
                    &Request { client, number, group, body },
                    TimeLeft::UNKNOWN,
                    (),
                )
            }
            Any::Response(body) => {
                let body = body.clone();
                stream.response(packer, &Response { client, number, group, body }, ())
            }
        }
        .expect("tests keep the limit");
    }

    /// Decodes a message. Panics if it has an unexpected group, client or number.
    fn read(packet: &Packet<'_>, frame: &Frame<'_>) -> Result<Any, Malformed> {
        let ((client, number), group) = (NAMES, GROUP);
        match packet.kind {
            PacketKind::Node => {
                let PeerMessage::Replica(envelope) = frame.peer_message(packet)? else {
                    return Err(Malformed);
                };
                let Envelope { group: of, from, to, message, .. } = envelope;
                let known = (of, from, to) == (group, N1, N2);
                if known { Ok(Any::Node(message)) } else { Err(Malformed) }
            }
            PacketKind::Request => {
                let request = frame.request()?;
                let body = match request.body {
                    RequestBody::Write(entry) => AnyRequest::Write(entry.to_vec()),
                    RequestBody::Read(key) => AnyRequest::Read(key.to_vec()),
                    RequestBody::Status => AnyRequest::Status,
                    RequestBody::Inquiry => AnyRequest::Inquiry,
                    RequestBody::Route(key) => AnyRequest::Route(key.to_vec()),
                    RequestBody::Members(change) => AnyRequest::Members(change.to_vec()),
                    RequestBody::HandOver(to) => AnyRequest::HandOver(to),
                    RequestBody::Page { index, from } => AnyRequest::Page(index, from.to_vec()),
                };
                let expected = Request { client, number, group, body: request.body };
                if request == expected { Ok(Any::Request(body)) } else { Err(Malformed) }
            }
            PacketKind::Response => {
                let response = frame.response()?;
                let names = (response.client, response.number, response.group);
                let known = names == (client, number, group);
                if known { Ok(Any::Response(response.body)) } else { Err(Malformed) }
            }
            PacketKind::Challenge | PacketKind::Introduction => Err(Malformed),
        }
    }
}

/// Returns the source and destination of packets of this kind.
fn ends(kind: PacketKind) -> (NodeId, NodeId) {
    match kind {
        PacketKind::Node | PacketKind::Introduction => (N1, N2),
        PacketKind::Request => (CLIENT, N1),
        PacketKind::Response | PacketKind::Challenge => (N1, CLIENT),
    }
}

fn keys(node: NodeId) -> Keys {
    let secret = if node == CLIENT { client_secret(SECRET) } else { SECRET.to_vec() };
    Keys::new(&secret, CLUSTER, node, [N1, N2])
}

/// Creates a packer for messages of this kind, in boot 5.
fn packer(kind: PacketKind, datagram_bytes: usize) -> Packer {
    let (from, to) = ends(kind);
    Packer::new(&keys(from), to, 5, 0, datagram_bytes)
}

fn sealed(packer: &mut Packer) -> Vec<Vec<u8>> {
    let runs: Vec<Run> = packer.seal(64).collect();
    runs.iter().flat_map(Run::datagrams).map(<[u8]>::to_vec).collect()
}

fn keyring(node: NodeId) -> Keyring {
    let secret = if node == CLIENT { client_secret(SECRET) } else { SECRET.to_vec() };
    let mut keyring = Keyring::new([&secret[..]], CLUSTER, node);
    [N1, N2].into_iter().for_each(|peer| keyring.add(peer));
    keyring
}

/// Opens a datagram as `receiver`. The packet outlives this call, so its memory is never freed.
fn open(datagram: &[u8], receiver: NodeId) -> Result<Packet<'_>, Dropped> {
    keyring(receiver).open(datagram, Box::leak(Box::default())).map(|(packet, _)| packet)
}

/// Sends messages of one kind over a perfect link. Returns the datagrams of the sender, and the messages that arrive.
fn transfer(
    messages: &[Any],
    kind: PacketKind,
    datagram_bytes: usize,
    first_number: u64,
) -> (Vec<Vec<u8>>, Vec<Any>) {
    let (from, to) = ends(kind);
    let mut sending = Packer::new(&keys(from), to, 5, first_number, datagram_bytes);
    let mut acknowledging = Packer::new(&keys(to), from, 5, 0, datagram_bytes);
    let [mut sender, mut receiver] = [(); 2].map(|()| Stream::new(datagram_bytes));
    let [mut of_sender, mut of_receiver] = [from, to].map(keyring);
    messages.iter().for_each(|message| message.send(&mut sender, &mut sending));

    let (mut datagrams, mut arrived, mut frames) = (Vec::new(), Vec::new(), Vec::new());
    let mut now = Instant::now();
    while !sending.is_empty() || sender.queued_bytes() > 0 {
        now += Duration::from_millis(1);
        sender.transmit(&mut sending, now);
        for datagram in sealed(&mut sending) {
            let (packet, _) =
                of_receiver.open(&datagram, &mut frames).expect("an authentic packet");
            receiver.receive(&packet, now).expect("sound segments");
            let streamed = receiver.take_messages();
            let read = |frame| Any::read(&packet, &frame).expect("a sound message");
            arrived.extend(packet.messages().chain(streamed.iter()).map(read));
            datagrams.push(datagram);
        }
        receiver.transmit(&mut acknowledging, now);
        for datagram in sealed(&mut acknowledging) {
            let (packet, _) = of_sender.open(&datagram, &mut frames).expect("an authentic packet");
            sender.receive(&packet, now).expect("a sound acknowledgement");
        }
    }
    (datagrams, arrived)
}

/// Returns the cipher and the nonce of a packet, computed as the documentation of the format describes.
fn cipher(header: &[u8]) -> (LessSafeKey, Nonce) {
    let ends = &header[6..10];
    let is_between_nodes = ends.chunks(2).all(|node| node != [0, 0]);
    let of_clients = blake3::derive_key("Quorate wire 1, secret of clients", SECRET);
    let secret = if is_between_nodes { SECRET } else { &of_clients };
    let direction = blake3::derive_key("Quorate wire 1, packet tags", &[ends, secret].concat());

    let series = u64::from_le_bytes(header[26..34].try_into().unwrap()) >> 20;
    let input =
        [b"Quorate wire 4, key of a series", &header[18..26], &series.to_le_bytes()].concat();
    let key = UnboundKey::new(&AES_256_GCM, blake3::keyed_hash(&direction, &input).as_bytes());
    (LessSafeKey::new(key.unwrap()), Nonce::try_assume_unique_for_key(&header[46..]).unwrap())
}

/// Returns the header and the frames of a datagram in the clear, with a nonce of zeros, and without a tag.
fn decrypted(datagram: &[u8]) -> Vec<u8> {
    let (header, rest) = datagram.split_at(HEADER_BYTES);
    let ((key, nonce), mut rest) = (cipher(header), rest.to_vec());
    let frames = key
        .open_in_place(nonce, Aad::from(header), &mut rest)
        .expect("it follows the documentation");
    [&header[..46], &[0; 12], frames].concat()
}

/// Returns the authentic datagram for a header and frames in the clear. Less than a header stays as it is.
fn encrypted(clear: &[u8]) -> Vec<u8> {
    let Some((header, frames)) = clear.split_at_checked(HEADER_BYTES) else {
        return clear.to_vec();
    };
    let ((key, nonce), mut rest) = (cipher(header), frames.to_vec());
    key.seal_in_place_append_tag(nonce, Aad::from(header), &mut rest).unwrap();
    [header, &rest].concat()
}
