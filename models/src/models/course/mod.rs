//! Sequence Paxos as in the lecture notes that `process.rs` cites, with three bugs to switch on.
//!
//! Three processes, of which one may crash forever. Not covered: lost commands of clients, and
//! elections with a lower round than the previous election.

mod bugs;
mod links;
mod process;
mod searches;

pub(crate) use bugs::Bug;
pub(crate) use searches::searches;

use crate::cluster::reductions::Reductions;
use crate::cluster::{Budget, Shared};
use crate::search::model::{ActionKind, Blame, CheckedModel, Control, Legend, NodeRow, Selection};
use crate::search::views::diagram::{Event, draw};
use links::{Envelope, Links};
use process::{Command, Message, PROCESSES, Phase, Pid, Process, Repairs, Round, Sends};
use stateright::{Model, Path, Property};
use std::fmt::{self, Write};
use std::sync::Arc;

/// That protocol, within bounds.
#[derive(Clone)]
pub(crate) struct Course {
    /// The words for its version of the protocol, with which its bounds start.
    pub version: String,
    pub bugs: Vec<Bug>,
    pub fifo: bool,
    pub left: Budget,
    /// The processes that are elected, in order. Any process may be elected after the last one.
    pub leaders: &'static [Pid],
    pub control: Control,
    pub reductions: Reductions<Transition>,
}

