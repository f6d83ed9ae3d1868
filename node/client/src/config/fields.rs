//! The fields of the cluster file, and the rules between them.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, MapAccess, Visitor};

use super::cluster::{Cluster, NODES_MAX, Node, replication_default};
use super::error::Error;
use super::hosts::{Host, Hosts, is_unresolved, unresolved};
use super::limits::{Limits, Timing, integer};
use crate::protocol::NodeId;

/// The cluster file before the rules between fields are checked.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    cluster: String,
    secret_file: Option<PathBuf>,
    #[serde(default)]
    encryption: Encryption,
    #[serde(rename = "partitions", default = "one", deserialize_with = "integer::<1, 1024, _, _>")]
    group_count: u32,
    // Zero if it is missing.
    #[serde(default, deserialize_with = "integer::<1, 32, _, _>")]
    replication: usize,
    nodes: Vec<Object<WrittenNode>>,
    #[serde(default)]
    joined: Vec<Object<WrittenNode>>,
    #[serde(default)]
    timing: Object<Timing>,
    #[serde(default)]
    limits: Object<Limits>,
}

/// Nodes and clients always encrypt. But without a secret, anyone knows the keys, and `Required` refuses that.
#[derive(Clone, Copy, PartialEq, Eq, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Encryption {
    #[default]
    Optional,
    Required,
}

const REACHABLE: &str = "write the address at which other machines reach this node";
const ANY_PORT: &str = "write a port from 1 to 65535";
const ONE_FAMILY: &str = "write all addresses in IPv4 or all in IPv6: a node has one socket";
const ADD_SECRET: &str = r#"add "secret_file": "cluster.secret"; `quorate-node init` makes one"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenNode {
    #[serde(deserialize_with = "integer::<1, 65534, _, _>")]
    id: u16,
    address: String,
}

fn one() -> u32 {
    1
}

/// A JSON object with the fields of `T`. Code derived by serde also accepts an array of the values,
/// which is always a mistake here.
#[derive(Default)]
struct Object<T>(T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Object<T>, D::Error> {
        struct Fields<T>(PhantomData<T>);

        impl<'de, T: Deserialize<'de>> Visitor<'de> for Fields<T> {
            type Value = T;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<T, A::Error> {
                T::deserialize(MapAccessDeserializer::new(fields))
            }
        }
        from.deserialize_map(Fields(PhantomData)).map(Object)
    }
}

impl Cluster {
    /// Parses a cluster file. `file`: its path, for messages and to find the secret beside it.
    /// Resolves its host names, which may take seconds.
    pub fn parse(file: &Path, text: &[u8]) -> Result<Cluster, Error> {
        let (mut cluster, hosts) = Cluster::parse_written(file, text)?;
        cluster.resolve(&hosts, None)?;
        Ok(cluster)
    }

    /// As [`Cluster::parse`], but resolves no name. Also returns the addresses as they are written.
    pub(super) fn parse_written(file: &Path, text: &[u8]) -> Result<(Cluster, Hosts), Error> {
        let text = super::text::decode(file, text)?;
        let mut json = serde_json::Deserializer::from_str(&text);
        let written = serde_path_to_error::deserialize(&mut json)
            .map_err(|error| (error.path().to_string(), error.into_inner()))
            .and_then(|written| match json.end() {
                Ok(()) => Ok(written),
                Err(error) => Err((String::new(), error)),
            });
        let Object::<Written>(written) =
            written.map_err(|(path, error)| unreadable(file, &path, &error))?;
        if written.encryption == Encryption::Required && written.secret_file.is_none() {
            return Err(Error::new(
                file,
                "encryption",
                "is required, but there is no secret",
                ADD_SECRET,
            ));
        }
        check(file, written)
    }

    /// Checks the address of a node that joins, by the rules for the addresses in the file.
    pub fn check_address(&self, address: SocketAddr) -> Result<(), Error> {
        // Only the machine itself knows the interface to which such an address belongs.
        let is_local = matches!(address, SocketAddr::V6(ip)
            if ip.scope_id() != 0 || ip.ip().is_unicast_link_local());
        let mut founders = self.nodes.iter().map(|node| node.address);
        let is_remote =
            founders.find(|it| !is_unresolved(*it)).is_some_and(|it| !it.ip().is_loopback());
        let remedy = match check_address(address) {
            Err(remedy) => remedy,
            Ok(()) if is_local => "write an address that does not depend on an interface",
            Ok(()) if self.nodes[0].address.is_ipv4() != address.is_ipv4() => ONE_FAMILY,
            Ok(()) if self.secret_file.is_none() && !address.ip().is_loopback() => ADD_SECRET,
            Ok(()) if address.ip().is_loopback() && is_remote => REACHABLE,
            Ok(()) => return Ok(()),
        };
        Err(Error::new(&self.file, "", format!("no node can join at {address}"), remedy))
    }

