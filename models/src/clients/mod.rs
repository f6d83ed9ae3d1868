//! Model of the store and its clients: PUT, CAS and GET on one key, retried at any leader.
//! stateright's linearizability tester checks the results.
//!
//! At level 2, clients also read at any node after a barrier, renew a lease, and propose its expiry.
//!
//! When a search starts, n1 leads and every client has a session; a setup may follow. Not covered:
//! evicted sessions, several keys, pipelined requests, clients that give up.

mod level_2;
mod register;
mod searches;

pub use searches::searches;

use crate::check::{CheckedModel, Control};
use crate::cluster::properties::{HasWorld, always};
use crate::cluster::{
    Action, ActiveNode, Bounds, Broken, Budget, Setup, Shared, Stepped, World, display,
};
use crate::diagram::{Event, draw};
use crate::explore::examples::ActionKind;
use crate::explore::nodes::NodeRow;
use node::kv::{Command, Operation, Reply, Store, mvcc};
use node::protocol::{Answer, Body, Input, NodeId, Outcome, Request};
use node::session::SessionId;
use register::{Call, Register, Response};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};
use stateright::{Model, Path, Property};
use std::fmt;
use std::sync::Arc;

/// The model: a cluster of key-value stores, and clients that retry their requests.
#[derive(Clone)]
pub struct StoreModel {
    bounds: Bounds,
    /// Fixed steps that run before the search starts.
    setup: Setup,
    /// The calls of each client, in order.
    scripts: &'static [&'static [Call]],
    sometimes: fn() -> Vec<ModelProperty>,
    control: Control,
}

type ModelProperty = Property<StoreModel>;
type Tester = LinearizabilityTester<usize, Register>;

/// A state of the cluster and its clients.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct State {
    world: World<Store>,
    clients: Vec<Client>,
    tester: Shared<Tester>,
}

/// The state of one client, which has one request at a time.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Client {
    /// The number of completed calls.
    done: usize,
    /// Whether a call is pending.
    waiting: bool,
    /// Replies to the pending call that are in transit. Replies to earlier calls are dropped.
    replies: Vec<Reply>,
}

/// An action of the model.
#[derive(Clone, PartialEq)]
pub enum Step {
    Cluster(Action),
    Call { client: usize, retry: bool, call: Call, node: NodeId },
    Receive { client: usize, reply: Reply },
}

const KEY: &[u8] = b"k";
const LINEARIZABLE: &str = "the operations of clients are linearizable";

impl HasWorld<Store> for State {
    fn world(&self) -> &World<Store> {
        &self.world
    }
}

impl Model for StoreModel {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        let clients = vec![Client::default(); self.scripts.len()];
        let tester = Shared::new(Tester::new(self.register()));
        let world = self.setup.after(self.settled(), &self.bounds, &Store::default());
        vec![State { world, clients, tester }]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        if self.control.is_stopped() || state.world.broken.is_some() {
            return;
        }
        let mut actions = Vec::new();
        state.world.actions(&self.bounds, &mut actions);
        steps.extend(actions.into_iter().map(Step::Cluster));
        for (client, (Client { done, waiting, replies }, script)) in
            state.clients.iter().zip(self.scripts).enumerate()
        {
            let receive = |reply: &Reply| Step::Receive { client, reply: reply.clone() };
            let Some(call) = script.get(*done) else { continue };
            let is_ready = |reply: &&Reply| !level_2::waits(&state.world, *call, reply);
            steps.extend(replies.iter().filter(is_ready).map(receive));
            if *waiting && state.world.left.retries == 0 {
                continue;
            }
            let leaders = state
                .world
                .replicas()
                .filter(|replica| matches!(replica.status().phase, "leader" | "prepare"));
            steps.extend(leaders.map(|replica| {
                let node = replica.config().node;
                Step::Call { client, retry: *waiting, call: *call, node }
            }));
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        match step {
            Step::Cluster(action) => {
                let stepped = state.world.next(&self.bounds, &Store::default(), &action)?;
                Some(self.stepped(state, action.node(), stepped))
            }
            Step::Call { client, retry, call, node } => self.call(state, client, retry, call, node),
            Step::Receive { client, reply } => {
                Some(state.received(client, self.call_of(state, client)?, &reply))
            }
        }
    }

    fn format_step(&self, state: &State, step: Step) -> Option<String> {
        let next = self.next_state(state, step)?;
        Some(format!("{}\n\n{next:?}", display::effects(&state.world, &next.world).join("\n")))
    }

