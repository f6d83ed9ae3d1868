//! The client of Redis with Sentinel. It requests the address of the master from the Sentinel of
//! its node and confirms it with `ROLE`, as the Sentinel client specification requires, and does so
//! again after each error.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::timed::TimedStream;
use super::{Connection, Target, has_fencing};
use crate::workloads::{Completion, Operation};

mod lock;
mod objects;
mod running;

pub(super) const CLIENT: super::BuiltIn = super::BuiltIn {
    name: "redis",
    port: 6379,
    workloads: &["register", "append", "set", "rw-register", "counter", "queue", "bank", "lock"],
    connect: |target| {
        let locks = lock::Locks::new(has_fencing(target.set));
        if target.prefix.is_some() {
            return Ok(Box::new(Master { redis: running::master(target)?, locks, node: None }));
        }
        let redis = Redis::connect(target.address, target.timeout)?;
        let master = redis.0.get_ref().peer_addr()?.ip();
        let node = (1..=32).find(|node| master == crate::sandbox::address(*node)).map(NodeId);
        Ok(Box::new(Master { redis, locks, node }))
    },
    leads: Redis::leads,
    digest: None,
    running: running::RUNNING,
};

/// The port of Sentinel.
const SENTINEL: u16 = 26379;

/// Whether the system of this process has Sentinels.
static HAS_SEEN_SENTINEL: AtomicBool = AtomicBool::new(false);

/// The name of the master in the configuration of Sentinel.
const MASTER: &str = "main";

/// A connection to the master.
struct Master {
    redis: Redis,
    locks: lock::Locks,
    /// The node of the master, which need not be that of the Sentinel.
    node: Option<NodeId>,
}

/// A connection to a server or a Sentinel.
pub(crate) struct Redis(BufReader<TimedStream>);

/// A reply of the protocol RESP 2.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Reply {
    Status(String),
    Error(String),
    Integer(i64),
    Bulk(String),
    Nil,
    Array(Vec<Reply>),
}

impl Reply {
    fn text(self) -> Option<String> {
        if let Reply::Bulk(text) = self { Some(text) } else { None }
    }
}

