//! The secrets of a cluster: one for the nodes, and one derived from it for the clients.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::process::geteuid;

use super::error::Error;
use super::files::of_clients;
use crate::wire::client_secret;

/// 32 bytes shared by all nodes, or by all clients. Never printed in a log or an error.
#[derive(Clone)]
pub struct Secret {
    bytes: [u8; Secret::SIZE_BYTES],
    holder: Holder,
    /// Another secret that nodes accept, during a change.
    second: Option<[u8; Secret::SIZE_BYTES]>,
    /// The `secret_file` of the cluster file, if the secret was found through it.
    pub(super) origin: Option<PathBuf>,
    /// Whether this secret of the clients follows `origin` itself, whatever `client.secret` has.
    follows_nodes: bool,
}

/// The programs that share a secret.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Holder {
    /// The nodes of a cluster.
    Nodes,
    /// Its clients.
    Clients,
}

/// The prefix of the secret in the file of the clients, so that the two files cannot be confused.
const CLIENTS: &str = "clients ";

const COPY_OF_CLIENTS: &str = "copy it from where `quorate-node init` made it, or make it on a node with `quorate-node client-secret`";

impl Secret {
    /// The size of a secret.
    pub const SIZE_BYTES: usize = 32;

    fn of(bytes: [u8; Secret::SIZE_BYTES], holder: Holder) -> Secret {
        Secret { bytes, holder, second: None, origin: None, follows_nodes: false }
    }

    /// Returns the secret of the clients that is now in the place of this one; none if it cannot be read.
    pub(crate) fn read_again(&self) -> Option<Secret> {
        let origin = self.origin.as_deref()?;
        // A pipe cannot be read twice.
        let files = [origin.to_owned(), origin.with_file_name(super::CLIENT_SECRET_FILE)];
        let are_files = files.iter().all(|file| file.is_file() || !file.exists());
        let read = || match self.follows_nodes {
            true => Secret::read(origin, origin, Holder::Nodes).map(|secret| secret.for_clients()),
            false => of_clients(origin, origin),
        };
        let bytes = are_files.then(read)?.ok()?.bytes;
        Some(Secret { bytes, ..self.clone() })
    }

    /// Derives the secret of the clients. Panics if this is not the secret of the nodes.
    pub fn for_clients(&self) -> Secret {
        assert_eq!(self.holder, Holder::Nodes, "clients have no secret to derive another from");
        let bytes = client_secret(&self.bytes).try_into().expect("a derived key has 32 bytes");
        Secret { bytes, holder: Holder::Clients, second: None, ..self.clone() }
    }

    /// Returns the bytes of the secret. Use them only to derive keys.
    pub fn bytes(&self) -> &[u8; Secret::SIZE_BYTES] {
        &self.bytes
    }

    /// Parses the content of a secret file. Surrounding white space is ignored, because editors and `echo`
    /// add it. Errors name positions, never the digits.
    pub(super) fn parse(file: &Path, text: &[u8], holder: Holder) -> Result<Secret, Error> {
        let text = super::text::decode(file, text)?;
        let lines = text.lines().map(|line| line.trim_ascii().as_bytes());
        let lines: Vec<&[u8]> = lines.filter(|line| !line.is_empty()).collect();
        let first = Secret::parse_line(file, lines.first().copied().unwrap_or_default(), holder)?;
        match (holder, &lines[1..]) {
            (_, []) => Ok(first),
            (Holder::Nodes, [second]) => {
                Ok(first.with_second(Some(&Secret::parse_line(file, second, holder)?)))
            }
            _ => {
                let remedy = "keep one secret for clients, and at most two for nodes";
                Err(Error::new(file, "", format!("has {} lines", lines.len()), remedy))
            }
        }
    }

    fn parse_line(file: &Path, text: &[u8], holder: Holder) -> Result<Secret, Error> {
        let remedy = match holder {
            Holder::Nodes => "copy the file from another node; it has 64 hexadecimal digits",
            Holder::Clients => COPY_OF_CLIENTS,
        };
        let refuse = |found: String| Error::new(file, "", found, remedy);
        let digits = match (holder, text.strip_prefix(CLIENTS.as_bytes())) {
            (Holder::Nodes, Some(_)) => {
                let remedy = "copy the secret of the nodes (cluster.secret) from another node";
                return Err(Error::new(file, "", "holds the secret of clients", remedy));
            }
            (Holder::Clients, None) if text.len() == 2 * Secret::SIZE_BYTES => {
                let remedy = "give clients the file client.secret, and keep this one on the nodes";
                return Err(Error::new(file, "", "holds the secret of the nodes", remedy));
            }
            (_, digits) => digits.unwrap_or(text),
        };
        let value = |digit: &u8| char::from(*digit).to_digit(16);
        if let Some(position) = digits.iter().position(|digit| value(digit).is_none()) {
            return Err(refuse(format!("digit {} is not hexadecimal", position + 1)));
        }
        if digits.len() != 2 * Secret::SIZE_BYTES {
            return Err(refuse(format!("has {} hexadecimal digits", digits.len())));
        }
        let mut bytes = [0; Secret::SIZE_BYTES];
        for (byte, digit) in bytes.iter_mut().zip(digits.as_chunks::<2>().0) {
            let halves = digit.each_ref().map(|digit| value(digit).expect("checked above") as u8);
            *byte = halves[0] << 4 | halves[1];
        }
        Ok(Secret::of(bytes, holder))
    }
}

#[doc(hidden)]
impl Secret {
    /// Creates a random secret for the nodes. Fails if the operating system has no random numbers.
    pub fn fresh() -> Result<Secret, getrandom::Error> {
        let mut bytes = [0; Secret::SIZE_BYTES];
        getrandom::fill(&mut bytes)?;
        Ok(Secret::of(bytes, Holder::Nodes))
    }

