//! The clients: their addresses, their buffers, and the routing of replies.

use super::buffers::{
    CALLERS_MAX, CLIENTS_MAX, FLUSH_BYTES, INCOMPLETE_BYTES_MAX, REPLY_BYTES_MAX, REPLY_SHARE,
    SMALL_REPLY_BYTES,
};
use super::restores::Call;
use crate::protocol::{GroupId, NodeId};
use crate::wire::{
    ClusterId, Dropped, Drops, Keys, OwnedFrames, Packer, Packet, Reply, Response, ResponseBody,
    Run, Stream, TooLarge, Window, WriteState, members_digest,
};
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// A reply with up to this payload is hardly larger than its request, so the window of the requests limits it, too.
const SMALL_PAYLOAD_BYTES: usize = 64;
/// Further reads of a client get *busy* while its stream has held this many congestion windows for this long.
const BACKLOG_WINDOWS: usize = 8;
const BACKLOG_TIME: Duration = Duration::from_millis(100);

/// The addresses of verified clients, and the requests that wait for a reply.
/// Invariant: `incomplete_bytes` is the sum of that of all links.
#[derive(Clone)]
pub(super) struct Clients {
    links: Vec<Link>,
    /// The place of each address: its position in `links`.
    places: HashMap<SocketAddr, usize>,
    replies: Replies,
    /// Number of packets so far. It serves as a clock, to find the client that has sent nothing for
    /// longest.
    clock: u64,
    /// The value of `clock` at the last packet of each link. It is outside the links, so that a search is fast.
    last_packets: Vec<u64>,
    /// The creation time of the newest token of any removed link. The packets received there are
    /// forgotten, so a new link needs a later token, which none of them had.
    forgotten_us: u64,
    incomplete_bytes: usize,
    datagram_bytes: usize,
    /// When the first stream must act, as of the last flush.
    next_timer: Option<Instant>,
    /// Whether the last flush has left large replies for the next turn.
    has_deferred: bool,
}

/// The state of one client address.
#[derive(Clone)]
struct Link {
    address: SocketAddr,
    outbox: Outbox,
    /// The size of its incomplete requests after the last packet.
    incomplete_bytes: usize,
    /// The packets received with the newest token. The time of the token takes the place of a boot:
    /// nodes create tokens in order, but the random numbers of consecutive clients at one address
    /// have no order.
    window: Window,
}

/// Replies that wait to be sent to one address.
#[derive(Clone)]
struct Outbox {
    packer: Packer,
    /// A reply has its client and its request number as the label; the state of a write has none.
    stream: Stream<Option<(u64, u64)>>,
    /// The highest request number of a reply that was given to the stream.
    highest_number: u64,
    /// Since when the stream has not been empty, and whether that was [`BACKLOG_TIME`] ago at the last flush.
    busy_since: Option<Instant>,
    is_behind: bool,
    /// Whether the link is in [`Replies::waiting`].
    is_waiting: bool,
    /// The size of the large replies in `packer` or `stream`, and of the small ones after them.
    replied_bytes: usize,
}

/// The state of replies that all clients share.
/// Invariant: `replied_bytes` is the sum of that of all outboxes.
#[derive(Clone, Default)]
struct Replies {
    callers: Callers,
    /// The places of links with replies to send, or with a stream that is not idle.
    waiting: Vec<usize>,
    replied_bytes: usize,
    /// Nodes that joined the running cluster, whose addresses clients may not know.
    joined: Vec<(NodeId, SocketAddr)>,
    /// The digest of `joined`.
    digest: u32,
}

/// The clients of pending reads, by a number that the replicas return with the reply.
#[derive(Clone, Default)]
struct Callers {
    recent: VecDeque<Caller>,
    /// The number of the first entry of `recent`.
    first: u64,
}

