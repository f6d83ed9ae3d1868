//! Simulated clients. Each is a sequential program on the real client library, which opens its sessions,
//! searches the leader, repeats requests and decides their outcomes. The program records its operations.

use super::datagrams::Datagram;
use super::link::{File, Link, Sent, measured};
use super::node::{node_at, position};
use crate::simulation::plan::Plan;
use fastrand::Rng;
use node::backup::mark;
use quorate_client::client::transport::{Event, Transport};
use quorate_client::client::{self, Cause, Done, Failure, Outcome, Proposer, Sizes, Unfinished};
use quorate_client::wire::{ClusterId, Response, ResponseBody};
use quorate_consistency::check::{self, Operation, Seen};
use quorate_core::kv::Reply;
use quorate_core::kv::mvcc::{Receipt, Upgrade};
use quorate_core::protocol::NodeId;
use std::collections::BTreeSet;
use std::mem;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Instant;

/// An action on a key, whose value is none if the key is missing.
pub(super) type Action = check::Action<Option<u64>>;

/// An operation for the history, with its key.
pub(super) type Recorded = (u8, Operation<Option<u64>>);

/// The time limit of an operation that is never given up.
const ENDLESS_US: u64 = 1 << 40;

/// One client. After an indeterminate operation, it continues as a new process.
#[derive(Clone)]
pub(crate) struct Client {
    /// Identifies the client in its requests, until it restarts.
    own: u64,
    /// The process in the history.
    process: u64,
    proposer: Proposer<Link>,
    file: File,
    /// The nodes that responses have listed.
    listed: BTreeSet<NodeId>,
    sizes: Sizes,
    /// The operation in progress.
    pending: Option<Pending>,
    /// The time of the only timeout that counts.
    timeout_us: Option<u64>,
    /// In the convergence phase: the client starts no operation after this time.
    until_us: Option<u64>,
    /// Whether it is an operator or the front of a node, whose requests only a result ends.
    is_persistent: bool,
    /// Whether a node of another life of the cluster has refused it.
    pub was_refused: bool,
    /// Whether it has had a result since its start.
    pub has_result: bool,
    /// Whether the cluster was formatted again after such a result. It must get no further one.
    pub is_former: bool,
}

#[derive(Clone)]
struct Pending {
    /// The key and the action; none for a request of level 2.
    action: Option<(u8, Action)>,
    invoked: u64,
    /// The time of the invocation, or of the latest result since: a session, or the receipt of a part.
    since_us: u64,
    /// The numbers of the requests that were sent during this operation. An earlier operation may have
    /// started one of them: the opening of a session, for which this one waits.
    requests: BTreeSet<u64>,
    /// The number of requests that were sent, and the position of the node of the last one.
    attempts: (u32, usize),
}

/// A request of level 2, or of a restore.
pub(crate) enum Call {
    SetMark,
    RemoveMark,
    Upgrade(Upgrade),
    Barrier,
    /// An encoded operation.
    Operation(Vec<u8>),
}

/// What the simulation must do for a client.
#[derive(Default)]
pub(crate) struct Step {
    pub events: Vec<(NodeId, Event)>,
    pub requests: Vec<Sent>,
    pub datagrams: Vec<(SocketAddr, Rc<[u8]>)>,
    /// When to report a timeout.
    pub timeout_us: Option<u64>,
    pub end: Option<End>,
}

/// The end of an operation.
pub(crate) enum End {
    /// With what the history needs of it, if anything.
    Done(Option<Recorded>),
    /// The result of a [`Call`].
    Called(Result<Receipt, Unfinished>),
}

/// Generates numbers that are unique in a run.
#[derive(Clone, Default)]
pub(crate) struct Counter(u64);

impl Counter {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

impl Client {
    /// A client that starts with this cluster file.
    pub(crate) fn new(link: Link, file: &File, sizes: Sizes) -> Client {
        let nodes = Vec::from_iter(file.keys().copied());
        let now_us = link.virtual_us(link.now());
        let own = link.client;
        let cluster = link.cluster.clone();
        let mut client = Client {
            own,
            process: own,
            proposer: Proposer::simulated(link, &cluster, own, &nodes, sizes),
            file: File::new(),
            listed: BTreeSet::new(),
            sizes,
            pending: None,
            timeout_us: None,
            until_us: None,
            is_persistent: false,
            was_refused: false,
            has_result: false,
            is_former: false,
        };
        client.read_file(file, now_us);
        client
    }

