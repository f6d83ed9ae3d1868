//! The client of PostgreSQL. It sends simple queries and needs no password.
//!
//! The protocol is implemented here because only five of its messages are needed. `tokio-postgres`
//! would add 36 crates, and the blocking crate `postgres` cannot limit the time of a query.

use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;

use super::timed::TimedStream;
use super::{Connection, Target, has_fencing};
use crate::workloads::{Completion, Operation};

mod objects;
mod running;

pub(super) const CLIENT: super::BuiltIn = super::BuiltIn {
    name: "postgres",
    port: 5432,
    workloads: &["register", "append", "set", "rw-register", "counter", "queue", "bank", "lock"],
    connect: |target| Ok(Box::new(Postgres::connect(target)?)),
    leads: |target| Some((Postgres::leads(target)?, String::new())),
    digest: None,
    running: running::RUNNING,
};

/// A connection to a server. The description creates the tables: each element of a set is a row of
/// `elements`, each of a queue one of `queue`, and all other values are rows of `kv`.
pub(crate) struct Postgres {
    stream: BufReader<TimedStream>,
    /// The isolation level of transactions, such as `serializable`.
    isolation: String,
    /// Whether locks return tokens.
    has_fencing: bool,
    /// The arguments of an advisory lock before its key. They keep it apart from the locks of other users.
    lock_space: String,
    /// Whether this connection has acquired a lock, and not released it.
    holds_lock: bool,
}

/// Error codes which mean that the server has undone a query: the transaction was rolled back
/// because of a conflict or a deadlock, or the server only accepts reads.
const UNDONE: [&str; 4] = ["40000", "40001", "40P01", "25006"];

/// The first column of all rows that a query returned. Every query here has only one column.
type Rows = Vec<Option<String>>;

/// An error that the server returned.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Rejection {
    /// The code of the error, as in the appendix of the manual.
    sqlstate: String,
    message: String,
}

impl Postgres {
    /// Connects as the user `postgres` to the database of the same name, unless the server was
    /// already running.
    fn connect(&Target { address, timeout, set, prefix }: &Target<'_>) -> io::Result<Postgres> {
        /// Version 3.0 of the protocol.
        const VERSION: i32 = 3 << 16;
        let stream = TimedStream::new(TcpStream::connect_timeout(&address, timeout)?, timeout)?;
        let mut start = VERSION.to_be_bytes().to_vec();
        let parameters =
            prefix.map_or(vec![("user", String::from("postgres"))], running::parameters);
        for (name, value) in parameters {
            start.extend(format!("{name}\0{value}\0").as_bytes());
        }
        start.push(0);

        let mut postgres = Postgres {
            stream: BufReader::new(stream),
            isolation: level(set.get("isolation").map_or("serializable", String::as_str)),
            has_fencing: has_fencing(set),
            lock_space: prefix.map(|prefix| format!("hashtext('{prefix}'), ")).unwrap_or_default(),
            holds_lock: false,
        };
        postgres.send(&[], &start)?;
        let started = reply(&mut postgres.stream)?;
        started.map_err(Rejection::into_error)?;
        Ok(postgres)
    }

    /// Whether a server accepts writes. `None` if it does not reply.
    fn leads(target: &Target<'_>) -> Option<bool> {
        let mut postgres = Postgres::connect(target).ok()?;
        let rows = postgres.query("SELECT pg_is_in_recovery()").ok()?.ok()?;
        Some(rows == [Some(String::from("f"))])
    }

    fn query(&mut self, text: &str) -> io::Result<Result<Rows, Rejection>> {
        self.send(b"Q", &[text.as_bytes(), b"\0"].concat())?;
        reply(&mut self.stream)
    }

