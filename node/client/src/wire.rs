//! The wire format: UDP datagrams between nodes and clients. Numbers are little-endian, offsets are
//! fixed, fields are not aligned, and unused bits are zero, so each message has exactly one
//! encoding.
//!
//! A datagram is one packet: a header of 58 bytes, encrypted frames, and a tag of 16. This is format 4.
//! Of the unencrypted format 3, a node answers only the offer of a client: see `wire/offer.rs`.
//!
//! | offset | bytes | field |
//! |---|---|---|
//! | 0 | 4 | magic `QRT`, and the format, 4 |
//! | 4 | 1 | kind: 1 node, 2 request, 3 response, 4 challenge, 5 introduction |
//! | 5 | 1 | protection: 1, AES-256-GCM |
//! | 6 | 2 | source, a node; clients are 0 |
//! | 8 | 2 | destination, likewise |
//! | 10 | 8 | cluster tag: see below |
//! | 18 | 8 | boot: number of starts of the source, 4, and its disk, 4; of a client: random |
//! | 26 | 8 | packet number: consecutive for each destination, of a client from a random one on; a challenge repeats that of the request |
//! | 34 | 8 | cluster id; 0 if the source does not know it yet |
//! | 42 | 4 | in a request: digest of the last *joined* frame from the destination; between nodes: the source; otherwise 0 |
//! | 46 | 12 | nonce |
//! | 58 | ... | frames: length of the content, 2; kind, 1; flags, 1; group, 4; content |
//! | -16 | 16 | tag of the cipher, with the header as associated data |
//!
//! The *cluster tag* is the start of BLAKE3's `derive_key` with the context `quorate cluster tag, version 1`,
//! from the length of the cluster's name, 8, the name, the number of groups, 4, the number of replicas of
//! each, 8, and the id of each founder, 2, in ascending order.
//!
//! The *digest* of a joined frame is the CRC-32C of the text `ID IP PORT;` of each of its members.
//!
//! A *notice* is the reply to a refused packet. It has 16 bytes and no tag: magic and the highest format of
//! its sender, 4; kind 6, 1; the [reason](Mismatch), 1; destination, 2, and boot, 8, of the refused packet.
//!
//! The key of a direction is BLAKE3's `derive_key` with the context `Quorate wire 1, packet tags`, from the
//! source, 2, the destination, 2, and the secret of the nodes, so each direction has its own key.
//! If the source or the destination is a client, the key is derived from the secret of the clients
//! instead, which is itself derived from the secret of the nodes with the context `Quorate wire 1,
//! secret of clients`. All clients share this secret. Their random numbers protect them from each
//! other: one client can forge a response or a challenge to another only if it sees its requests.
//! The key of the cipher is the keyed BLAKE3 hash, under this
//! key, of the text `Quorate wire 4, key of a series`, the boot, 8, and the packet number divided by 2^20, 8.
//!
//! Node packets and introductions go between nodes, requests from clients to nodes, responses and
//! challenges from nodes to clients. A request starts with a token frame, and a challenge consists
//! of one; no other packet has one.
//!
//! | frame | kind | content; an asterisk marks a field that extends to the end |
//! |---|---|---|
//! | *all but challenges* | | |
//! | segment | 22 | stream 8, offset 8, bytes of the stream *; without bytes, a probe; the group is 0 |
//! | | | the flags are a number: the milliseconds that the receiver should leave between acks |
//! | ack | 23 | stream 8, highest packet number with a segment 8, its arrival in microseconds 4, end of the complete bytes 8 |
//! | | | then for up to 32 later ranges their start 4 and end 4, counted from that end; flag 1: stream dropped |
//! | *node* | | *ballot* is round 8, node 2, priority 1; *round* is boot 8, number 8 |
//! | prepare | 1 | ballot |
//! | promise, hello | 2, 3 | promised ballot, accepted ballot, accepted 8, decided 8, first 8 |
//! | nack | 4 | promised ballot |
//! | accept-sync | 5 | ballot, adopted ballot, from 8, end 8, first 8 |
//! | accept | 6 | ballot, index 8, decided 8, count 4, the end of each entry 4, entries *; flag 2: one is an upgrade |
//! | accepted, decide | 7, 8 | ballot, index 8 |
//! | pull | 9 | ballot, accepted ballot, from 8, end 8 |
//! | pulled | 10 | ballot, accepted ballot, index 8, entries as above *; flags 1: last, 2: as above |
//! | snapshot-pull | 11 | accepted ballot, offset 8; flag 1: index 8 |
//! | snapshot-piece | 12 | accepted ballot, index 8, size 8, digest 8, offset 8, bytes *; flag 1: last |
//! | confirm, confirmed | 13, 14 | ballot, round |
//! | heartbeat | 15 | round, complete 8; flag 1: leading ballot, accepted 8, decided 8 |
//! | heartbeat-reply | 16 | round, ballot, leader's ballot; flags 1: connected, 2: sees leader, 4: ahead |
//! | lead | 19 | ballot; flag 1: lasting |
//! | shortage | 4 | in the group 2^32 - 1: lack 8, zero 2, degree 1; see `wire/shortage.rs` |
//! | *introduction* | | |
//! | introduction | 17 | disk 4 and version 8 recorded for the receiver, or 0; own version 8, next 8 |
//! | | | if passed on: the other end 2, and its disk 4 or 0 |
//! | | | flags 1: reply requested, 2: all know the sender, 4: all founders know each other |
//! | | | flag 8: the sender is not a founder |
//! | probe, echo | 20, 21 | the probed address as IPv6 16, scope 4, port 2; boot 8 and time 8 of the prober |
//! | *request, challenge* | | |
//! | token | 32 | time of creation 8, with bits 61 and 62 set; hash 8. Time 0: the client has none. Flag 1: a client returns it |
//! | *request* | | *each begins with client 8, number 8* |
//! | write | 33 | entry *; or a barrier, which is handled as a read |
//! | | | the flags are 0, or a time for which the client waits: (16 + low four bits) × 2^(high four bits) / 16 ms |
//! | inquiry | 33 | the number has bit 63 set; a zero byte and the text `inquiry` |
//! | read | 34 | key * |
//! | status | 35 | |
//! | route | 36 | key * |
//! | members | 37 | the next roster, encoded as in the log; or nothing * |
//! | hand-over | 38 | node 2, or 0 for any other |
//! | page | 39 | index 8, key *; for level 2, see `backup/pages.rs` of the crate `node` |
//! | *response* | | *each begins with client 8, number 8* |
//! | reply | 64 | reply * |
//! | redirect | 65 | node 2, or 0 if unknown; the frame names the group |
//! | wrong group | 66 | version of the table 8; the frame names the right group |
//! | busy | 67 | |
//! | too large | 68 | limit in bytes 4 |
//! | no room | 68 | zero 4 |
//! | state | 64, 67, 68 | the number has bit 63 set; see `wire/inquiry.rs` |
//! | status | 69 | JSON * |
//! | joined | 70 | as redirect, then for each member that clients may not know: node 2, port 2, size 1 and text of its IP address |
//! | | | with request number 0: not a redirect, but the addresses for a client whose digest differs |
//!
//! Entries, commands and replies have the same layout as in the log; see [`Command`] and [`Reply`].
//!
//! A message that does not fit into a datagram travels in a *stream*. A stream consists of messages: size of the content, 4; kind, 1;
//! flags, 1; group, 4; content. Its number is that of a packet, so a later stream has a higher one, and replaces
//! the earlier. A packet has at most one segment.
//!
//! - A new token or boot restarts the streams of both directions.
//! - A sender stays within 2 MiB and 4,096 segments of its first byte that is not acknowledged.
//! - A receiver acknowledges within 2 ms, and at once after four segments, a gap or a probe. But a packet with only an
//!   ack may wait for the interval in the segment with the highest packet number.
//! - The arrival time counts from the first segment of the stream that has arrived, and wraps.
//! - An ack has the group 0. Its ranges ascend, and neither touch nor are empty. With 32 of them, it says nothing about
//!   later bytes.
//!
//! The duties of a receiver, in the order of checking:
//! - It drops a packet with another format, cluster tag or destination, an unknown source or a wrong tag:
//!   see [`Keyring::open`]. It also drops a packet with another cluster id, and one of an old release: that
//!   lacks the second source in its header, the bits in its token, or the flag of a returned token. The only reply is a notice,
//!   and only to a sender that knows format 4. A node never replies to a response, a challenge or a notice.
//! - The tag identifies a peer, not its address. A packet cannot be reflected to its sender,
//!   because each direction has its own key.
//! - A packet that was seen before, or sent before the peer's latest restart, is dropped
//!   ([`Window`]). Between nodes this only saves work, because the protocol tolerates both. But a
//!   client relies on it: if a request was sent once and refused, it was not executed.
//! - A vote counts only if it comes from the disk that is recorded or listed for its sender: see
//!   `node::identity`.
//! - A client's address is unverified until the client returns the token that was sent to it
//!   ([`Tokens`]). An unverified address receives one challenge per packet and nothing else. Every
//!   well-formed request is at least as large as a challenge, because it has room for the token. So a node
//!   cannot be used to flood another machine.
//! - The packet numbers of a client are tracked from each new token on, because several clients may
//!   use the same address one after another, or return after the node has forgotten the address. In
//!   that case the node refuses all older tokens of the address.
//! - Decoding never panics, whatever the bytes, and never allocates more than was received. A
//!   datagram is authenticated as a whole. Drops are counted by reason ([`Drops`]).
//!
//! # The cluster id
//!
//! A founder computes the id when the cluster forms. A joining node gets it from the first member
//! that has recorded its disk, after `kv member add` or `replace` has listed the node. A client
//! takes it from the first reply that carries a result, not from a redirect. The client inside
//! `quorate-etcd` gets it from the node in the same process: it looks up the results of its writes
//! in that node's log, so it must never write to another cluster.
//!
//! # Slow is not lost
//!
//! A late message may still be waiting in a stream, and sending it again would only add to the
//! load. So the stream retransmits lost data, and the layers above it check before they send
//! anything again:
//!
//! - If a follower does not acknowledge entries, the leader sends an empty accept. It sends the
//!   entries again only if the follower reports a gap.
//! - If a write has reached a node but gets no reply, the client sends an *inquiry* about it. The
//!   client retries the write only if the node does not hold it. A node drops retries and
//!   duplicates of a write that it still holds.
//! - A client that looks for the leader of a group retries only one write and one read. Its other
//!   requests wait until the leader is found.
//!
//! A node that refuses a write responds with *busy*, and reports that this attempt has not reached
//! the log. If the client has sent the write only once, it knows that the write has failed. If it
//! has also sent a retry, the write may still take effect.
//!
//! A write carries the time for which its client still waits. So the node also reports a write that is too late to finish, and one that has reached a
//! majority and waits only for their disks.
//!
//! # Addresses
//!
//! A node keeps several addresses for each peer: that in the roster, those in the cluster file, and
//! the latest sources of the peer's authenticated packets. It probes them, and uses one that
//! replies. A replaced node may still run at its old address, so the sender prefers the address
//! whose reply has a disk number that the roster lists.
//!
//! A node that listens at all addresses replies from the address at which the request arrived, so
//! that firewalls and NAT let the reply pass.
//!
//! A client tries the addresses from the cluster file, and those that nodes have reported. While a
//! member does not reply, nodes and clients reread the addresses in their cluster file, and resolve
//! the host names again.