/// The client of a request that waits for its replica.
#[derive(Clone, Copy)]
pub(super) struct Caller {
    link: usize,
    address: SocketAddr,
    pub client: u64,
    pub kind: Call,
    arrival: Arrival,
}

/// How a request has arrived, which determines the way of its reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Arrival {
    Datagram,
    /// In the stream, as one of many.
    Stream,
    /// In the stream, because of its size: see [`Stream::reliable_response`].
    Large,
}

/// Sends replies to one client.
pub(super) struct Responder<'a> {
    replies: &'a mut Replies,
    place: usize,
    outbox: &'a mut Outbox,
}

impl Clients {
    /// Creates an empty set of clients.
    pub(super) fn new(datagram_bytes: usize) -> Clients {
        Clients {
            links: Vec::new(),
            places: HashMap::new(),
            replies: Replies::default(),
            clock: 0,
            last_packets: Vec::new(),
            forgotten_us: 0,
            incomplete_bytes: 0,
            datagram_bytes,
            next_timer: None,
            has_deferred: false,
        }
    }

    /// Sets the nodes that joined the running cluster. Each redirect contains their addresses.
    pub(crate) fn set_joined(&mut self, nodes: Vec<(NodeId, SocketAddr)>) {
        (self.replies.digest, self.replies.joined) = (members_digest(&nodes), nodes);
    }

    /// Returns the number of known addresses.
    pub(super) fn count(&self) -> usize {
        self.links.len()
    }

    /// Accepts each packet of a verified address once. Returns the place of its client, for
    /// [`Clients::at`]. `token_us`: the creation time of the packet's token. `number`: the packet
    /// number. `fresh`: creates the packer of a new address. After [`Dropped::Unverified`], the
    /// client may send the same packet again with a new token.
    pub(super) fn admit(
        &mut self,
        address: SocketAddr,
        (token_us, number): (u64, u64),
        fresh: impl FnOnce() -> Packer,
    ) -> Result<usize, Dropped> {
        let place = match self.places.get(&address) {
            Some(place) => *place,
            None if token_us <= self.forgotten_us => return Err(Dropped::Unverified),
            None => self.add(address, fresh()),
        };
        let Link { window, outbox, .. } = &mut self.links[place];
        if token_us > window.boot() {
            // This may be another client, or one that has used another address meanwhile, and has seen higher
            // packet numbers there.
            outbox.packer.skip_to(token_us);
            outbox.stream.restart();
        }
        if token_us < window.boot() {
            return Err(Dropped::Unverified);
        }
        if !window.admit(token_us, number) {
            return Err(Dropped::Replayed);
        }
        self.clock += 1;
        self.last_packets[place] = self.clock;
        Ok(place)
    }

