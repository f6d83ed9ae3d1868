//! Describes the recorded datagrams of a cluster in words, for a reader who has its secret. It opens and
//! decodes them with the code of their receivers.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Instant;

use quorate_core::oracle::entry_text;

use super::frame::kind;
use super::greeting::Greeting;
use super::header::Claims;
use super::stream::Stream;
use super::stream::frames::{Ack, Segment};
use super::{
    CLIENT, Command, DATAGRAM_BYTES, Frame, GroupId, Keyring, Malformed, NodeId, Notice, Packet,
    PacketKind, PeerMessage, Request, RequestBody, Response, ResponseBody, Shortage, WriteState,
    client_secret,
};
use crate::bytes::Text;
use crate::kv::Store;
use crate::protocol::{Message, Roster};

/// Of bytes without words of their own: the least length of a text in them, and the most texts that are shown.
const TEXT_BYTES_MIN: usize = 2;
const TEXTS_MAX: usize = 200;

/// The contents of a datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dissection {
    /// One line.
    pub text: String,
    /// That of its most important message.
    pub importance: Importance,
}

/// How much a message says about the course of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Importance {
    /// It is sent whatever happens, as a heartbeat is.
    Background,
    /// It belongs to the work for clients.
    Usual,
    /// It belongs to an election or a recovery, or it is damaged.
    Notable,
}

/// Reads the datagrams of one cluster, in the order in which they were sent.
pub struct Dissector {
    secret: Vec<u8>,
    cluster: u64,
    /// By the receiver.
    keyrings: BTreeMap<NodeId, Keyring>,
    /// The incomplete messages, by the addresses of their sender and their receiver.
    flows: BTreeMap<(SocketAddr, SocketAddr), Stream<()>>,
}

impl Dissector {
    /// `secret`: that of the nodes. `cluster`: the tag of their cluster.
    pub fn new(secret: &[u8], cluster: u64) -> Dissector {
        Dissector {
            secret: secret.to_vec(),
            cluster,
            keyrings: BTreeMap::new(),
            flows: BTreeMap::new(),
        }
    }

    /// A large message shows in the datagram that completes it.
    pub fn dissect(&mut self, from: SocketAddr, to: SocketAddr, datagram: &[u8]) -> Dissection {
        if let Ok(notice) = Notice::decode(datagram) {
            let (reason, _remedy) = notice.mismatch.explain();
            return Importance::Usual
                .of(format!("notice: a datagram was refused for its {reason}"));
        }
        let mut frames = Vec::new();
        let packet = self.open(datagram, &mut frames);
        let Some(mut parts) = packet.and_then(|packet| self.parts(from, to, &packet).ok()) else {
            return Importance::Notable.of(format!("damaged datagram of {} B", datagram.len()));
        };

        let importance =
            parts.iter().map(|part| part.importance).max().unwrap_or(Importance::Background);
        // The end of a long line may be cut off.
        parts.sort_by_key(|part| part.importance == Importance::Background);
        parts.dedup();
        importance.of(Vec::from_iter(parts.into_iter().map(|part| part.text)).join("; "))
    }

    fn open<'a>(&mut self, datagram: &'a [u8], frames: &'a mut Vec<u8>) -> Option<Packet<'a>> {
        let (Claims { source, destination: receiver, .. }, _) = Claims::read(datagram).ok()?;
        let keyring = self.keyrings.entry(receiver).or_insert_with(|| {
            let secret =
                if receiver == CLIENT { client_secret(&self.secret) } else { self.secret.clone() };
            Keyring::new([&secret[..]], self.cluster, receiver)
        });
        keyring.add(source);
        keyring.open(datagram, frames).ok().map(|(packet, _)| packet)
    }

    fn parts(
        &mut self,
        from: SocketAddr,
        to: SocketAddr,
        packet: &Packet<'_>,
    ) -> Result<Vec<Dissection>, Malformed> {
        if packet.kind == PacketKind::Challenge {
            return Ok(vec![
                Importance::Background.of("challenge: repeat the request with this token"),
            ]);
        }
        if packet.kind == PacketKind::Introduction {
            let text = match Greeting::decode(packet)? {
                Greeting::Introduction(_) => "introduction of the sender's disk",
                Greeting::Probe(_) => "probe of an address",
                Greeting::Echo(_) => "echo of a probe",
            };
            return Ok(vec![Importance::Background.of(text)]);
        }

        let stream = self.flows.entry((from, to)).or_insert_with(|| Stream::new(DATAGRAM_BYTES));
        let mut parts = Vec::new();
        for frame in packet.frames() {
            parts.push(of_frame(frame, packet)?);
        }
        stream.receive(packet, Instant::now()).map_err(|_| Malformed)?;
        while let Some(frame) = stream.next_message() {
            parts.push(of_frame(frame, packet)?);
        }
        Ok(parts)
    }
}

