//! What the page draws of a cluster: nodes with their timers and logs, links, messages and
//! requests. Each button has the command for which it stands.

use super::journal::{Journal, Note};
use super::requests::{fate_text, voters};
use crate::cluster::{Role, entry_name, is_heartbeat};
use crate::scenario::{Asked, Cluster, Fate, Flying, HOPS_PER_TICK, ScenarioNode};
use quorate_core::kv::{Command, Reply, Store};
use quorate_core::oracle::entry_text;
use quorate_core::protocol::{Ballot, Envelope, Index, Log, NodeId, Replica, Roster};
use quorate_terminal::counted;
use serde::Serialize;

#[derive(Serialize)]
pub(super) struct View {
    tick: u64,
    /// The positions of the columns of all logs.
    positions: Vec<u64>,
    nodes: Vec<NodeView>,
    links: Vec<LinkView>,
    messages: Vec<MessageView>,
    requests: Vec<RequestView>,
    notes: Vec<Note>,
    diagram: String,
}

#[derive(Serialize)]
struct NodeView {
    name: String,
    role: Role,
    role_text: &'static str,
    is_paused: bool,
    /// How many voters it hears, or what else matters about it.
    remark: String,
    promised: String,
    accepted_in: String,
    timers: Vec<TimerView>,
    /// One for each position; none where the log has no entry.
    entries: Vec<Option<EntryView>>,
    buttons: Vec<Button>,
}

/// The failure detector of one peer.
#[derive(Serialize)]
struct TimerView {
    peer: String,
    silence_ticks: u64,
    timeout_ticks: u64,
    is_suspected: bool,
}

#[derive(Serialize)]
struct EntryView {
    text: String,
    detail: String,
    is_decided: bool,
}

#[derive(Serialize)]
struct Button {
    label: &'static str,
    /// None while it has no effect.
    command: Option<String>,
    help: &'static str,
}

/// Nodes are named by their positions, from 0.
#[derive(Serialize)]
struct LinkView {
    ends: [usize; 2],
    /// For both directions, from the first end and from the second.
    is_cut: [bool; 2],
    command: String,
}

#[derive(Serialize)]
struct MessageView {
    from: usize,
    to: usize,
    name: &'static str,
    text: String,
    is_heartbeat: bool,
    is_moving: bool,
    /// The words that name it in a command; none if it is lost.
    pattern: Option<String>,
}

