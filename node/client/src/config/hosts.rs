//! Addresses as people write them, with host names, and their lookup.
//!
//! A name is resolved when the cluster file is read, and again by a [`Refresher`]. A name without an address
//! is not an error of the file: in a container, it appears only when its node starts.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use super::cluster::Cluster;
use super::error::Error;
use crate::protocol::NodeId;

/// The least time between two lookups of a [`Refresher`].
const PAUSE: Duration = Duration::from_secs(1);
/// For how long a client waits for further names once it has an address. Its [`Refresher`] finds the rest.
const STRAGGLERS: Duration = Duration::from_millis(200);
const SYNTAX: &str = "write HOST:PORT, as in 10.0.0.1:7001, [fd00::1]:7001 or db1.example.com:7001";

/// An address in a cluster file or on a command line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Host {
    /// An IP address and a port.
    Ip(SocketAddr),
    /// A host name in lower case, and a port.
    Name(String, u16),
}

/// The addresses in a cluster file.
pub(crate) type Hosts = BTreeMap<NodeId, Host>;

impl Host {
    /// Parses an address, or returns what to write instead.
    pub fn parse(written: &str) -> Result<Host, &'static str> {
        if let Ok(address) = written.parse() {
            return Ok(Host::Ip(address));
        }
        let (name, port) = written.rsplit_once(':').ok_or(SYNTAX)?;
        let is_label = |label: &str| {
            let is_plain = |letter: u8| letter.is_ascii_alphanumeric() || b"-_".contains(&letter);
            (1..=63).contains(&label.len()) && label.bytes().all(is_plain)
        };
        let mut labels = name.strip_suffix('.').unwrap_or(name).split('.');
        // The resolver would read a mistyped address such as 10.0.1 or 0x7f.1 as some other address.
        let is_number = |last: &str| last.starts_with("0x") || last.parse::<u128>().is_ok();
        let is_name = name.len() <= 254 && labels.clone().all(is_label);
        match port.parse() {
            Ok(port) if is_name && !labels.next_back().is_some_and(is_number) => {
                Ok(Host::Name(name.to_ascii_lowercase(), port))
            }
            _ => Err(SYNTAX),
        }
    }

    /// Returns the IP address and port; none for a name.
    pub fn ip(&self) -> Option<SocketAddr> {
        match self {
            Host::Ip(address) => Some(*address),
            Host::Name(..) => None,
        }
    }

    /// Returns the port.
    pub fn port(&self) -> u16 {
        match self {
            Host::Ip(address) => address.port(),
            Host::Name(_, port) => *port,
        }
    }

    /// Returns the addresses of the host, IPv4 first; none if the name does not resolve. May block for
    /// seconds.
    pub fn resolve(&self) -> Vec<SocketAddr> {
        self.look_up().unwrap_or_default()
    }

    /// As [`Host::resolve`], but fails if the name service has no answer for now.
    fn look_up(&self) -> io::Result<Vec<SocketAddr>> {
        let (name, port) = match self {
            Host::Ip(address) => return Ok(vec![*address]),
            // RFC 6761 reserves these names, and asks that no server is queried for them.
            Host::Name(name, _) if name.trim_end_matches('.').ends_with(".invalid") => {
                return Ok(Vec::new());
            }
            Host::Name(name, port) => (name.as_str(), *port),
        };
        let found = match (name, port).to_socket_addrs() {
            Err(error) if is_passing(&error) => return Err(error),
            found => found.into_iter().flatten(),
        };
        let mut found: Vec<SocketAddr> = found.filter(|found| !is_unresolved(*found)).collect();
        found.sort();
        found.dedup();
        Ok(found)
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Ip(address) => address.fmt(f),
            Host::Name(name, port) => write!(f, "{name}:{port}"),
        }
    }
}

/// Parses an address on a command line, and resolves its host name if it has one.
pub fn address_argument(written: &str) -> Result<SocketAddr, AddressError> {
    let host = Host::parse(written).map_err(AddressError::Malformed)?;
    let found = host.look_up().map_err(|_| AddressError::NoNameService)?;
    found.first().copied().ok_or(AddressError::Unresolved)
}

/// The error of [`address_argument`].
#[derive(Debug, PartialEq, Eq)]
pub enum AddressError {
    /// The text is not an address, for this reason.
    Malformed(&'static str),
    /// The host name has no address.
    Unresolved,
    /// The lookup failed, which is not a mistake of the user.
    NoNameService,
}

impl std::fmt::Display for AddressError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            AddressError::Malformed(why) => why,
            AddressError::Unresolved => {
                "the host name does not resolve; check its spelling, or write an IP address"
            }
            AddressError::NoNameService => "the name service fails for now; try again",
        })
    }
}

impl std::error::Error for AddressError {}

/// Whether a failed lookup may succeed later, without a change of the name. The standard library has only the
/// text of `getaddrinfo`; these are the final answers of glibc and of musl.
pub fn is_passing(error: &io::Error) -> bool {
    let finals = ["not known", "No address associated", "does not resolve", "no usable address"];
    let text = error.to_string();
    !finals.iter().any(|it| text.contains(it))
}

