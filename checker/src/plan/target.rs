//! The system that a run tests, and who starts its nodes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_consistency::transactions::Level;
use quorate_harness::faults::{Kind, Roles};
use quorate_harness::nodes::subject::{Profile, Serving, Subject};
use quorate_harness::workloads::Workload;
use quorate_lab::disk::Rules;
use quorate_systems::described::Source;
use quorate_systems::maelstrom;
use quorate_systems::quorate::LocalCluster;
use quorate_systems::running::{FaultFile, RunningCluster, RunningSubject};

#[derive(Clone, Debug, Default)]
pub(crate) struct Target {
    pub deployment: Deployment,
    /// Number of nodes.
    pub nodes: u16,
    /// Number of replication groups.
    pub partitions: u32,
}

#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "a plan has one, and is seldom copied")]
pub(crate) enum Deployment {
    /// The checker starts nodes of Quorate.
    Quorate {
        /// The node program; by default `quorate-node` beside this program, or on PATH.
        node_bin: Option<PathBuf>,
        /// The limits in the cluster file, if a search has drawn them.
        limits: BTreeMap<String, u64>,
        /// The rules of the disks, if these are simulated whatever the faults are.
        disk: Option<Rules>,
    },
    /// The checker starts the nodes of a description.
    Described {
        source: Source,
        /// Whether the only node runs directly on this machine, which offers no sandbox.
        without_sandbox: bool,
        disk: Option<Rules>,
    },
    /// The user runs the nodes. `client`: the description of their client; `None` for Quorate.
    Running { cluster: RunningCluster, client: Option<Source> },
}

impl Default for Deployment {
    fn default() -> Deployment {
        Deployment::local(None, None, None)
    }
}

impl Deployment {
    /// The nodes of a description, or else those of Quorate.
    pub(crate) fn local(
        description: Option<Source>,
        node_bin: Option<PathBuf>,
        disk: Option<Rules>,
    ) -> Deployment {
        match description {
            Some(source) => Deployment::Described { source, without_sandbox: false, disk },
            None => Deployment::Quorate { node_bin, limits: BTreeMap::new(), disk },
        }
    }
}

impl Target {
    /// Nodes that the checker starts. `description`: `None` for Quorate.
    pub(crate) fn local(
        description: Option<Source>,
        node_bin: Option<PathBuf>,
        disk: Option<Rules>,
        nodes: u16,
        partitions: u32,
    ) -> Target {
        Target { deployment: Deployment::local(description, node_bin, disk), nodes, partitions }
    }

    /// `None` for Quorate.
    pub(crate) fn description(&self) -> Option<&Source> {
        match &self.deployment {
            Deployment::Quorate { .. } => None,
            Deployment::Described { source, .. } => Some(source),
            Deployment::Running { client, .. } => client.as_ref(),
        }
    }

    /// The nodes, if the user runs them.
    pub(crate) fn running(&self) -> Option<&RunningCluster> {
        match &self.deployment {
            Deployment::Running { cluster, .. } => Some(cluster),
            _ => None,
        }
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running().is_some()
    }

    /// The commands with which the user causes faults, if there is such a file.
    pub(crate) fn fault_file(&self) -> Option<&FaultFile> {
        Some(&self.running()?.faults)
    }

    pub(crate) fn node_bin(&self) -> Option<&Path> {
        match &self.deployment {
            Deployment::Quorate { node_bin, .. } => node_bin.as_deref(),
            _ => None,
        }
    }

    /// The rules of the disks, if these are simulated whatever the faults are.
    pub(crate) fn disk(&self) -> Option<Rules> {
        match self.deployment {
            Deployment::Quorate { disk, .. } | Deployment::Described { disk, .. } => disk,
            Deployment::Running { .. } => None,
        }
    }

    /// Whether it is a single program that takes one request after another.
    pub(crate) fn is_embedded(&self) -> bool {
        self.nodes == 1 && self.description().is_some_and(Source::is_embedded)
    }

    pub(crate) fn has_roles(&self) -> bool {
        !self.roles().is_empty()
    }

    pub(crate) fn is_without_sandbox(&self) -> bool {
        matches!(self.deployment, Deployment::Described { without_sandbox: true, .. })
    }

    pub(crate) fn roles(&self) -> Roles {
        match &self.deployment {
            Deployment::Described { source, .. } => source.roles(self.nodes),
            _ => Roles::default(),
        }
    }