/// A process after an action, with the messages that it has sent.
pub(crate) struct Transition {
    process: Shared<Process>,
    sent: Vec<Shared<Envelope>>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct State {
    processes: [Option<Shared<Process>>; PROCESSES.len()],
    links: Links,
    left: Budget,
    /// The commands that any process ever decided.
    decided: Arc<Vec<Command>>,
    /// The process that decided a command differently than before, and the command's index.
    contradiction: Option<(Pid, usize)>,
}

#[derive(Clone, PartialEq, Hash)]
pub(crate) enum Action {
    Elect(Pid),
    Propose(Pid),
    Deliver(Shared<Envelope>),
    Crash(Pid),
}

/// The safety property of consensus.
pub(crate) const AGREEMENT: &str = "a decided command is never decided differently";

impl Model for Course {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let links = match self.fifo {
            true => Links::Fifo(Default::default()),
            false => Links::Datagrams(Default::default()),
        };
        let processes = PROCESSES.map(|pid| Some(Shared::new(Process::new(pid))));
        vec![State {
            processes,
            links,
            left: self.left,
            decided: Arc::default(),
            contradiction: None,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if self.control.is_stopped() || state.contradiction.is_some() {
            return;
        }
        for process in state.processes.iter().flatten() {
            let pid = process.pid;
            let round = usize::from(self.left.elections - state.left.elections);
            let turn = self.leaders.get(round).is_none_or(|leader| *leader == pid);
            if state.left.elections > 0 && !process.leads && turn {
                actions.push(Action::Elect(pid));
            }
            if state.left.entries > 0 && process.leads {
                actions.push(Action::Propose(pid));
            }
            if state.left.crashes > 0 {
                actions.push(Action::Crash(pid));
            }
        }
        for (envelope, again) in state.links.arrivals() {
            let up = state.process(envelope.to).is_some();
            if up && (!again || state.left.duplicates > 0) {
                actions.push(Action::Deliver(envelope));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let pid = action.process();
        let before = state.process(pid).expect("only running processes act");
        let earlier = match action {
            Action::Elect(_) => self.left.elections - state.left.elections,
            Action::Propose(_) => self.left.entries - state.left.entries,
            Action::Deliver(_) | Action::Crash(_) => 0,
        };
        let transition = self
            .reductions
            .step(before, (&action, earlier), || self.transition(before, &action, earlier as u8));
        // On a FIFO link, even an ignored message is a step, because the next one can arrive.
        let is_datagram = matches!(action, Action::Deliver(_)) && !self.fifo;
        if is_datagram
            && transition.sent.is_empty()
            && transition.process.hash_of() == before.hash_of()
        {
            return None;
        }

        let mut next = state.clone();
        match action {
            Action::Elect(_) => next.left.elections -= 1,
            Action::Propose(_) => next.left.entries -= 1,
            Action::Deliver(envelope) => {
                next.left.duplicates -= u16::from(next.links.arrive(&envelope));
                if let Links::Datagrams(network) = &mut next.links {
                    self.reductions.forget_arrived(network, next.left);
                }
            }
            Action::Crash(_) => {
                next.left.crashes -= 1;
                next.links.forget(pid);
                next.processes[usize::from(pid) - 1] = None;
                return Some(next);
            }
        }
        for envelope in &transition.sent {
            // Messages to a crashed process have no effect.
            if next.process(envelope.to).is_some() {
                next.links.send(envelope.clone());
            }
        }
        next.remember_decided(&transition.process);
        next.processes[usize::from(pid) - 1] = Some(transition.process.clone());
        Some(next)
    }

    fn format_step(&self, state: &State, action: Action) -> Option<String> {
        let next = self.next_state(state, action)?;
        Some(format!("{}\n\n{next:?}", state.effects(&next).join("\n")))
    }

    fn as_svg(&self, path: Path<State, Action>) -> Option<String> {
        Some(self.diagram(&path.into_vec()))
    }

    fn properties(&self) -> Vec<Property<Course>> {
        self.control.select(vec![
            Property::always(AGREEMENT, |_, state: &State| state.contradiction.is_none()),
            Property::sometimes("a command is decided", |_, state: &State| {
                !state.decided.is_empty()
            }),
            Property::sometimes(
                "a second leader decides another command",
                |model: &Course, state: &State| {
                    let later = |process: &Shared<Process>| process.leads && process.n_l > 1;
                    let decided = |process: &Shared<Process>| process.l_d > 1;
                    model.left.elections < 2
                        || model.left.entries < 2
                        || state.processes.iter().flatten().any(|p| later(p) && decided(p))
                },
            ),
            Property::sometimes("a process crashes", |model: &Course, state: &State| {
                model.left.crashes == 0 || state.processes.contains(&None)
            }),
        ])
    }
}

impl Course {
    /// `earlier`: for an election or a proposal, the number of those before it.
    fn transition(&self, before: &Process, action: &Action, earlier: u8) -> Transition {
        let mut process = before.clone();
        let mut sends = Sends::new();
        match action {
            Action::Elect(_) => process.leader(earlier + 1, &mut sends),
            Action::Propose(_) => process.propose(char::from(b'a' + earlier), &mut sends),
            Action::Deliver(envelope) => {
                process.deliver(
                    envelope.from,
                    envelope.message.clone(),
                    Repairs::without(&self.bugs),
                    &mut sends,
                );
            }
            Action::Crash(_) => {}
        }
        let sent = sends
            .into_iter()
            .map(|(to, message)| Shared::new(Envelope { from: before.pid, to, message }));
        Transition { process: Shared::new(process), sent: sent.collect() }
    }
}

impl CheckedModel for Course {
    fn reduce(&mut self, selection: Selection) {
        self.reductions = Reductions::new(selection);
    }

    fn control(&mut self) -> &mut Control {
        &mut self.control
    }

    fn protocol(&self) -> &'static str {
        if self.bugs.is_empty() {
            "Textbook Sequence Paxos, repaired"
        } else {
            "Sequence Paxos with a bug (not Quorate's code)"
        }
    }

    fn diagram(&self, path: &[(State, Option<Action>)]) -> String {
        let line = |pid: Pid| usize::from(pid) - 1;
        let event = |(step, (_, action)): (usize, &(State, Option<Action>))| {
            let action = action.as_ref()?;
            let (from, label) = match action {
                Action::Deliver(envelope) => {
                    let sent = (0..=step).find(|at| path[*at].0.links.holds(envelope));
                    (Some((line(envelope.from), sent.unwrap_or(step))), envelope.to_string())
                }
                other => (None, format!("{other:?}")),
            };
            Some(Event { line: line(action.process()), from, label })
        };
        let events: Vec<Event> = path.iter().enumerate().filter_map(event).collect();
        draw(&PROCESSES.map(|pid| format!("p{pid}")), &events)
    }

    fn nodes(&self, state: &State) -> Vec<NodeRow> {
        PROCESSES.map(|pid| state.row(pid)).into()
    }

    fn kind(&self, state: &State, action: &Action) -> Option<ActionKind> {
        match action {
            Action::Elect(pid) => Some(ActionKind::Election(usize::from(*pid) - 1)),
            Action::Propose(_) => Some(ActionKind::Request),
            Action::Deliver(envelope) => {
                let is_first = state.links.arrivals().contains(&(envelope.clone(), false));
                is_first.then_some(ActionKind::Progress)
            }
            Action::Crash(_) => None,
        }
    }

    fn describe(&self, path: &[(State, Option<Action>)]) -> Vec<String> {
        let mut lines = Vec::new();
        for (number, pair) in (1..).zip(path.windows(2)) {
            let [(before, Some(action)), (after, _)] = pair else { continue };
            lines.push(format!("{number:>3}. {action:?}"));
            lines.extend(before.effects(after).into_iter().map(|line| format!("       {line}")));
        }
        lines
    }

    fn blame(&self, path: &[(State, Option<Action>)]) -> Option<Blame> {
        self.faulty_step(path)
    }

    fn legend(&self) -> Legend {
        vec![
            ("p1 -> p2", "a message arrives"),
            ("n", "the round of the leader"),
            ("na", "the round in which the sender has accepted its log"),
            ("ld", "the number of decided commands"),
            ("[ab], suffix", "a log with the commands a and b; the end of a log"),
            ("Prepare, Promise", "a new leader asks for the logs of a majority; a reply"),
            ("Accept, Accepted", "the leader sends a command, or with AcceptSync its log; a reply"),
            ("Decide", "a majority has accepted, so the command is decided"),
        ]
    }
}

impl State {
    fn process(&self, pid: Pid) -> Option<&Shared<Process>> {
        self.processes[usize::from(pid) - 1].as_ref()
    }

    fn row(&self, pid: Pid) -> NodeRow {
        let name = format!("p{pid}");
        let Some(process) = self.process(pid) else {
            return NodeRow { name, role: "down", ..NodeRow::default() };
        };
        let text = |round: Round| (round > 0).then(|| format!("round {round}"));
        let leads = process.leads && process.phase != Phase::Prepare;
        NodeRow {
            name,
            role: if leads {
                "leader"
            } else if process.leads {
                "preparing"
            } else {
                "follower"
            },
            leads,
            promised: text(process.n_prom),
            accepted_in: text(process.n_a),
            log: process.v_a.iter().map(char::to_string).collect(),
            decided: process.decided().len() as u64,
            ..NodeRow::default()
        }
    }

    fn remember_decided(&mut self, process: &Process) {
        for (index, command) in process.decided().iter().enumerate() {
            match self.decided.get(index) {
                Some(known) if known == command => {}
                Some(_) => {
                    self.contradiction = Some((process.pid, index));
                    return;
                }
                None => Arc::make_mut(&mut self.decided).push(*command),
            }
        }
    }

    /// Returns the changes from this state to `after`, one line each.
    fn effects(&self, after: &State) -> Vec<String> {
        let mut lines = Vec::new();
        for (old, new) in self.processes.iter().zip(&after.processes) {
            if let (Some(old), Some(new)) = (old, new)
                && old != new
            {
                lines.extend(changes(old, new));
            }
        }
        let (before, now) = (self.links.arrivals(), after.links.arrivals());
        let news = now.iter().filter(|sent| !before.contains(sent) && !sent.1);
        lines.extend(news.map(|(envelope, _)| format!("can arrive next: {envelope}")));
        if let Some((pid, index)) = after.contradiction {
            let was = self.decided[index];
            let is = after.process(pid).map_or('?', |process| process.v_a[index]);
            lines.push(format!(
                "CONTRADICTION: command {index} was decided as {was}, but p{pid} decides {is}"
            ));
        }
        lines
    }
}

fn changes(old: &Process, new: &Process) -> Vec<String> {
    let (mut lines, pid) = (Vec::new(), new.pid);
    if old.n_prom != new.n_prom {
        lines.push(format!("p{pid} promises round {}", new.n_prom));
    }
    if (old.n_a, &old.v_a) != (new.n_a, &new.v_a) {
        lines.push(format!("p{pid} has [{}], accepted in round {}", text(&new.v_a), new.n_a));
    }
    if old.l_d < new.l_d {
        lines.push(format!("p{pid} decides [{}]", text(new.decided())));
    }
    if (old.leads, old.phase) != (new.leads, new.phase) && new.leads {
        let phase = if new.phase == Phase::Prepare { "prepares" } else { "leads" };
        lines.push(format!("p{pid} {phase} round {}", new.n_l));
    }
    lines
}

fn text(commands: &[Command]) -> String {
    commands.iter().collect()
}

impl Action {
    fn process(&self) -> Pid {
        match self {
            Action::Elect(pid) | Action::Propose(pid) | Action::Crash(pid) => *pid,
            Action::Deliver(envelope) => envelope.to,
        }
    }
}

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Elect(pid) => write!(f, "p{pid} is elected"),
            Action::Propose(pid) => write!(f, "a client proposes to p{pid}"),
            Action::Crash(pid) => write!(f, "p{pid} crashes"),
            Action::Deliver(envelope) => write!(f, "{envelope}"),
        }
    }
}