    /// Starts a transaction with `steps`, and passes their rows to `finish`. That returns further
    /// steps, which may be none, and the completion for a commit; or it fails with the completion for
    /// a rollback. An error before COMMIT means that nothing happened.
    fn transact(
        &mut self,
        steps: &str,
        finish: impl FnOnce(Rows) -> Result<(String, Completion), Completion>,
    ) -> io::Result<Completion> {
        let undone = |error: Rejection| Completion::NotExecuted(error.message);
        let rows = self.query(&format!("BEGIN ISOLATION LEVEL {}; {steps}", self.isolation))?;
        let finished = match rows.map_err(undone).and_then(finish) {
            Ok((steps, completion)) if steps.is_empty() => Ok(completion),
            Ok((steps, completion)) => self.query(&steps)?.map(|_| completion).map_err(undone),
            Err(failed) => Err(failed),
        };
        Ok(match finished {
            Ok(completion) => {
                self.query("COMMIT")?.map_or_else(Rejection::completion, |_| completion)
            }
            Err(failed) => {
                self.query("ROLLBACK")?.ok();
                failed
            }
        })
    }

    fn send(&mut self, kind: &[u8], body: &[u8]) -> io::Result<()> {
        let size_bytes = (body.len() as u32 + 4).to_be_bytes();
        self.stream.get_mut().write_all(&[kind, &size_bytes, body].concat())
    }
}

impl Connection for Postgres {
    fn perform(&mut self, _process: u64, operation: &Operation) -> Completion {
        let performed = match operation.workload.name {
            "append" | "rw-register" => self.transaction(operation),
            "bank" => self.bank(operation),
            "lock" => self.lock(operation),
            _ => match objects::statement(operation) {
                Some(query) => {
                    self.query(&query).map(|reply| objects::completion(operation, reply))
                }
                None => Ok(operation.unsupported()),
            },
        };
        performed.unwrap_or_else(|error| Completion::Indeterminate(error.to_string()))
    }
}

/// The name of an isolation level in SQL. `repeatable read` is snapshot isolation in PostgreSQL.
fn level(isolation: &str) -> String {
    isolation.replace("snapshot-isolation", "repeatable-read").replace('-', " ")
}

/// Reads the reply to a query: all messages until the server is ready for the next query.
fn reply(input: &mut impl Read) -> io::Result<Result<Rows, Rejection>> {
    let (mut rows, mut rejection) = (Vec::new(), None);
    loop {
        let (kind, body) = match (message(input), rejection) {
            // After a fatal error, the server closes the connection.
            (Err(_), Some(rejection)) => return Err(Rejection::into_error(rejection)),
            (message, before) => {
                rejection = before;
                message?
            }
        };
        match kind {
            b'R' if body != [0; 4] => {
                let why = "the server asks for a password; use `trust`";
                return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
            }
            b'D' => rows.push(first_column(&body)?),
            b'E' => rejection = Some(Rejection::parse(&body)),
            // Also the reply to a COMMIT after an error.
            b'C' if body == b"ROLLBACK\0" => {
                let [sqlstate, message] = ["40000", "rolled back"].map(String::from);
                rejection = Some(Rejection { sqlstate, message });
            }
            b'Z' => return Ok(rejection.map_or(Ok(rows), Err)),
            // Names of columns, numbers of rows, notices and settings.
            _ => {}
        }
    }
}

/// Reads the next message of the server: its kind and its body.
fn message(input: &mut impl Read) -> io::Result<(u8, Vec<u8>)> {
    let mut head = [0; 5];
    input.read_exact(&mut head)?;
    let [kind, size_bytes @ ..] = head;
    // The size includes itself.
    let size_bytes = u32::from_be_bytes(size_bytes).checked_sub(4).ok_or_else(invalid)?;
    let mut body = Vec::new();
    input.take(size_bytes.into()).read_to_end(&mut body)?;
    if body.len() == size_bytes as usize { Ok((kind, body)) } else { Err(invalid()) }
}

/// The first value of a row. The message has the number of columns, then the size of each value, or
/// -1 for null.
fn first_column(row: &[u8]) -> io::Result<Option<String>> {
    let (size_bytes, rest) =
        row.get(2..).and_then(|row| row.split_first_chunk()).ok_or_else(invalid)?;
    let Ok(size_bytes) = usize::try_from(i32::from_be_bytes(*size_bytes)) else { return Ok(None) };
    let value = rest.get(..size_bytes).ok_or_else(invalid)?;
    Ok(Some(String::from_utf8_lossy(value).into_owned()))
}

