//! A running cluster during a run.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{io, thread};

use quorate_client::wire::NodeId;
use quorate_harness::client::Prefixed;

use super::commands::{self, ActiveFault};
use super::silence::SilenceWatch;
use super::space_guard::SpaceGuard;
use super::{Connector, RunningCluster};
use crate::clients::program::Mistakes;
use crate::clients::{Access, Client};
use crate::described::{COMMAND_PAUSE, replica};
use crate::faults::{self, CommandEffect, Kind};
use crate::lock::lock;
use crate::nodes::{Features, NotReady, OwnFaults, Space, Status, StatusReader, System};
use crate::proxy::Proxy;

pub(super) struct RunningSystem {
    cluster: RunningCluster,
    connector: Arc<dyn Connector>,
    space: Option<SpaceGuard>,
    mistakes: Arc<Mistakes>,
    /// The file for the output of the commands of faults.
    log: PathBuf,
    active: Mutex<BTreeMap<(Kind, NodeId), Running>>,
}

/// A fault whose first command has run.
struct Running {
    fault: ActiveFault,
    /// Present if its node is to stop serving.
    watch: Option<SilenceWatch>,
}

impl RunningSystem {
    pub(super) fn new(
        cluster: RunningCluster,
        connector: Box<dyn Connector>,
        mistakes: Arc<Mistakes>,
        dir: &Path,
    ) -> io::Result<RunningSystem> {
        let connector = Arc::from(connector);
        Ok(RunningSystem {
            space: SpaceGuard::start(&cluster, &connector)?,
            cluster,
            connector,
            mistakes,
            log: dir.join("faults.log"),
            active: Mutex::default(),
        })
    }

    /// `pause`: the time before each command that finds the leader.
    fn reader(&self, pause: Duration) -> io::Result<StatusReader> {
        let Some(command) = self.cluster.faults.leader.clone() else {
            return self.connector.status_reader();
        };
        let cluster = self.cluster.clone();
        Ok(Box::new(move |id| {
            thread::sleep(pause);
            Some(vec![replica(
                commands::leads(&cluster, id, &command, Stdio::null())?,
                String::new(),
            )])
        }))
    }
}

impl System for RunningSystem {
    fn ids(&self) -> Vec<NodeId> {
        self.cluster.ids()
    }

    fn command(&self, _: NodeId) -> io::Result<Command> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        self.connector.check(id)
    }

    /// A node that is too far away to report its status in time may still serve.
    fn status(&self, id: NodeId) -> Option<Status> {
        let replicas = self.reader(Duration::ZERO).ok()?(id).unwrap_or_default();
        Some(Status { uptime: Duration::ZERO, replicas })
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        self.reader(COMMAND_PAUSE)
    }

    fn groups(&self) -> Vec<Vec<NodeId>> {
        self.cluster
            .groups
            .iter()
            .map(|group| group.iter().copied().map(NodeId).collect())
            .collect()
    }

    fn group_of(&self, key: &str) -> u64 {
        self.connector.group_of(&format!("{}{key}", self.cluster.prefix()))
    }

    fn client(&self, access: &Access, _: &Proxy) -> io::Result<Box<dyn Client>> {
        let mut client = self.connector.client(access)?;
        if let Some(space) = &self.space {
            client = space.guard(client, access.timeout);
        }
        Ok(Box::new(Prefixed { client, prefix: self.cluster.prefix().to_string() }))
    }

    fn features(&self) -> Features<'_> {
        Features {
            is_already_running: true,
            timeout: self.connector.operation_timeout(false),
            pinned_timeout: self.connector.operation_timeout(true),
            own_faults: Some(self),
            mistakes: Some(&*self.mistakes),
            space: self.space.as_ref().map(|guard| guard as &dyn Space),
            ..Features::default()
        }
    }
}

impl OwnFaults for RunningSystem {
    fn run_fault(&self, kind: Kind, command: faults::Command, id: NodeId) -> Result<(), String> {
        let mut active = lock(&self.active);
        if command == faults::Command::Heal {
            return active.remove(&(kind, id)).map_or(Ok(()), |running| running.fault.heal());
        }
        let mut watch = None;
        if let Some(alias) = self.cluster.faults.alias_of(kind)
            && (alias.stops_node() || alias.needs_failover)
        {
            let started =
                SilenceWatch::start(self.connector.clone(), alias, id, self.cluster.prefix());
            watch = Some(started.map_err(|error| format!("cannot watch {id}: {error}"))?);
        }
        let fault = ActiveFault::start(&self.cluster, kind, id, &self.log)?;
        if let Some(watch) = &watch {
            watch.note_end_of_command();
        }
        active.insert((kind, id), Running { fault, watch });
        Ok(())
    }

    fn effect(&self, kind: Kind, id: NodeId) -> CommandEffect {
        let active = lock(&self.active);
        let watch = active.get(&(kind, id)).and_then(|running| running.watch.as_ref());
        watch.map_or(CommandEffect::Seen, SilenceWatch::effect)
    }
}