impl fmt::Display for Envelope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "p{} -> p{} {}", self.from, self.to, self.message)
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Message::Prepare { n, l_d, n_a } => write!(f, "Prepare(n {n}, ld {l_d}, na {n_a})"),
            Message::Promise { n, n_a, suffix, l_d } => {
                write!(f, "Promise(n {n}, na {n_a}, suffix [{}], ld {l_d})", text(suffix))
            }
            Message::AcceptSync { n, suffix, l_d } => {
                write!(f, "AcceptSync(n {n}, suffix [{}], ld {l_d})", text(suffix))
            }
            Message::Accept { n, command, .. } => write!(f, "Accept(n {n}, {command})"),
            Message::Accepted { n, length } => write!(f, "Accepted(n {n}, length {length})"),
            Message::Decide { n, length } => write!(f, "Decide(n {n}, length {length})"),
        }
    }
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (process, pid) in self.processes.iter().zip(1..) {
            match process {
                None => writeln!(f, "p{pid}  crashed")?,
                Some(p) => {
                    let role = if p.leads { "leader" } else { "follower" };
                    let (log, done) = (text(&p.v_a), text(p.decided()));
                    write!(f, "p{pid}  {role:<8} {:?}, promised {}, ", p.phase, p.n_prom)?;
                    writeln!(f, "[{log}] accepted in {}, decided [{done}]", p.n_a)?;
                }
            }
        }
        writeln!(f, "decided by any process: [{}]", text(&self.decided))?;
        let mut way = String::new();
        for (envelope, again) in self.links.arrivals() {
            writeln!(way, "  {envelope}{}", if again { " (again)" } else { "" })?;
        }
        write!(f, "may arrive next:\n{way}")
    }
}
