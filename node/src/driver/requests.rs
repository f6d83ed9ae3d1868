//! Handles the packets of clients: verifies their addresses, and passes each request to its replica, or responds.

use super::Driver;
use super::clients::{Arrival, Caller};
use super::groups::Groups;
use super::host::Host;
use super::pending_writes::{Intake, Write};
use super::restores::{Call, Restores};
use super::service::{self, Subject};
use super::status;
use crate::kv::mvcc::Entry;
use crate::protocol::{Body, GroupId, Index};
use crate::throttle::Lack;
use crate::wire::{
    CLIENT, Dropped, Frame, Packer, Packet, Reply, Request, RequestBody, Response, ResponseBody,
    SMALL_REQUEST_BYTES_MAX,
};
use quorate_client::wire::{ClusterId, TimeLeft, WriteState, challenge};
use std::net::SocketAddr;
use tracing::debug;

/// What the requests of a packet have in common.
struct Source {
    /// The place of the client.
    place: usize,
    /// The number of known addresses before this packet.
    client_count: usize,
    /// Whether writes that need space must be refused.
    is_full: bool,
    /// The digest of the members in the packet, until the members were announced.
    unannounced: Option<u32>,
}

/// A response that needs no replica, and the group that it names.
type Immediate = Option<(GroupId, ResponseBody)>;