    fn as_svg(&self, path: Path<State, Step>) -> Option<String> {
        let (path, nodes) = (path.into_vec(), usize::from(self.bounds.nodes));
        let event = |(at, (_, step)): (usize, &(_, Option<Step>))| match step.as_ref()? {
            Step::Cluster(action) => Some(display::event(action, at, |at| &path[at].0.world)),
            Step::Call { client, retry, call, node } => {
                let (line, from) = (usize::from(node.0) - 1, Some((nodes + client, at)));
                let retry = if *retry { " (retry)" } else { "" };
                Some(Event { line, from, label: format!("{call}{retry}") })
            }
            Step::Receive { client, reply } => {
                Some(Event { line: nodes + client, from: None, label: reply.to_string() })
            }
        };
        let events: Vec<Event> = path.iter().enumerate().filter_map(event).collect();
        let clients = (0..self.scripts.len()).map(|client| format!("c{client}"));
        let lines = (1..=nodes).map(|node| format!("n{node}")).chain(clients);
        Some(draw(&lines.collect::<Vec<_>>(), &events))
    }

    fn properties(&self) -> Vec<Property<StoreModel>> {
        let mut all = always::<Store, _, _>();
        all.push(Property::always(LINEARIZABLE, |_, state: &State| {
            state.world.broken.as_ref().is_none_or(|broken| broken.property != LINEARIZABLE)
        }));
        all.extend((self.sometimes)());
        self.control.select(all)
    }
}

impl StoreModel {
    /// Returns a cluster that n1 leads, with a session for each client and no message in transit.
    fn settled(&self) -> World<Store> {
        let initial = Store::default();
        let bounds = Bounds {
            budget: Budget { elections: 1, ..Budget::default() },
            candidates: vec![1],
            ..self.bounds.clone()
        };
        let arrive = |world: &World<Store>| {
            world.network.in_transit().find_map(|envelope| {
                world.next(&bounds, &initial, &Action::Deliver(envelope.clone()))
            })
        };
        let settle = |mut world: World<Store>| {
            while let Some((next, _)) = arrive(&world) {
                world = next;
            }
            world
        };
        let world = World::new(&bounds, &initial);
        let elected = world.next(&bounds, &initial, &Action::Elect(NodeId(1)));
        let mut world = settle(elected.expect("no replica leads yet").0);
        let mut open = Vec::new();
        Command::OPEN.encode(&mut open);
        for entry in vec![open; self.scripts.len()].into_iter().chain(self.entries_of_level_2()) {
            let written = request(&world, &self.bounds, NodeId(1), (0, 0), Body::Write(&entry));
            world = settle(written.expect("n1 leads").0);
        }
        World { network: Default::default(), left: self.bounds.budget, ..world }
    }

    fn call(
        &self,
        state: &State,
        client: usize,
        retry: bool,
        call: Call,
        node: NodeId,
    ) -> Option<State> {
        let mut next = state.clone();
        if retry {
            next.world.left.retries -= 1;
        } else {
            next.clients[client].waiting = true;
            let mut tester = Tester::clone(&next.tester);
            tester.on_invoke(client, call).expect("one request at a time");
            next.tester = Shared::new(tester);
        }
        let number = state.clients[client].done as u64 + 1;
        let (mut old, mut new, mut entry) = ([0; 4], [0; 4], Vec::new());
        let operation = match call {
            Call::Get | Call::GetAt(_) | Call::Renew | Call::Expire => None,
            Call::Put(value) => {
                Some(Operation::Put { key: KEY, value: value.encode_utf8(&mut new).as_bytes() })
            }
            Call::Cas(from, to) => Some(Operation::Cas {
                key: KEY,
                old: Some(from.encode_utf8(&mut old).as_bytes()),
                new: to.encode_utf8(&mut new).as_bytes(),
            }),
        };
        // A session id is the index of the entry that opened it, counted from one.
        let (session, acknowledged) = (SessionId(client as u64 + 1), number - 1);
        let body = match (operation, self.operation_of_level_2(call)) {
            (None, None) if call == Call::Get => Body::Read(KEY),
            (None, None) => Body::Read(&[]),
            (None, Some(operation)) => {
                mvcc::Command { session, number, acknowledged, operation }.encode(&mut entry);
                Body::Write(&entry)
            }
            (Some(operation), _) => {
                Command { session, number, acknowledged, operation }.encode(&mut entry);
                Body::Write(&entry)
            }
        };
        let stepped = request(&next.world, &self.bounds, node, (client, number), body)?;
        Some(self.stepped(&next, node, stepped))
    }

