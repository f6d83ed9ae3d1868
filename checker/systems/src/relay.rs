//! The node of an embedded store. It runs the program that opens the store, and passes lines of JSON between
//! that program and its clients.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, thread};

use serde_json::{Value as Json, json};

use crate::clients::program::Reply;
use crate::lock::lock;
use crate::workloads::key_name;

/// The hidden subcommand of the checker that calls [`relay`].
pub const SUBCOMMAND: &str = "relay";

/// The port of the relay.
pub(crate) const PORT: u16 = 7070;

/// The time after which the first read is first repeated, and the longest such time.
const REPEAT_MIN: Duration = Duration::from_secs(1);
const REPEAT_MAX: Duration = Duration::from_secs(4);

/// The bytes that are kept of a line that is too long.
const EXCERPT_BYTES: usize = 1_000;

/// The requests without a reply, oldest first, each with its `id` and the way to its client.
type Pending = Mutex<VecDeque<(u64, Sender<Vec<u8>>)>>;

struct Store {
    /// The input of the program, and the number of requests so far.
    input: Mutex<(ChildStdin, u64)>,
    pending: Pending,
}

/// Runs the program, and serves clients as soon as it has replied to a read. Returns its exit code.
/// A line of more than `line_bytes` ends the replies, and its start is written to the file `long_line`.
pub fn relay(words: &[String], line_bytes: u64, long_line: PathBuf) -> io::Result<u8> {
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let missing = |error: io::Error| {
        let remedy = if error.kind() == io::ErrorKind::PermissionDenied {
            "make it executable with chmod +x"
        } else {
            "correct the field `store`"
        };
        io::Error::other(format!("{}: {error}; {remedy}", words[0]))
    };
    let mut child = command.spawn().map_err(missing)?;
    let input = Mutex::new((child.stdin.take().expect("it is piped"), 0));
    let store = Arc::new(Store { input, pending: Pending::default() });
    let (output, reader) = (child.stdout.take().expect("it is piped"), store.clone());
    thread::spawn(move || {
        let mut output = BufReader::new(output);
        match reader.pass_replies(&mut output, line_bytes) {
            Some(line) => fs::write(long_line, &line[..line.len().min(EXCERPT_BYTES)]),
            None => Ok(()),
        }
    });
    thread::spawn(move || {
        store.listen().inspect_err(|error| eprintln!("checker: the relay: {error}"))
    });
    let status = child.wait()?;
    Ok(status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or(0)) as u8)
}

impl Store {
    fn listen(self: Arc<Store>) -> io::Result<()> {
        // Lines before the first reply go to the first client, which reports them.
        let mut early = self.await_first_reply()?;
        early.truncate(
            early[..early.len() - 1].iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1),
        );
        // Without a sandbox, the name of the node is its loopback address.
        let ip = std::env::var("NODE").ok().and_then(|name| name.parse().ok());
        for stream in TcpListener::bind((ip.unwrap_or(Ipv4Addr::UNSPECIFIED), PORT))?.incoming() {
            let (store, stream, early) = (self.clone(), stream?, early.clone());
            thread::spawn(move || -> io::Result<()> {
                stream.set_nodelay(true)?;
                (&stream).write_all(&early)?;
                for line in BufReader::new(&stream).lines() {
                    let (client, reply) = mpsc::channel();
                    store.send(serde_json::from_str(&line?)?, client)?;
                    (&stream).write_all(&reply.recv().map_err(io::Error::other)?)?;
                }
                Ok(())
            });
        }
        Ok(())
    }

    /// Repeats a read until there is a reply. A replicated store may drop requests while it has no leader.
    fn await_first_reply(&self) -> io::Result<Vec<u8>> {
        let value = json!([key_name(crate::described::PROBED_KEY), null]);
        let read = json!({ "f": "read", "process": 0, "type": "invoke", "value": value, "workload": "register" });
        let (client, replies) = mpsc::channel();
        let mut timeout = REPEAT_MIN;
        loop {
            self.send(read.clone(), client.clone())?;
            if let Ok(reply) = replies.recv_timeout(timeout) {
                return Ok(reply);
            }
            timeout = REPEAT_MAX.min(2 * timeout);
        }
    }

    /// Passes a request on. Its reply goes to `client`.
    fn send(&self, mut request: Json, client: Sender<Vec<u8>>) -> io::Result<()> {
        let (input, count) = &mut *lock(&self.input);
        *count += 1;
        request
            .as_object_mut()
            .ok_or(io::ErrorKind::InvalidData)?
            .insert("id".into(), json!(count));
        lock(&self.pending).push_back((*count, client));
        input.write_all(format!("{request}\n").as_bytes())
    }

    /// A reply with an `id` may overtake others. One without belongs to the oldest request.
    /// Returns at the end of the output, or with the first line that has more than `line_bytes`.
    fn pass_replies(
        &self,
        output: &mut BufReader<ChildStdout>,
        line_bytes: u64,
    ) -> Option<Vec<u8>> {
        let mut stray = Vec::new();
        let mut log = BufWriter::new(io::stderr());
        loop {
            // The next read may wait.
            if !output.buffer().contains(&b'\n') {
                let _ = log.flush();
            }
            let mut line = output.take(line_bytes.saturating_add(1)).split(b'\n').next()?.ok()?;
            if line.len() as u64 > line_bytes {
                return Some(line);
            }
            let reply = Reply::parse(&line);
            line.push(b'\n');
            let Some(reply) = reply else {
                let _ = log.write_all(&line);
                stray = line;
                continue;
            };
            let mut pending = lock(&self.pending);
            let at = reply.id().map_or(Some(0), |id| pending.iter().position(|it| it.0 == id));
            if let Some((_, client)) = at.and_then(|at| pending.remove(at)) {
                // The client may have given up.
                let _ = client.send([std::mem::take(&mut stray), line].concat());
            }
        }
    }
}
