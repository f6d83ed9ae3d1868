//! The latest events of a cluster, in plain words and as a diagram. Older ones are forgotten.

use super::replay::push_bounded;
use super::requests::fate_text;
use super::view::short_entry_text;
use crate::cluster::is_heartbeat;
use crate::scenario::{Cluster, Event, Fate, HOPS_PER_TICK, Step};
use crate::search::views::diagram::{self, Layout};
use quorate_core::kv::Reply;
use quorate_core::protocol::{Envelope, Index, Message, NodeId, Record, Suspicion};
use serde::Serialize;
use std::collections::VecDeque;

#[derive(Clone, Default)]
pub(crate) struct Journal {
    /// The number of steps so far.
    steps: u64,
    notes: VecDeque<Note>,
    rows: VecDeque<Row>,
    /// The number of rows so far, with the forgotten ones.
    row_count: usize,
    /// For the latest messages, their number and the number of rows when they were sent.
    sendings: VecDeque<(u64, usize)>,
    /// The messages that the latest step has sent into cut links.
    pub lost: Vec<Envelope>,
}

/// A sentence about an event.
#[derive(Clone, Serialize)]
pub(crate) struct Note {
    text: String,
    kind: Kind,
    /// The time of the cluster.
    tick: u64,
    is_latest: bool,
    #[serde(skip)]
    step: u64,
}

#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Command,
    Trouble,
    Leadership,
    Progress,
    Detail,
}

/// A row of the diagram. The line after the nodes is that of all clients.
#[derive(Clone)]
struct Row {
    line: usize,
    /// For an arrival: the line of the sender, and the number of rows when it was sent.
    from: Option<(usize, usize)>,
    label: String,
}

const NOTES_MAX: usize = 80;
const ROWS_MAX: usize = 60;
const SENDINGS_MAX: usize = 200;
const LOST_MAX: usize = 100;
const COLUMN_PX: usize = 30;

impl Journal {
    /// Records a step, after which the cluster is `cluster`.
    pub(crate) fn add_step(&mut self, step: &Step<'_>, events: &[Event], cluster: &Cluster) {
        self.steps += 1;
        self.lost.clear();
        if !step.command.only_passes_time() {
            self.add_note(step.text.to_owned(), Kind::Command, cluster);
        }
        if let Some(node) = step.command.node() {
            self.add_row(line_of(node), None, step.text.to_owned());
        }
        for event in events {
            if let Some((text, kind)) = sentence(event, cluster) {
                self.add_note(text, kind, cluster);
            }
            self.draw(event, cluster);
        }
    }

    pub(crate) fn notes(&self) -> Vec<Note> {
        self.notes
            .iter()
            .map(|note| Note { is_latest: note.step == self.steps, ..note.clone() })
            .collect()
    }

    /// The rows as SVG. A message that is older than all of them starts at the top.
    pub(crate) fn diagram(&self, cluster: &Cluster) -> String {
        let forgotten = self.row_count - self.rows.len();
        let event = |row: &Row| diagram::Event {
            line: row.line,
            from: row.from.map(|(line, sent)| (line, sent.saturating_sub(forgotten))),
            label: row.label.clone(),
        };
        let lines = cluster.ids().map(|node| node.to_string()).chain(["c".to_owned()]);
        let layout = Layout { column_px: COLUMN_PX, first_number: forgotten + 1 };
        diagram::draw_with(
            layout,
            &Vec::from_iter(lines),
            &Vec::from_iter(self.rows.iter().map(event)),
        )
    }

    fn add_note(&mut self, text: String, kind: Kind, cluster: &Cluster) {
        // Repeated messages into a cut link would push out all other notes.
        let is_repetition = |note: &Note| note.text == text && matches!(kind, Kind::Detail);
        if self.notes.iter().rev().take(NOTES_MAX / 4).any(is_repetition) {
            return;
        }
        let tick = cluster.hops.div_ceil(HOPS_PER_TICK);
        let note = Note { text, kind, tick, is_latest: false, step: self.steps };
        push_bounded(&mut self.notes, note, NOTES_MAX);
    }

    fn draw(&mut self, event: &Event, cluster: &Cluster) {
        let clients = cluster.nodes.len();
        match event {
            Event::Sent { envelope, .. } if cluster.network.is_cut(envelope.from, envelope.to) => {
                if self.lost.len() < LOST_MAX {
                    self.lost.push(envelope.clone());
                }
                let label = format!("✕ {} to {} is lost", envelope.message.name(), envelope.to);
                if !is_heartbeat(envelope)
                    && self.rows.iter().rev().take(8).all(|row| row.label != label)
                {
                    self.add_row(line_of(envelope.from), None, label);
                }
            }
            Event::Sent { envelope, number, .. } if !is_heartbeat(envelope) => {
                push_bounded(&mut self.sendings, (*number, self.row_count), SENDINGS_MAX);
            }
            Event::Arrived { envelope, number } if !is_heartbeat(envelope) => {
                let sending = self.sendings.iter().find(|(sent, _)| sent == number);
                let from = (line_of(envelope.from), sending.map_or(0, |(_, rows)| *rows));
                self.add_row(line_of(envelope.to), Some(from), label(&envelope.message));
            }
            Event::Requested(asked) => {
                let label = format!("c{}: {}", asked.client, asked.text);
                self.add_row(line_of(asked.node), Some((clients, self.row_count)), label);
            }
            Event::Answered(asked) if asked.fate != Fate::NodeWasDown => {
                let label = format!("to c{}: {}", asked.client, reply_label(&asked.fate));
                self.add_row(clients, Some((line_of(asked.node), self.row_count)), label);
            }
            Event::Prepares(node, _) | Event::Leads(node, _) | Event::StepsDown(node, _) => {
                self.add_row(line_of(*node), None, event.trace_line(false).unwrap_or_default());
            }
            _ => {}
        }
    }

