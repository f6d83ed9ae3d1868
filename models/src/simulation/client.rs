//! Simulated clients. Each client is sequential, has a session, searches the leader until it gets a
//! reply or gives up, and records its operations.

use super::exchange::{Request, Response};
use super::plan::Plan;
use super::seeker::{File, Seeker};
use fastrand::Rng;
use node::internal;
use node::kv::{self, Command, Reply};
use node::session::SessionId;
use node::wire::ResponseBody;
use quorate_consistency::check::{self, Operation, Seen};

/// An action on a key, whose value is none if the key is missing.
type Action = check::Action<Option<u64>>;

/// One client. After an indeterminate operation, it continues as a new process.
#[derive(Clone)]
pub struct Client {
    /// Identifies the client in its requests, until it restarts.
    own: u64,
    /// The process in the history.
    process: u64,
    session: SessionId,
    number: u64,
    /// The operation in progress.
    pending: Option<Pending>,
    seeker: Seeker,
    /// The number of waits so far. A timeout applies only to its own wait.
    waits: u64,
    /// Whether the client sends a request to the same node several times before it tries another
    /// one.
    stubborn: bool,
    /// In the convergence phase: the client starts no operation after this time.
    until_us: Option<u64>,
}

#[derive(Clone)]
struct Pending {
    /// The id of the operation, unique for this client.
    id: u64,
    attempts: u32,
    /// The time at which the client gives up.
    deadline_us: u64,
    kind: Kind,
    entry: Vec<u8>,
    invoked: u64,
}

#[derive(Clone)]
enum Kind {
    Open,
    On(u8, Action),
    /// A request of level 2.
    Call,
}

/// What the simulation must do next for a client.
pub enum Step {
    /// Send the request, if there is one, and report the timeout `attempt` after `for_us`.
    Wait { request: Option<Request>, for_us: u64, attempt: u64 },
    /// The client pauses, then starts the next operation.
    Rest,
    /// The client has the reply to its [call](Client::call).
    Replied(Reply),
    /// The client waits.
    Idle,
}

impl Step {
    /// Whether the step sends a request.
    pub fn sends(&self) -> bool {
        matches!(self, Step::Wait { request: Some(_), .. })
    }
}

/// The time limit of an operation that is never given up.
const ENDLESS_US: u64 = 1 << 40;
/// The number of times that a stubborn client tries the same node.
const STUBBORN_ATTEMPTS: u32 = 4;

/// Generates numbers that are unique in a run.
#[derive(Clone, Default)]
pub struct Counter(u64);

impl Counter {
    pub fn next(&mut self) -> u64 {
        self.0 += 1;
        self.0
    }
}

/// An operation for the history, with its key.
pub type Recorded = (u8, Operation<Option<u64>>);

impl Client {
    /// A client without a session.
    pub fn new(process: u64, stubborn: bool, seeker: Seeker) -> Client {
        Client {
            own: process,
            process,
            session: SessionId::NONE,
            number: 0,
            pending: None,
            seeker,
            waits: 0,
            stubborn,
            until_us: None,
        }
    }

    /// The number that identifies this client in its requests.
    pub fn own(&self) -> u64 {
        self.own
    }

    /// Lets the running client read a cluster file.
    pub fn read_file(&mut self, file: &File, now_us: u64) {
        self.seeker.read(file, now_us);
    }

    /// Starts the program of the client again, with this cluster file or else its last one. Returns the
    /// operation in progress, as [`Client::retire`] does.
    pub fn restart(
        &mut self,
        file: Option<&File>,
        now_us: u64,
        ids: &mut Counter,
    ) -> Option<Recorded> {
        (self.own, self.seeker) = (ids.next(), self.seeker.restarted(file, now_us));
        self.session = SessionId::NONE;
        self.retire(ids)
    }

    /// Lets the client know exactly the nodes in `file`. An operation in progress continues there.
    pub fn inform(&mut self, file: &File, plan: &Plan, now_us: u64) -> Step {
        self.seeker = self.seeker.with_only(file, now_us);
        self.search(plan, None, now_us)
    }

    /// Starts the convergence phase: the client continues until `until_us`, and never gives up.
    pub fn continue_until(&mut self, until_us: u64) {
        (self.until_us, self.stubborn) = (Some(until_us), false);
    }

    /// Describes the operation in progress, for messages; none if the client is idle.
    pub fn waits_for(&self) -> Option<String> {
        let Pending { id, attempts, invoked, .. } = self.pending.as_ref()?;
        let target = self.seeker.target()? + 1;
        Some(format!("#{id} waits since {invoked} us; attempt {attempts} went to n{target}"))
    }

    /// The time at which the operation in progress started; none if the client is idle.
    pub fn waiting_since(&self) -> Option<u64> {
        self.pending.as_ref().map(|pending| pending.invoked)
    }

