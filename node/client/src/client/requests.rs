//! The state of all requests of a client. Time and responses are passed in from outside.

mod pending;
mod retries;
mod sending;
mod settling;
mod steering;
mod window;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::latency::Latency;
use super::outcome::{Cause, Failure, Outcome};
use super::request::{Done, Kind, Meaning, Request, set_ticket};
use super::search::{Search, Step, extended};
use super::service_time::ServiceTime;
use super::sessions::{Sessions, Ticket, WINDOW};
use super::transport::{Event, Transport};
use crate::config::{Cluster, Limits};
use crate::placement::Table;
use crate::wire::{Command, GroupId, Mismatch, NodeId, Response, ResponseBody, SessionId};
use pending::Pending;
use retries::Retries;
use window::Windows;

/// The number of low bits of a request number that contain the request's place in `pending`. The
/// other bits are a count.
const PLACE_BITS: u32 = 20;
/// The largest number of sessions of one client in one group. A session allows over a hundred
/// commands in flight; a group holds some thousands of sessions for all clients.
const SESSIONS_MAX: usize = 64;
/// The sessions with which a stream of writes starts. Opening a further one takes as long as a write.
const STREAM_SESSIONS: usize = 8;
/// A check of the timeouts reads all requests. So it is followed by this pause for each of them.
const CHECK_PAUSE: Duration = Duration::from_micros(1);

/// The outcome of a request, with its tag.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Completion {
    /// The tag given to [`Pipeline::submit`](super::Pipeline::submit).
    pub tag: u64,
    /// Ok, fail or indeterminate, as with [`Client`](super::Client).
    pub outcome: Outcome<Done>,
    /// The time from the submission until the reply was read.
    pub latency: Duration,
}

/// What becomes of an operation that has no receipt at its deadline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AtDeadline {
    /// Its outcome is unknown.
    GiveUp,
    /// An operation that the store refuses takes its number, and is repeated for as long as that takes. A number runs
    /// once, so the receipt is that of the original if that has run; and otherwise the original never runs.
    Settle,
}

/// A request that only one node can answer.
pub(super) struct Query {
    pub kind: Kind,
    pub bytes: Vec<u8>,
    pub deadline: Instant,
}

/// All requests of a client.
#[derive(Clone)]
pub(super) struct Requests {
    client: u64,
    table: Table,
    limits: Limits,
    timeout: Duration,
    /// The latency that requests expect in place of the measured one.
    steered_latency: Option<Duration>,
    groups: Vec<Group>,
    /// Requests; free places are reused.
    pending: Vec<Pending>,
    /// Free places in `pending`.
    free: Vec<usize>,
    /// Request numbers used so far; a restarted request takes a new one.
    count: u64,
    /// Places of the requests to send.
    to_send: VecDeque<usize>,
    completions: VecDeque<Completion>,
    /// The tags of the commands of level 2 that were reported as [delivered](crate::wire::WriteState::Delivered).
    pub delivered: VecDeque<u64>,
    /// Whether the caller sends a stream of writes through a throttle, which decides which of them are too late.
    pub is_throttled: bool,
    /// No timeout or deadline ends before this time.
    next_check: Instant,
    /// A buffer for encoding a request.
    spare: Vec<u8>,
    /// The nodes that have refused this client since their last response, with the reason and the time.
    refusals: BTreeMap<NodeId, (Mismatch, Instant)>,
    /// When the last response arrived.
    responded: Option<Instant>,
    /// When a request was last repeated after a timeout.
    repeated: Option<Instant>,
    /// Places and numbers of the requests that wait for room in the stream to a node, oldest first.
    blocked: BTreeMap<NodeId, VecDeque<(usize, u64)>>,
    last_submission: Instant,
    /// When a request was last given up.
    given_up: Option<Instant>,
    /// Whether a large reply was arriving at the last check of the timeouts.
    is_downloading: bool,
    /// The node whose response has ended a request last, since the latest submission.
    pub served_by: Option<NodeId>,
    /// The only node that gets requests. Those that it redirects fail as [`Failure::NotSent`].
    pub pinned: Option<NodeId>,
}

