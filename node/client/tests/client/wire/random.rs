//! Random messages of every kind. Their indexes need not be plausible, because the replica checks
//! them.

use super::{Any, AnyRequest};
use fastrand::Rng;
use quorate_client::wire::{Reply, ResponseBody, SessionId};
use quorate_core::protocol::{Ballot, Entries, Index, Leading, Message, NodeId, Report, Round};
use std::net::SocketAddr;

/// The random generator of the properties. Prints its seed; `SEED=` sets it.
pub(super) struct Random(Rng);

pub(super) const KINDS: u64 = 16 + 5 + 17 + 3;

impl Random {
    pub(super) fn seeded() -> Random {
        let seed = std::env::var("SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(7);
        println!("SEED={seed}");
        Random(Rng::with_seed(seed))
    }

    pub(super) fn next(&mut self) -> u64 {
        self.0.u64(..)
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0.u64(..bound)
    }

    pub(super) fn bytes(&mut self, size_bytes_max: usize) -> Vec<u8> {
        (0..self.below(size_bytes_max as u64 + 1)).map(|_| self.next() as u8).collect()
    }

    pub(super) fn shuffle<T>(&mut self, items: &mut [T]) {
        self.0.shuffle(items);
    }

    /// Changes, removes or adds a few bytes anywhere.
    pub(super) fn damage(&mut self, bytes: &mut Vec<u8>) {
        for _ in 0..1 + self.below(3) {
            let position = self.below(bytes.len() as u64 + 1) as usize;
            match self.below(4) {
                0 => bytes.truncate(position),
                1 => bytes.insert(position, self.next() as u8),
                2 if position < bytes.len() => bytes[position] = self.next() as u8,
                _ if position < bytes.len() => bytes[position] ^= 1 << self.below(8),
                _ => {}
            }
        }
    }

    fn flag(&mut self) -> bool {
        self.below(2) == 0
    }

    /// Returns a small number or any number.
    fn count(&mut self) -> u64 {
        if self.flag() { self.below(100) } else { self.next() }
    }

    fn index(&mut self) -> Index {
        Index(self.count())
    }

    fn ballot(&mut self) -> Ballot {
        let (priority, node) = (self.next() as u8, NodeId(self.next() as u16));
        Ballot { round: self.count(), priority, node }
    }

    fn round(&mut self) -> Round {
        Round { boot: self.count(), number: self.count() }
    }

    fn report(&mut self) -> Report {
        let (promised, accepted_ballot) = (self.ballot(), self.ballot());
        let [accepted, decided, first] = [(); 3].map(|()| self.index());
        Report { promised, accepted_ballot, accepted, decided, first }
    }

    /// Returns a complete batch of entries or a part of one.
    fn entries(&mut self, size_bytes_max: usize) -> Entries {
        let count = self.below(20) as usize;
        let entries: Vec<_> = (0..count).map(|_| self.bytes(size_bytes_max / 20)).collect();
        let entries = Entries::of(entries.iter().map(Vec::as_slice));
        let from = self.below(count as u64 + 1) as usize;
        if self.flag() { entries } else { entries.slice(from, count) }
    }

    /// Returns a message of a kind below [`KINDS`] with at most about `size_bytes_max` bytes of
    /// payload.
    pub(super) fn any(&mut self, kind: u64, size_bytes_max: usize) -> Any {
        match kind {
            0..16 => Any::Node(self.message(kind, size_bytes_max)),
            16..21 => Any::Request(match kind {
                16 => AnyRequest::Write(self.bytes(size_bytes_max)),
                17 => AnyRequest::Read(self.bytes(size_bytes_max)),
                18 => AnyRequest::Status,
                19 => AnyRequest::Members(self.bytes(size_bytes_max)),
                _ => AnyRequest::Route(self.bytes(size_bytes_max)),
            }),
            38 => Any::Node(Message::Lead { ballot: self.ballot(), lasting: self.flag() }),
            39 => Any::Request(AnyRequest::HandOver(self.flag().then_some(NodeId(7)))),
            40 => Any::Request(AnyRequest::Page(self.next(), self.bytes(size_bytes_max))),
            _ => Any::Response(self.response(kind, size_bytes_max)),
        }
    }

    fn response(&mut self, kind: u64, size_bytes_max: usize) -> ResponseBody {
        match kind {
            21 => {
                let text = self.bytes(size_bytes_max).into_iter().map(|byte| byte % 128).collect();
                ResponseBody::Status(String::from_utf8(text).expect("ASCII").into())
            }
            22 => {
                let address = SocketAddr::from((self.next().to_le_bytes().map(u16::from), 7));
                let nodes = vec![(NodeId(1 + self.below(100) as u16), address); 2];
                ResponseBody::Joined { leader: None, nodes }
            }
            23 => ResponseBody::Redirect(None),
            24 => ResponseBody::Redirect(Some(NodeId(1 + self.below(100) as u16))),
            25 => ResponseBody::WrongGroup { table_version: self.next() },
            26 => ResponseBody::Busy,
            27 => ResponseBody::TooLarge { size_bytes_max: (self.next() as u32).max(1) },
            28 => ResponseBody::Reply(Reply::Opened(SessionId(self.next()))),
            29 => ResponseBody::Reply(Reply::Found(self.bytes(size_bytes_max).into())),
            30 => ResponseBody::Reply(Reply::Swapped(self.bytes(size_bytes_max).into())),
            31 => ResponseBody::Reply(Reply::Mismatch(self.bytes(size_bytes_max).into())),
            32 => ResponseBody::Reply(Reply::Put),
            33 => ResponseBody::Reply(Reply::Deleted),
            34 => ResponseBody::Reply(Reply::NotFound),
            35 => ResponseBody::Reply(Reply::Expired),
            36 => ResponseBody::Reply(Reply::Forgotten),
            _ => ResponseBody::Reply(Reply::Overfull),
        }
    }

    fn message(&mut self, kind: u64, size_bytes_max: usize) -> Message {
        let (ballot, accepted_ballot) = (self.ballot(), self.ballot());
        let [index, from, end, first] = [(); 4].map(|()| self.index());
        let (round, last) = (self.round(), self.flag());
        match kind {
            0 => Message::Prepare { ballot },
            1 => Message::Promise(self.report()),
            2 => Message::Hello(self.report()),
            3 => Message::Nack { promised: ballot },
            4 => Message::AcceptSync { ballot, adopted_ballot: accepted_ballot, from, end, first },
            5 => {
                let entries = self.entries(size_bytes_max);
                Message::Accept { ballot, index, entries, decided: end }
            }
            6 => Message::Accepted { ballot, accepted: index },
            7 => Message::Decide { ballot, decided: index },
            8 => Message::Pull { ballot, accepted_ballot, from, end },
            9 => {
                let entries = self.entries(size_bytes_max);
                Message::Pulled { ballot, accepted_ballot, index, entries, last }
            }
            10 => {
                let (index, offset) = (last.then_some(index), self.count());
                Message::SnapshotPull { accepted_ballot, index, offset }
            }
            11 => Message::SnapshotPiece {
                accepted_ballot,
                index,
                size_bytes: self.count(),
                digest: self.next(),
                offset: self.count(),
                bytes: self.bytes(size_bytes_max).into(),
                last,
            },
            12 => Message::Confirm { ballot, round },
            13 => Message::Confirmed { ballot, round },
            14 => Message::HeartbeatRequest {
                round,
                complete: index,
                leading: last.then_some(Leading { ballot, accepted: index, decided: end }),
            },
            _ => Message::HeartbeatReply {
                round,
                ballot,
                leader: accepted_ballot,
                connected: self.flag(),
                sees_leader: last,
                ahead: self.flag(),
            },
        }
    }
}