    /// Starts the next operation, unless one is in progress or the client must not continue.
    pub fn start(&mut self, plan: &Plan, now: u64, ids: &mut Counter, random: &mut Rng) -> Step {
        if !self.may_start(now) {
            return Step::Idle;
        }
        let (id, value) = (ids.next(), ids.next());
        let first = draw_node(plan, random);
        let (kind, entry) = match self.session {
            SessionId::NONE => (Kind::Open, encode(&Command::OPEN)),
            _ => {
                let key = random.u8(0..plan.keys);
                let action = draw(value, plan.reads, random);
                (Kind::On(key, action), self.encode(key, &action, plan.value_bytes))
            }
        };
        self.pending = Some(Pending { id, attempts: 0, deadline_us: 0, kind, entry, invoked: now });
        self.search(plan, first, now)
    }

    /// Whether the client has a session, and may start an operation.
    pub fn may_call(&self, now_us: u64) -> bool {
        self.session != SessionId::NONE && self.may_start(now_us)
    }

    /// Starts a request of level 2. If the client gives up, no step reports that.
    pub fn call(
        &mut self,
        entry: Vec<u8>,
        plan: &Plan,
        now: u64,
        ids: &mut Counter,
        random: &mut Rng,
    ) -> Step {
        let (id, kind) = (ids.next(), Kind::Call);
        self.pending = Some(Pending { id, attempts: 0, deadline_us: 0, kind, entry, invoked: now });
        self.search(plan, draw_node(plan, random), now)
    }

    /// Returns the session, the number and the acknowledgement for the next command.
    pub fn next_numbers(&mut self) -> (SessionId, u64, u64) {
        self.number += 1;
        (self.session, self.number, self.number - 1)
    }

    fn may_start(&self, now_us: u64) -> bool {
        self.pending.is_none() && self.until_us.is_none_or(|until_us| now_us < until_us)
    }

    /// Starts a search for the operation in progress, if there is one. `first`: see [`Seeker::start`].
    fn search(&mut self, plan: &Plan, first: Option<usize>, now_us: u64) -> Step {
        let Some(pending) = &mut self.pending else { return Step::Idle };
        let limit_us = match self.until_us {
            Some(_) => ENDLESS_US,
            None => plan.client_timeout_us * u64::from(plan.attempts_max),
        };
        pending.deadline_us = now_us + limit_us;
        self.seeker.start(first, (plan.client_timeout_us, limit_us), now_us);
        self.wait(true, now_us)
    }

    /// Waits as long as the search says. `sends`: whether to send the request first.
    fn wait(&mut self, sends: bool, now_us: u64) -> Step {
        let pending = self.pending.as_mut().expect("only an operation waits");
        let route = sends.then(|| self.seeker.route(now_us)).flatten();
        let request = route.map(|(node, address, format)| {
            let is_read = matches!(pending.kind, Kind::On(_, Action::Read(_)));
            let (client, id, body) = (self.own, pending.id, pending.entry.clone());
            Request { node, address, format, client, id, is_read, body }
        });
        pending.attempts += u32::from(sends);
        self.waits += 1;
        Step::Wait { request, for_us: self.seeker.wait_us(now_us), attempt: self.waits }
    }

    /// Handles the end of the wait `attempt`: tries a node, or gives up.
    pub fn handle_timeout(
        &mut self,
        plan: &Plan,
        attempt: u64,
        now_us: u64,
        ids: &mut Counter,
    ) -> (Step, Option<Recorded>) {
        let Some(pending) = self.pending.as_ref().filter(|_| attempt == self.waits) else {
            return (Step::Idle, None);
        };
        if now_us >= pending.deadline_us {
            return match self.until_us {
                Some(_) => (self.search(plan, None, now_us), None),
                None => (Step::Rest, self.retire(ids)),
            };
        }
        if self.stubborn && !pending.attempts.is_multiple_of(STUBBORN_ATTEMPTS) {
            let limits = (plan.client_timeout_us, pending.deadline_us - now_us);
            self.seeker.start(self.seeker.target(), limits, now_us);
        } else {
            self.seeker.time_out(now_us);
        }
        (self.wait(true, now_us), None)
    }