#[derive(Clone)]
struct Group {
    members: Arc<[NodeId]>,
    /// The node that sent the latest reply, and when that arrived.
    leader: Option<NodeId>,
    replied: Option<Instant>,
    windows: Windows,
    read_retries: Retries,
    write_retries: Retries,
    latency: Latency,
    service_time: ServiceTime,
    sessions: Sessions,
    /// The number of sessions that are being opened.
    opening: usize,
    /// Places and numbers of the commands that wait for a session. If the number differs by now,
    /// the place has a new request.
    waiting: VecDeque<(usize, u64)>,
}

impl Requests {
    pub(super) fn new(cluster: &Cluster, client: u64, timeout: Duration, now: Instant) -> Requests {
        let table = Table::new(cluster);
        let joined = || cluster.joined.iter().map(|node| node.id);
        let group = |group| Group {
            members: table.preference(group).iter().copied().chain(joined()).collect(),
            leader: None,
            replied: None,
            windows: Windows::new(),
            read_retries: Retries::default(),
            write_retries: Retries::default(),
            latency: Latency::default(),
            service_time: ServiceTime::default(),
            sessions: Sessions::new(WINDOW),
            opening: 0,
            waiting: VecDeque::new(),
        };
        Requests {
            client,
            groups: table.groups().map(group).collect(),
            table,
            limits: cluster.limits,
            timeout,
            steered_latency: None,
            pending: Vec::new(),
            free: Vec::new(),
            count: 0,
            to_send: VecDeque::new(),
            completions: VecDeque::new(),
            delivered: VecDeque::new(),
            is_throttled: false,
            next_check: now,
            spare: Vec::new(),
            refusals: BTreeMap::new(),
            responded: None,
            repeated: None,
            blocked: BTreeMap::new(),
            last_submission: now,
            given_up: None,
            is_downloading: false,
            served_by: None,
            pinned: None,
        }
    }

    pub(super) fn table(&self) -> &Table {
        &self.table
    }

    /// Returns the earliest time at which [`Requests::check_time`] has something to do.
    pub(super) fn next_check(&self) -> Instant {
        self.next_check
    }

    /// Removes and returns the oldest completion.
    pub(super) fn completion(&mut self) -> Option<Completion> {
        self.completions.pop_front()
    }

    /// Adds a request.
    pub(super) fn submit(&mut self, tag: u64, request: Request<'_>, now: Instant) {
        self.spare.clear();
        let kind = match request.encode(self.client, &self.limits, &mut self.spare) {
            Ok(kind) => kind,
            Err(failure) => {
                let (outcome, latency) = (Outcome::Fail(failure), Duration::ZERO);
                return self.completions.push_back(Completion { tag, outcome, latency });
            }
        };
        let (group, mut node) = request.target(&self.table);
        if let Request::Page { from: [_, ..], .. } = request {
            // Only the node that sent the page before holds the copy. Any other one would deny it.
            node = self.groups[group.0 as usize].leader;
        }
        let place = self.place(tag, kind, group, now);
        std::mem::swap(&mut self.pending[place].bytes, &mut self.spare);
        match node.or(self.pinned) {
            Some(node) => self.search(place, [node].into(), node, Duration::ZERO, now),
            None => self.start(place, now),
        }
    }

    /// Adds a request for one node.
    pub(super) fn submit_to(&mut self, tag: u64, node: NodeId, query: Query, now: Instant) {
        let place = self.place(tag, query.kind, GroupId(0), now);
        (self.pending[place].bytes, self.pending[place].deadline) = (query.bytes, query.deadline);
        self.search(place, [node].into(), node, Duration::ZERO, now);
    }

    /// Forgets the sessions that the store does not have. A command that is sent in such a session and
    /// repeated would end as indeterminate.
    pub(super) fn retain_sessions(&mut self, is_open: impl Fn(SessionId) -> bool) {
        self.groups.iter_mut().for_each(|group| group.sessions.retain(&is_open));
    }