fn invalid() -> io::Error {
    io::Error::other("the reply is not one of PostgreSQL, or the connection broke")
}

impl Rejection {
    /// Parses an error. Each field is a letter and a text that ends in zero.
    fn parse(body: &[u8]) -> Rejection {
        let field = |name| {
            let mut fields = body.split(|byte| *byte == 0).filter_map(<[u8]>::split_first);
            let field = fields.find(|(letter, _)| **letter == name);
            field.map_or(String::new(), |(_, text)| String::from_utf8_lossy(text).into_owned())
        };
        Rejection { sqlstate: field(b'C'), message: field(b'M') }
    }

    /// An unknown user or database, or a missing right, has the kind `InvalidInput`.
    fn into_error(self) -> io::Error {
        let is_of_user = ["28000", "3D000", "42501"].contains(&&*self.sqlstate);
        io::Error::new(
            if is_of_user { io::ErrorKind::InvalidInput } else { io::ErrorKind::Other },
            self.message,
        )
    }

    /// The outcome of a write or commit that was answered with this error.
    fn completion(self) -> Completion {
        match UNDONE.contains(&&*self.sqlstate) {
            true => Completion::NotExecuted(self.message),
            false => Completion::Indeterminate(self.message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::{Found, register};

    /// The completion that the client derives from messages of PostgreSQL 15, each a letter and its
    /// body.
    fn of(operation: Operation, messages: &[(u8, &[u8])]) -> Completion {
        let messages = messages.iter().copied().chain([(b'Z', &b"I"[..])]).map(|(kind, body)| {
            [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
        });
        let bytes = messages.collect::<Vec<_>>().concat();
        let reply = reply(&mut &bytes[..]).expect("complete messages");
        objects::completion(&operation, reply)
    }

    #[test]
    fn recorded_replies_are_understood() {
        let row = (b'D', &b"\0\x01\0\0\0\x033.1"[..]);
        let [selected, inserted] = [&b"SELECT 1\0"[..], b"INSERT 0 1\0"].map(|tag| (b'C', tag));
        let text = || String::from("3.1");
        let cas = || register::cas(7, None, "3.1");
        assert_eq!(of(register::read(7), &[row, selected]), Completion::ok(text()));
        assert_eq!(of(register::read(7), &[selected]), Completion::DONE);
        assert_eq!(of(register::write(7, text()), &[inserted]), Completion::DONE);
        assert_eq!(of(cas(), &[row, inserted]), Completion::DONE);
        assert_eq!(of(cas(), &[inserted]), Completion::Mismatch(Found::Unknown));
    }

    #[test]
    fn only_writes_that_the_server_undid_did_not_happen() {
        let conflict = b"SERROR\0C40001\0Mcould not serialize access\0\0";
        let shutdown = b"SFATAL\0C57P01\0Mterminating connection\0\0";
        let write = || register::write(7, String::from("3.1"));
        let undone = Completion::NotExecuted(String::from("could not serialize access"));
        assert_eq!(of(write(), &[(b'E', conflict)]), undone);
        assert!(matches!(of(write(), &[(b'E', shutdown)]), Completion::Indeterminate(_)));
        assert!(matches!(of(write(), &[(b'C', b"ROLLBACK\0")]), Completion::NotExecuted(_)));
    }

    #[test]
    fn broken_replies_are_errors() {
        let error = |bytes: &[u8]| reply(&mut &*bytes).expect_err("incomplete").to_string();
        assert!(error(b"Z\0\0\0\x05").contains("not one of PostgreSQL"));
        assert!(error(b"Z\0\0\0\0").contains("not one of PostgreSQL"));
        assert!(error(b"D\0\0\0\x08\0\x01\0\0").contains("not one of PostgreSQL"));
        assert!(error(b"R\0\0\0\x08\0\0\0\x03").contains("password"));
        assert_eq!(error(b"E\0\0\0\x0dMstarts\0\0"), "starts");
    }
}