impl Driver {
    /// Handles a client's packet. Returns false if the client belongs to another life of the cluster.
    /// `secret`: the position of its secret, which the replies get, too.
    pub(super) fn requests(
        &mut self,
        host: &mut dyn Host,
        (packet, secret): (&Packet<'_>, usize),
        received: (&[u8], SocketAddr),
    ) -> bool {
        let cluster_id = self.cluster_id();
        let client_count = self.clients.count();
        if ClusterId::differ(cluster_id, packet.cluster_id) {
            return false;
        }
        let Some(place) = self.admit((packet, secret), received) else { return true };

        let is_full =
            service::is_full(self.process.embedder.as_deref(), self.groups.at(0).replica());
        let unannounced = Some(packet.members_digest);
        let mut source = Source { place, client_count, is_full, unannounced };
        let mut responder = self.clients.at(place);
        responder.set_origin(cluster_id, &self.gate.keyring.keys()[secret]);
        let streamed = responder.receive(packet, self.received, &mut self.drops);

        for frame in packet.messages() {
            self.request(host, &mut source, frame, false);
        }
        for frame in streamed.iter() {
            self.request(host, &mut source, frame, true);
        }
        self.clients.settle(place);
        true
    }

    /// Frees the room of delivered writes, refuses those that have waited for too long, and passes on those for which the log has room now.
    pub(super) fn release_writes(&mut self, host: &mut dyn Host) {
        let Driver { pending_writes, groups, restores, clients, .. } = self;
        let now = groups.now();
        let group_of =
            |groups: &Groups, write: &Write| groups.at(write.at).replica().config().group;
        for call in groups.take_delivered() {
            if let Some(write) = pending_writes.note_delivery(call, now)
                && write.time_left.is_some()
                && write.has_receipt
            {
                let group = group_of(groups, write);
                clients.report_state(write.caller, write.number, group, WriteState::Delivered);
            }
        }
        for call in pending_writes.take_overdue(now) {
            let write = pending_writes.finish(call, false, now).expect("it was queued");
            let state = write.refusal(Lack::Time);
            clients.refuse(write.caller, write.number, group_of(groups, &write), state);
        }
        let mut refused = Vec::new();
        while let Some((&Write { caller, number, at, is_put, .. }, call, entry)) =
            pending_writes.start_next(now)
        {
            if is_put && groups.at(at).holds_puts()
                || restores.refuses_at_once(groups.at(at).replica(), caller.client, caller.kind)
            {
                refused.push(call);
            } else {
                groups.request(host, at, call, number, Body::Write(&entry));
            }
        }
        for write in refused.into_iter().filter_map(|call| pending_writes.finish(call, false, now))
        {
            clients.refuse(
                write.caller,
                write.number,
                group_of(groups, &write),
                WriteState::Refused,
            );
        }
    }

    fn request(
        &mut self,
        host: &mut dyn Host,
        source: &mut Source,
        frame: Frame<'_>,
        is_streamed: bool,
    ) {
        let (request, time_left) = match frame.timed_request() {
            Ok(request) => request,
            Err(malformed) => return self.drops.count(malformed.into()),
        };
        let Request { client, number, group, body } = request;
        let arrival = match body {
            _ if !is_streamed => Arrival::Datagram,
            RequestBody::Write(entry) if entry.len() > SMALL_REQUEST_BYTES_MAX => Arrival::Large,
            _ => Arrival::Stream,
        };
        let mut caller = self.clients.caller(source.place, client, arrival);

        let response = match body {
            RequestBody::Read(key) => {
                caller.kind = Call::of_read(key);
                self.read(host, source, caller, &request, key)
            }
            RequestBody::Inquiry => {
                Some((group, ResponseBody::State(self.state_of_write(caller, number))))
            }
            RequestBody::Write(bytes) => {
                self.write(host, source, caller, (&request, time_left), bytes)
            }
            RequestBody::Route(key) => Some(self.service.route(key, &self.groups)),
            RequestBody::HandOver(to) => {
                Some((group, ResponseBody::Redirect(self.groups.hand_over_to(host, group, to))))
            }
            RequestBody::Page { index, from } => {
                Some((group, self.copies.read(host, &self.groups, group, (Index(index), from))))
            }
            RequestBody::Members(change) => Some((group, self.members(host, group, change))),
            RequestBody::Status => Some((group, self.status(host, source.client_count))),
        };
        if let Some((group, body)) = response {
            self.clients.at(source.place).give(Response { client, number, group, body });
        }
    }

    fn read(
        &mut self,
        host: &mut dyn Host,
        source: &mut Source,
        caller: Caller,
        request: &Request<'_>,
        key: &[u8],
    ) -> Immediate {
        let at = match self.find_replica(source, caller, request.group, Subject::Read(key)) {
            Ok(at) => at,
            Err(response) => return Some(response),
        };
        self.groups.request(
            host,
            at,
            self.clients.add_reader(caller),
            request.number,
            Body::Read(key),
        );
        None
    }

    fn write(
        &mut self,
        host: &mut dyn Host,
        source: &mut Source,
        mut caller: Caller,
        (request, time_left): (&Request<'_>, TimeLeft),
        bytes: &[u8],
    ) -> Immediate {
        let &Request { client, number, group, .. } = request;
        let entry = match Entry::decode(bytes) {
            Ok(Entry::Barrier) => {
                caller.kind = Call::Barrier;
                return self.read(host, source, caller, request, &[]);
            }
            Ok(Entry::Timer(query)) => {
                return Some((group, service::timer(self.process.embedder.as_deref(), query)));
            }
            Ok(entry) if !Restores::forbids(&entry, client, self.groups.replica(group)) => entry,
            _ => return Some((group, ResponseBody::Reply(Reply::Malformed))),
        };
        caller.kind = Call::of_write(&entry);
        let at = match self.find_replica(source, caller, group, Subject::Write(&entry, bytes.len()))
        {
            Ok(at) => at,
            Err(response) => return Some(response),
        };

        let write = Write::new(caller, number, at, time_left.duration(), &entry);
        let holds_puts = self.groups.at(at).holds_puts();
        if (source.is_full || holds_puts)
            && write.is_put
            && self.pending_writes.caller(client, number).is_none()
        {
            if source.is_full || self.groups.at(at).refuses_puts() {
                return Some((group, ResponseBody::NoRoom));
            }
            self.clients.refuse(caller, number, group, WriteState::Refused);
            return None;
        }

        match self.pending_writes.add(write, bytes, service::is_exempt(&entry), self.groups.now()) {
            Intake::Started(call) => {
                self.groups.request(host, at, call, number, Body::Write(bytes))
            }
            Intake::Queued => {}
            Intake::Copy => {
                let state = self.state_of_write(caller, number);
                self.clients.report_state(caller, number, group, state);
            }
            Intake::Refused(state) => self.clients.refuse(caller, number, group, state),
        }
        None
    }

    /// Returns the position of the replica for a request, or else its response.
    fn find_replica(
        &mut self,
        source: &mut Source,
        caller: Caller,
        group: GroupId,
        subject: Subject<'_>,
    ) -> Result<usize, (GroupId, ResponseBody)> {
        let at = self.service.find(group, subject, &self.groups)?;
        if self.restores.refuses_at_once(self.groups.at(at).replica(), caller.client, caller.kind) {
            return Err((group, ResponseBody::Busy));
        }
        if let Some(digest) = source.unannounced.take() {
            self.clients.at(source.place).announce(digest, caller.client, group);
        }
        Ok(at)
    }

    fn state_of_write(&mut self, caller: Caller, number: u64) -> WriteState {
        let Some(earlier) = self.pending_writes.caller(caller.client, number) else {
            // As a datagram, *unknown* would overtake a result that waits in the stream.
            return if self.clients.has_queued_reply(caller, number) {
                WriteState::Pending
            } else {
                WriteState::Unknown
            };
        };
        earlier.follow(caller);
        WriteState::Pending
    }

    /// Changes the members of a group, unless `change` is empty, and returns them.
    fn members(&mut self, host: &mut dyn Host, group: GroupId, change: &[u8]) -> ResponseBody {
        let (Some(at), Ok(next)) = (self.groups.position(group), self.service.roster(change))
        else {
            return ResponseBody::Reply(Reply::Malformed);
        };
        let refusal = next.and_then(|next| self.groups.change(host, at, &next));
        ResponseBody::Status(
            status::members(&self.peers.admission, at, &self.groups, refusal).to_string().into(),
        )
    }

    fn status(&mut self, host: &dyn Host, client_count: usize) -> ResponseBody {
        let report =
            self.report.take().unwrap_or_else(|| status::report(self, host, client_count).into());
        ResponseBody::Status(self.report.insert(report).clone())
    }

    /// Verifies the address of a client's packet. Returns the place of the client, or none if the
    /// packet is dropped. `secret`: the position of its secret.
    fn admit(
        &mut self,
        (packet, secret): (&Packet<'_>, usize),
        (received, from): (&[u8], SocketAddr),
    ) -> Option<usize> {
        // Above zero: see `Tokens::token`.
        let now_us = 1 + (self.received - self.process.started).as_micros() as u64;
        let origin = (self.process.boot, self.cluster_id());
        let Driver { gate, process, datagram_bytes, tokens, clients, .. } = self;
        let keys = &gate.keyring.keys()[secret];
        // The address may have had an earlier packer, whose packet numbers must not be used again.
        let fresh = || Packer::new(keys, CLIENT, process.boot, now_us, *datagram_bytes);
        let admitted = tokens
            .verify(packet, from, now_us)
            .and_then(|token_us| clients.admit(from, (token_us, packet.number), fresh));
        let reason = match admitted {
            Ok(place) => return Some(place),
            Err(reason) => reason,
        };
        self.drops.count(reason);
        if reason == Dropped::Unverified {
            debug!(%from, "challenged a client at an address not verified yet");
            let (token, mut datagram) = (tokens.token(from, now_us), Vec::new());
            challenge(keys, origin, token, packet.number, &mut datagram);
            // A malformed request can be smaller than a challenge, which must not amplify it.
            if datagram.len() <= received.len() {
                self.challenges.push((from, datagram));
            }
        }
        None
    }
}