    /// Adds a request of level 2. `encode` appends it to a buffer; a command without its session.
    pub(super) fn submit_encoded(
        &mut self,
        tag: u64,
        kind: Kind,
        (timeout, at_deadline): (Duration, AtDeadline),
        now: Instant,
        encode: impl FnOnce(&mut Vec<u8>),
    ) {
        let place = self.place(tag, kind, GroupId(0), now);
        self.pending[place].deadline = now + timeout;
        self.pending[place].at_deadline = at_deadline;
        encode(&mut self.pending[place].bytes);
        self.start(place, now);
    }

    /// Returns the number of requests that are due.
    pub(super) fn unsent(&self) -> usize {
        self.to_send.len()
    }

    /// Sends, receives, and checks the timeouts.
    pub(super) fn exchange(&mut self, link: &mut impl Transport) {
        self.send(link);
        link.flush();
        let now = link.now();
        link.receive(now, |node, event| self.handle_event(node, event, now));
        self.postpone_uploads(link, now);
        self.check_time(now);
        self.send(link);
        link.flush();
    }

    /// Handles an event from a node.
    pub(super) fn handle_event(&mut self, from: NodeId, event: Event, now: Instant) {
        let response = match event {
            Event::Challenge => return self.send_again(from),
            Event::Listed => return self.add_nodes(&[from]),
            Event::Refusal(mismatch) => {
                // The number of nodes bounds the map, even if notices are forged.
                if self.groups.iter().any(|group| group.members.contains(&from)) {
                    self.refusals.insert(from, (mismatch, now));
                }
                return;
            }
            Event::Response(response) => response,
        };
        self.responded = Some(now);
        self.refusals.remove(&from);
        if let ResponseBody::State(state) = response.body {
            return self.handle_state(from, response.number, state, now);
        }
        let ResponseBody::Joined { nodes, .. } = &response.body else {
            return self.pass_to_search(from, response, now);
        };

        // Even a late redirect counts: its sender will not announce these nodes again.
        let nodes = Vec::from_iter(nodes.iter().map(|(node, _)| *node));
        let is_announcement = response.number == 0;
        let has_new_node = nodes.iter().any(|node| !self.groups[0].members.contains(node));
        self.pass_to_search(from, response, now);
        if is_announcement || has_new_node {
            self.add_nodes(&nodes);
        }
    }

    /// Returns the place of the request with this number, if it is still pending.
    fn place_of(&self, number: u64) -> Option<usize> {
        let place = (number & ((1 << PLACE_BITS) - 1)) as usize;
        let pending = self.pending.get(place)?;
        (number != 0 && pending.number == number).then_some(place)
    }

    /// Passes a response to the search of its request, if that is still pending.
    fn pass_to_search(&mut self, from: NodeId, response: Response, now: Instant) {
        let Some(place) = self.place_of(response.number) else { return };
        let pending = &mut self.pending[place];
        let Some(search) = &mut pending.search else { return };
        pending.holder.take_if(|holder| *holder == from);
        if self.pinned.is_some()
            && matches!(response.body, ResponseBody::Redirect(_) | ResponseBody::Joined { .. })
        {
            return self.complete(place, Outcome::Fail(Failure::NotSent(Cause::NoReply)), now);
        }
        let step = search.handle(from, &response.body, pending.kind.is_route(), now);
        self.next_check = self.next_check.min(search.until());
        if let ResponseBody::Joined { .. } = response.body
            && pending.kind.has_leader()
        {
            self.groups[pending.group.0 as usize].members = search.nodes().clone();
        }
        match step {
            Step::Send => {
                self.queue(place);
                self.redirect_blocked(from, &response);
            }
            Step::Wait if response.body == ResponseBody::Busy => {
                self.note_refusal(place, from, now)
            }
            Step::Wait => {}
            Step::Done => {
                self.served_by = Some(from);
                self.handle_response(place, from, response, now);
            }
        }
    }

