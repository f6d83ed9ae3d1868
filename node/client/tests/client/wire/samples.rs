//! One message of each kind, with the fields that its golden file lists.

use super::{Any, AnyRequest};
use quorate_core::kv::mvcc::Upgrade;
use quorate_core::protocol::{Ballot, Entries, Index, Leading, Message, NodeId, Report, Round};
use std::net::SocketAddr;

use quorate_client::wire::{Command, Operation, Reply, ResponseBody, SessionId};

/// A message and the layout of its content: name and size of each field, `*` for the rest.
pub(super) struct Sample {
    pub file: &'static str,
    pub layout: &'static str,
    pub message: Any,
}

const B5: Ballot = Ballot { round: 5, priority: 7, node: NodeId(1) };
const B4: Ballot = Ballot { round: 4, priority: 0, node: NodeId(2) };
const ROUND: Round = Round { boot: 9, number: 100 };
const REPORT: Report = Report {
    promised: B5,
    accepted_ballot: B4,
    accepted: Index(300),
    decided: Index(200),
    first: Index(100),
};

/// Returns a sample of each kind of frame, except fragments and tokens.
pub(super) fn all() -> Vec<Sample> {
    [nodes(), requests(), responses()].into_iter().flatten().collect()
}

/// Returns a part of a larger batch. The positions in its encoding start at its own first entry.
fn entries() -> Entries {
    Entries::of([&b"gone"[..], b"a", b"", b"bcd"]).slice(1, 4)
}

fn nodes() -> Vec<Sample> {
    let of = |file, layout, message| Sample { file, layout, message: Any::Node(message) };
    let report = "promised ballot 11, accepted ballot 11, accepted 8, decided 8, first 8";
    let (ballot, accepted_ballot, round) = (B5, B4, ROUND);
    let (index, from, end, first) = (Index(300), Index(300), Index(303), Index(100));
    let upgrade = || Entries::of([&Upgrade { history_bytes: 1 << 20 }.encode()[..]]);
    vec![
        of("prepare", "ballot 11", Message::Prepare { ballot }),
        of("promise", report, Message::Promise(REPORT)),
        of("hello", report, Message::Hello(REPORT)),
        of("nack", "promised ballot 11", Message::Nack { promised: B5 }),
        of(
            "accept-sync",
            "ballot 11, adopted ballot 11, from 8, end 8, first 8",
            Message::AcceptSync { ballot, adopted_ballot: B4, from, end, first },
        ),
        of(
            "accept",
            "ballot 11, index 8, decided 8, count 4, end of entry 4, end 4, end 4, entries *",
            Message::Accept { ballot, index, entries: entries(), decided: Index(200) },
        ),
        of(
            "accept-upgrade",
            "ballot 11, index 8, decided 8, count 4, end of entry 4, upgrade *",
            Message::Accept { ballot, index, entries: upgrade(), decided: Index(200) },
        ),
        of(
            "accept-level-3",
            "ballot 11, index 8, decided 8, count 4, end of entry 4, tag of the command *",
            Message::Accept {
                ballot,
                index,
                entries: Entries::of([&b"\x1a"[..]]),
                decided: Index(200),
            },
        ),
        of(
            "pulled-upgrade",
            "ballot 11, accepted ballot 11, index 8, count 4, end of entry 4, upgrade *",
            Message::Pulled { ballot, accepted_ballot, index, entries: upgrade(), last: true },
        ),
        of("accepted", "ballot 11, accepted 8", Message::Accepted { ballot, accepted: end }),
        of("decide", "ballot 11, decided 8", Message::Decide { ballot, decided: end }),
        of("lead", "ballot 11", Message::Lead { ballot, lasting: true }),
        of(
            "pull",
            "ballot 11, accepted ballot 11, from 8, end 8",
            Message::Pull { ballot, accepted_ballot, from, end },
        ),
        of(
            "pulled",
            "ballot 11, accepted ballot 11, index 8, count 4, \
             end of entry 4, end 4, end 4, entries *",
            Message::Pulled { ballot, accepted_ballot, index, entries: entries(), last: true },
        ),
        of(
            "snapshot-pull",
            "accepted ballot 11, offset 8, index 8",
            Message::SnapshotPull { accepted_ballot, index: Some(index), offset: 4096 },
        ),
        of(
            "snapshot-pull-newest",
            "accepted ballot 11, offset 8",
            Message::SnapshotPull { accepted_ballot, index: None, offset: 0 },
        ),
        of(
            "snapshot-piece",
            "accepted ballot 11, index 8, size 8, digest 8, offset 8, bytes *",
            Message::SnapshotPiece {
                accepted_ballot,
                index,
                size_bytes: 5000,
                digest: 0xd1_6e57,
                offset: 4096,
                bytes: b"piece"[..].into(),
                last: false,
            },
        ),
        of("confirm", "ballot 11, round 16", Message::Confirm { ballot, round }),
        of("confirmed", "ballot 11, round 16", Message::Confirmed { ballot, round }),
        of(
            "heartbeat",
            "round 16, complete 8, leading ballot 11, accepted 8, decided 8",
            Message::HeartbeatRequest {
                round,
                complete: index,
                leading: Some(Leading { ballot, accepted: end, decided: index }),
            },
        ),
        of(
            "heartbeat-of-follower",
            "round 16, complete 8",
            Message::HeartbeatRequest { round, complete: index, leading: None },
        ),
        of(
            "heartbeat-reply",
            "round 16, ballot 11, leader's ballot 11",
            Message::HeartbeatReply {
                round,
                ballot: B4,
                leader: B5,
                connected: true,
                sees_leader: true,
                ahead: false,
            },
        ),
    ]
}