impl Redis {
    /// Connects to the master that the Sentinel of a node reports. Without a Sentinel, connects to the node, if
    /// that is a master.
    pub(super) fn connect(node: SocketAddr, timeout: Duration) -> io::Result<Redis> {
        let mut sentinel = match Redis::open(SocketAddr::new(node.ip(), SENTINEL), timeout) {
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                let mut redis = Redis::open(node, timeout)?;
                // A master that has just restarted may have been replaced, which only a Sentinel knows.
                return if HAS_SEEN_SENTINEL.load(Ordering::Relaxed) {
                    Err(io::Error::other(format!("Sentinel: {error}")))
                } else if redis.is_master()? {
                    Ok(redis)
                } else {
                    Err(io::Error::other(format!(
                        "{node} is not a master, and has no Sentinel: {error}"
                    )))
                };
            }
            sentinel => sentinel?,
        };
        HAS_SEEN_SENTINEL.store(true, Ordering::Relaxed);
        let master = sentinel.call(&["SENTINEL", "get-master-addr-by-name", MASTER])?;
        let unknown = || {
            io::Error::other(format!("Sentinel knows no master with the name {MASTER}: {master:?}"))
        };
        let address = match &master {
            Reply::Array(parts) => match &parts[..] {
                [Reply::Bulk(ip), Reply::Bulk(port)] => format!("{ip}:{port}").parse().ok(),
                _ => None,
            },
            _ => None,
        };
        let address = address.ok_or_else(unknown)?;
        let mut redis = Redis::open(address, timeout)?;
        match redis.is_master()? {
            true => Ok(redis),
            false => {
                Err(io::Error::other(format!("Sentinel reports {address}, which is not a master")))
            }
        }
    }

    fn is_master(&mut self) -> io::Result<bool> {
        match self.call(&["ROLE"])? {
            Reply::Array(role) => Ok(role.first() == Some(&Reply::Bulk("master".to_string()))),
            other => Err(io::Error::other(format!("ROLE returns {other:?}"))),
        }
    }

    fn open(address: SocketAddr, timeout: Duration) -> io::Result<Redis> {
        let stream = TcpStream::connect_timeout(&address, timeout);
        let stream =
            stream.map_err(|error| io::Error::new(error.kind(), format!("{address}: {error}")))?;
        Ok(Redis(BufReader::new(TimedStream::new(stream, timeout)?)))
    }

    fn call(&mut self, words: &[&str]) -> io::Result<Reply> {
        self.0.get_mut().write_all(&command(words))?;
        reply(&mut self.0)
    }

    /// Performs `steps`, which are encoded commands, as a transaction. Returns the reply to its last
    /// command, which contains the results of all steps.
    fn transact(&mut self, steps: impl ExactSizeIterator<Item = Vec<u8>>) -> io::Result<Reply> {
        let (mut commands, count) = (command(&["MULTI"]), steps.len());
        commands.extend(steps.flatten());
        commands.extend(command(&["EXEC"]));
        self.0.get_mut().write_all(&commands)?;
        (0..=count).try_for_each(|_| reply(&mut self.0).map(drop))?;
        reply(&mut self.0)
    }

    /// Whether a node claims to be the master, and the number of the latest replacement that its
    /// Sentinel knows: a master that was replaced has a lower one. `None` if it does not reply.
    fn leads(&Target { address, timeout, prefix, .. }: &Target<'_>) -> Option<(bool, String)> {
        let leads = Redis::open(address, timeout).ok()?.is_master().ok()?;
        let epoch = if prefix.is_some() { None } else { Redis::epoch(address.ip(), timeout) };
        Some((leads, epoch.unwrap_or_default()))
    }

    fn epoch(node: IpAddr, timeout: Duration) -> Option<String> {
        let mut sentinel = Redis::open(SocketAddr::new(node, SENTINEL), timeout).ok()?;
        let Reply::Array(fields) = sentinel.call(&["SENTINEL", "MASTER", MASTER]).ok()? else {
            return None;
        };
        // Names and values alternate.
        let mut fields = fields.into_iter().filter_map(Reply::text);
        fields.find(|name| name == "config-epoch").and_then(|_| fields.next())
    }
}

impl Connection for Master {
    fn redirected_to(&self) -> Option<NodeId> {
        self.node
    }

    fn perform(&mut self, _process: u64, operation: &Operation) -> Completion {
        let Master { redis, locks, .. } = self;
        let performed = match operation.names() {
            ("lock", "acquire") => locks.acquire(redis, &operation.key_name()),
            ("lock", _) => locks.release(redis, &operation.key_name()),
            _ => redis.request(operation).map(|reply| objects::completion(operation, reply)),
        };
        performed.unwrap_or_else(|error| Completion::Indeterminate(error.to_string()))
    }
}

/// The completion of a write with an unexpected reply.
fn failure(reply: Reply) -> Completion {
    /// Errors that Redis returns before it executes a command.
    const REJECTIONS: [&str; 4] = ["READONLY", "NOREPLICAS", "LOADING", "EXECABORT"];
    match reply {
        // A script adds words before the name of the error.
        Reply::Error(error) if REJECTIONS.iter().any(|name| error.contains(name)) => {
            Completion::NotExecuted(error)
        }
        reply => Completion::Indeterminate(format!("{reply:?}")),
    }
}

/// Encodes a command for the server.
fn command(words: &[&str]) -> Vec<u8> {
    let words = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
    let words: Vec<String> = words.collect();
    format!("*{}\r\n{}", words.len(), words.concat()).into_bytes()
}

