//! The rows that come from the journal of the messages of nodes for Maelstrom, which may have millions.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use quorate_systems::maelstrom::journal::FILE;
use quorate_terminal::counted;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::{CLIENTS, Kind, Row, SERVICES, Timeline};
use crate::capture::Fate;
use crate::storage::Error;

/// The most messages before the violation, and after it.
const BEFORE_MAX: usize = 200_000;
const AFTER_MAX: usize = 3_000;

/// A message is late if it takes this many times the median of all, and at least this long.
const LATE_FACTOR: u64 = 10;
const LATE_US_MIN: u64 = 50_000;

#[derive(Deserialize)]
struct Line<'a> {
    us: i64,
    by: Option<String>,
    #[serde(borrow)]
    sent: Option<Sent<'a>>,
    delivered: Option<u64>,
}

#[derive(Deserialize)]
struct Sent<'a> {
    src: String,
    dest: String,
    #[serde(borrow)]
    body: &'a RawValue,
}

struct Message {
    id: u64,
    sent_us: i64,
    by: String,
    src: String,
    dest: String,
    body: Vec<u8>,
    arrivals_us: Vec<i64>,
}

pub(super) fn exists(dir: &Path) -> bool {
    path(dir).exists()
}

fn path(dir: &Path) -> PathBuf {
    dir.join("nodes").join(FILE)
}

impl Timeline {
    /// `origin_ns`: the start of the history, since 1970.
    pub(super) fn add_journal(&mut self, dir: &Path, origin_ns: i64) -> Result<(), Error> {
        if !exists(dir) {
            return Ok(());
        }
        let file = path(dir);
        let (messages, count) = read(&file, (origin_ns + self.focus_ns) / 1_000)
            .map_err(|error| Error::io(&file, error))?;
        if count > messages.len() as u64 {
            let omitted = counted(count - messages.len() as u64, "further message");
            self.notes.push(format!("Only nodes/{FILE} has {omitted}."));
        }

        let late_us = LATE_US_MIN.max(LATE_FACTOR * median_delay_us(&messages));
        let times_us = messages
            .iter()
            .flat_map(|message| message.arrivals_us.iter().chain([&message.sent_us]));
        let end_us = times_us.copied().max().unwrap_or(0);
        for Message { id, sent_us, by, src, dest, body, arrivals_us } in messages {
            let from = Some(self.column_of(&by));
            let to = Some(self.column_of(&dest));
            let row = |time_us: i64, fate| {
                let time_ns = time_us.saturating_mul(1_000) - origin_ns;
                let row = Row::new(time_ns, Kind::Message, from, format!("#{id} {src}>{dest}"));
                Row { to, number: id, fate: Some(fate), payload: body.clone(), ..row }
            };
            let fate = match arrivals_us.first().map(|arrival_us| arrival_us.abs_diff(sent_us)) {
                None if end_us.abs_diff(sent_us) <= late_us / 2 => (Fate::Pending, 0),
                None => (Fate::Dropped, 0),
                Some(delay_us) if delay_us > late_us => (Fate::Late, delay_us),
                Some(delay_us) => (Fate::Delivered, delay_us),
            };
            self.add_message(row(sent_us, fate));
            for &arrival_us in arrivals_us.iter().skip(1) {
                self.add_message(row(arrival_us, (Fate::Copied, arrival_us.abs_diff(sent_us))));
            }
        }
        Ok(())
    }

    /// All services of Maelstrom share a column, as its clients do.
    fn column_of(&mut self, name: &str) -> usize {
        let columns = &mut self.columns.0;
        if name.starts_with('c') {
            return CLIENTS;
        }
        let known = columns.iter().position(|column| column == name || column == SERVICES);
        known.unwrap_or_else(|| {
            columns.push(SERVICES.to_string());
            columns.len() - 1
        })
    }
}

/// The messages around `focus_us`, and the number of all.
fn read(file: &Path, focus_us: i64) -> io::Result<(VecDeque<Message>, u64)> {
    let mut messages = VecDeque::<Message>::new();
    let mut count = 0;
    let mut later = 0;
    for text in BufReader::with_capacity(1 << 18, File::open(file)?).split(b'\n') {
        let text = text?;
        if later == AFTER_MAX && memchr::memmem::find(&text, br#","by":"#).is_some() {
            count += 1;
            continue;
        }
        // The last line may be incomplete if the run was killed.
        let Ok(Line { us, by, sent, delivered }) = serde_json::from_slice(&text) else { continue };

        if let (Some(by), Some(Sent { src, dest, body })) = (by, sent) {
            if us > focus_us {
                later += 1;
            } else if messages.len() == BEFORE_MAX {
                messages.pop_front();
            }
            let body = body.get().as_bytes().to_vec();
            messages.push_back(Message {
                id: count,
                sent_us: us,
                by,
                src,
                dest,
                body,
                arrivals_us: Vec::new(),
            });
            count += 1;
        } else if let Some(id) = delivered
            && let Ok(at) = messages.binary_search_by_key(&id, |message| message.id)
        {
            messages[at].arrivals_us.push(us);
        }
    }
    Ok((messages, count))
}

fn median_delay_us(messages: &VecDeque<Message>) -> u64 {
    let of_nodes = messages
        .iter()
        .filter(|message| message.src.starts_with('n') && message.dest.starts_with('n'));
    let delay_us = |message: &Message| Some(message.arrivals_us.first()?.abs_diff(message.sent_us));
    let mut delays_us = Vec::from_iter(of_nodes.filter_map(delay_us));
    delays_us.sort_unstable();
    delays_us.get(delays_us.len() / 2).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use super::*;

    #[test]
    fn messages_have_their_arrivals_and_those_long_after_the_violation_are_only_counted() {
        let mut text = String::new();
        for id in 0..5_000 {
            let sent = format!(r#"{{"id":{id},"src":"n1","dest":"n2","body":{{"by":"n1"}}}}"#);
            writeln!(text, r#"{{"us":{},"by":"n1","sent":{sent}}}"#, 10 * id).expect("memory");
            for _ in 0..id % 3 {
                writeln!(text, r#"{{"us":{},"delivered":{id}}}"#, 10 * id + 5).expect("memory");
            }
        }
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, text + r#"{"us":1000000,"b"#).expect("ours");

        let (messages, count) = read(file.path(), 995).expect("it exists");
        assert_eq!((messages.len(), count), (100 + AFTER_MAX, 5_000));
        assert!(messages.iter().all(|message| message.arrivals_us.len() as u64 == message.id % 3));
    }
}
