//! A running cluster as the subject of a run, and the removal of the run's data from it.

use std::sync::Arc;

use quorate_terminal::printable::printable;

use super::system::RunningSystem;
use super::{Connector, FaultFile, RunningCluster, Volume, retry};
use crate::clients::program::Mistakes;
use crate::described::{PROBED_KEY, RunningDescribed, Source};
use crate::faults::Kind;
use crate::nodes::{self, NotReady, System};
use crate::proxy::Proxy;
use crate::quorate::LocalCluster;
use crate::quorate::running::RunningQuorate;
use crate::scratch::Scratch;
use crate::subject::{Error, Profile, Site, Subject};
use crate::workloads::Workload;

/// A running cluster with the client and the workload of a run.
pub struct RunningSubject {
    /// The nodes.
    pub cluster: RunningCluster,
    /// The description with the client; `None` for Quorate.
    pub source: Option<Source>,
    /// The workload, which client programs need to know.
    pub workload: &'static Workload,
}

impl RunningSubject {
    /// Checks that every node answers. Writes nothing. Fails with one line.
    pub fn check_nodes(&self) -> Result<(), String> {
        let has_built_in_client = self.source.as_ref().and_then(Source::built_in_client).is_some();
        let remedy = if has_built_in_client {
            "start it, or name the port at which it serves clients without TLS"
        } else {
            "start it, or correct its address"
        };
        let with_remedy = |why| match why {
            NotReady::Yet(why) => NotReady::Yet(format!("it does not serve: {why}; {remedy}")),
            lasting => lasting,
        };
        self.with_connector(|connector| {
            for id in self.cluster.ids() {
                let located =
                    |why| format!("n{} at {}: {why}", id.0, self.cluster.node(id).endpoint);
                retry(|| connector.check(id).map_err(with_remedy)).map_err(located)?;
            }
            retry(|| connector.check_roles())
        })
    }

    /// Fails with one line if the run may harm other users in a way that its user has not accepted.
    pub fn check_risks(&self, volume: Volume) -> Result<(), String> {
        self.with_connector(|connector| {
            for id in self.cluster.ids() {
                let node = format!("n{} at {}", id.0, self.cluster.node(id).endpoint);
                let hazards = retry(|| Ok(connector.hazards(id, volume)?));
                let hazards = hazards.map_err(|why| {
                    format!("{node}: cannot read its limits: {why}; check that it serves")
                })?;
                if let Some((risk, why)) =
                    hazards.iter().find(|(risk, _)| !self.cluster.accepted_risks.contains(risk))
                {
                    return Err(format!("{node}: {why}, or add --accept-risk {}", risk.name()));
                }
            }
            Ok(())
        })
    }

    /// Names all that the run writes.
    pub fn own_data(&self) -> String {
        let client = self.source.as_ref().and_then(Source::built_in_client);
        if client.is_some_and(|client| client.running.create_schema.is_some()) {
            return format!("the tables in the schema {}", self.cluster.prefix());
        }
        format!("the keys that start with {}", self.cluster.prefix())
    }

    /// Fails with the reason if the client cannot remove the data of a run.
    pub fn check_removal(&self) -> Result<(), &'static str> {
        if self.client_program().is_some_and(|source| !source.functions().contains(&"delete")) {
            return Err("the description has no \"delete\" in its `operations`");
        }
        Ok(())
    }

    /// Removes the data of the run. `keys`: the numbers of its keys. Fails with one line.
    pub fn remove_data(&self, keys: &[usize]) -> Result<(), String> {
        self.check_removal()?;
        self.with_connector(|connector| connector.remove(&[keys, &[PROBED_KEY]].concat()))
    }

    /// Whether a client program with a fixed port would miss some node.
    pub fn needs_port_variable(&self) -> bool {
        let Some(source) = self.client_program() else { return false };
        let usual = source.port().unwrap_or(self.cluster.nodes[0].address.port());
        self.cluster.nodes.iter().any(|node| node.address.port() != usual)
    }

    fn client_program(&self) -> Option<&Source> {
        self.source.as_ref().filter(|source| source.built_in_client().is_none())
    }

    /// Uses the cluster outside a run.
    fn with_connector(
        &self,
        act: impl FnOnce(&dyn Connector) -> Result<(), String>,
    ) -> Result<(), String> {
        let dir = Scratch::create("checker-client-").map_err(|error| error.to_string())?;
        let site = Site {
            dir: dir.path().to_path_buf(),
            nodes: self.cluster.nodes.len() as u16,
            workload: self.workload.name.to_string(),
            ..Site::default()
        };
        act(&*self.connector(&site, Arc::default())?).map_err(|why| printable(&why).to_string())
    }

    fn connector(
        &self,
        site: &Site,
        mistakes: Arc<Mistakes>,
    ) -> Result<Box<dyn Connector>, String> {
        match (&self.source, &self.cluster.file) {
            (Some(source), _) => {
                Ok(Box::new(RunningDescribed::new(source, &self.cluster, site, mistakes)?))
            }
            (None, Some(file)) => Ok(Box::new(RunningQuorate::new(file, &self.cluster)?)),
            (None, None) => {
                Err(String::from("the run has neither a description nor a cluster file"))
            }
        }
    }
}

impl Subject for RunningSubject {
    fn check(&self) -> Result<(), String> {
        let ids = self.cluster.ids();
        let are_numbered =
            self.source.is_none() || ids.iter().zip(1..).all(|(id, number)| id.0 == number);
        if ids.is_empty() || !are_numbered || self.cluster.groups.is_empty() {
            return Err(String::from(
                "running: expected the nodes and groups that `checker run` wrote",
            ));
        }
        self.cluster.faults.check()?;
        self.source.iter().try_for_each(Source::check_client)
    }

    fn profile(&self) -> Profile {
        let usual = match &self.source {
            Some(source) => source.profile_of_client(),
            None => LocalCluster::under_test(None, 1).profile(),
        };
        Profile {
            finds_leader: usual.finds_leader || self.cluster.faults.leader.is_some(),
            shows_votes: false,
            // Other clients may write at any time, so replicas may never be at the same entry.
            reports_digests: false,
            alarms: Vec::new(),
            // Large values could fill the quota of the cluster.
            value_bytes_max: 0,
            ..usual
        }
    }

    fn refusal(&self, kind: Kind, _: &Workload, _: u16) -> Option<String> {
        let is_own = self.cluster.faults.faults.contains_key(kind.name);
        (!is_own).then(|| FaultFile::NO_BUILT_IN_FAULTS.to_string())
    }

    fn install(&self, site: &Site) -> Result<(Box<dyn System>, Proxy), Error> {
        let mistakes = Arc::<Mistakes>::default();
        let connector = self.connector(site, mistakes.clone()).map_err(nodes::Error::InitFailed)?;
        super::commands::check_leader(&self.cluster, &site.dir.join("leader.log"))
            .map_err(|error| Error::Io("the store", error))?;
        connector.prepare().map_err(nodes::Error::InitFailed)?;

        let system = RunningSystem::new(self.cluster.clone(), connector, mistakes, &site.dir)
            .map_err(|error| Error::Io("a thread", error))?;
        Ok((Box::new(system), Proxy::without_links().map_err(nodes::Error::Socket)?))
    }
}