fn requests() -> Vec<Sample> {
    let of = |file, layout, body| Sample { file, layout, message: Any::Request(body) };
    let operation = Operation::Put { key: b"k1", value: b"a" };
    let command = Command { session: SessionId(6), number: 2, acknowledged: 1, operation };
    let mut entry = Vec::new();
    command.encode(&mut entry);
    vec![
        of("write", "client 8, number 8, entry *", AnyRequest::Write(entry)),
        of("read", "client 8, number 8, key *", AnyRequest::Read(b"k1".to_vec())),
        of("status-request", "client 8, number 8", AnyRequest::Status),
        of("route-of-key", "client 8, number 8, key *", AnyRequest::Route(b"k1".to_vec())),
        of("members", "client 8, number 8, roster *", AnyRequest::Members(b"\0members".to_vec())),
        of("hand-over", "client 8, number 8, node 2", AnyRequest::HandOver(Some(NodeId(2)))),
        of("page", "client 8, number 8, index 8, key *", AnyRequest::Page(300, b"k1".to_vec())),
    ]
}

fn responses() -> Vec<Sample> {
    let of = |file, layout, body| Sample { file, layout, message: Any::Response(body) };
    let found = ResponseBody::Reply(Reply::Found(b"a"[..].into()));
    let opened = ResponseBody::Reply(Reply::Opened(SessionId(6)));
    let size_bytes_max = 1 << 16;
    vec![
        of("reply-found", "client 8, number 8, reply 1, value *", found),
        of("reply-opened", "client 8, number 8, reply 1, session 8", opened),
        of("redirect", "client 8, number 8, node 2", ResponseBody::Redirect(Some(NodeId(2)))),
        of(
            "joined",
            "client 8, number 8, leader 2, node 2, port 2, size 1, address *",
            ResponseBody::Joined {
                leader: Some(NodeId(2)),
                nodes: vec![(NodeId(4), SocketAddr::from(([10, 0, 0, 4], 7001)))],
            },
        ),
        of("redirect-unknown", "client 8, number 8, no node 2", ResponseBody::Redirect(None)),
        of("wrong-group", "client 8, number 8, table version 8", {
            ResponseBody::WrongGroup { table_version: 4 }
        }),
        of("busy", "client 8, number 8", ResponseBody::Busy),
        of("too-large", "client 8, number 8, limit 4", ResponseBody::TooLarge { size_bytes_max }),
        of("no-room", "client 8, number 8, zero 4", ResponseBody::NoRoom),
        of("status", "client 8, number 8, JSON *", ResponseBody::Status("{}".into())),
    ]
}