impl Importance {
    fn of(self, text: impl Into<String>) -> Dissection {
        Dissection { text: text.into(), importance: self }
    }
}

fn of_frame(frame: Frame<'_>, packet: &Packet<'_>) -> Result<Dissection, Malformed> {
    let mut part = match (frame.head.kind, packet.kind) {
        (kind::SEGMENT, _) => {
            let Segment { offset, bytes, .. } = Segment::decode(frame)?;
            Importance::Background
                .of(format!("stream bytes {offset}..{}", offset + bytes.len() as u64))
        }
        (kind::ACK, _) => {
            Importance::Background.of(format!("stream ack ..{}", Ack::decode(frame)?.complete))
        }
        (_, PacketKind::Request) => of_request(frame.timed_request()?.0),
        (_, PacketKind::Response) => of_response(frame.response()?),
        _ => match frame.peer_message(packet)? {
            PeerMessage::Replica(envelope) => of_message(&envelope.message),
            PeerMessage::Shortage(shortage) => return Ok(of_shortage(shortage)),
        },
    };
    if frame.head.group != GroupId(0) {
        part.text = format!("group {}: {}", frame.head.group.0, part.text);
    }
    Ok(part)
}

fn of_shortage(shortage: Option<Shortage>) -> Dissection {
    Importance::Usual.of(match shortage {
        None => "has room again",
        Some(Shortage::Waiting) => "lacks room: frees or measures its disk",
        Some(Shortage::Full) => "lacks room: takes only deletions",
        Some(Shortage::Outgrown) => "lacks room: the data exceeds its memory",
        Some(Shortage::Exhausted) => "lacks room: takes no entries",
    })
}

fn of_message(message: &Message) -> Dissection {
    let importance = match message {
        Message::HeartbeatRequest { .. } | Message::HeartbeatReply { .. } => Importance::Background,
        Message::Prepare { .. }
        | Message::Promise(_)
        | Message::Hello(_)
        | Message::Nack { .. }
        | Message::AcceptSync { .. }
        | Message::Lead { .. } => Importance::Notable,
        _ => Importance::Usual,
    };
    match message {
        Message::Accept { entries, .. } | Message::Pulled { entries, .. }
            if !entries.is_empty() =>
        {
            importance.of(format!(
                "{message} [{}]",
                Vec::from_iter(entries.iter().map(of_entry)).join(", ")
            ))
        }
        Message::SnapshotPiece { bytes, .. } => {
            importance.of(format!("{message}{}", texts_in(bytes)))
        }
        _ => importance.of(message.to_string()),
    }
}

fn of_request(Request { number, body, .. }: Request<'_>) -> Dissection {
    let text = match body {
        RequestBody::Status => return Importance::Background.of("request for the status"),
        RequestBody::Write(entry) => of_entry(entry),
        RequestBody::Inquiry => String::from("state of this write"),
        RequestBody::Read(key) => format!("get {}", Text(key)),
        RequestBody::Route(key) => format!("route {}", Text(key)),
        RequestBody::Members([]) => String::from("list the members"),
        RequestBody::Members(roster) => format!("change the members to {}", of_entry(roster)),
        RequestBody::HandOver(Some(node)) => format!("hand over to {node}"),
        RequestBody::HandOver(None) => String::from("hand over"),
        RequestBody::Page { index, .. } => format!("page of the state at {index}"),
    };
    Importance::Usual.of(format!("request {number}: {text}"))
}

fn of_response(Response { number, body, .. }: Response) -> Dissection {
    let text = match body {
        ResponseBody::Status(_) => return Importance::Background.of("status"),
        ResponseBody::Reply(reply) => reply.to_string(),
        ResponseBody::Redirect(leader) | ResponseBody::Joined { leader, .. } => match leader {
            Some(leader) => format!("redirect to {leader}"),
            None => String::from("redirect, no leader is known"),
        },
        ResponseBody::WrongGroup { .. } => String::from("wrong group"),
        ResponseBody::Busy => String::from("busy"),
        ResponseBody::TooLarge { size_bytes_max } => format!("larger than {size_bytes_max} B"),
        ResponseBody::NoRoom => String::from("no room"),
        ResponseBody::State(state) => String::from(match state {
            WriteState::Pending => "the write is pending",
            WriteState::Refused => "the write is refused",
            WriteState::Unknown => "the write is unknown",
            WriteState::Late => "the write is too late",
            WriteState::Delivered => "the write has reached a quorum",
        }),
    };
    Importance::Usual.of(format!("reply {number}: {text}"))
}