mod cipher;
mod client;
mod cluster_id;
mod dissector;
mod drops;
mod frame;
mod greeting;
mod header;
mod inquiry;
mod introduction;
mod keyring;
mod keys;
mod message;
mod notice;
mod offer;
mod packer;
mod packet;
mod peer_link;
mod shortage;
mod stream;
mod time_left;
mod token;
mod votes;
mod window;

pub use crate::command::{Command, Operation, Reply, SessionId};
pub use crate::protocol::{Envelope, GroupId, Malformed, NodeId};
pub use client::{Request, RequestBody, Response, ResponseBody, members_digest};
pub use cluster_id::ClusterId;
pub use dissector::{Dissection, Dissector, Importance};
pub use drops::{Dropped, Drops};
pub use frame::{Frame, OwnedFrames, Token};
pub use greeting::{Greeting, Probe};
pub use header::{FORMAT, PacketKind, format_of};
pub use inquiry::WriteState;
pub use introduction::{Introduction, Known, Relay, Version};
pub use keyring::Keyring;
pub use keys::{Keys, client_secret, first_word};
pub use message::PeerMessage;
pub use notice::{Mismatch, Notice};
pub use packer::{Packer, Run, TooLarge};
pub use packet::Packet;
pub use peer_link::PeerLink;
pub use shortage::Shortage;
pub use stream::Stream;
pub use time_left::TimeLeft;
pub use token::{Tokens, challenge};
pub use votes::{Vote, votes};
pub use window::Window;