    /// Lets all requests try these nodes, too.
    pub(super) fn add_nodes(&mut self, nodes: &[NodeId]) {
        for Group { members, .. } in &mut self.groups {
            *members = extended(members, members.len(), nodes.iter().copied());
        }
        let pending = self.pending.iter_mut().filter(|pending| pending.kind.has_leader());
        for search in pending.filter_map(|pending| pending.search.as_mut()) {
            search.add(nodes.iter().copied());
        }
    }

    /// Returns why a request got no reply before its deadline: a refusal, if there was nothing else.
    fn cause_of_silence(&self, place: usize) -> Cause {
        let Pending { kind, started, search, was_uploading, .. } = &self.pending[place];
        let Pending { is_refused, sent_count, has_met_overload, .. } = self.pending[place];
        if has_met_overload || is_refused && sent_count == 0 {
            return Cause::Overloaded;
        }
        if *was_uploading || self.is_downloading && !kind.is_command() {
            return Cause::SlowLink;
        }
        let only = search.as_ref().filter(|_| !kind.has_leader()).map(Search::target);
        let is_cause = |node: NodeId| match only {
            Some(only) => node == only,
            None => self.responded < Some(*started),
        };
        let refusals =
            self.refusals.iter().filter(|(node, (_, at))| at >= started && is_cause(**node));
        let mismatch = refusals.map(|(_, (mismatch, _))| *mismatch).max_by_key(|it| *it as u8);
        mismatch.map_or(Cause::NoReply, Cause::Refused)
    }

    /// Retries requests whose timeout has passed at the next node, and gives up those past their
    /// deadline.
    pub(super) fn check_time(&mut self, now: Instant) {
        if now < self.next_check {
            return;
        }
        self.next_check = now + self.timeout;
        for group in &mut self.groups {
            group.read_retries.prune(&self.pending);
            group.write_retries.prune(&self.pending);
        }
        for place in 0..self.pending.len() {
            let pending = &mut self.pending[place];
            if pending.number == 0 {
                continue;
            }
            if pending.deadline <= now {
                // This node did not reply, so the next request may as well start at the preferred
                // leader.
                let is_unanswered = pending.search.is_some()
                    && !pending.is_parked
                    && !pending.is_refused
                    && pending.blocked_at.is_none();
                if is_unanswered && pending.kind.has_leader() {
                    let group = &mut self.groups[pending.group.0 as usize];
                    if group.replied <= Some(pending.sent) {
                        group.leader = None;
                    }
                }
                let Pending { at_deadline, sent_count, .. } = self.pending[place];
                if at_deadline == AtDeadline::Settle && sent_count > 0 {
                    self.settle(place, now);
                } else {
                    self.give_up(place, self.cause_of_silence(place), now);
                }
                continue;
            }
            if !pending.is_parked
                && let Some(until) = pending.search.as_ref().map(Search::until)
            {
                if until <= now {
                    self.time_out(place, now);
                } else {
                    self.next_check = self.next_check.min(until);
                }
            }
            self.next_check = self.next_check.min(self.pending[place].deadline);
        }
        self.next_check =
            self.next_check.max(now + CHECK_PAUSE * (self.pending.len() - self.free.len()) as u32);
    }

    /// Gives up all requests for the same reason.
    pub(super) fn fail(&mut self, why: Cause, now: Instant) {
        for place in 0..self.pending.len() {
            if self.pending[place].number != 0 {
                self.give_up(place, why, now);
            }
        }
    }

    /// Completes a request that got no reply. A write that no node can have accepted has failed:
    /// usually, it was still waiting for a session.
    fn give_up(&mut self, place: usize, why: Cause, now: Instant) {
        self.given_up = Some(now);
        let Pending { kind, sent_count, .. } = self.pending[place];
        let outcome = match kind.is_command() && sent_count == 0 {
            true => Outcome::Fail(Failure::NotSent(why)),
            false => Outcome::Indeterminate(why),
        };
        self.complete(place, outcome, now);
    }