    pub(crate) fn subject(&self, workload: &'static Workload) -> Box<dyn Subject> {
        match self.deployment.clone() {
            Deployment::Quorate { node_bin, limits, .. } => {
                let mut cluster = LocalCluster::under_test(node_bin, self.partitions);
                if !limits.is_empty() {
                    cluster.limits = serde_json::json!(limits);
                }
                Box::new(cluster)
            }
            Deployment::Described { source, .. } => Box::new(source),
            Deployment::Running { cluster, client } => {
                Box::new(RunningSubject { cluster, source: client, workload })
            }
        }
    }

    pub(super) fn running_subject(&self, workload: &'static Workload) -> Option<RunningSubject> {
        Some(RunningSubject {
            cluster: self.running()?.clone(),
            source: self.description().cloned(),
            workload,
        })
    }

    /// The properties of the system with this number of nodes.
    pub(crate) fn profile(&self) -> Profile {
        // No profile depends on the workload.
        let profile = self.subject(Default::default()).profile();
        // A single node has no leader to replace.
        let failover = if self.nodes > 1 { profile.failover } else { Duration::ZERO };
        Profile { failover, ..profile }
    }

    /// The level that the system promises in a workload, if it is not the strictest.
    pub(crate) fn promised_level(&self, workload: &Workload) -> Option<Level> {
        let promise = self.profile().promises.remove(workload.name);
        Level::all().find(|level| Some(level.name()) == promise)
    }

    /// The ids of all nodes, ascending.
    pub(crate) fn ids(&self) -> Vec<NodeId> {
        self.running().map_or_else(|| self.profile().ids(self.nodes), RunningCluster::ids)
    }

    /// The settings of the nodes, if these were written for Maelstrom.
    pub(crate) fn maelstrom(&self) -> Option<maelstrom::Options> {
        self.description()?.maelstrom()
    }

    /// Whether power losses silence hosts. The connections to an embedded store only stand for pipes.
    pub(crate) fn has_silent_hosts(&self) -> bool {
        let uses_pipes = |source: &Source| {
            (source.is_embedded() && self.nodes == 1) || source.maelstrom().is_some()
        };
        !self.is_running() && !self.description().is_some_and(uses_pipes)
    }

    /// The built-in kind that a fault of a running cluster names as its alias; otherwise `kind` itself.
    pub(crate) fn acts_as(&self, kind: Kind) -> Kind {
        let alias = self.fault_file().and_then(|file| file.alias_of(kind));
        // The strength of any other command is unknown.
        alias.filter(|alias| alias.needs_failover || alias.is_orderly_stop()).unwrap_or(kind)
    }

    pub(super) fn client_nodes(&self) -> Vec<u16> {
        let listed = self.profile().client_nodes;
        let nodes = self.ids().into_iter().map(|id| id.0);
        nodes.filter(|node| listed.as_ref().is_none_or(|listed| listed.contains(node))).collect()
    }

    pub(super) fn has_spare_node(&self) -> bool {
        self.profile().survives_minority && (self.nodes > 2 || self.has_roles())
    }

    pub(super) fn may_have_several_writers(&self) -> bool {
        self.nodes > 1 && self.profile().serving != Serving::OnlyLeader
    }

    /// Replaces the description. With `None`, the nodes or the client become those of Quorate.
    pub(super) fn set_description(&mut self, description: Option<Source>) {
        match (&mut self.deployment, description) {
            (Deployment::Running { client, .. }, description) => *client = description,
            (Deployment::Described { source, .. }, Some(description)) => *source = description,
            (Deployment::Quorate { .. }, None) => {}
            (_, description) => self.deployment = Deployment::local(description, None, self.disk()),
        }
    }

    pub(super) fn set_node_bin(&mut self, program: Option<PathBuf>) {
        if let Deployment::Quorate { node_bin, .. } = &mut self.deployment {
            *node_bin = program;
        }
    }

    pub(super) fn set_disk(&mut self, rules: Option<Rules>) {
        if let Deployment::Quorate { disk, .. } | Deployment::Described { disk, .. } =
            &mut self.deployment
        {
            *disk = rules;
        }
    }

    /// Simulates the disks whatever the faults are, with the rules that they would have.
    pub(super) fn keep_disks(&mut self) {
        self.set_disk(Some(self.disk().unwrap_or_default()));
    }

    pub(super) fn set_without_sandbox(&mut self, lacks_sandbox: bool) {
        if let Deployment::Described { without_sandbox, .. } = &mut self.deployment {
            *without_sandbox = lacks_sandbox;
        }
    }
}