    /// The number that identifies this client in its requests.
    pub(crate) fn own(&self) -> u64 {
        self.own
    }

    /// Lets the running client read a cluster file.
    pub(crate) fn read_file(&mut self, file: &File, now_us: u64) {
        let now = self.set_time(now_us);
        for (node, address) in file {
            self.proposer.transport().directory().set_written(*node, vec![*address], now);
            self.proposer.introduce(*node, None);
        }
        self.file.extend(file);
    }

    /// Starts the program of the client again, with this cluster file or else its last one. Returns the
    /// operation in progress as indeterminate, if it is a write.
    pub(crate) fn restart(
        &mut self,
        file: Option<&File>,
        now_us: u64,
        ids: &mut Counter,
    ) -> Option<Recorded> {
        let Link { epoch, cluster, .. } = self.proposer.transport();
        let link = Link::new(ids.next(), cluster.clone(), *epoch, now_us);
        let started = Client::new(link, file.unwrap_or(&self.file), self.sizes);
        let old = mem::replace(self, Client { until_us: self.until_us, ..started });
        old.pending?.indeterminate(old.process)
    }

    /// Makes this client an operator or, with the id of that node's cluster, the front of a node.
    pub(crate) fn persist(&mut self, cluster_id: Option<ClusterId>) {
        self.is_persistent = true;
        cluster_id.into_iter().for_each(|id| _ = self.proposer.belong_to(id));
    }

    /// Starts the convergence phase: the client continues until `until_us`, and gives up no new operation.
    pub(crate) fn continue_until(&mut self, until_us: u64) {
        self.until_us = Some(until_us);
    }

    /// Describes the operation in progress, for messages; none if the client is idle.
    pub(crate) fn waits_for(&self) -> Option<String> {
        let Pending { since_us, attempts: (count, at), .. } = self.pending.as_ref()?;
        Some(format!(
            "c{} waits since {since_us} us; attempt {count} went to n{}",
            self.own,
            at + 1
        ))
    }

    /// The time since which the operation in progress has had no result; none if the client is idle.
    pub(crate) fn waiting_since(&self) -> Option<u64> {
        self.pending.as_ref().map(|pending| pending.since_us)
    }

    /// The number of requests that the operation in progress has sent.
    pub(crate) fn attempts(&self) -> u32 {
        self.pending.as_ref().map_or(0, |pending| pending.attempts.0)
    }

    /// Whether the client is idle, and may continue.
    pub(crate) fn may_start(&self, now_us: u64) -> bool {
        self.pending.is_none() && self.until_us.is_none_or(|until_us| now_us < until_us)
    }

    /// The key and the action of the operation in progress.
    pub(crate) fn action(&self) -> Option<(u8, Action)> {
        self.pending.as_ref()?.action
    }

    /// Starts an operation on a key.
    pub(crate) fn start(&mut self, plan: &Plan, now_us: u64, ids: &mut Counter, random: &mut Rng) {
        let (key, action) = (random.u8(0..plan.keys), draw(ids.next(), plan.reads, random));
        self.begin(Some((key, action)), plan, now_us, random);
        // These keys sort before all that transactions write, so the history has all their writes.
        let (key, width) = (&[b'K', b'0' + key], plan.value_bytes);
        let bytes = |value: Option<u64>| value.map(|value| format!("{value:0width$}").into_bytes());
        let (old, new) = match action {
            Action::Read(_) | Action::Append(_) => {
                return self.proposer.submit(0, client::Request::Get { key });
            }
            Action::Write(value) => (None, bytes(value)),
            Action::Cas { old, new, .. } => (Some(bytes(old)), bytes(new)),
        };
        let request = match (&old, &new) {
            (Some(old), Some(new)) => client::Request::Cas { key, old: old.as_deref(), new },
            (None, Some(value)) => client::Request::Put { key, value },
            (_, None) => client::Request::Delete { key },
        };
        self.proposer.submit(0, request);
    }

    /// Starts a request of level 2.
    pub(crate) fn call(&mut self, call: Call, plan: &Plan, now_us: u64, random: &mut Rng) {
        self.begin(None, plan, now_us, random);
        match call {
            Call::SetMark => self
                .proposer
                .submit(0, client::Request::Put { key: mark::KEY, value: &mark::value(self.own) }),
            Call::RemoveMark => self.proposer.submit(0, client::Request::Delete { key: mark::KEY }),
            Call::Upgrade(upgrade) => self.proposer.upgrade(0, upgrade),
            Call::Barrier => self.proposer.barrier(0),
            Call::Operation(operation) => self.proposer.propose(0, operation),
        }
    }

