//! The client of a description in a running cluster. No command of the description runs there: these
//! were written for nodes of the checker's own.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_client::wire::NodeId;

use super::description::ClientName;
use super::readiness::Readiness;
use super::{Config, Source, catalogue};
use crate::clients::program::Mistakes;
use crate::clients::{Access, BuiltIn, Client, ForPrefix};
use crate::lock::lock;
use crate::nodes::{NotReady, StatusReader};
use crate::running::risks::{FreeSpace, Hazard, Volume};
use crate::running::{ANY_NODE, Connector, REQUEST_TIMEOUT, RunningCluster, delete_each, retry};
use crate::subject::{Profile, Serving, Site, Subject};

/// The settings of built-in descriptions that act on the client or on the check.
const OF_CLIENTS: [&str; 6] = ["fencing", "isolation", "progress", "promise", "reads", "transport"];

pub(crate) struct RunningDescribed {
    config: Config,
    prefix: String,
    mistakes: Arc<Mistakes>,
    readiness: Mutex<Readiness>,
    /// The first node that has reported the id of its cluster, with that id.
    cluster_id: Mutex<Option<(NodeId, String)>>,
}

impl Source {
    /// As [`Source::read`], but the description needs only a client.
    pub fn read_client(name: &str, set: &[String]) -> Result<Source, String> {
        let source = Source::read_unchecked(name, set)?;
        source.check_client().map(|()| source)
    }

    /// Checks that the description has a client for a running cluster.
    pub(crate) fn check_client(&self) -> Result<(), String> {
        let name = &self.name;
        if self.try_description()?.maelstrom || self.is_embedded() {
            return Err(format!("{name} has no server to connect to; leave --endpoints out"));
        }
        if self.has_commands() {
            return Err(format!(
                "{name}: commands need nodes that the checker starts; remove the field, or leave --endpoints out"
            ));
        }
        // If the description can start nodes, other runs test these fields.
        if self.check().is_err() && (self.has_digest() || !self.alarms().is_empty()) {
            return Err(format!(
                "{name}: alarm and digest need nodes that the checker starts; remove these fields"
            ));
        }
        if catalogue::find(name).is_some() && self.built_in_client().is_none() {
            return Err(format!(
                "the client of {name} needs the ports and the setup of nodes that the checker starts; copy it \
                 with `checker new {name}`, adapt it to your cluster, and test {name}.toml"
            ));
        }
        if catalogue::find(name).is_some()
            && let Some(setting) =
                self.set.keys().find(|setting| !OF_CLIENTS.contains(&setting.as_str()))
        {
            return Err(format!(
                "--set {setting}: the checker does not configure running servers; set it there, and leave it out"
            ));
        }
        Ok(())
    }

    pub(crate) fn built_in_client(&self) -> Option<&'static BuiltIn> {
        if let ClientName::BuiltIn(client) = self.description().client {
            Some(client)
        } else {
            None
        }
    }

    /// The port of the nodes that the checker starts, if the description states it.
    pub(crate) fn port(&self) -> Option<u16> {
        self.description().port
    }

    /// The profile without what depends on the commands of the description.
    pub(crate) fn profile_of_client(&self) -> Profile {
        let client = self.built_in_client();
        let mut profile = Profile { finds_leader: client.is_some(), ..self.profile() };
        if client.is_some_and(|client| client.running.needs_leader) {
            profile.serving = Serving::OnlyLeader;
        }
        profile
    }
}

impl RunningDescribed {
    pub(crate) fn new(
        source: &Source,
        cluster: &RunningCluster,
        site: &Site,
        mistakes: Arc<Mistakes>,
    ) -> Result<RunningDescribed, String> {
        let mut config = Config::new(source, site).map_err(|error| error.to_string())?;
        Arc::make_mut(&mut config.description).leader = None;
        config.names.hosts =
            cluster.nodes.iter().map(|node| (node.host(), node.address.ip())).collect();
        config.running = Some(cluster.clone());
        config.watch_output();
        config.check_client()?;

        let prefix = cluster.prefix().to_string();
        Ok(RunningDescribed {
            config,
            prefix,
            mistakes,
            readiness: Mutex::default(),
            cluster_id: Mutex::default(),
        })
    }