    /// Returns the responder for the client at `place`.
    pub(super) fn at(&mut self, place: usize) -> Responder<'_> {
        Responder { replies: &mut self.replies, place, outbox: &mut self.links[place].outbox }
    }

    /// Frees buffers after a packet of the client at `place` was handled. If all clients together
    /// exceed the limit for incomplete requests, drops those of the client that has sent nothing
    /// for longest; it will repeat them if it still runs.
    pub(super) fn settle(&mut self, place: usize) {
        let Link { outbox, incomplete_bytes, .. } = &mut self.links[place];
        outbox.stream.release();
        let size_bytes = outbox.stream.incomplete_bytes();
        self.incomplete_bytes += size_bytes;
        self.incomplete_bytes -= std::mem::replace(incomplete_bytes, size_bytes);
        while self.incomplete_bytes > INCOMPLETE_BYTES_MAX {
            let links = self.links.iter_mut().zip(&self.last_packets);
            let incomplete = links.filter(|(link, _)| link.incomplete_bytes > 0);
            let (silent, _) =
                incomplete.min_by_key(|(_, clock)| **clock).expect("the sum is not zero");
            silent.outbox.stream.drop_incomplete();
            self.incomplete_bytes -= std::mem::take(&mut silent.incomplete_bytes);
        }
    }

    /// Sends a response to the client of a request, if it is still known. `number`: the request number of the client.
    pub(super) fn reply(
        &mut self,
        caller: Caller,
        number: u64,
        group: GroupId,
        body: ResponseBody,
    ) {
        if self.links[caller.link].address == caller.address {
            self.at(caller.link)
                .send(Response { client: caller.client, number, group, body }, caller.arrival);
        }
    }

    /// Reports the state of a write to its client.
    pub(crate) fn report_state(
        &mut self,
        caller: Caller,
        number: u64,
        group: GroupId,
        state: WriteState,
    ) {
        self.reply(caller, number, group, ResponseBody::State(state));
    }

    /// Whether the stream to a client holds the reply to this request.
    pub(crate) fn has_queued_reply(&self, caller: Caller, number: u64) -> bool {
        self.links[caller.link]
            .outbox
            .stream
            .queued()
            .any(|label| *label == Some((caller.client, number)))
    }

    /// Refuses a write that has not reached the log.
    pub(super) fn refuse(
        &mut self,
        caller: Caller,
        number: u64,
        group: GroupId,
        state: WriteState,
    ) {
        self.report_state(caller, number, group, state);
        self.reply(caller, number, group, ResponseBody::Busy);
    }

    /// Returns the caller of a request from the client at `place`.
    pub(super) fn caller(&self, place: usize, client: u64, arrival: Arrival) -> Caller {
        Caller {
            link: place,
            address: self.links[place].address,
            client,
            kind: Call::Ordinary,
            arrival,
        }
    }

    /// Records a pending read. Returns its call: a number that the replica returns with the reply.
    pub(crate) fn add_reader(&mut self, caller: Caller) -> u64 {
        self.replies.callers.remember(caller)
    }

    /// Returns the caller of the read with this call, unless many others have followed it.
    pub(super) fn reader(&self, call: u64) -> Option<Caller> {
        self.replies.callers.of(call)
    }

    /// Sends all small replies and some of the large ones. Sending all of them at once would keep
    /// the node from its peers for longer than an election takes.
    pub(super) fn flush(
        &mut self,
        now: Instant,
        run_max: usize,
        mut send: impl FnMut(SocketAddr, &Run<'_>),
    ) {
        let Clients { links, replies: Replies { waiting, replied_bytes, .. }, .. } = self;
        let mut large_bytes = 0;
        let mut unfinished = Vec::new();
        self.next_timer = None;
        waiting.retain(|place| {
            let Link { address, outbox, .. } = &mut links[*place];
            let is_large = outbox.replied_bytes > 0;
            if is_large && large_bytes >= FLUSH_BYTES {
                return true;
            }
            let sent_bytes = outbox.flush(now, run_max, |run| send(*address, run));
            if is_large {
                large_bytes += sent_bytes;
            }
            let freed_bytes = outbox.replied_bytes.saturating_sub(outbox.stream.queued_bytes());
            outbox.replied_bytes -= freed_bytes;
            *replied_bytes -= freed_bytes;

            let timer = outbox.stream.next_timer();
            outbox.is_waiting = timer.is_some();
            if let Some(timer) = timer {
                self.next_timer = Some(self.next_timer.map_or(timer, |earlier| earlier.min(timer)));
                unfinished.push(*place);
            }
            false
        });
        self.has_deferred = !waiting.is_empty();
        // Behind those that had to wait.
        waiting.append(&mut unfinished);
    }

    /// Whether replies remain for the next turn.
    pub(crate) fn has_replies(&self) -> bool {
        self.has_deferred
    }

    /// Returns when the next flush is due, unless a packet arrives before.
    pub(super) fn next_timer(&self) -> Option<Instant> {
        self.next_timer
    }

    fn add(&mut self, address: SocketAddr, packer: Packer) -> usize {
        let link = Link {
            address,
            outbox: Outbox {
                packer,
                stream: Stream::new(self.datagram_bytes),
                highest_number: 0,
                busy_since: None,
                is_behind: false,
                is_waiting: false,
                replied_bytes: 0,
            },
            incomplete_bytes: 0,
            window: Window::default(),
        };
        let place = if self.links.len() < CLIENTS_MAX {
            self.links.push(link);
            self.last_packets.push(self.clock);
            self.links.len() - 1
        } else {
            let oldest = self.last_packets.iter().enumerate().min_by_key(|(_, clock)| **clock);
            let (place, _) = oldest.expect("there are links");
            let forgotten = std::mem::replace(&mut self.links[place], link);
            self.places.remove(&forgotten.address);
            self.links[place].outbox.is_waiting = forgotten.outbox.is_waiting;
            self.incomplete_bytes -= forgotten.incomplete_bytes;
            self.replies.replied_bytes -= forgotten.outbox.replied_bytes;
            self.forgotten_us = self.forgotten_us.max(forgotten.window.boot());
            place
        };
        self.places.insert(address, place);
        place
    }
}

