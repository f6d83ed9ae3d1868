//! `messages.jsonl`: each message of a run when it is sent, and again when it arrives. A message without the
//! second line was lost.
//!
//! ```text
//!   {"us":1799971200000123,"by":"n1","sent":{"id":7,"src":"n1","dest":"n2","body":{"type":"gossip"}}}
//!   {"us":1799971200100123,"delivered":7}
//! ```
//! Times are microseconds since 1970. `by` differs from `src` if a node passes a message on.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::UNIX_EPOCH;

use quorate_terminal::printable::printable;
use quorate_terminal::stdio;

use super::Options;
use crate::budget::{Meter, Size};
use crate::nodes::{Messages, Traffic};

/// The name of the file, in the directory of the nodes.
pub const FILE: &str = "messages.jsonl";

/// Against the budget, a message counts once for each started piece of this size.
const MESSAGE_BYTES: usize = 1 << 10;

pub(super) struct Journal {
    meter: Meter,
    written_bytes: u64,
    /// `None` after an error, or after the budget of a log.
    out: Option<BufWriter<File>>,
    counts: Messages,
    /// For each message, whether a client is one of its ends.
    are_of_clients: Vec<bool>,
    prints_sent: bool,
    prints_delivered: bool,
}

impl Journal {
    pub(super) fn create(dir: &Path, options: &Options, meter: Meter) -> io::Result<Journal> {
        Ok(Journal {
            meter,
            written_bytes: 0,
            out: Some(BufWriter::with_capacity(1 << 18, File::create(dir.join(FILE))?)),
            counts: Messages::default(),
            are_of_clients: Vec::new(),
            prints_sent: options.logs_sent,
            prints_delivered: options.logs_delivered,
        })
    }

    /// Records a new message, and returns its line. `by`: a name of the checker's own.
    pub(super) fn send(&mut self, by: &str, src: &str, dest: &str, body: &str) -> Vec<u8> {
        let id = self.are_of_clients.len();
        self.are_of_clients.push(src.starts_with('c') || dest.starts_with('c'));
        self.traffic(id).sent += 1;
        let line = super::message::line(id as u64, src, dest, body);
        self.meter.count_messages(line.len().div_ceil(MESSAGE_BYTES) as u64);
        let text = String::from_utf8_lossy(&line);
        self.write(format_args!(r#""by":"{by}","sent":{text}"#));
        if self.prints_sent {
            stdio::print_error(format_args!("send {}", printable(&text)));
        }
        line
    }

    /// Records the arrival of a line that [`Journal::send`] has returned.
    pub(super) fn deliver(&mut self, line: &[u8]) {
        let digits = line[r#"{"id":"#.len()..].iter().take_while(|byte| byte.is_ascii_digit());
        let id = digits.fold(0, |id, digit| 10 * id + usize::from(digit - b'0'));
        self.traffic(id).delivered += 1;
        self.write(format_args!(r#""delivered":{id}"#));
        if self.prints_delivered {
            stdio::print_error(format_args!("recv {}", printable(&String::from_utf8_lossy(line))));
        }
    }

    /// Completes the file so far, and returns the numbers of messages.
    pub(super) fn counts(&mut self) -> Messages {
        let flushed = self.out.as_mut().map_or(Ok(()), Write::flush);
        self.check(flushed);
        self.counts
    }

    fn traffic(&mut self, id: usize) -> &mut Traffic {
        if self.are_of_clients[id] { &mut self.counts.clients } else { &mut self.counts.servers }
    }

    fn write(&mut self, fields: std::fmt::Arguments<'_>) {
        let Some(out) = &mut self.out else { return };
        let us = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros();
        let line = format!("{{\"us\":{us},{fields}}}\n");

        self.written_bytes += line.len() as u64;
        let limit_bytes = self.meter.budgets().log_bytes;
        let written = if self.written_bytes <= limit_bytes {
            out.write_all(line.as_bytes())
        } else {
            let limit = Size(limit_bytes);
            Err(io::Error::other(format!("it has {limit}; for more, raise --budget log=SIZE")))
        };
        self.check(written);
    }

    /// The verdict does not depend on this file.
    fn check(&mut self, written: io::Result<()>) {
        if let Err(error) = written {
            self.out = None;
            stdio::print_error(format_args!("checker: {FILE} ends here: {error}"));
        }
    }
}
