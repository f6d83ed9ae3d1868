//! A cluster that its user runs. The checker starts no node, and has neither a sandbox nor a proxy.
//! The cluster may hold other data, so all keys of a run have a random prefix.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use quorate_client::config::{Host, address_argument};
use quorate_client::wire::NodeId;
use serde::{Deserialize, Serialize};

mod commands;
mod connector;
mod fault_file;
pub(crate) mod risks;
mod silence;
mod space_guard;
mod subject;
mod system;

pub(crate) use connector::{ANY_NODE, Connector, REQUEST_TIMEOUT, delete_each, retry};
pub use fault_file::FaultFile;
pub use risks::{Risk, Volume};
pub use subject::RunningSubject;

const NODES_MAX: usize = 32;

/// A running cluster, as a run stores it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RunningCluster {
    /// The cluster file, if the system is Quorate.
    file: Option<PathBuf>,
    /// Ascending by id.
    pub nodes: Vec<Node>,
    /// The ids of the members of each replication group.
    pub groups: Vec<Vec<u16>>,
    /// The user's commands for faults.
    pub faults: FaultFile,
    /// The values of `--accept-risk`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub accepted_risks: Vec<Risk>,
    prefix: Prefix,
}

/// A node of a running cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Node {
    /// Its id in Quorate, or else its position among the endpoints, from 1.
    pub id: u16,
    /// `HOST:PORT`.
    pub endpoint: String,
    /// The address of the endpoint at the start.
    pub address: SocketAddr,
}

/// The start of all keys of a run. It is also valid in a URL, and as a name in SQL. Everything that
/// has it may be removed, so a stored one must have the form of a drawn one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Prefix(String);

impl RunningCluster {
    /// Requests the members from the Quorate cluster that `file` names. Fails with one line.
    pub fn of_cluster_file(file: &Path, faults: FaultFile) -> Result<RunningCluster, String> {
        let members = crate::quorate::running::members(file)?;
        let groups =
            members.iter().map(|group| group.iter().map(|(id, _)| id.0).collect()).collect();
        let addresses = BTreeMap::from_iter(members.into_iter().flatten());
        let nodes = addresses.into_iter().map(|(NodeId(id), address)| Node {
            id,
            endpoint: address.to_string(),
            address,
        });

        let file = std::path::absolute(file).map_err(|error| error.to_string())?;
        Ok(RunningCluster {
            file: Some(file),
            nodes: nodes.collect(),
            groups,
            faults,
            accepted_risks: Vec::new(),
            prefix: Prefix::draw(),
        })
    }

    /// Parses and resolves endpoints, without contacting them. Fails with one line.
    pub fn of_endpoints(endpoints: &[String], faults: FaultFile) -> Result<RunningCluster, String> {
        let endpoints = Vec::from_iter(
            endpoints.iter().map(|text| text.trim()).filter(|text| !text.is_empty()),
        );
        if !(1..=NODES_MAX).contains(&endpoints.len()) {
            return Err(format!("--endpoints: found {}; name 1 to {NODES_MAX}", endpoints.len()));
        }

        let mut nodes: Vec<Node> = Vec::new();
        for (id, text) in (1..).zip(endpoints) {
            let node =
                Node::parse(id, text).map_err(|why| format!("--endpoints {text:?}: {why}"))?;
            if nodes.iter().any(|other| other.address == node.address) {
                return Err(format!(
                    "--endpoints: {} occurs twice; name each node once",
                    node.address
                ));
            }
            nodes.push(node);
        }
        let groups = vec![nodes.iter().map(|node| node.id).collect()];
        Ok(RunningCluster {
            file: None,
            nodes,
            groups,
            faults,
            accepted_risks: Vec::new(),
            prefix: Prefix::draw(),
        })
    }

    /// Its nodes and its faults, for the identity of a test.
    pub fn values(&self) -> serde_json::Value {
        let addresses = Vec::from_iter(self.nodes.iter().map(|node| node.address));
        serde_json::json!([addresses, self.groups, self.faults.leader, self.faults.faults])
    }

    /// The ids of all nodes, ascending.
    pub fn ids(&self) -> Vec<NodeId> {
        self.nodes.iter().map(|node| NodeId(node.id)).collect()
    }

    /// The start of all keys of the run.
    pub fn prefix(&self) -> &str {
        self.prefix.as_str()
    }

