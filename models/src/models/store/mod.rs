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

pub(crate) use level_2::reply_text;
pub(crate) use register::Call;
pub(crate) use searches::searches;

use crate::cluster::reductions::Reductions;
use crate::cluster::{
    self, Action, Bounds, Budget, Choice, ClientRequest, KEY, NO_SETUP, Setup, Shared, Stepped,
    Transition, WalkedModel, World, Writes, display,
};
use crate::guard::guarded;
use crate::search::model::{
    ActionKind, CheckedModel, Control, INVARIANTS, Legend, NodeRow, Selection,
};
use crate::search::views::diagram::{Event, draw};
use quorate_core::kv::{Command, Operation, Reply, Store, mvcc};
use quorate_core::oracle::Violation;
use quorate_core::protocol::{Answer, NodeId, Outcome};
use quorate_core::session::SessionId;
use register::{Register, Response};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};
use stateright::{Model, Path, Property};
use std::fmt;
use std::sync::Arc;

/// The model: a cluster of key-value stores, and clients that retry their requests.
#[derive(Clone)]
pub(crate) struct StoreModel {
    bounds: Bounds,
    /// Fixed steps that run before the search starts.
    setup: Setup,
    /// The calls of each client, in order.
    scripts: Vec<Vec<Call>>,
    sometimes: fn() -> Vec<ModelProperty>,
    control: Control,
    reductions: Reductions<Transition<Store>>,
}

type ModelProperty = Property<StoreModel>;
type Tester = LinearizabilityTester<usize, Register>;

/// A state of the cluster and its clients.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct State {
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
pub(crate) enum Step {
    Cluster(Action),
    Call { client: usize, retry: bool, call: Call, node: NodeId },
    Receive { client: usize, reply: Reply },
}

const LINEARIZABLE: &str = "the operations of clients are linearizable";

impl From<Action> for Step {
    fn from(action: Action) -> Step {
        Step::Cluster(action)
    }
}

impl Model for StoreModel {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        let clients = vec![Client::default(); self.scripts.len()];
        let tester = Shared::new(Tester::new(self.register()));
        let world = self.setup.after(self.settled(), &self.bounds);
        vec![State { world, clients, tester }]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        if !self.control.is_stopped() && state.world.broken.is_none() {
            state.world.local_actions(&self.bounds, steps);
            state.world.deliveries(steps);
            self.client_steps(state, steps);
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        self.step(state, &step).next
    }

    fn format_step(&self, state: &State, step: Step) -> Option<String> {
        let next = self.next_state(state, step)?;
        Some(format!("{}\n\n{next:?}", display::effects(&state.world, &next.world).join("\n")))
    }

    fn as_svg(&self, path: Path<State, Step>) -> Option<String> {
        Some(self.diagram(&path.into_vec()))
    }

    fn properties(&self) -> Vec<Property<StoreModel>> {
        let mut all =
            vec![Property::always(INVARIANTS, |_, state: &State| state.world.broken.is_none())];
        all.extend((self.sometimes)());
        self.control.select(all)
    }
}

impl WalkedModel for StoreModel {
    type Machine = Store;

    fn bounds(&self) -> &Bounds {
        &self.bounds
    }

    fn world(state: &State) -> &World<Store> {
        &state.world
    }

    fn local_actions(&self, state: &State, steps: &mut Vec<Step>) {
        state.world.local_actions(&self.bounds, steps);
        self.client_steps(state, steps);
    }

    fn step(&self, state: &State, step: &Step) -> Stepped<State, Store> {
        // Clients encode requests and read stores with the code under test.
        guarded(|| self.take(state, step)).unwrap_or_else(|panic| {
            let mut next = state.clone();
            next.world.broken = Some(Arc::new(panic));
            Stepped { next: Some(next), transition: None }
        })
    }

    fn choice(step: &Step) -> Choice<'_> {
        match *step {
            Step::Cluster(ref action) => Choice::Cluster(action),
            Step::Call { client, retry, node, .. } => Choice::Call { client, retry, node },
            Step::Receive { client, .. } => Choice::Receive { client },
        }
    }
}