/// Returns the address that stands for a name without an address.
pub(super) fn unresolved(is_ipv4: bool, port: u16) -> SocketAddr {
    let ip: IpAddr =
        if is_ipv4 { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    SocketAddr::new(ip, port)
}

/// Whether an address stands for a name without an address. Nothing must be sent there.
pub fn is_unresolved(address: SocketAddr) -> bool {
    address.ip().is_unspecified()
}

impl Cluster {
    /// Sets the address of each node that `hosts` gives by name. All names are resolved at once. `patience`:
    /// the longest wait of a client; a node waits for all names.
    pub(super) fn resolve(
        &mut self,
        hosts: &Hosts,
        patience: Option<Duration>,
    ) -> Result<(), Error> {
        let found = resolve_all(hosts, patience);
        // A node has one socket. Names follow the addresses in the file, or else prefer IPv4.
        let resolved = found.iter().flat_map(|(_, addresses)| addresses).min().copied();
        let is_ipv4 = hosts.values().find_map(Host::ip).or(resolved).is_none_or(|it| it.is_ipv4());
        for (node, addresses) in found {
            let address = addresses.into_iter().find(|address| address.is_ipv4() == is_ipv4);
            if self.secret_file.is_none() && address.is_some_and(|it| !it.ip().is_loopback()) {
                return Err(self.needs_secret(node));
            }
            self.place(node, address.unwrap_or(unresolved(is_ipv4, hosts[&node].port())));
        }
        Ok(())
    }
}

#[doc(hidden)]
impl Cluster {
    /// Returns the error of the name service, if it has no answer for the host of `node` for now.
    pub fn name_service_failure(&self, node: NodeId) -> Option<io::Error> {
        let host = read(&self.file, self.tag()).remove(&node)?;
        let error = match host.look_up() {
            Ok(found) if found.is_empty() => return None,
            Ok(_) => "it has an address only now".to_owned(),
            Err(error) => error.to_string(),
        };
        Some(io::Error::other(format!("{host}: {error}; start the node again")))
    }

    /// Whether the file has a host name for a node, other than `localhost`.
    pub fn has_host_name(&self, node: NodeId) -> bool {
        let host = read(&self.file, self.tag()).remove(&node);
        host.is_some_and(|host| host.ip().is_none() && !host.to_string().starts_with("localhost:"))
    }

    /// Returns the error for a node whose host name has no address. `remedy`: another way out, if any.
    pub fn unresolved(&self, node: NodeId, remedy: &str) -> Error {
        let host = read(&self.file, self.tag()).remove(&node);
        let name = host.map_or(String::new(), |host| format!(" in {host}"));
        let found = format!("the host name{name} of node {} does not resolve", node.0);
        Error::new(
            &self.file,
            "",
            found,
            &format!("check its spelling and the name service{remedy}"),
        )
    }
}

/// Returns the addresses of each name; none for those that take too long.
fn resolve_all(hosts: &Hosts, patience: Option<Duration>) -> Vec<(NodeId, Vec<SocketAddr>)> {
    let ((sender, results), mut found) = (mpsc::channel(), BTreeMap::new());
    for (node, host) in hosts.clone().into_iter().filter(|(_, host)| host.ip().is_none()) {
        let sender = sender.clone();
        found.insert(node, Vec::new());
        thread::spawn(move || sender.send((node, host.resolve())));
    }
    drop(sender);
    let (mut has_address, mut until) =
        (found.len() < hosts.len(), patience.map(|it| Instant::now() + it));
    loop {
        if has_address {
            until = until.map(|until| until.min(Instant::now() + STRAGGLERS));
        }
        let left = until.map_or(Duration::MAX, |it| it.saturating_duration_since(Instant::now()));
        let Ok((node, addresses)) = results.recv_timeout(left) else {
            return found.into_iter().collect();
        };
        has_address |= !addresses.is_empty();
        found.insert(node, addresses);
    }
}

/// Reads a cluster file again and resolves its names, in other threads. So a running program follows
/// names whose addresses change, and corrections of the file.
pub struct Refresher {
    file: PathBuf,
    tag: u64,
    /// The addresses in the file when it was last read. Only changes count, because a program may have
    /// replaced these addresses on purpose.
    hosts: Hosts,
    /// Whether the program can send to IPv4 and to IPv6 addresses.
    families: (bool, bool),
    has_secret: bool,
    /// The results of the running lookup. The lock is never taken; it only makes a client `Sync`.
    results: Option<Mutex<Receiver<Found>>>,
    next: Instant,
}

/// A node, its address in the file, and the addresses of that host.
type Found = (NodeId, Host, Vec<SocketAddr>);

impl Refresher {
    /// Creates a refresher for a program whose socket has the address `local`.
    pub fn new(cluster: &Cluster, local: SocketAddr) -> Refresher {
        let (file, tag) = (cluster.file.clone(), cluster.tag());
        Refresher {
            hosts: read(&file, tag),
            file,
            tag,
            families: (local.is_ipv4() || local.ip().is_unspecified(), local.is_ipv6()),
            has_secret: cluster.secret_file.is_some(),
            results: None,
            next: Instant::now(),
        }
    }

    /// Starts a lookup, unless one is running or has just run.
    pub fn start(&mut self, now: Instant) {
        if self.results.is_some() || now < self.next {
            return;
        }
        self.next = now + PAUSE;
        let (file, tag, (sender, results)) = (self.file.clone(), self.tag, mpsc::channel());
        let look_up = move || {
            for (node, host) in read(&file, tag) {
                let (is_name, sender) = (host.ip().is_none(), sender.clone());
                let resolve = move || drop(sender.send((node, host.clone(), host.resolve())));
                // A name that takes long must not delay the others of this lookup.
                if is_name { drop(thread::Builder::new().spawn(resolve)) } else { resolve() }
            }
        };
        // Without a thread, the addresses stay as they are until the next attempt.
        let started = thread::Builder::new().name("names".into()).spawn(look_up);
        self.results = started.ok().map(|_| Mutex::new(results));
    }

    /// Returns the next node that a lookup has found, with at least one address. Never blocks.
    pub fn result(&mut self) -> Option<(NodeId, Vec<SocketAddr>)> {
        loop {
            let (node, host, mut addresses) =
                match self.results.as_mut()?.get_mut().ok()?.try_recv() {
                    Ok(result) => result,
                    Err(TryRecvError::Empty) => return None,
                    Err(TryRecvError::Disconnected) => return self.results.take().and(None),
                };
            let is_name = host.ip().is_none();
            let is_changed = self.hosts.insert(node, host.clone()) != Some(host);
            let (has_ipv4, has_ipv6) = self.families;
            addresses.retain(|address| if address.is_ipv4() { has_ipv4 } else { has_ipv6 });
            addresses.retain(|address| self.has_secret || address.ip().is_loopback());
            if (is_name || is_changed) && !addresses.is_empty() {
                return Some((node, addresses));
            }
        }
    }
}

/// Returns the addresses in a cluster file; none unless it is valid, and has this [`Cluster::tag`].
fn read(file: &Path, tag: u64) -> Hosts {
    // A pipe cannot be read twice.
    let text = file.is_file().then(|| fs::read(file).ok()).flatten();
    let parsed = text.and_then(|text| Cluster::parse_written(file, &text).ok());
    parsed.filter(|(cluster, ..)| cluster.tag() == tag).map(|(_, hosts)| hosts).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(dir: &Path, name: &str, addresses: [&str; 2]) -> PathBuf {
        let [one, two] = addresses;
        let nodes = format!(r#"{{"id": 1, "address": "{one}"}}, {{"id": 2, "address": "{two}"}}"#);
        let text = format!(r#"{{"cluster": "{name}", "nodes": [{nodes}]}}"#);
        fs::write(dir.join("cluster.json"), text).expect("writable");
        dir.join("cluster.json")
    }

    fn refreshed(refresher: &mut Refresher) -> Vec<String> {
        refresher.start(refresher.next);
        let mut found = Vec::new();
        while refresher.results.is_some() {
            found.extend(refresher.result().map(|(node, to)| format!("{node} {to:?}")));
            thread::yield_now();
        }
        found.sort();
        found
    }

    #[test]
    fn mistyped_address_is_not_a_name() {
        let wrong = ["10.0.1:1", "10.0.0.256:1", "0x7f:1", "a b:1", "a..b:1", ":1", "db1", "::1:1"];
        for written in wrong {
            assert_eq!(Host::parse(written), Err(SYNTAX), "{written}");
        }
        for written in ["db1:1", "node_1:1", "3f2a9c:1", "q-0.q.default.svc.cluster.local.:7001"] {
            assert_eq!(Host::parse(written).map(|host| host.to_string()).as_deref(), Ok(written));
        }
    }

    #[test]
    fn refresher_reports_names_and_changed_addresses_of_the_same_cluster() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = file(dir.path(), "c", ["127.0.0.1:1", "down.invalid:2"]);
        let (cluster, _) = Cluster::load(&path).expect("one node has an address");
        assert!(is_unresolved(cluster.nodes[1].address));
        let mut refresher = Refresher::new(&cluster, cluster.nodes[0].address);
        assert_eq!(refreshed(&mut refresher), [""; 0]);
        file(dir.path(), "c", ["127.0.0.2:1", "LocalHost:2"]);
        assert_eq!(refreshed(&mut refresher), ["n1 [127.0.0.2:1]", "n2 [127.0.0.1:2]"]);
        assert_eq!(refreshed(&mut refresher), ["n2 [127.0.0.1:2]"]);
        file(dir.path(), "other", ["127.0.0.3:1", "localhost:2"]);
        assert_eq!(refreshed(&mut refresher), [""; 0]);
    }

    #[test]
    fn client_without_any_address_is_refused_with_the_name() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = file(dir.path(), "c", ["one.invalid:1", "two.invalid:2"]);
        let error = Cluster::load(&path).expect_err("no address").to_string();
        assert!(
            error.contains("name in one.invalid:1 of node 1 does not resolve; check"),
            "{error}"
        );
    }
}