    /// The pending or next call of a client; none after its last one.
    fn call_of(&self, state: &State, client: usize) -> Option<Call> {
        self.scripts[client].get(state.clients[client].done).copied()
    }

    /// The state after a step of `node`.
    fn stepped(&self, state: &State, node: NodeId, (world, answers): Stepped<Store>) -> State {
        let mut next = State { world, ..state.clone() };
        for Answer { client, number, outcome } in answers {
            // Redirects are ignored, because these clients know the leaders.
            let reply = match (outcome, self.call_of(state, client as usize)) {
                (Outcome::Reply(_), Some(Call::GetAt(_))) => level_2::barrier(&next.world, node),
                (Outcome::Reply(reply), _) => reply,
                _ => continue,
            };
            let client = &mut next.clients[client as usize];
            if number == client.done as u64 + 1 && !client.replies.contains(&reply) {
                client.replies.push(reply);
            }
        }
        next
    }
}

impl State {
    fn received(&self, client: usize, call: Call, reply: &Reply) -> State {
        let mut next = self.clone();
        let text = |bytes: &[u8]| bytes.first().map_or('?', |byte| char::from(*byte));
        let response = match reply {
            _ if let Some(response) = level_2::response(&self.world, call, reply) => response,
            Reply::Put => Response::Put,
            Reply::Swapped(value) => Response::Swapped(text(value)),
            Reply::Found(value) | Reply::Mismatch(value) => Response::Value(text(value)),
            Reply::NotFound => Response::Nothing,
            Reply::Unswapped => Response::Unswapped,
            other => {
                let detail = format!("c{client} receives {other}");
                next.world.broken = Some(Arc::new(Broken { property: LINEARIZABLE, detail }));
                return next;
            }
        };
        let mut tester = Tester::clone(&self.tester);
        tester.on_return(client, response).expect("a call is pending");
        if !tester.is_consistent() {
            let detail =
                format!("c{client} receives {response:?}, which no order of the calls explains");
            next.world.broken = Some(Arc::new(Broken { property: LINEARIZABLE, detail }));
        }
        next.tester = Shared::new(tester);
        let done = next.clients[client].done + 1;
        next.clients[client] = Client { done, ..Client::default() };
        next
    }
}

/// Returns the state after `node` has received a client's request; none if nothing changes.
fn request(
    world: &World<Store>,
    bounds: &Bounds,
    node: NodeId,
    (client, number): (usize, u64),
    body: Body<'_>,
) -> Option<Stepped<Store>> {
    let request = Request { client: client as u64, number, body, more: false };
    let run = |node: &mut ActiveNode<Store>| node.step(Input::Request(request)).map(|()| true);
    world.clone().run_on(node, bounds, run)
}

impl CheckedModel for StoreModel {
    fn control(&mut self) -> &mut Control {
        &mut self.control
    }

    fn nodes(&self, state: &State) -> Vec<NodeRow> {
        state.world.rows()
    }

    fn kind(&self, state: &State, step: &Step) -> Option<ActionKind> {
        match step {
            Step::Cluster(action) => state.world.kind(action),
            Step::Call { retry: true, .. } => None,
            Step::Call { .. } => Some(ActionKind::Request),
            Step::Receive { .. } => Some(ActionKind::Progress),
        }
    }

    fn describe(&self, path: &[(State, Option<Step>)]) -> Vec<String> {
        display::describe_path(path.iter().map(|(state, step)| (&state.world, step.as_ref())))
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Cluster(action) => write!(f, "{action}"),
            Step::Call { client, retry, call, node } => {
                write!(f, "c{client} -> {node} {call}{}", if *retry { " (retry)" } else { "" })
            }
            Step::Receive { client, reply } => write!(f, "c{client} receives {reply}"),
        }
    }
}

impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, Client { done, waiting, replies }) in self.clients.iter().enumerate() {
            let waiting = if *waiting { ", waiting" } else { "" };
            write!(f, "c{at}  {done} calls completed{waiting}")?;
            replies.iter().try_for_each(|reply| write!(f, ", in transit: {reply}"))?;
            writeln!(f)?;
        }
        write!(f, "{}", self.world)
    }
}

impl fmt::Display for StoreModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.bounds)?;
        for (client, script) in self.scripts.iter().enumerate() {
            let calls: Vec<String> = script.iter().map(Call::to_string).collect();
            write!(f, ", c{client}: {}", calls.join(" "))?;
        }
        match self.setup.summary {
            "" => Ok(()),
            summary => write!(f, ", after {summary}"),
        }
    }
}