    /// Checks an address to which a node binds. Unlike the address at which others reach the node, it may
    /// stand for all addresses of the machine.
    #[doc(hidden)]
    pub fn check_listen(&self, address: SocketAddr) -> Result<(), Error> {
        let remedy = match address.port() {
            _ if !address.ip().is_unspecified() => return self.check_address(address),
            0 => ANY_PORT,
            _ if self.secret_file.is_none() => ADD_SECRET,
            _ if address.is_ipv4() && self.nodes[0].address.is_ipv6() => ONE_FAMILY,
            _ => return Ok(()),
        };
        Err(Error::new(&self.file, "", format!("no node can listen at {address}"), remedy))
    }

    /// Returns the error for a cluster without a secret, although this node is not on loopback.
    pub(super) fn needs_secret(&self, node: NodeId) -> Error {
        let found = format!("missing, and node {} is not on loopback", node.0);
        Error::new(&self.file, "secret_file", found, ADD_SECRET)
    }
}

/// Returns the error for a file that cannot be parsed. `path`: the field, as far as it is known.
fn unreadable(file: &Path, path: &str, error: &serde_json::Error) -> Error {
    let found = error.to_string();
    let found = found.split(" at line ").next().unwrap_or_default().escape_debug().to_string();
    let path = path.trim_matches(['.', '?']).escape_debug().to_string();
    let place = format!("see line {}, column {}", error.line(), error.column());
    Error::new(file, &path, found.replace("\\\"", "\""), &place)
}

fn check(file: &Path, written: Written) -> Result<(Cluster, Hosts), Error> {
    let Written { cluster: name, secret_file, group_count, replication, nodes, joined, .. } =
        written;
    let (Object(timing), Object(limits)) = (written.timing, written.limits);
    let wrong =
        |place: &str, found: String, remedy: &str| Err(Error::new(file, place, found, remedy));
    let is_plain = |letter: u8| letter.is_ascii_alphanumeric() || b".-_".contains(&letter);
    if !(1..=64).contains(&name.len()) || !name.bytes().all(is_plain) {
        let remedy = "write 1 to 64 letters, digits, dots, hyphens or underscores";
        return wrong("cluster", format!("found {name:?}"), remedy);
    }
    if !(1..=NODES_MAX).contains(&nodes.len()) {
        return wrong("nodes", format!("found {} nodes", nodes.len()), "write from 1 to 256");
    }
    let founders: Vec<u16> = nodes.iter().map(|Object(node)| node.id).collect();
    let hosts = check_nodes(file, founders.len(), nodes.into_iter().chain(joined))?;
    let all = hosts.iter().map(|(id, host)| Node {
        id: *id,
        address: host.ip().unwrap_or(unresolved(true, host.port())),
    });
    let (nodes, joined): (Vec<Node>, _) = all.partition(|node| founders.contains(&node.id.0));
    if secret_file.as_ref().is_some_and(|secret| secret.as_os_str().is_empty()) {
        let remedy = "write the path of the secret, as seen from this file";
        return wrong("secret_file", r#"found """#.to_owned(), remedy);
    }
    let replication = match replication {
        0 => replication_default(nodes.len(), group_count),
        written => written,
    };
    if replication > nodes.len() {
        let found =
            format!("{replication} replicas per group, but there are only {} nodes", nodes.len());
        return wrong("replication", found, "lower it, or add nodes");
    }
    // A founder without a replica would never get one.
    let replicas = group_count as usize * replication;
    if replicas < nodes.len() {
        let found =
            format!("{replicas} replicas in total leave some of {} nodes idle", nodes.len());
        return wrong("replication", found, "raise replication or partitions, or remove nodes");
    }
    check_numbers(file, &timing, &limits)?;
    let secret_file = secret_file.map(|secret| file.parent().unwrap_or(Path::new("")).join(secret));
    let file = file.to_owned();
    let cluster = Cluster {
        file,
        name,
        secret_file,
        group_count,
        replication,
        nodes,
        joined,
        timing,
        limits,
    };
    let is_remote = |host: &Host| host.ip().is_some_and(|address| !address.ip().is_loopback());
    match hosts.iter().find(|(_, host)| cluster.secret_file.is_none() && is_remote(host)) {
        Some((node, _)) => Err(cluster.needs_secret(*node)),
        None => Ok((cluster, hosts)),
    }
}

/// Checks the rules that relate the numbers in `timing` and `limits` to each other.
fn check_numbers(file: &Path, timing: &Timing, limits: &Limits) -> Result<(), Error> {
    let wrong =
        |place: &str, found: String, remedy: &str| Err(Error::new(file, place, found, remedy));
    let election_ms = timing.election_ms();
    if election_ms > 60_000 {
        let found = format!("with heartbeat_ms the election timeout is {election_ms} ms");
        return wrong("timing.election_ticks", found, "lower one of them: the limit is 60000 ms");
    }
    let retransmit_ms = timing.retransmit_ms;
    if retransmit_ms >= election_ms {
        let found =
            format!("{retransmit_ms} is not below the election timeout of {election_ms} ms");
        let remedy = "write less than heartbeat_ms times election_ticks";
        return wrong("timing.retransmit_ms", found, remedy);
    }
    let least_ms = timing.retransmit_ms_min();
    if retransmit_ms < least_ms {
        let found =
            format!("{retransmit_ms} is too short for the election timeout of {election_ms} ms");
        return wrong("timing.retransmit_ms", found, &format!("write {least_ms} or more"));
    }
    if limits.window_bytes < limits.message_bytes as u64 {
        let found = format!("{} is less than one message", limits.window_bytes);
        let remedy = format!("write message_bytes ({}) or more", limits.message_bytes);
        return wrong("limits.window_bytes", found, &remedy);
    }
    Ok(())
}

/// Checks the nodes in `written` and returns their addresses. `founders`: the number of
/// founders, which come first in `written`.
fn check_nodes(
    file: &Path,
    founders: usize,
    written: impl Iterator<Item = Object<WrittenNode>>,
) -> Result<Hosts, Error> {
    let mut nodes: BTreeMap<NodeId, (String, Host)> = BTreeMap::new();
    for (at, Object(WrittenNode { id, address })) in written.enumerate() {
        let place = match at.checked_sub(founders) {
            None => format!("nodes[{at}]"),
            Some(at) => format!("joined[{at}]"),
        };
        let wrong = |field: &str, found: String, remedy: &str| {
            Err(Error::new(file, &format!("{place}.{field}"), found, remedy))
        };
        let address = match parse_address(&address) {
            Ok(address) => address,
            Err(remedy) => return wrong("address", format!("found {address:?}"), remedy),
        };
        for (node, (first, other)) in &nodes {
            if node.0 == id {
                let found = format!("{id} is also the id of {first}");
                return wrong("id", found, "give every node its own id");
            }
            if *other == address {
                let found = format!("{address} is also the address of {first}");
                return wrong("address", found, "give every node its own address");
            }
            if other.ip().zip(address.ip()).is_some_and(|(a, b)| a.is_ipv4() != b.is_ipv4()) {
                let found = format!("{address} and {other} mix IPv4 and IPv6");
                return wrong("address", found, ONE_FAMILY);
            }
        }
        nodes.insert(NodeId(id), (place, address));
    }
    Ok(nodes.into_iter().map(|(node, (_, host))| (node, host)).collect())
}

/// Parses an address, or returns what to write instead.
fn parse_address(written: &str) -> Result<Host, &'static str> {
    match Host::parse(written)? {
        Host::Ip(address) => check_address(address).map(|()| Host::Ip(address)),
        Host::Name(_, 0) => Err(ANY_PORT),
        name => Ok(name),
    }
}