    /// Repeats all requests that were sent to `node`, because it refused them: they had no valid
    /// token.
    fn send_again(&mut self, node: NodeId) {
        for place in 0..self.pending.len() {
            let Pending { search: Some(search), is_parked, .. } = &mut self.pending[place] else {
                continue;
            };
            // The search may have gone on before the token arrived. By its next probe, that would be outdated again.
            search.note_challenge(node);
            if search.target() == node && !*is_parked {
                self.queue(place);
            }
        }
    }

    fn handle_response(&mut self, place: usize, from: NodeId, response: Response, now: Instant) {
        let Pending { kind, group, sent, sent_count, ticket, .. } = self.pending[place];
        let timeout = self.pending[place].search.as_ref().and_then(Search::first_timeout);
        if let ResponseBody::Reply(_) = response.body {
            let Group { leader, replied, latency, service_time, windows, .. } =
                &mut self.groups[group.0 as usize];
            windows.note_reply(kind, now.saturating_duration_since(sent), self.timeout);
            let is_new_leader = leader.replace(from) != Some(from);
            *replied = Some(now);
            service_time.add(sent, now);
            match timeout {
                Some(timeout) => latency.back_off(timeout),
                None => latency.add(sent, now),
            }
            self.note_reply(place, from, now);
            if is_new_leader && kind.has_leader() {
                self.redirect_unsent(group, from, now);
            }
        }
        let is_group = |named| named != group && self.table.has(named);
        match kind.interpret(response, sent_count <= 1, is_group) {
            Meaning::Outcome(outcome) => self.complete(place, outcome, now),
            Meaning::Opened(id) => self.opened(place, id, now),
            Meaning::NewSession => {
                let Ticket { session, .. } = ticket.expect("a command is sent only with a session");
                self.groups[group.0 as usize].sessions.evicted(session);
                self.restart(place, group, now);
            }
            Meaning::Elsewhere(right) => self.restart(place, right, now),
        }
    }

    fn opened(&mut self, place: usize, id: SessionId, now: Instant) {
        let group = self.pending[place].group;
        self.vacate(place);
        let Group { sessions, opening, .. } = &mut self.groups[group.0 as usize];
        *opening -= 1;
        sessions.opened(id);
        self.assign_sessions(group, now);
    }

    /// Completes a request.
    fn complete(&mut self, place: usize, outcome: Outcome<Done>, now: Instant) {
        let Pending { tag, kind, group, started, ticket, .. } = self.pending[place];
        self.end_search(place, now);
        self.leave_window(place, now);
        self.vacate(place);
        let Group { sessions, opening, waiting, .. } = &mut self.groups[group.0 as usize];
        if kind == Kind::Open {
            *opening -= 1;
            // After a timeout, the waiting commands still have time until their own deadlines.
            // After an unexpected reply they fail at once, because another attempt would get the
            // same reply.
            if let Outcome::Indeterminate(why @ Cause::UnexpectedReply) = outcome {
                for (place, number) in std::mem::take(waiting) {
                    if self.pending[place].number == number {
                        self.give_up(place, why, now);
                    }
                }
            }
        } else {
            ticket.into_iter().for_each(|ticket| sessions.done(ticket));
            let latency = now.saturating_duration_since(started);
            self.completions.push_back(Completion { tag, outcome, latency });
        }
        self.assign_sessions(group, now);
    }

    /// Starts a request again, with another session or in another group, after it was certainly not
    /// executed.
    fn restart(&mut self, place: usize, group: GroupId, now: Instant) {
        self.end_search(place, now);
        self.leave_window(place, now);
        let number = self.next_number(place);
        let pending = &mut self.pending[place];
        let (left, ticket) = (std::mem::replace(&mut pending.group, group), pending.ticket.take());
        (pending.number, pending.sent_count) = (number, 0);
        pending.blocked_at = None;
        pending.holder = None;
        ticket.into_iter().for_each(|ticket| self.groups[left.0 as usize].sessions.done(ticket));
        self.start(place, now);
        self.assign_sessions(left, now);
    }

