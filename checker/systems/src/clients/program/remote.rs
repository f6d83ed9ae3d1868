//! The client of an embedded store, whose program runs on a node, behind the [relay](crate::relay).
//!
//! The program in the field `store` is the node. If an item of that list names a file beside the
//! description, such as `store.py`, it is replaced with the path of that file. Each request names
//! the current workload in its field `workload`. Requests of several clients may arrive before the
//! program has replied to the first. After each start, the checker repeats a read until the program
//! replies.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::{Kind, Mistakes, Reply};
use crate::clients::Connection;
use crate::text::printable;
use crate::workloads::{Completion, Operation};

pub(crate) struct Remote {
    stream: BufReader<TcpStream>,
    mistakes: Arc<Mistakes>,
}

impl Remote {
    pub(crate) fn connect(
        address: SocketAddr,
        timeout: Duration,
        mistakes: Arc<Mistakes>,
    ) -> io::Result<Remote> {
        let stream = TcpStream::connect_timeout(&address, timeout)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_write_timeout(Some(timeout))?;
        Ok(Remote { stream: BufReader::new(stream), mistakes })
    }

    fn exchange(&mut self, request: &Json) -> io::Result<Reply> {
        self.stream.get_mut().write_all(format!("{request}\n").as_bytes())?;
        loop {
            let mut line = Vec::new();
            self.stream.read_until(b'\n', &mut line)?;
            if !line.ends_with(b"\n") {
                return Err(io::Error::other("the store has ended"));
            }
            match Reply::parse(&line) {
                Some(reply) => return Ok(reply),
                None if line.trim_ascii().is_empty() => {}
                None => {
                    let why = || format!("the store printed \"{}\"", printable(line.trim_ascii()));
                    self.mistakes.count(Kind::StrayOutput, why);
                }
            }
        }
    }

    /// Counts a reply that does not fit its request.
    fn wrong(&self, kind: Kind, why: String) -> Completion {
        self.mistakes.count(kind, || why.clone());
        self.mistakes.lose_operation();
        Completion::Indeterminate(why)
    }
}

impl Connection for Remote {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let ((workload, f), value) = (operation.names(), operation.invoked());
        let request = json!({ "f": f, "process": process, "type": "invoke", "value": value, "workload": workload });
        let reply = match self.exchange(&request) {
            Ok(reply) => reply,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                return Completion::Indeterminate(String::from("the store did not reply in time"));
            }
            Err(error) => return Completion::Indeterminate(error.to_string()),
        };
        let replied = || format!("the store replied {reply} to {}", printable(request.to_string()));
        if let Some(part) = reply.difference(&request, false) {
            return self.wrong(Kind::WrongReply, format!("{}, with another {part}", replied()));
        }
        reply.completion(operation).unwrap_or_else(|wrong_field| {
            self.wrong(Kind::MalformedReply, format!("{}, but {wrong_field}", replied()))
        })
    }
}