/// Returns a redirect to `leader`, with the addresses `joined` if there are any.
fn redirect(leader: Option<NodeId>, joined: &[(NodeId, SocketAddr)]) -> ResponseBody {
    match joined {
        [] => ResponseBody::Redirect(leader),
        nodes => ResponseBody::Joined { leader, nodes: nodes.to_vec() },
    }
}

impl Caller {
    /// Lets the reply go to the address of a later request of the same client.
    pub(super) fn follow(&mut self, later: Caller) {
        self.link = later.link;
        self.address = later.address;
    }
}

impl Callers {
    fn of(&self, call: u64) -> Option<Caller> {
        self.recent.get(call.checked_sub(self.first)? as usize).copied()
    }

    fn remember(&mut self, caller: Caller) -> u64 {
        if self.recent.len() == CALLERS_MAX {
            self.recent.pop_front();
            self.first += 1;
        }
        self.recent.push_back(caller);
        self.first + self.recent.len() as u64 - 1
    }
}

impl Outbox {
    /// Sends all datagrams that are due. Returns their size.
    fn flush(&mut self, now: Instant, run_max: usize, mut send: impl FnMut(&Run<'_>)) -> usize {
        self.stream.transmit(&mut self.packer, now);
        self.stream.release();
        self.busy_since =
            if self.stream.queued_bytes() > 0 { self.busy_since.or(Some(now)) } else { None };
        self.is_behind = self.busy_since.is_some_and(|since| now > since + BACKLOG_TIME);
        let mut sent_bytes = 0;
        for run in self.packer.seal(if self.stream.allows_offload() { run_max } else { 1 }) {
            sent_bytes += run.contents.len();
            send(&run);
        }
        self.packer.release();
        sent_bytes
    }
}

impl Responder<'_> {
    /// Handles the frames of a stream in a new packet. Returns the requests that they complete.
    pub(super) fn receive(
        &mut self,
        packet: &Packet<'_>,
        now: Instant,
        drops: &mut Drops,
    ) -> OwnedFrames {
        if let Err(reason) = self.outbox.stream.receive(packet, now) {
            drops.count(reason);
        }
        self.wake();
        self.outbox.stream.take_messages()
    }

    /// Sets the cluster that the replies name, and their secret.
    pub(crate) fn set_origin(&mut self, cluster_id: Option<ClusterId>, keys: &Keys) {
        self.outbox.packer.set_cluster(cluster_id, 0);
        self.outbox.packer.set_keys(keys);
    }

    /// Sends the addresses of the members to a client that lacks them. `known`: the digest in its request.
    /// A client that only uses the leader gets no redirects, and would otherwise miss every change.
    pub(crate) fn announce(&mut self, known: u32, client: u64, group: GroupId) {
        let Replies { joined, digest, .. } = &self.replies;
        if known != *digest && !joined.is_empty() {
            let body = redirect(None, joined);
            self.give(Response { client, number: 0, group, body });
        }
    }