    /// Forgets a timeout that has passed while the client was paused.
    pub(crate) fn forget_timeout(&mut self) {
        self.timeout_us = None;
    }

    /// Whether the timeout at this time counts.
    pub(crate) fn takes_timeout(&mut self, now_us: u64) -> bool {
        self.timeout_us.take_if(|at| *at == now_us).is_some()
    }

    /// Takes a datagram for the next turn.
    pub(crate) fn receive(&mut self, datagram: Datagram) {
        self.proposer.transport().socket().inbox.push(datagram);
    }

    /// Notes an event, which may belong to an earlier operation. Returns the end of the operation if the user
    /// gives it up: the client was refused, or lost its session after its time. Clients could otherwise evict
    /// each other's sessions without end.
    fn notice(&mut self, event: &Event, now_us: u64, ids: &mut Counter) -> Option<End> {
        let is_ours = !matches!(event, Event::Refusal(_));
        self.was_refused |= !is_ours;
        let mut is_expired = false;
        if let Event::Response(response) = event {
            if let ResponseBody::Joined { nodes, .. } = &response.body {
                self.listed.extend(nodes.iter().map(|(node, _)| *node));
            }
            let pending = self
                .pending
                .as_mut()
                .filter(|pending| pending.requests.contains(&response.number))?;
            if let ResponseBody::Reply(reply) = &response.body
                && *reply != Reply::Overfull
            {
                pending.since_us = now_us;
                is_expired = *reply == Reply::Expired;
            }
        }
        let is_late = self.until_us.is_some_and(|until_us| now_us >= until_us);
        if self.pending.is_none() || self.is_persistent || is_ours && !(is_expired && is_late) {
            return None;
        }

        let directory = self.proposer.transport().directory().clone();
        let listed = mem::take(&mut self.listed);
        let recorded = self.restart(None, now_us, ids);
        // Only a refused program must start again. Another one still knows where the cluster has moved.
        if is_ours {
            *self.proposer.transport().directory() = directory;
            listed.iter().for_each(|node| self.proposer.introduce(*node, None));
            self.listed = listed;
        }
        Some(End::Done(recorded))
    }

    /// Lets the library act, after anything above.
    pub(crate) fn turn(&mut self, now_us: u64, ids: &mut Counter) -> Result<Step, String> {
        self.set_time(now_us);
        let next = self.proposer.turn();
        let link = self.proposer.transport();
        let next_us = link.virtual_us(next).max(now_us + 1);
        let events = mem::take(&mut link.events);
        let requests = mem::take(&mut link.sent);
        let datagrams = mem::take(&mut link.socket().outbox);
        let is_result = |event: &Event| {
            matches!(event, Event::Response(Response { body: ResponseBody::Reply(_), .. }))
        };
        self.has_result |= events.iter().any(|(_, event)| is_result(event));
        let end = match (self.proposer.finished(), self.proposer.completed()) {
            (None, None) => None,
            (Some((_, result)), None) => self.pending.take().map(|_| End::Called(result)),
            (None, Some((_, outcome))) => Some(End::Done(self.complete(outcome, now_us, ids)?)),
            (Some(_), Some(_)) => return Err("two operations of one client have ended".into()),
        };
        if let Some(given_up) = events.iter().find_map(|(_, event)| self.notice(event, now_us, ids))
        {
            return Ok(Step { events, end: Some(given_up), ..Step::default() });
        }

        let mut timeout_us = None;
        if let Some(pending) = &mut self.pending {
            for request in &requests {
                pending.requests.insert(request.number);
                pending.attempts = (pending.attempts.0 + 1, position(request.node));
            }
            timeout_us = Some(next_us).filter(|next| self.timeout_us.is_none_or(|at| *next < at));
            self.timeout_us = timeout_us.or(self.timeout_us);
        }
        Ok(Step { events, requests, datagrams, timeout_us, end })
    }

    fn begin(&mut self, action: Option<(u8, Action)>, plan: &Plan, now_us: u64, random: &mut Rng) {
        self.set_time(now_us);
        let limit_us = match self.until_us {
            Some(_) => ENDLESS_US,
            None => plan.client_timeout_us * u64::from(plan.attempts_max),
        };
        let first = random.choice(&plan.known).filter(|_| random.u64(0..1000) < plan.switch_node);
        // A search waits three times the latency.
        let latency = measured(plan.client_timeout_us) / 3;
        self.proposer.steer(first.copied().map(node_at), Some(latency), measured(limit_us));
        self.pending = Some(Pending {
            action,
            invoked: now_us,
            since_us: now_us,
            requests: BTreeSet::new(),
            attempts: (0, 0),
        });
    }