    fn add_row(&mut self, line: usize, from: Option<(usize, usize)>, label: String) {
        self.row_count += 1;
        push_bounded(&mut self.rows, Row { line, from, label }, ROWS_MAX);
    }
}

fn line_of(node: NodeId) -> usize {
    usize::from(node.0) - 1
}

/// None for events that the drawing shows well enough.
fn sentence(event: &Event, cluster: &Cluster) -> Option<(String, Kind)> {
    Some(match event {
        Event::Prepares(node, ballot) => {
            (format!("{node} takes the ballot {ballot}, and asks for promises"), Kind::Leadership)
        }
        Event::Leads(node, ballot) => {
            (format!("{node} has the promises of a majority, and leads {ballot}"), Kind::Leadership)
        }
        Event::StepsDown(node, leader) if leader.is_raised() && leader.node != *node => {
            (format!("{node} steps down: it has seen the higher ballot {leader}"), Kind::Leadership)
        }
        Event::StepsDown(node, _) => (format!("{node} steps down"), Kind::Leadership),
        Event::Discards { node, index, entry } => {
            let entry = short_entry_text(entry);
            (
                format!("{node} discards {entry} at position {index}: it was never chosen"),
                Kind::Trouble,
            )
        }
        Event::Arrived {
            envelope: Envelope { from, to, message: Message::Nack { promised }, .. },
            ..
        } => (format!("{from} has refused {to}: it has promised {promised}"), Kind::Detail),
        Event::Shown(text) => (text.clone(), Kind::Progress),
        Event::Connected(node, true) => (format!("{node} hears a majority"), Kind::Progress),
        Event::Connected(node, false) => {
            (format!("{node} hears no majority any more"), Kind::Trouble)
        }
        Event::Suspicion(node, Suspicion { peer, suspected: true }) => (
            format!("{node} suspects {peer}: its timeout has passed without a reply"),
            Kind::Trouble,
        ),
        Event::Suspicion(node, Suspicion { peer, .. }) => {
            (format!("{node} trusts {peer} again"), Kind::Progress)
        }
        Event::Decides(node, index) => (
            format!("{node} decides its log up to position {}", index.0.saturating_sub(1)),
            Kind::Progress,
        ),
        Event::Enters(node, roster) => (format!("{node} enters {roster}"), Kind::Leadership),
        Event::Writes { node, record, .. } => (record_sentence(*node, record)?, Kind::Progress),
        Event::Sent { envelope, is_lost: true, .. } | Event::Lost(envelope)
            if !is_heartbeat(envelope) =>
        {
            let Envelope { from, to, message, .. } = envelope;
            let cause = if cluster.network.is_cut(*from, *to) {
                "the link is cut".to_owned()
            } else {
                format!("{to} is down")
            };
            (format!("{from}'s {} to {to} is lost: {cause}", message.name()), Kind::Detail)
        }
        Event::Answered(asked) => {
            let kind =
                if matches!(asked.fate, Fate::Replied(_)) { Kind::Progress } else { Kind::Trouble };
            (format!("c{}'s {}: {}", asked.client, asked.text, fate_text(asked, cluster)), kind)
        }
        Event::Remark(text) => (text.clone(), Kind::Trouble),
        Event::Sent { .. } | Event::Lost(_) | Event::Arrived { .. } | Event::Requested(_) => {
            return None;
        }
    })
}

fn record_sentence(node: NodeId, record: &Record) -> Option<String> {
    Some(match record {
        Record::Promise(ballot) if ballot.is_raised() && ballot.node != node => {
            format!("{node} promises to follow no ballot below {ballot}")
        }
        Record::Append { ballot, index, entries } => {
            format!("{node} accepts {} in {ballot}", positions(*index, entries.len()))
        }
        Record::Sync { ballot, .. } if ballot.node == node => {
            format!("{node} adopts the most recent log among the promises")
        }
        Record::Sync { ballot, .. } if ballot.is_raised() => {
            format!("{node} makes its log equal to that of {}, in {ballot}", ballot.node)
        }
        _ => return None,
    })
}

fn positions(first: Index, count: usize) -> String {
    if count == 1 {
        return format!("position {first}");
    }
    format!("positions {first} to {}", (first.0 + count as u64).saturating_sub(1))
}

/// A message, with only what a reader of the diagram needs.
fn label(message: &Message) -> String {
    let name = message.name();
    match message {
        Message::Accept { ballot, index, entries, .. } => {
            format!("{name} {} in {ballot}", positions(*index, entries.len()))
        }
        Message::Promise(report) => format!("{name} {}", report.promised),
        Message::Nack { promised } => format!("{name}: has promised {promised}"),
        Message::Prepare { ballot }
        | Message::AcceptSync { ballot, .. }
        | Message::Accepted { ballot, .. }
        | Message::Confirm { ballot, .. }
        | Message::Confirmed { ballot, .. }
            if ballot.is_raised() =>
        {
            format!("{name} {ballot}")
        }
        _ => name.to_owned(),
    }
}

fn reply_label(fate: &Fate) -> String {
    match fate {
        Fate::Replied(Reply::Put | Reply::Deleted) => "acknowledged".into(),
        Fate::Replied(reply) => reply.to_string(),
        Fate::LeadershipEnded(_) => "not acknowledged".into(),
        _ => "refused".into(),
    }
}