    /// Each run needs keys of its own: it would take the values of an earlier one for a violation.
    pub fn draw_prefix(&mut self) {
        self.prefix = Prefix::draw();
    }

    pub(crate) fn node(&self, id: NodeId) -> &Node {
        self.nodes
            .iter()
            .find(|node| node.id == id.0)
            .expect("a run uses only the ids of its nodes")
    }

    /// The environment variables that name a node to a client program or to a command.
    pub(crate) fn variables(&self, id: NodeId) -> Vec<(&'static str, String)> {
        let node = self.node(id);
        let of_all =
            |part: fn(&Node) -> String| Vec::from_iter(self.nodes.iter().map(part)).join(",");
        let mut variables = vec![
            ("NODE", node.host()),
            ("NODE_PORT", node.address.port().to_string()),
            ("NODE_ID", node.id.to_string()),
            ("ENDPOINT", node.endpoint.clone()),
            ("NODES", of_all(Node::host)),
            ("ENDPOINTS", of_all(|node| node.endpoint.clone())),
        ];
        if let Some(file) = &self.file {
            variables.push(("CLUSTER_FILE", file.to_string_lossy().into_owned()));
        }
        variables
    }
}

impl Node {
    fn parse(id: u16, text: &str) -> Result<Node, String> {
        // etcdctl takes its endpoints as URLs.
        let text = text.strip_prefix("http://").map_or(text, |rest| rest.trim_end_matches('/'));
        if text.starts_with("https://") {
            return Err(String::from(
                "the built-in clients have no TLS; write HOST:PORT, and use a port without TLS or a client program",
            ));
        }
        // A program such as ssh would take the name for an option.
        if text.starts_with('-') {
            return Err(String::from("a host name cannot start with a hyphen; write HOST:PORT"));
        }
        let address = address_argument(text).map_err(|error| error.to_string())?;
        Ok(Node { id, endpoint: text.to_string(), address })
    }

    /// The name or the IP address of its host, without brackets.
    pub(crate) fn host(&self) -> String {
        match Host::parse(&self.endpoint) {
            Ok(Host::Name(name, _)) => name,
            _ => self.address.ip().to_string(),
        }
    }

    /// Its present address. A container that was restarted may have a new one.
    pub(crate) fn resolve(&self) -> SocketAddr {
        address_argument(&self.endpoint).unwrap_or(self.address)
    }
}

impl Prefix {
    /// The prefix as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns a prefix that no other run has.
    pub fn draw() -> Prefix {
        // Its keys come from the operating system, so checkers that start together do not collide.
        Prefix(format!("checker_{:012x}_", RandomState::new().hash_one(()) >> 16))
    }
}

impl TryFrom<String> for Prefix {
    type Error = String;

    fn try_from(text: String) -> Result<Prefix, String> {
        let digits = text.strip_prefix("checker_").and_then(|rest| rest.strip_suffix('_'));
        if digits.is_some_and(|digits| {
            digits.len() == 12 && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
        }) {
            return Ok(Prefix(text));
        }
        Err(format!("the prefix {text:?} is not one of the checker"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(endpoints: &str) -> Result<RunningCluster, String> {
        RunningCluster::of_endpoints(
            &Vec::from_iter(endpoints.split(',').map(String::from)),
            FaultFile::default(),
        )
    }

    #[test]
    fn endpoints_are_names_addresses_or_urls() {
        let cluster = cluster("localhost:1, http://127.0.0.2:2/,[::1]:3,").expect("they are valid");
        let variables = BTreeMap::from_iter(cluster.variables(NodeId(3)));
        assert_eq!(variables["NODES"], "localhost,127.0.0.2,::1");
        assert_eq!(
            [&variables["NODE"], &variables["NODE_PORT"], &variables["ENDPOINT"]],
            ["::1", "3", "[::1]:3"]
        );
    }

    #[test]
    fn other_text_is_not_an_endpoint() {
        for text in
            ["", "localhost", "$(id):1", "a;b:1", "-v:1", "https://localhost:1", "[::1]:1,[::1]:1"]
        {
            assert!(cluster(text).is_err(), "{text}");
        }
    }

    #[test]
    fn stored_prefix_cannot_cover_other_keys() {
        assert!(Prefix::try_from(Prefix::draw().0).is_ok());
        for text in ["", "public", "checker_", "checker_************_"] {
            assert!(Prefix::try_from(text.to_string()).is_err(), "{text}");
        }
    }
}