impl StoreModel {
    /// Creates a model without a setup and without goals. `scripts`: the calls of each client.
    pub(crate) fn new(bounds: Bounds, scripts: Vec<Vec<Call>>) -> StoreModel {
        StoreModel {
            bounds,
            setup: NO_SETUP,
            scripts,
            sometimes: Vec::new,
            control: Control::default(),
            reductions: Reductions::default(),
        }
    }

    /// Returns a cluster that n1 leads, with a session for each client.
    fn settled(&self) -> World<Store> {
        let bounds = Bounds {
            budget: Budget { elections: 1, ..Budget::default() },
            writes: Writes::AtOnce,
            ..self.bounds.clone()
        };
        let mut world = World::new(&bounds);
        world.take_fixed(&bounds, &Action::Elect(NodeId(1)));
        world.settle(&bounds);

        let mut write = |entry: &dyn Fn(&World<Store>) -> Vec<u8>| {
            let request =
                ClientRequest { client: 0, number: 0, is_write: true, body: entry(&world) };
            world.take_fixed(&bounds, &Action::Request(NodeId(1), Shared::new(request)));
            world.settle(&bounds);
        };
        self.scripts.iter().for_each(|_| write(&|_| open_entry()));
        self.set_up_level_2(&mut write);
        World { network: Default::default(), ..world }
    }

    fn take(&self, state: &State, step: &Step) -> Stepped<State, Store> {
        match *step {
            Step::Cluster(ref action) => self.act(state, action),
            Step::Call { client, retry, call, node } => {
                let request = Shared::new(self.request(state, client, call));
                let mut stepped = self.act(state, &Action::Request(node, request));
                match &mut stepped.next {
                    Some(next) if retry => Budget::spend(&mut next.world.left.retries),
                    Some(next) => next.invoke(client, call),
                    None => {}
                }
                stepped
            }
            Step::Receive { client, ref reply } => {
                let next =
                    self.call_of(state, client).map(|call| state.received(client, call, reply));
                Stepped { next, transition: None }
            }
        }
    }

    /// Adds the possible calls, retries and receipts to `steps`.
    fn client_steps(&self, state: &State, steps: &mut Vec<Step>) {
        for (client, Client { waiting, replies, .. }) in state.clients.iter().enumerate() {
            let Some(call) = self.call_of(state, client) else { continue };
            let ready = replies.iter().filter(|reply| !level_2::waits(&state.world, call, reply));
            steps.extend(ready.map(|reply| Step::Receive { client, reply: reply.clone() }));
            if *waiting && state.world.left.retries == 0 {
                continue;
            }
            for replica in state.world.replicas() {
                if matches!(replica.status().phase, "leader" | "prepare") {
                    steps.push(Step::Call {
                        client,
                        retry: *waiting,
                        call,
                        node: replica.config().node,
                    });
                }
            }
        }
    }

    /// The request with which a client makes or repeats `call`.
    fn request(&self, state: &State, client: usize, call: Call) -> ClientRequest {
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
        let session = session_of(&state.world, client);
        let acknowledged = number - 1;
        let (is_write, body) = match (operation, self.operation_of_level_2(&state.world, call)) {
            (None, None) if call == Call::Get => (false, KEY.to_vec()),
            (None, None) => (false, Vec::new()),
            (None, Some(operation)) => {
                mvcc::Command { session, number, acknowledged, operation }.encode(&mut entry);
                (true, entry)
            }
            (Some(operation), _) => {
                Command { session, number, acknowledged, operation }.encode(&mut entry);
                (true, entry)
            }
        };
        ClientRequest { client: client as u64, number, is_write, body }
    }

    /// The pending or next call of a client; none after its last one.
    fn call_of(&self, state: &State, client: usize) -> Option<Call> {
        self.scripts.get(client)?.get(state.clients[client].done).copied()
    }