#[derive(Serialize)]
struct RequestView {
    text: String,
    outcome: String,
    status: RequestStatus,
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum RequestStatus {
    Waiting,
    Replied,
    Refused,
}

/// The most positions, messages and requests that the page shows. They are the latest.
const POSITIONS_MAX: u64 = 40;
const MESSAGES_MAX: usize = 200;
const REQUESTS_MAX: usize = 30;

impl View {
    pub(super) fn of(cluster: &Cluster, journal: &Journal) -> View {
        let end = cluster.nodes.iter().map(|node| log_of(node).0.accepted().0).max().unwrap_or(0);
        let positions = Vec::from_iter(end.saturating_sub(POSITIONS_MAX)..end);
        let asked = &cluster.clients.asked;
        let requests = asked[asked.len().saturating_sub(REQUESTS_MAX)..].iter();
        // Those of the setup would only distract.
        let is_shown = |asked: &&Asked| !matches!(asked.fate, Fate::Replied(Reply::Opened(_)));
        View {
            tick: cluster.hops.div_ceil(HOPS_PER_TICK),
            nodes: cluster.nodes.iter().map(|node| node_view(node, &positions, cluster)).collect(),
            positions,
            links: links(cluster),
            messages: messages(cluster, journal),
            requests: requests.filter(is_shown).map(|asked| request_view(asked, cluster)).collect(),
            notes: journal.notes(),
            diagram: journal.diagram(cluster),
        }
    }
}

fn request_view(asked: &Asked, cluster: &Cluster) -> RequestView {
    RequestView {
        text: format!("c{} → {}: {}", asked.client, asked.node, asked.text),
        outcome: fate_text(asked, cluster),
        status: match asked.fate {
            Fate::Waiting => RequestStatus::Waiting,
            Fate::Replied(_) => RequestStatus::Replied,
            _ => RequestStatus::Refused,
        },
    }
}

fn node_view(node: &ScenarioNode, positions: &[u64], cluster: &Cluster) -> NodeView {
    let durable = &node.active.node.disk.durable;
    let status = node.replica().map(Replica::status);
    let timers = node.replica().into_iter().flat_map(Replica::peer_timers).map(|timer| TimerView {
        peer: timer.peer.to_string(),
        silence_ticks: timer.silence_ticks,
        timeout_ticks: timer.timeout_ticks,
        is_suspected: timer.is_suspected,
    });
    let role = Role::of(node.replica());
    NodeView {
        name: node.config.node.to_string(),
        role,
        role_text: role.text(),
        is_paused: node.is_paused,
        remark: remark(node),
        promised: ballot_text(status.as_ref().map_or(durable.promise(), |status| status.promised)),
        accepted_in: ballot_text(
            status.map_or(durable.accepted().0, |status| status.accepted_ballot),
        ),
        timers: timers.collect(),
        entries: positions.iter().map(|position| entry_view(node, Index(*position))).collect(),
        buttons: buttons(node, role, cluster),
    }
}

fn ballot_text(ballot: Ballot) -> String {
    match ballot.roster() {
        _ if ballot.is_raised() => ballot.to_string(),
        0 => "none".into(),
        roster => format!("r{roster}"),
    }
}

fn remark(node: &ScenarioNode) -> String {
    let Some(replica) = node.replica() else {
        return if node.is_wiped() { "its disk is empty" } else { "only its disk is left" }.into();
    };
    let unsynced = node.active.node.disk.unsynced_records() as u64;
    if unsynced > 0 {
        return format!("{} not on disk", counted(unsynced, "record"));
    }
    let suspects = replica.status().suspects;
    let trusted = voters(replica).filter(|voter| !suspects.contains(voter)).count();
    format!("trusts {trusted} of {}", voters(replica).count())
}

/// The log of a node and its decided index; those on the disk while it is down.
fn log_of(node: &ScenarioNode) -> (&Log, Index) {
    let durable = &node.active.node.disk.durable;
    node.replica().map_or((durable.log(), durable.decided_index()), |replica| {
        (replica.log(), replica.status().decided)
    })
}

fn entry_view(node: &ScenarioNode, index: Index) -> Option<EntryView> {
    let (log, decided) = log_of(node);
    if index < log.first() {
        return Some(EntryView {
            text: "·".into(),
            detail: "in a snapshot".into(),
            is_decided: true,
        });
    }
    let entry = (index < log.accepted()).then(|| log.get(index))?;
    let on_disk = node.active.node.disk.durable.log();
    let is_on_disk =
        index < on_disk.first() || index < on_disk.accepted() && on_disk.get(index) == entry;
    let text = short_entry_text(entry) + if is_on_disk { "" } else { " (not on disk)" };
    Some(EntryView { text, detail: entry_text::<Store>(entry), is_decided: index < decided })
}

/// An entry without its session or its members.
pub(super) fn short_entry_text(entry: &[u8]) -> String {
    match (Roster::of_entry(entry), Command::decode(entry)) {
        (Some(roster), _) => format!("roster {}", roster.number),
        (None, Ok(command)) => command.operation.to_string(),
        (None, Err(_)) => entry_text::<Store>(entry),
    }
}

fn buttons(node: &ScenarioNode, role: Role, cluster: &Cluster) -> Vec<Button> {
    let id = node.config.node;
    let button = |label, help| Button { label, command: Some(format!("{label} {id}")), help };
    let only_if = |is_possible: bool, button: Button| {
        if is_possible { button } else { Button { command: None, ..button } }
    };

    let (client, has_session) = cluster.clients.writer();
    let write = if has_session {
        let command = Some(format!(
            "put c{client} {id} k {}",
            entry_name(cluster.clients.write_count() as u16)
        ));
        Button { label: "put", command, help: "A client sends a write to this node" }
    } else {
        let command = Some(format!("open c{client} {id}"));
        Button { label: "open", command, help: "A client opens the session that its writes need" }
    };
    let read = Button {
        label: "get",
        command: Some(format!("get c{client} {id} k")),
        help: "A client sends a read to this node",
    };
    let is_up = node.replica().is_some();
    let is_linked = |peer| {
        peer != id && !(cluster.network.is_cut(id, peer) && cluster.network.is_cut(peer, id))
    };
    vec![
        write,
        read,
        if is_up {
            button("crash", "The node stops, and keeps only its disk")
        } else {
            button("restart", "The node starts from its disk")
        },
        if node.is_paused {
            button("resume", "The node runs again")
        } else {
            only_if(is_up, button("pause", "The node freezes, and its messages wait"))
        },
        only_if(cluster.ids().any(is_linked), button("isolate", "Cuts all links of this node")),
        only_if(
            role == Role::Follower && !node.is_paused,
            button("elect", "The node takes a new ballot now, without a timeout"),
        ),
    ]
}

fn links(cluster: &Cluster) -> Vec<LinkView> {
    let pairs = cluster.ids().flat_map(|one| cluster.ids().map(move |other| (one, other)));
    let link = |(one, other): (NodeId, NodeId)| {
        let is_cut = [cluster.network.is_cut(one, other), cluster.network.is_cut(other, one)];
        let verb = if is_cut.contains(&true) { "heal" } else { "cut" };
        LinkView {
            ends: [position(one), position(other)],
            is_cut,
            command: format!("{verb} {one} {other}"),
        }
    };
    pairs.filter(|(one, other)| one < other).map(link).collect()
}

/// The messages in transit, and those that the latest step has lost.
fn messages(cluster: &Cluster, journal: &Journal) -> Vec<MessageView> {
    let view = |envelope: &Envelope, is_moving, pattern| MessageView {
        from: position(envelope.from),
        to: position(envelope.to),
        name: envelope.message.name(),
        text: envelope.to_string(),
        is_heartbeat: is_heartbeat(envelope),
        is_moving,
        pattern,
    };
    let kind = |flying: &Flying| {
        (flying.envelope.from, flying.envelope.to, flying.envelope.message.name())
    };
    let all = &cluster.network.flying;
    let in_transit =
        all.iter().enumerate().skip(all.len().saturating_sub(MESSAGES_MAX)).map(|(at, flying)| {
            let (from, to, name) = kind(flying);
            let ordinal = all[..=at].iter().filter(|other| kind(other) == kind(flying)).count();
            view(
                &flying.envelope,
                cluster.is_moving(flying),
                Some(format!("{from}->{to} {name} {ordinal}")),
            )
        });
    in_transit.chain(journal.lost.iter().map(|envelope| view(envelope, true, None))).collect()
}

fn position(node: NodeId) -> usize {
    usize::from(node.0) - 1
}