    /// Nodes of different clusters would look like one cluster that loses writes.
    fn check_cluster_id(&self, id: NodeId, cluster_id: String) -> Result<(), NotReady> {
        let mut first = lock(&self.cluster_id);
        let (NodeId(other), expected) = first.get_or_insert((id, cluster_id.clone()));
        if cluster_id == *expected {
            return Ok(());
        }
        Err(NotReady::Ever(format!(
            "it belongs to another cluster than n{other}; name the nodes of one cluster"
        )))
    }

    /// Sends a request to one node after the other, until it succeeds.
    fn at_any_node(&self, request: ForPrefix) -> Result<(), String> {
        let mut ids = self.config.serving().into_iter().cycle();
        retry(|| {
            let target = self.config.target(ids.next().expect("some node serves"), REQUEST_TIMEOUT);
            request(&target, &self.prefix).map_err(|error| NotReady::Yet(error.to_string()))
        })
    }
}

impl Connector for RunningDescribed {
    fn check(&self, id: NodeId) -> Result<(), NotReady> {
        let description = &self.config.description;
        match description.client {
            _ if !description.serves(id.0) => Ok(()),
            ClientName::BuiltIn(client) => {
                let cluster_id = (client.running.check)(&self.config.target(id, REQUEST_TIMEOUT))?;
                cluster_id.map_or(Ok(()), |cluster_id| self.check_cluster_id(id, cluster_id))
            }
            _ if description.only_leader_serves => {
                lock(&self.readiness).read_at_leader(&self.config, id)
            }
            _ => lock(&self.readiness).read(&self.config, id),
        }
    }

    fn check_roles(&self) -> Result<(), NotReady> {
        // With an id of the cluster, the nodes are known to belong together, and forward writes.
        let is_built_in = matches!(self.config.description.client, ClientName::BuiltIn(_));
        if !is_built_in || lock(&self.cluster_id).is_some() {
            return Ok(());
        }
        let replicas = self.config.serving().into_iter().map(|id| self.config.replica(id));
        // A distant node may not report its role in time.
        let Some(replicas) = replicas.collect::<Option<Vec<_>>>() else { return Ok(()) };
        match replicas.iter().filter(|replica| replica.leads).count() {
            1 => Ok(()),
            count => Err(NotReady::Yet(format!(
                "--endpoints: found {count} primaries; name one primary and its replicas"
            ))),
        }
    }

    fn hazards(&self, id: NodeId, volume: Volume) -> Result<Vec<Hazard>, String> {
        match self.config.description.client {
            ClientName::BuiltIn(client) if self.config.description.serves(id.0) => {
                (client.running.hazards)(&self.config.target(id, REQUEST_TIMEOUT), volume)
                    .map_err(|error| error.to_string())
            }
            _ => Ok(Vec::new()),
        }
    }

    fn free_space(&self, id: NodeId) -> io::Result<Option<FreeSpace>> {
        match self.config.description.client {
            ClientName::BuiltIn(client) if self.config.description.serves(id.0) => {
                (client.running.free_space)(&self.config.target(id, REQUEST_TIMEOUT))
            }
            _ => Ok(None),
        }
    }

    fn prepare(&self) -> Result<(), String> {
        let ClientName::BuiltIn(client) = self.config.description.client else { return Ok(()) };
        let Some(create) = client.running.create_schema else { return Ok(()) };
        self.at_any_node(create).map_err(|why| {
            format!("cannot create a schema: {why}; name a server that accepts writes")
        })
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        let config = self.config.clone();
        Ok(Box::new(move |id| config.replica(id).map(|replica| vec![replica])))
    }

    fn client(&self, access: &Access) -> io::Result<Box<dyn Client>> {
        Ok(self.config.client(access, &self.mistakes))
    }

    fn has_pinned_writes(&self) -> bool {
        self.config.description.operations.contains(&"write")
    }

    fn operation_timeout(&self, is_pinned: bool) -> Option<Duration> {
        self.config.description.timeout(is_pinned)
    }

    fn remove(&self, keys: &[usize]) -> Result<(), String> {
        match self.config.description.client {
            ClientName::BuiltIn(client) => {
                self.at_any_node(client.running.remove)?;
                // After a split brain, several nodes have data of their own. Replicas refuse this.
                if client.running.needs_leader {
                    for id in self.config.serving() {
                        let _ = (client.running.remove)(
                            &self.config.target(id, REQUEST_TIMEOUT),
                            &self.prefix,
                        );
                    }
                }
                Ok(())
            }
            _ => delete_each(self.config.client(&ANY_NODE, &self.mistakes), &self.prefix, keys),
        }
    }
}