/// Checks that other machines can reach a node at `address`. The error says what to write instead.
fn check_address(address: SocketAddr) -> Result<(), &'static str> {
    let ip = address.ip().to_canonical();
    let is_broadcast = matches!(ip, IpAddr::V4(ip) if ip.is_broadcast());
    if ip.is_unspecified() || ip.is_multicast() || is_broadcast {
        return Err(REACHABLE);
    }
    if address.port() == 0 {
        return Err(ANY_PORT);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn default_of_retransmit_ms_follows_the_given_fields() {
        for (fields, retransmit_ms) in [
            ("", 8),
            (r#""heartbeat_ms": 40"#, 8),
            (r#""heartbeat_ms": 50"#, 9),
            (r#""election_ticks": 100"#, 105),
            (r#""heartbeat_ms": 1, "election_ticks": 2"#, 1),
        ] {
            let timing: Timing = serde_json::from_str(&format!("{{{fields}}}")).unwrap();
            assert_eq!(timing.retransmit_ms, retransmit_ms, "{fields}");
            assert!(check_numbers(Path::new("file"), &timing, &Limits::default()).is_ok());
        }
    }

    #[test]
    #[ignore = "slow"]
    fn damaged_file_is_accepted_or_refused_in_one_line() {
        let text = r#"{"cluster": "c", "secret_file": "s", "partitions": 2, "replication": 1,
            "nodes": [{"id": 1, "address": "10.0.0.1:7001"}, {"id": 2, "address": "10.0.0.2:1"}],
            "timing": {"heartbeat_ms": 20}, "limits": {"keep": 50}}"#;
        let parse = |text: &[u8]| Cluster::parse_written(Path::new("c.json"), text);
        assert!(parse(text.as_bytes()).is_ok());
        let mut random = Random::seeded();
        for _ in 0..20_000 {
            let damaged = random.damaged(text.as_bytes());
            if let Err(error) = parse(&damaged) {
                let message = error.to_string();
                let sound = message.starts_with("c.json: ") && message.contains("; ");
                assert!(sound && !message.contains(char::is_control), "{message:?}");
            }
        }
    }
}