    /// Sends a reply. A client that has used up its share of the buffer gets *busy* instead of a
    /// large reply. It gets nothing instead of a large result of a write, because its session can
    /// return the result again; and nothing at all if too many small replies wait behind its large
    /// ones. Then it repeats its requests.
    pub(super) fn give(&mut self, response: Response) {
        self.send(response, Arrival::Datagram);
    }

    fn send(&mut self, mut response: Response, arrival: Arrival) {
        let is_state = matches!(response.body, ResponseBody::State(_));
        let label = (!is_state).then_some((response.client, response.number));
        let payload_bytes = response.body.payload_bytes();
        let Outbox { stream, highest_number, is_behind, .. } = &mut *self.outbox;
        // The client has repeated its request while the reply was on its way.
        if payload_bytes > 0
            && response.number <= *highest_number
            && stream.queued().any(|queued| *queued == label)
        {
            return;
        }
        if payload_bytes > 0 {
            *highest_number = response.number.max(*highest_number);
        }

        let is_streamed = arrival != Arrival::Datagram && payload_bytes > SMALL_PAYLOAD_BYTES;
        if is_streamed
            && *is_behind
            && stream.queued_bytes() > BACKLOG_WINDOWS * stream.window_bytes()
            && matches!(response.body, ResponseBody::Reply(Reply::Found(_)))
        {
            response.body = ResponseBody::Busy;
        }
        if !self.has_room(response.body.payload_bytes()) {
            let is_result =
                matches!(&response.body, ResponseBody::Reply(reply) if reply.is_result());
            if is_result || !self.has_room(0) {
                return;
            }
            response.body = ResponseBody::Busy;
        }
        if let ResponseBody::Redirect(leader) = response.body {
            response.body = redirect(leader, &self.replies.joined);
        }
        self.wake();
        let Outbox { packer, stream, .. } = &mut *self.outbox;
        let packed = if is_streamed {
            stream.queue_response(&response, label);
            Ok(())
        } else if arrival == Arrival::Large {
            stream.reliable_response(packer, &response, label)
        } else {
            stream.response(packer, &response, label).map(drop)
        };
        if let Err(TooLarge { size_bytes }) = packed {
            // Values are limited when they are written, and a status is shortened to fit.
            tracing::error!(size_bytes, "a reply is too large to be sent");
        }
    }

    /// Includes this client in the next flush.
    fn wake(&mut self) {
        if !std::mem::replace(&mut self.outbox.is_waiting, true) {
            self.replies.waiting.push(self.place);
        }
    }

    /// Reserves space for a reply, if the client has enough left. No client can use more than a
    /// fraction of the free space, so that some is always left for the next. Small replies count
    /// only if they wait behind large ones; they have twice the space, so that a client with many
    /// large replies still gets *busy*.
    /// Source: Choudhury and Hahne, Dynamic queue length thresholds for shared-memory switches.
    fn has_room(&mut self, payload_bytes: usize) -> bool {
        let (all, own) = (&mut self.replies.replied_bytes, &mut self.outbox.replied_bytes);
        let share = (REPLY_BYTES_MAX - *all) / REPLY_SHARE;
        // A long path needs more to stay busy. Only a client that reads its replies gets a large window.
        let share = (3 * self.outbox.stream.window_bytes()).clamp(share, 6 * share);
        let (size_bytes, own_bytes_max) = match payload_bytes {
            0 if *own == 0 => return true,
            0 => (SMALL_REPLY_BYTES, 2 * share),
            _ => (payload_bytes, share),
        };
        let has_room = *own + size_bytes <= own_bytes_max;
        if has_room {
            *own += size_bytes;
            *all += size_bytes;
        }
        has_room
    }
}

#[cfg(test)]
mod tests;