    fn start(&mut self, place: usize, now: Instant) {
        let Pending { number, kind, group, deadline, .. } = self.pending[place];
        if !kind.is_command() {
            return self.send_to_group(place, now);
        }
        self.pending[place].search = None;
        self.next_check = self.next_check.min(deadline);
        self.groups[group.0 as usize].waiting.push_back((place, number));
        self.assign_sessions(group, now);
    }

    /// Assigns sessions to waiting commands; opens another session if the open ones have no room.
    fn assign_sessions(&mut self, group: GroupId, now: Instant) {
        loop {
            let Group { sessions, waiting, .. } = &mut self.groups[group.0 as usize];
            let Some((place, number)) = waiting.pop_front() else { return };
            let pending = &mut self.pending[place];
            if pending.number != number {
                continue;
            }
            let Some(ticket) = sessions.take() else {
                waiting.push_front((place, number));
                return self.open_session(group, now);
            };
            set_ticket(&mut pending.bytes, ticket);
            pending.ticket = Some(ticket);
            self.send_to_group(place, now);
        }
    }

    /// Opens a session, unless those being opened have room for all waiting commands. A repeated
    /// command may open more than one; the client uses only the first that is reported.
    fn open_session(&mut self, group: GroupId, now: Instant) {
        let Group { sessions, opening, waiting, .. } = &mut self.groups[group.0 as usize];
        let mut needed = waiting.len().div_ceil(WINDOW as usize);
        if self.is_throttled && sessions.count() == 0 {
            needed = needed.max(STREAM_SESSIONS);
        }
        let added =
            needed.min(SESSIONS_MAX.saturating_sub(sessions.count())).saturating_sub(*opening);
        *opening += added;
        for _ in 0..added {
            let place = self.place(0, Kind::Open, group, now);
            Command::OPEN.encode(&mut self.pending[place].bytes);
            self.send_to_group(place, now);
        }
    }

    /// Sends a request to the group, starting with its leader.
    fn send_to_group(&mut self, place: usize, now: Instant) {
        let group = &self.groups[self.pending[place].group.0 as usize];
        let (members, latency) =
            (group.members.clone(), self.steered_latency.unwrap_or(group.latency.expected()));
        let first = group.leader.unwrap_or(members[0]);
        self.search(place, members, first, latency, now);
    }

    fn search(
        &mut self,
        place: usize,
        nodes: Arc<[NodeId]>,
        first: NodeId,
        latency: Duration,
        now: Instant,
    ) {
        let pending = &mut self.pending[place];
        let search = Search::new(nodes, first, latency, now, pending.deadline);
        self.next_check = self.next_check.min(search.until());
        pending.search = Some(search);
        pending.sent = now;
        pending.last_sent = now;
        if self.enter_window(place, now) {
            self.queue_new(place, now);
        }
    }

    fn queue(&mut self, place: usize) {
        self.pending[place].is_parked = false;
        if !std::mem::replace(&mut self.pending[place].is_queued, true) {
            self.to_send.push_back(place);
        }
    }

    fn place(&mut self, tag: u64, kind: Kind, group: GroupId, now: Instant) -> usize {
        let place = self.free.pop().unwrap_or_else(|| {
            self.pending.push(Pending::vacant(now));
            self.pending.len() - 1
        });
        assert!(place < 1 << PLACE_BITS, "too many requests at a time");
        let (number, deadline) = (self.next_number(place), now + self.timeout);
        if kind != Kind::Open {
            self.last_submission = now;
        }
        let vacant = &mut self.pending[place];
        (vacant.number, vacant.tag, vacant.kind, vacant.group) = (number, tag, kind, group);
        (vacant.started, vacant.deadline) = (now, deadline);
        place
    }

    fn vacate(&mut self, place: usize) {
        self.pending[place].vacate();
        self.free.push(place);
    }

    fn next_number(&mut self, place: usize) -> u64 {
        self.count += 1;
        self.count << PLACE_BITS | place as u64
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod upload_tests;