/// Reads the next reply.
fn reply(input: &mut impl BufRead) -> io::Result<Reply> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    let invalid = || io::Error::other("the reply is not one of Redis, or the connection broke");
    let line = line.strip_suffix("\r\n").ok_or_else(invalid)?;
    let (kind, rest) = line.split_at_checked(1).ok_or_else(invalid)?;
    let number = || rest.parse::<i64>().map_err(|_| invalid());
    Ok(match kind {
        "+" => Reply::Status(rest.to_string()),
        "-" => Reply::Error(rest.to_string()),
        ":" => Reply::Integer(number()?),
        "$" | "*" if number()? < 0 => Reply::Nil,
        "$" => {
            let mut text = Vec::new();
            let size_bytes = number()? as u64;
            input.by_ref().take(size_bytes + 2).read_to_end(&mut text)?;
            let text = text.strip_suffix(b"\r\n").filter(|text| text.len() as u64 == size_bytes);
            Reply::Bulk(String::from_utf8_lossy(text.ok_or_else(invalid)?).into_owned())
        }
        "*" => Reply::Array((0..number()?).map(|_| reply(input)).collect::<io::Result<_>>()?),
        _ => return Err(invalid()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::transactions::{self, APPEND};
    use crate::workloads::{register, set::SET};

    /// The completion that the client derives from recorded bytes of Redis 7.
    fn of(operation: Operation, bytes: &str) -> Completion {
        match reply(&mut bytes.as_bytes()) {
            Ok(reply) => objects::completion(&operation, reply),
            Err(error) => Completion::Indeterminate(error.to_string()),
        }
    }

    #[test]
    fn recorded_replies_are_understood() {
        let text = || "3.1".to_string();
        let cas = || register::cas(7, None, "3.1");
        assert_eq!(of(register::read(7), "$3\r\n3.1\r\n"), Completion::ok(text()));
        assert_eq!(of(register::read(7), "$-1\r\n"), Completion::DONE);
        assert_eq!(of(register::write(7, text()), "+OK\r\n"), Completion::DONE);
        assert_eq!(of(cas(), ":1\r\n"), Completion::DONE);
        assert_eq!(of(cas(), "$3\r\n3.1\r\n"), Completion::mismatch(Some(text())));
        assert_eq!(of(cas(), "$-1\r\n"), Completion::mismatch(None));
        let transaction = || transactions::of(&APPEND, &[(7, Some(text())), (7, None)]);
        let lists = Completion::ok([text()]);
        assert_eq!(of(SET.call("read", 7, ()), "*1\r\n$3\r\n3.1\r\n"), lists);
        assert_eq!(
            of(transaction(), "*2\r\n:1\r\n*1\r\n$3\r\n3.1\r\n"),
            transaction().committed([["3.1"]])
        );
        let half = of(transaction(), "*2\r\n-OOM\r\n*0\r\n");
        assert!(matches!(half, Completion::Indeterminate(_)), "{half:?}");
        let discarded = of(transaction(), "-EXECABORT Transaction discarded\r\n");
        assert!(matches!(discarded, Completion::NotExecuted(_)), "{discarded:?}");
    }

    #[test]
    fn only_rejected_writes_did_not_happen() {
        let readonly = "-READONLY You can't write against a read only replica.\r\n";
        let write = || register::write(7, "3.1".to_string());
        assert!(matches!(of(write(), readonly), Completion::NotExecuted(_)));
        for unclear in ["-ERR unknown\r\n", "", "$3\r\n3.", "$5\r\n3.1\r\n", "+OK", "HTTP/1.1\r\n"]
        {
            assert!(matches!(of(write(), unclear), Completion::Indeterminate(_)), "{unclear}");
        }
    }

    #[test]
    fn arrays_may_contain_arrays() {
        let bytes = "*2\r\n$1\r\na\r\n*1\r\n:7\r\n";
        let inner = Reply::Array(vec![Reply::Integer(7)]);
        let both = Reply::Array(vec![Reply::Bulk("a".to_string()), inner]);
        assert_eq!(reply(&mut bytes.as_bytes()).expect("a reply"), both);
        assert_eq!(command(&["GET", "k7"]), b"*2\r\n$3\r\nGET\r\n$2\r\nk7\r\n");
    }
}