    /// Takes an action of the cluster, and puts the replies to clients in transit.
    fn act(&self, state: &State, action: &Action) -> Stepped<State, Store> {
        let Stepped { next, transition } = state.world.step(&self.bounds, &self.reductions, action);
        let Some(world) = next else { return Stepped { next: None, transition } };
        let mut next =
            State { world, clients: state.clients.clone(), tester: state.tester.clone() };
        for Answer { client, number, outcome } in
            transition.iter().flat_map(|transition| &transition.answers)
        {
            // Redirects are ignored, because these clients know the leaders.
            let reply = match (outcome, self.call_of(state, *client as usize), action.node()) {
                (Outcome::Reply(_), Some(Call::GetAt(_)), Some(node)) => {
                    level_2::barrier(&next.world, node)
                }
                (Outcome::Reply(reply), Some(_), _) => reply.clone(),
                _ => continue,
            };
            let client = &mut next.clients[*client as usize];
            if *number == client.done as u64 + 1 && !client.replies.contains(&reply) {
                client.replies.push(reply);
            }
        }
        Stepped { next: Some(next), transition }
    }
}

fn open_entry() -> Vec<u8> {
    let mut entry = Vec::new();
    Command::OPEN.encode(&mut entry);
    entry
}

/// The session that the setup has opened for a client. A changed protocol may put its own entries between them.
fn session_of(world: &World<Store>, client: usize) -> SessionId {
    let open = open_entry();
    let mut opened =
        world.oracle.decided().iter().zip(1..).filter(|(decided, _)| *decided.entry == *open);
    opened.nth(client).map_or(SessionId::NONE, |(_, id)| SessionId(id))
}

impl State {
    fn invoke(&mut self, client: usize, call: Call) {
        self.clients[client].waiting = true;
        let mut tester = Tester::clone(&self.tester);
        tester.on_invoke(client, call).expect("one request at a time");
        self.tester = Shared::new(tester);
    }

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
                next.world.broken = Some(Arc::new(Violation::new(LINEARIZABLE, detail)));
                return next;
            }
        };
        let mut tester = Tester::clone(&self.tester);
        tester.on_return(client, response).expect("a call is pending");
        if !tester.is_consistent() {
            let detail =
                format!("c{client} receives {response:?}, which no order of the calls explains");
            next.world.broken = Some(Arc::new(Violation::new(LINEARIZABLE, detail)));
        }
        next.tester = Shared::new(tester);
        let done = next.clients[client].done + 1;
        next.clients[client] = Client { done, ..Client::default() };
        next
    }
}

impl CheckedModel for StoreModel {
    fn control(&mut self) -> &mut Control {
        &mut self.control
    }

    fn reduce(&mut self, selection: Selection) {
        self.reductions = Reductions::new(selection);
    }

    fn invariants(&self) -> Vec<&'static str> {
        let has_reads =
            self.scripts.iter().flatten().any(|call| matches!(call, Call::Get | Call::GetAt(_)));
        cluster::invariants::<Store>(has_reads).into_iter().chain([LINEARIZABLE]).collect()
    }

    fn broken<'a>(&self, state: &'a State) -> Option<&'a Violation> {
        state.world.broken.as_deref()
    }

    fn legend(&self) -> Legend {
        display::legend(&self.bounds)
    }

    fn diagram(&self, path: &[(State, Option<Step>)]) -> String {
        let nodes = usize::from(self.bounds.nodes);
        let event = |(at, (_, step)): (usize, &(_, Option<Step>))| match step.as_ref()? {
            Step::Cluster(action) => Some(display::event(action, at, |at| &path[at].0.world)),
            Step::Call { client, retry, call, node } => {
                let (line, from) = (usize::from(node.0) - 1, Some((nodes + client, at)));
                let retry = if *retry { " (retry)" } else { "" };
                Some(Event { line, from, label: format!("{call}{retry}") })
            }
            Step::Receive { client, reply } => {
                Some(Event { line: nodes + client, from: None, label: reply_text(reply) })
            }
        };
        let events: Vec<Event> = path.iter().enumerate().filter_map(event).collect();
        let clients = (0..self.scripts.len()).map(|client| format!("c{client}"));
        let lines = (1..=nodes).map(|node| format!("n{node}")).chain(clients);
        draw(&lines.collect::<Vec<_>>(), &events)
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
            Step::Receive { client, reply } => {
                write!(f, "c{client} receives {}", reply_text(reply))
            }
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
            replies
                .iter()
                .try_for_each(|reply| write!(f, ", in transit: {}", reply_text(reply)))?;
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
