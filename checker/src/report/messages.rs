//! Selects the messages that a report draws, in one pass over a journal that may have millions.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use serde::Deserialize;
use serde_json::value::RawValue;

/// Number of messages before and after the start of each operation of a violation.
const BEFORE: usize = 12;
const AFTER: usize = 60;

/// Number of messages at the start or the end of a run without a violation.
const OF_RUN: usize = 150;

/// The part of a run to show.
pub(super) enum Focus {
    Start,
    End,
    /// The operations, by their starts. Only messages from or to `nodes` are shown, unless that is empty.
    Operations {
        operations: Vec<Anchor>,
        nodes: Vec<String>,
    },
}

/// An operation. Times are microseconds since 1970.
pub(super) struct Anchor {
    pub client: String,
    pub from_us: i64,
    pub to_us: i64,
}

pub(super) struct Message {
    pub id: u64,
    /// The number of its line. Lines are in the order of their events.
    pub line: u64,
    pub sent_us: i64,
    /// The line and the time of its first arrival.
    pub arrival: Option<(u64, i64)>,
    pub by: String,
    pub src: String,
    pub dest: String,
    pub body: String,
    /// Whether it is a request or a reply of an anchor.
    pub is_marked: bool,
}

/// The messages to show by their ids, and the number of all.
pub(super) fn select(file: &Path, focus: &Focus) -> io::Result<(BTreeMap<u64, Message>, u64)> {
    let mut input = BufReader::with_capacity(1 << 18, File::open(file)?);
    let (mut shown, mut line) = (BTreeMap::<u64, Message>::new(), String::new());
    // The latest messages, which are shown if the focus follows. Only those are parsed.
    let mut recent = VecDeque::<Recent>::new();
    let (mut count, mut reached, mut left) =
        (0, 0, if matches!(focus, Focus::Start) { OF_RUN } else { 0 });
    let (anchors, nodes, recent_max) = match focus {
        Focus::Operations { operations, nodes } => (&operations[..], &nodes[..], BEFORE),
        _ => (&[][..], &[][..], OF_RUN),
    };
    for number in 0.. {
        line.clear();
        // The last line may be incomplete if the run was killed.
        if input.read_line(&mut line)? == 0 || !line.ends_with('\n') {
            break;
        }
        let Some((us, rest)) = number_after(&line, r#"{"us":"#) else { continue };
        if let Some((id, _)) = number_after(rest, r#","delivered":"#) {
            let recent =
                recent.iter_mut().rev().find(|it| it.id == id as u64).map(|it| &mut it.arrival);
            let arrival = recent.or(shown.get_mut(&(id as u64)).map(|it| &mut it.arrival));
            arrival.into_iter().for_each(|arrival| _ = arrival.get_or_insert((number, us)));
            continue;
        }
        let id = count;
        count += 1;
        while anchors.get(reached).is_some_and(|anchor| anchor.from_us <= us) {
            (reached, left) = (reached + 1, AFTER);
            shown.extend(recent.drain(..).filter_map(Recent::parse));
        }
        let ends = rest.split_once(r#","body":"#).map_or(rest, |(ends, _)| ends);
        let names = |name: &String| ends.split('"').any(|word| word == name);
        let is_marked =
            anchors.iter().any(|it| (it.from_us..=it.to_us).contains(&us) && names(&it.client));
        let is_wanted = left > 0 || reached < anchors.len() || matches!(focus, Focus::End);
        if !is_marked && !(is_wanted && (nodes.is_empty() || nodes.iter().any(names))) {
            continue;
        }
        let message =
            Recent { id, number, us, is_marked, arrival: None, line: std::mem::take(&mut line) };
        if is_marked || left > 0 {
            left = left.saturating_sub(1);
            shown.extend(message.parse());
        } else {
            recent.push_back(message);
            line = if recent.len() > recent_max { recent.pop_front() } else { None }
                .map_or(line, |it| it.line);
        }
    }
    shown.extend(
        recent.into_iter().filter(|_| matches!(focus, Focus::End)).filter_map(Recent::parse),
    );
    Ok((shown, count))
}

struct Recent {
    id: u64,
    number: u64,
    us: i64,
    is_marked: bool,
    arrival: Option<(u64, i64)>,
    line: String,
}

impl Recent {
    fn parse(self) -> Option<(u64, Message)> {
        #[derive(Deserialize)]
        struct Line<'a> {
            by: String,
            #[serde(borrow)]
            sent: Sent<'a>,
        }
        #[derive(Deserialize)]
        struct Sent<'a> {
            src: String,
            dest: String,
            #[serde(borrow)]
            body: &'a RawValue,
        }
        let Recent { id, number: line, us: sent_us, is_marked, arrival, .. } = self;
        let Line { by, sent: Sent { src, dest, body } } = serde_json::from_str(&self.line).ok()?;
        let body = body.get().to_string();
        Some((id, Message { id, line, sent_us, arrival, by, src, dest, body, is_marked }))
    }
}

fn number_after<'a>(text: &'a str, start: &str) -> Option<(i64, &'a str)> {
    let rest = text.strip_prefix(start)?;
    let (digits, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit())?);
    Some((digits.parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use super::*;

    /// Selects from 1,000 messages, one in each millisecond. Every tenth is lost, and 900 is from a client.
    fn selected(focus: &Focus) -> BTreeMap<u64, Message> {
        let mut text = String::new();
        for id in 0..1_000 {
            let (src, us) =
                (if id == 900 { "c7".into() } else { format!("n{}", id % 2) }, id * 1_000);
            let sent = format!(r#"{{"id":{id},"src":"{src}","dest":"n2","body":{{"to":"n1"}}}}"#);
            writeln!(text, r#"{{"us":{us},"by":"{src}","sent":{sent}}}"#).expect("memory");
            if id % 10 > 0 || id == 900 {
                writeln!(text, r#"{{"us":{},"delivered":{id}}}"#, us + 5).expect("memory");
            }
        }
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, text + r#"{"us":1000000,"by"#).expect("ours");
        let (shown, count) = select(file.path(), focus).expect("it exists");
        assert_eq!(count, 1_000);
        shown
    }

    #[test]
    fn operation_has_its_neighbours_and_all_its_own_messages() {
        let operations = vec![Anchor { client: "c7".into(), from_us: 500_000, to_us: 950_000 }];
        let shown = selected(&Focus::Operations { operations, nodes: Vec::new() });
        assert_eq!(Vec::from_iter(shown.keys().copied()), Vec::from_iter((488..560).chain([900])));
        assert!(shown.values().all(|it| it.arrival.is_some() == (it.id % 10 > 0 || it.id == 900)));
        assert!(shown.values().all(|it| it.is_marked == (it.id == 900)));
    }

    #[test]
    fn other_nodes_are_left_out_whatever_the_bodies_say() {
        let operations = vec![Anchor { client: "c8".into(), from_us: 500_000, to_us: 500_000 }];
        let shown = selected(&Focus::Operations { operations, nodes: vec!["n1".into()] });
        assert!(shown.len() == BEFORE + AFTER && shown.values().all(|it| it.by == "n1"));
    }

    #[test]
    fn run_without_a_violation_shows_one_of_its_ends() {
        assert!(selected(&Focus::Start).into_keys().eq(0..150));
        assert!(selected(&Focus::End).into_keys().eq(850..1_000));
    }
}