/// The id of every client as source or destination; no node has it.
pub const CLIENT: NodeId = NodeId(0);

/// The default limit for the size of a datagram. We know of no network path that fragments this
/// size.
pub const DATAGRAM_BYTES: usize = 1_200;
/// The largest key or command that fits such a datagram with its headers, rounded down.
pub const SMALL_REQUEST_BYTES_MAX: usize = 1_000;
/// The smallest limit for the size of a datagram that can be configured.
pub const DATAGRAM_BYTES_MIN: usize = 512;
/// The largest limit for the size of a datagram that can be configured, for networks with jumbo
/// frames.
pub const DATAGRAM_BYTES_MAX: usize = 8_900;

/// The largest size of a key together with a value; in a compare-and-swap, with either value.
pub const PAIR_BYTES_MAX: usize = 64 << 10;
/// The largest size of a message: a compare-and-swap with two values of the
/// largest size, and its other fields.
pub const MESSAGE_BYTES_MAX: usize = 2 * PAIR_BYTES_MAX + (4 << 10);

const TAG_BYTES: usize = 16;
const FRAME_HEADER_BYTES: usize = 8;
/// The size of a token frame. A token has the size of a tag.
const TOKEN_FRAME_BYTES: usize = FRAME_HEADER_BYTES + TAG_BYTES;