    /// Handles a response, which may belong to an earlier operation.
    pub fn handle_response(
        &mut self,
        Response { from, id, body, .. }: Response,
        now: u64,
        ids: &mut Counter,
    ) -> Result<(Step, Option<Recorded>), String> {
        let pending = self.pending.as_ref().filter(|pending| pending.id == id);
        let Some(body) = body.filter(|body| self.seeker.learn(from, body, now)) else {
            // The user of a refused client starts it again.
            return Ok(match pending {
                Some(_) => (Step::Rest, self.restart(None, now, ids)),
                None => (Step::Idle, None),
            });
        };
        let Some(pending) = pending else {
            if let (0, ResponseBody::Joined { nodes, .. }) = (id, body) {
                self.seeker.add(nodes.into_iter().map(|(node, _)| node).collect());
            }
            return Ok((Step::Idle, None));
        };
        let reply = match (self.seeker.handle(from.0, &body, now), body) {
            (internal::Step::Done, ResponseBody::Reply(reply)) => reply,
            (step, _) => return Ok((self.wait(step == internal::Step::Send, now), None)),
        };
        if reply == Reply::Expired {
            return Ok((Step::Rest, self.retire(ids)));
        }
        if let (Kind::On(_, Action::Cas { .. }), Reply::Unswapped) = (&pending.kind, &reply) {
            // The swap failed, and the value at that time is unknown. The history does not need it.
            self.pending = None;
            return Ok((Step::Rest, None));
        }
        let action = match (&pending.kind, reply) {
            (Kind::Call, reply) => {
                self.pending = None;
                return Ok((Step::Replied(reply), None));
            }
            (Kind::Open, Reply::Opened(session)) => {
                (self.session, self.number, self.pending) = (session, 0, None);
                return Ok((Step::Rest, None));
            }
            (Kind::On(_, Action::Read(_)), Reply::Found(value)) => {
                Action::Read(Some(decode(&value)?))
            }
            (Kind::On(_, Action::Read(_)), Reply::NotFound) => Action::Read(None),
            (Kind::On(_, Action::Write(value @ Some(_))), Reply::Put) => Action::Write(*value),
            (Kind::On(_, Action::Write(None)), Reply::Deleted) => Action::Write(None),
            (Kind::On(_, Action::Cas { old, new, .. }), reply) => {
                let seen = match reply {
                    Reply::Swapped(value) if Some(decode(&value)?) == *new => Seen::Matched,
                    Reply::Mismatch(value) => Seen::Current(Some(decode(&value)?)),
                    Reply::NotFound => Seen::Current(None),
                    reply => return Err(format!("unexpected reply to a compare-and-set: {reply}")),
                };
                Action::Cas { old: *old, new: *new, seen }
            }
            (_, reply) => return Err(format!("unexpected reply: {reply}")),
        };
        let Some(Pending { kind: Kind::On(key, _), invoked, .. }) = self.pending.take() else {
            unreachable!("matched above");
        };
        let operation = Operation { process: self.process, invoked, completed: Some(now), action };
        Ok((Step::Rest, Some((key, operation))))
    }

    /// Gives up the operation in progress, and returns it as indeterminate if it is a write. The
    /// client continues as a new process with a new session.
    pub fn retire(&mut self, ids: &mut Counter) -> Option<Recorded> {
        let Pending { kind, invoked, .. } = self.pending.take()?;
        let process = std::mem::replace(&mut self.process, ids.next());
        self.session = SessionId::NONE;
        match kind {
            Kind::Open | Kind::Call | Kind::On(_, Action::Read(_)) => None,
            Kind::On(key, action) => {
                Some((key, Operation { process, invoked, completed: None, action }))
            }
        }
    }

    fn encode(&mut self, key: u8, action: &Action, width: usize) -> Vec<u8> {
        // These keys sort before all that transactions write, so the history has all their writes.
        let key = [b'K', b'0' + key];
        let bytes =
            |value: &Option<u64>| value.map(|value| format!("{value:0width$}").into_bytes());
        let (old, new) = match action {
            Action::Read(_) | Action::Append(_) => return key.to_vec(),
            Action::Write(value) => (None, bytes(value)),
            Action::Cas { old, new, .. } => (bytes(old), bytes(new)),
        };
        let operation = match (action, &new) {
            (Action::Cas { .. }, Some(new)) => {
                kv::Operation::Cas { key: &key, old: old.as_deref(), new }
            }
            (_, Some(new)) => kv::Operation::Put { key: &key, value: new },
            (_, None) => kv::Operation::Delete { key: &key },
        };
        let (session, number, acknowledged) = self.next_numbers();
        encode(&Command { session, number, acknowledged, operation })
    }
}

/// Draws the position of the node at which an operation starts; none for the last leader.
fn draw_node(plan: &Plan, random: &mut Rng) -> Option<usize> {
    random.choice(&plan.known).filter(|_| random.u64(0..1000) < plan.switch_node).copied()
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
            let recent = value.saturating_sub(2 * random.u64(1..=4));
            let old = (random.u8(0..3) > 0).then_some(recent);
            Action::Cas { old, new: Some(value), seen: Seen::Matched }
        }
    }
}

fn encode(command: &Command<'_>) -> Vec<u8> {
    let mut entry = Vec::new();
    command.encode(&mut entry);
    entry
}

fn decode(value: &[u8]) -> Result<u64, String> {
    let text = std::str::from_utf8(value).ok();
    text.and_then(|text| text.parse().ok()).ok_or_else(|| {
        format!("a client read {:?}, which was never written", value.escape_ascii().to_string())
    })
}