/// The words of etcd's commands lack their keys and values, which a reader must be able to follow.
fn of_entry(entry: &[u8]) -> String {
    let text = entry_text::<Store>(entry);
    if Command::decode(entry).is_ok() || Roster::of_entry(entry).is_some() {
        text
    } else {
        text + &texts_in(entry)
    }
}

/// The parts of `bytes` that look like keys or values, each after a space.
fn texts_in(bytes: &[u8]) -> String {
    let words = bytes.split(|byte| !byte.is_ascii_alphanumeric() && !b"./-_".contains(byte));
    let texts = words.filter(|word| word.len() >= TEXT_BYTES_MIN).take(TEXTS_MAX);
    texts.map(|text| format!(" '{}'", Text(text))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::{Ballot, DiskId, Entries, Index};
    use crate::wire::{Envelope, Keys, Operation, PeerLink, SessionId};

    const SECRET: &[u8] = b"secret";

    fn sent(send: impl FnOnce(&mut PeerLink)) -> Vec<Vec<u8>> {
        let keys = Keys::new(SECRET, 7, NodeId(1), [NodeId(2)]);
        let mut link = PeerLink::new(&keys, NodeId(2), 1, DATAGRAM_BYTES);
        send(&mut link);
        link.transmit(Instant::now(), 1).map(|run| run.contents.to_vec()).collect()
    }

    fn datagrams(messages: Vec<Message>) -> Vec<Vec<u8>> {
        let [from, to] = [1, 2].map(NodeId);
        sent(|link| {
            for message in messages {
                link.message(&Envelope { group: GroupId(0), from, disk: DiskId(0), to, message });
            }
        })
    }

    fn dissect(datagrams: &[Vec<u8>]) -> Dissection {
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        let mut dissector = Dissector::new(SECRET, 7);
        let mut all = Vec::from_iter(
            datagrams.iter().map(|datagram| dissector.dissect(address, address, datagram)),
        );
        all.pop().expect("there is a datagram")
    }

    fn accept(value: &[u8]) -> Message {
        let mut entry = Vec::new();
        let operation = Operation::Put { key: b"k", value };
        Command { session: SessionId(3), number: 4, acknowledged: 0, operation }.encode(&mut entry);
        Message::Accept {
            ballot: Ballot::NONE,
            index: Index(5),
            entries: Entries::of([&entry[..]]),
            decided: Index(2),
        }
    }

    #[test]
    fn datagram_is_as_important_as_its_most_important_message() {
        let both = datagrams(vec![accept(b"v\x1b"), Message::Prepare { ballot: Ballot::NONE }]);
        let text =
            r"prepare b-; accept b- 5..6, decided 2 [s3#4 put k=v\u{1b}]; stream bytes 0..81";
        assert_eq!(dissect(&both), Importance::Notable.of(text));
    }

    #[test]
    fn large_message_shows_in_its_last_datagram() {
        let segments = datagrams(vec![accept(&[b'x'; 3_000])]);
        assert_eq!(dissect(&segments[..1]).importance, Importance::Background);
        assert!(dissect(&segments).text.contains("xx..(3000 bytes)]"));
    }

    #[test]
    fn shortage_is_not_shown_as_a_refused_election() {
        let announced = |shortage| dissect(&sent(|link| link.announce(shortage)));
        assert_eq!(
            announced(Some(Shortage::Full)),
            Importance::Usual.of("lacks room: takes only deletions")
        );
        assert_eq!(announced(None), Importance::Usual.of("has room again"));
    }

    #[test]
    fn any_changed_or_missing_byte_shows_as_damage() {
        let sound = datagrams(vec![accept(b"v")]).remove(0);
        for at in 0..sound.len() {
            let mut changed = sound.clone();
            changed[at] ^= 0x10;
            for damaged in [changed, sound[..at].to_vec()] {
                assert!(dissect(&[damaged]).text.starts_with("damaged datagram"), "at {at}");
            }
        }
    }
}