    /// Returns what the history needs of the operation in progress.
    fn complete(
        &mut self,
        outcome: Outcome<Done>,
        now_us: u64,
        ids: &mut Counter,
    ) -> Result<Option<Recorded>, String> {
        let pending = self.pending.take().expect("an outcome follows an operation");
        if self.is_former && matches!(outcome, Outcome::Ok(_)) {
            return Err(format!("c{} is served by two lives of the cluster", self.own));
        }
        let Some((key, action)) = pending.action else {
            let Outcome::Ok(_) = outcome else {
                return Err(format!("unexpected outcome for a mark: {outcome:?}"));
            };
            return Ok(None);
        };
        let action = match (action, outcome) {
            (_, Outcome::Indeterminate(why)) if why != Cause::UnexpectedReply => {
                return Ok(pending.indeterminate(mem::replace(&mut self.process, ids.next())));
            }
            // If such a write takes effect nevertheless, a read finds a value that was never written.
            (_, Outcome::Fail(Failure::NotSent(_) | Failure::Unswapped)) => return Ok(None),
            (Action::Read(_), Outcome::Ok(Done::Found(value))) => {
                Action::Read(Some(decode(&value)?))
            }
            (Action::Read(_), Outcome::Fail(Failure::Missing)) => Action::Read(None),
            (Action::Write(value @ Some(_)), Outcome::Ok(Done::Put)) => Action::Write(value),
            (Action::Write(None), Outcome::Ok(Done::Deleted)) => Action::Write(None),
            (Action::Cas { old, new, .. }, outcome) => {
                let seen = match outcome {
                    Outcome::Ok(Done::Swapped(value)) if Some(decode(&value)?) == new => {
                        Seen::Matched
                    }
                    Outcome::Fail(Failure::Mismatch(value)) => Seen::Current(Some(decode(&value)?)),
                    Outcome::Fail(Failure::Missing) => Seen::Current(None),
                    other => {
                        return Err(format!("unexpected outcome of a compare-and-set: {other:?}"));
                    }
                };
                Action::Cas { old, new, seen }
            }
            (_, outcome) => return Err(format!("unexpected outcome: {outcome:?}")),
        };
        let (process, invoked) = (self.process, pending.invoked);
        Ok(Some((key, Operation { process, invoked, completed: Some(now_us), action })))
    }

    fn set_time(&mut self, now_us: u64) -> Instant {
        let link = self.proposer.transport();
        link.socket().now = link.epoch + measured(now_us);
        link.now()
    }
}

impl Pending {
    /// Returns the operation without a completion, if it is a write of level 1.
    fn indeterminate(self, process: u64) -> Option<Recorded> {
        let (key, action) = self.action.filter(|(_, action)| !matches!(action, Action::Read(_)))?;
        Some((key, Operation { process, invoked: self.invoked, completed: None, action }))
    }
}

/// Draws an operation. `reads`: the chance of a read, per mille. Written values are unique, and
/// some swaps expect a recent value.
fn draw(value: u64, reads: u64, random: &mut Rng) -> Action {
    if random.u64(0..1000) < reads {
        return Action::Read(None);
    }
    match random.u8(0..6) {
        0..3 => Action::Write(Some(value)),
        3 => Action::Write(None),
        _ => {
            let recent = value.saturating_sub(random.u64(1..=4));
            let old = (random.u8(0..3) > 0).then_some(recent);
            Action::Cas { old, new: Some(value), seen: Seen::Matched }
        }
    }
}

/// The key and the value that a command of [`Client::start`] writes, as the history names them.
pub(super) fn written(command: &quorate_core::kv::Command<'_>) -> Option<(u8, Option<u64>)> {
    use quorate_core::kv::Operation::{Cas, Delete, Open, Put};
    let (key, value) = match command.operation {
        Put { key, value } | Cas { key, new: value, .. } => (key, decode(value).ok()),
        Delete { key } => (key, None),
        Open => return None,
    };
    let [b'K', number] = key else { return None };
    Some((number - b'0', value))
}

fn decode(value: &[u8]) -> Result<u64, String> {
    let text = std::str::from_utf8(value).ok();
    text.and_then(|text| text.parse().ok()).ok_or_else(|| {
        format!("a client read {:?}, which was never written", value.escape_ascii().to_string())
    })
}