    /// Returns the bytes of this secret, and those of the second one if there is one.
    pub fn all(&self) -> impl Iterator<Item = &[u8]> {
        [&self.bytes].into_iter().chain(&self.second).map(|bytes| &bytes[..])
    }

    /// Returns a name for each of [`Secret::all`], which may be shown.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.all()
            .map(|bytes| hexadecimal(&blake3::derive_key("Quorate, name of a secret", bytes)[..4]))
    }

    /// Returns the second secret, which nodes accept but do not use.
    pub fn second(&self) -> Option<Secret> {
        self.second.map(|bytes| Secret::of(bytes, self.holder))
    }

    /// Returns this secret with another second one.
    pub fn with_second(&self, second: Option<&Secret>) -> Secret {
        Secret { second: second.map(|second| second.bytes), ..self.clone() }
    }

    /// As [`Secret::for_clients`], for a client within a node. It follows a change of the nodes' secret, even
    /// if the host has an outdated `client.secret`.
    pub fn for_own_clients(&self) -> Secret {
        Secret { follows_nodes: true, ..self.for_clients() }
    }

    /// Returns the content of the secret file: a line of 64 hexadecimal digits for each secret; for
    /// clients, with a prefix.
    pub fn text(&self) -> String {
        let holder = if self.holder == Holder::Clients { CLIENTS } else { "" };
        self.all().map(|bytes| format!("{holder}{}\n", hexadecimal(bytes))).collect()
    }

    /// Reads a secret file. `named_by`: the cluster file, for messages. A file that other users can
    /// read or write is refused, as ssh does with private keys: the secret is all that proves a
    /// node's identity, and a warning in a log would be overlooked.
    pub fn read(file: &Path, named_by: &Path, holder: Holder) -> Result<Secret, Error> {
        const TEXT_BYTES_MAX: u64 = 4096;
        let failed = |error: std::io::Error| {
            let named_by = named_by.display();
            let remedy = match error.kind() {
                std::io::ErrorKind::NotFound if holder == Holder::Clients => COPY_OF_CLIENTS,
                std::io::ErrorKind::NotFound => "copy it from where `quorate-node init` made it",
                std::io::ErrorKind::PermissionDenied => "make the user of this program its owner",
                _ => "check that it is a readable regular file",
            };
            Error::new(file, "", format!("the secret for {named_by}: {error}"), remedy)
        };
        let mut open = File::open(file).map_err(failed)?;
        let metadata = open.metadata().map_err(failed)?;
        let (mode, most) = (metadata.mode() & 0o777, mode_max(metadata.uid(), geteuid().as_raw()));
        if mode & !most & 0o077 != 0 {
            let found = format!("the secret is open to other users (mode {mode:04o})");
            let remedy = format!("run chmod {most:o} {}", file.display());
            return Err(Error::new(file, "", found, &remedy));
        }
        let mut text = Vec::new();
        open.by_ref().take(TEXT_BYTES_MAX).read_to_end(&mut text).map_err(failed)?;
        Secret::parse(file, &text, holder)
    }
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the most permissive mode that a secret file may have. `owner`, `reader`: the user ids of
/// the file and of this process. A file of root may be readable by its group, because systemd
/// passes credentials to a service by an access list, which appears as group permissions.
/// PostgreSQL has the same rule for its keys.
fn mode_max(owner: u32, reader: u32) -> u32 {
    if owner == 0 && reader != 0 { 0o640 } else { 0o600 }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Secret(..)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secret_survives_its_text_form_and_is_unique() {
        let (one, other) = (Secret::fresh().expect("random"), Secret::fresh().expect("random"));
        let read =
            Secret::parse(Path::new("s"), one.text().to_uppercase().as_bytes(), Holder::Nodes);
        assert_eq!(read.expect("its own text").bytes(), one.bytes());
        assert_ne!(one.bytes(), other.bytes());
    }

    #[test]
    fn secrets_of_nodes_and_clients_are_not_interchangeable() {
        let nodes = Secret::fresh().expect("random");
        let clients = nodes.for_clients();
        let parse = |secret: &Secret, holder| {
            let read = Secret::parse(Path::new("s"), secret.text().as_bytes(), holder);
            read.map(|read| *read.bytes()).map_err(|error| error.to_string())
        };
        assert_eq!(parse(&clients, Holder::Clients).as_ref(), Ok(clients.bytes()));
        let as_node = parse(&clients, Holder::Nodes).expect_err("of clients");
        assert!(as_node.contains("holds the secret of clients"), "{as_node}");
        let as_client = parse(&nodes, Holder::Clients).expect_err("of nodes");
        assert!(as_client.contains("holds the secret of the nodes"), "{as_client}");
    }

    #[test]
    fn only_a_secret_of_root_may_be_readable_by_its_group() {
        assert_eq!(mode_max(0, 1000), 0o640);
        for (owner, reader) in [(1000, 1000), (0, 0), (1001, 1000), (1000, 0)] {
            assert_eq!(mode_max(owner, reader), 0o600, "{owner} {reader}");
        }
    }

    #[test]
    fn errors_and_debug_output_do_not_contain_the_secret() {
        let secret = Secret::fresh().expect("random");
        assert_eq!(format!("{secret:?}"), "Secret(..)");
        let text = secret.text();
        for broken in [format!("{}z", text.trim()), text[..63].to_owned()] {
            let error = Secret::parse(Path::new("s"), broken.as_bytes(), Holder::Nodes);
            let error = error.expect_err("broken");
            for shown in [error.to_string(), format!("{error:?}")] {
                assert!(!shown.contains(&text[..8]), "{shown}");
            }
        }
    }
}
