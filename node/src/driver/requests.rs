//! Handles the packets of clients: verifies their addresses, and passes each request to its replica, or responds.

use super::Driver;
use super::groups::Groups;
use super::host::Host;
use super::restores::{Call, Restores};
use super::service::{self, renumbered};
use super::status;
use crate::kv::mvcc::Entry;
use crate::protocol::{Body, Index};
use crate::wire::{
    CLIENT, Dropped, Packer, Packet, Reply, Request, RequestBody, Response, ResponseBody, Token,
};
use quorate_client::internal::{ClusterId, Format, Received, challenge_in};
use std::net::SocketAddr;
use tracing::debug;

impl Driver {
    /// Handles a client's packet. Returns false if the client belongs to another life of the cluster.
    /// `secret`: the position of its secret, which the replies get, too.
    pub(super) fn requests(
        &mut self,
        host: &mut dyn Host,
        (packet, secret): (&Packet<'_>, usize),
        received: (&[u8], SocketAddr),
    ) -> bool {
        let (client_count, cluster_id) = (self.clients.count(), self.peers.admission.cluster_id());
        let format = match packet.format {
            Format::Four { cluster_id: theirs, .. } if ClusterId::differ(cluster_id, theirs) => {
                return false;
            }
            Format::Three if packet.token != Some(Token::OFFER) => Format::Three,
            _ => Format::of(cluster_id),
        };
        let Some(place) = self.admit(packet, received, (format, secret)) else { return true };
        let Driver {
            process,
            service,
            peers,
            groups,
            copies,
            report,
            drops,
            gate,
            restores,
            pending_writes,
            ..
        } = self;
        let (admission, (reassembly, mut responder)) = (&peers.admission, self.clients.at(place));
        // All nodes of a cluster must renumber alike, and those of format 3 do not.
        let is_renumbered = format == Format::Three && cluster_id != Some(ClusterId::UNNAMED);
        responder.set_format(format, is_renumbered);
        responder.set_keys(&gate.keyring.keys()[secret]);
        let (mut is_first, embedder) = (true, process.embedder.as_deref());
        let is_full = service::is_full(embedder, groups.at(0).replica());
        let streamed = responder.receive(packet, self.received, drops);
        let direct = packet.frames().map(|frame| (frame, false));
        for (frame, is_streamed) in direct.chain(streamed.iter().map(|owned| (owned.frame(), true)))
        {
            let request = match reassembly.receive(packet.boot, frame) {
                Ok(Received::Whole(frame)) => frame.request().map_err(Dropped::from),
                Ok(Received::Fragment) => continue,
                Ok(Received::Gaps(missing)) => {
                    responder.report(&missing);
                    continue;
                }
                Ok(Received::Report(missing)) => {
                    responder.repair(&missing);
                    continue;
                }
                Err(reason) => Err(reason),
            };
            let Request { client, number, group, body } = match request {
                Ok(request) => request,
                Err(reason) => {
                    drops.count(reason);
                    continue;
                }
            };
            let mut forward = |groups: &mut Groups, body: Body<'_>, call| match service
                .find(group, &body, groups)
            {
                Ok(at) if restores.refuses_at_once(groups.at(at).replica(), client, call) => {
                    Some((group, ResponseBody::Busy))
                }
                Ok(at) => {
                    if std::mem::take(&mut is_first) {
                        responder.announce(packet.format, client, group);
                    }
                    if let Body::Write(entry) = body
                        && !pending_writes.admit((client, number), entry, groups.now())
                    {
                        return None;
                    }
                    groups.request(
                        host,
                        at,
                        responder.register(client, call, is_streamed),
                        number,
                        body,
                    );
                    None
                }
                Err(response) => Some(response),
            };
            let response = match body {
                RequestBody::Read(key) => forward(groups, Body::Read(key), Call::of_read(key)),
                RequestBody::Write(bytes) => match Entry::decode(bytes) {
                    Ok(Entry::Barrier) => forward(groups, Body::Read(&[]), Call::Barrier),
                    Ok(Entry::Timer(query)) => Some((group, service::timer(embedder, query))),
                    Ok(entry) if Restores::forbids(&entry, client, groups.replica(group)) => {
                        Some((group, ResponseBody::Reply(Reply::Malformed)))
                    }
                    Ok(entry)
                        if is_full
                            && entry.needs_space()
                            && Call::of_write(&entry) == Call::Ordinary =>
                    {
                        Some((group, ResponseBody::TooLarge { size_bytes_max: 0 }))
                    }
                    entry => {
                        let call = entry.as_ref().map_or(Call::Ordinary, Call::of_write);
                        let renumbered = is_renumbered.then(|| renumbered(bytes, client)).flatten();
                        forward(groups, Body::Write(renumbered.as_deref().unwrap_or(bytes)), call)
                    }
                },
                RequestBody::Route(key) => Some(service.route(key, groups)),
                RequestBody::HandOver(to) => {
                    Some((group, ResponseBody::Redirect(groups.hand_over_to(host, group, to))))
                }
                RequestBody::Page { index, from } => {
                    Some((group, copies.read(host, groups, group, (Index(index), from))))
                }
                RequestBody::Members(change) => {
                    let body = match (groups.position(group), service.roster(change)) {
                        (Some(at), Ok(next)) => {
                            let refusal = next.and_then(|next| groups.change(host, at, &next));
                            let members = status::members(admission, at, groups, refusal);
                            ResponseBody::Status(members.to_string().into())
                        }
                        _ => ResponseBody::Reply(Reply::Malformed),
                    };
                    Some((group, body))
                }
                RequestBody::Status => {
                    let report = report.get_or_insert_with(|| {
                        let encryption = gate.report(groups.now());
                        status::report(
                            host,
                            process,
                            admission,
                            groups,
                            client_count,
                            drops,
                            encryption,
                        )
                        .into()
                    });
                    Some((group, ResponseBody::Status(report.clone())))
                }
            };
            if let Some((group, body)) = response {
                responder.give(Response { client, number, group, body });
            }
        }
        self.clients.settle(place);
        true
    }

    /// Verifies the address of a client's packet. Returns the place of the client, or none if the
    /// packet is dropped. `format`, `secret`: those of a challenge.
    fn admit(
        &mut self,
        packet: &Packet<'_>,
        (received, from): (&[u8], SocketAddr),
        (format, secret): (Format, usize),
    ) -> Option<usize> {
        // Above zero: see `Tokens::token`.
        let now_us = 1 + (self.received - self.process.started).as_micros() as u64;
        let token_time = Token::OFFERS_STREAMS | now_us;
        let Driver { gate, process, datagram_bytes, tokens, clients, .. } = self;
        let keys = &gate.keyring.keys()[secret];
        // The address may have had an earlier packer, whose packet numbers must not be used again.
        let fresh = || Packer::new(keys, CLIENT, process.boot, now_us, *datagram_bytes);
        let admitted = tokens
            .verify(packet, from, token_time)
            .and_then(|token_us| clients.admit(from, (token_us, packet.number), fresh));
        let reason = match admitted {
            Ok(place) => return Some(place),
            Err(reason) => reason,
        };
        self.drops.count(reason);
        if reason == Dropped::Unverified {
            debug!(%from, "challenged a client at an address not verified yet");
            let (token, mut datagram) = (tokens.token(from, token_time), Vec::new());
            challenge_in(format, keys, process.boot, token, packet.number, &mut datagram);
            // A malformed request can be smaller than a challenge, which must not amplify it.
            if datagram.len() <= received.len() {
                self.challenges.push((from, datagram));
            }
        }
        None
    }
}
