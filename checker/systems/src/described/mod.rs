//! Systems that a description starts, such as etcd. Their nodes run in a [`sandbox`](crate::sandbox).

use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;
use std::{io, thread};

use quorate_client::wire::NodeId;

use crate::assertions::Assertions;
use crate::budget::Meter;
use crate::clients::program::{Mistakes, Startup};
use crate::clients::{Access, Client};
use crate::disk::Disk;
use crate::lock::lock;
use crate::nodes::{self, FailedStart, Features, NotReady, Replica, Starts, Status, StatusReader};
use crate::nodes::{System, TestCommands};
use crate::proxy::Proxy;
use crate::quorate::Operator;
use crate::running::RunningCluster;
use crate::sandbox::Host;
use crate::stdio;
use crate::subject::Site;

mod catalogue;
mod checkouts;
mod clients;
mod commands;
mod description;
mod digest;
mod documented;
mod file_errors;
mod hosts;
mod leaders;
mod limits;
mod needs;
mod new;
mod own_faults;
mod portable;
mod quorate;
mod readiness;
mod roles;
mod running;
mod subject;
mod template;
mod test_commands;
mod thresholds;
mod trial;
mod values;
mod variants;
mod without_sandbox;
mod workloads;

pub use catalogue::UNPACKED;
pub use checkouts::Namesakes;
pub(crate) use clients::PROBED_KEY;
use commands::{Failure, Hook, NOT_EXECUTABLE, NOT_FOUND};
pub use description::Source;
pub use description::VALUE_BYTES_MAX;
pub use description::decode;
use description::{ClientName, Description};
pub use documented::Documented;
pub(crate) use file_errors::parse_toml;
pub use new::write_new;
pub use portable::{Omission, READABLE_BY_ALL, Selection};
pub(crate) use readiness::EARLIER_DATA_ADVICE;
use readiness::Readiness;
pub(crate) use running::RunningDescribed;
use template::Names;
pub use test_commands::COMMANDS_LOG;
pub use trial::try_system;
pub use trial::{TrialError, try_description};
pub use workloads::LOCAL_READS_ADVICE;

/// How long a node may take to report whether it leads.
const STATUS_TIMEOUT: Duration = Duration::from_millis(200);

/// Pause between two commands that test the state of a node.
pub(crate) const COMMAND_PAUSE: Duration = Duration::from_millis(500);

/// A system that a description starts, in a sandbox.
pub struct Described {
    config: Config,
    /// The version of the system, if it is known.
    version: Option<String>,
    readiness: Mutex<Readiness>,
    mistakes: Arc<Mistakes>,
    /// Present if the nodes are those of Quorate.
    operator: Option<Operator>,
    test_commands: Option<TestCommands>,
}

/// A description with the values and the hosts of a run.
#[derive(Clone)]
struct Config {
    /// The name of the description, for errors.
    name: String,
    description: Arc<Description>,
    names: Names,
    /// The name of the workload.
    workload: String,
    hosts: Arc<[Host]>,
    /// Takes the place of the hosts if the user runs the nodes.
    running: Option<RunningCluster>,
    /// The directory for the files of all nodes.
    dir: PathBuf,
    meter: Meter,
    assertions: Assertions,
    /// See [`Site::is_misdescribed`].
    is_misdescribed: Arc<AtomicBool>,
    client_startup: Arc<Startup>,
    /// Reports the first timeout or missing program of `leader`.
    leader_warning: Arc<Once>,
}

impl Described {
    /// Creates the hosts, writes the files of all nodes and runs their `setup`. Starts no node.
    /// `has_disks`: whether each node gets a simulated disk. Call it only from the main thread; see
    /// [`sandbox::enter`](crate::sandbox::enter).
    pub fn prepare(
        source: &Source,
        nodes: u16,
        dir: PathBuf,
        has_disks: bool,
        seed: u64,
    ) -> Result<(Described, Proxy), nodes::Error> {
        let workload = String::from("register");
        Described::at(source, &Site { dir, nodes, has_disks, seed, workload, ..Site::default() })
    }

    /// As [`Described::prepare`].
    fn at(source: &Source, site: &Site) -> Result<(Described, Proxy), nodes::Error> {
        let ids: Vec<NodeId> = (1..=site.nodes).map(NodeId).collect();
        let (config, proxy) = if site.without_sandbox {
            (
                Config::without_sandbox(source, site)?,
                Proxy::without_links().map_err(nodes::Error::Socket)?,
            )
        } else {
            let (mut hosts, proxy) = nodes::create_hosts(&ids, site)?;
            let config = Config::new(source, site)?;
            config.prepare_hosts(&mut hosts).map_err(nodes::Error::InitFailed)?;
            (Config { hosts: hosts.into(), ..config }, proxy)
        };
        config.watch_output();
        let misdescribed = |why| nodes::Error::InitFailed(config.blame_description(why));
        config.check_client().map_err(misdescribed)?;
        let test_commands = config.test_commands().map_err(misdescribed)?;
        ids.iter().try_for_each(|id| config.set_up(*id))?;
        // The machine was installed long before its first power loss.
        config.hosts.iter().filter_map(|host| host.disk.as_ref()).for_each(Disk::sync);
        let version = config.description.version.as_ref();
        let version = version.map(|command| config.run(Hook::Version, ids[0], command.get_ref()));
        let version = version.transpose()?;
        let operator = config.operator(&proxy.secrets())?;
        if operator.is_some() {
            proxy.corrupt_only_datagrams();
        }
        Ok((
            Described {
                config,
                version,
                readiness: Mutex::default(),
                mistakes: Arc::default(),
                operator,
                test_commands,
            },
            proxy,
        ))
    }
}

impl Config {
    /// Creates a configuration without hosts.
    fn new(source: &Source, site: &Site) -> Result<Config, nodes::Error> {
        let Site { dir, nodes, workload, meter, assertions, is_misdescribed, .. } = site.clone();
        let description = source.description();
        let names = Names {
            nodes,
            hosts: Vec::new(),
            hostnames: description.hostnames.clone(),
            roles: description.roles.clone(),
            token: format!("{:016x}", fastrand::u64(..)),
            here: source.unpack(&dir)?,
            cwd: source.cwd.to_string_lossy().into_owned(),
            beside: template::beside(),
            set: description.set.clone(),
        };
        Ok(Config {
            name: source.name.clone(),
            description,
            names,
            workload,
            hosts: Arc::default(),
            running: None,
            dir,
            meter,
            assertions,
            is_misdescribed,
            client_startup: Arc::default(),
            leader_warning: Arc::new(Once::new()),
        })
    }

    /// Records that the user must correct the description or install a program, and returns `why`.
    fn blame_description(&self, why: String) -> String {
        self.is_misdescribed.store(true, Ordering::Relaxed);
        why
    }

    /// The replica of a node, or `None` if the node does not reply.
    fn replica(&self, id: NodeId) -> Option<Replica> {
        let (leads, ballot) = match (&self.description.leader, &self.description.client) {
            (Some(leader), _) => {
                match self.holds(Hook::Leader, id, leader.get_ref(), STATUS_TIMEOUT) {
                    Err(Failure::TimedOut(why)) => {
                        self.leader_warning.call_once(|| warn_of_leader(&why));
                        return None;
                    }
                    Err(Failure::Hopeless(why)) => {
                        self.leader_warning
                            .call_once(|| stdio::print_error(format_args!("checker: {why}")));
                        (false, String::new())
                    }
                    holds => (holds.is_ok(), String::new()),
                }
            }
            (None, ClientName::BuiltIn(client)) if !self.description.ignores_leader => {
                let leads = (client.leads)(&self.target(id, STATUS_TIMEOUT));
                leads.or((!self.description.serves(id.0)).then(Default::default))?
            }
            (None, _) => (false, String::new()),
        };
        Some(replica(leads, ballot))
    }

    fn host(&self, id: NodeId) -> &Host {
        &self.hosts[usize::from(id.0) - 1]
    }

    fn fill(&self, template: &str, id: NodeId) -> Result<String, String> {
        self.names.fill(template, id.0).map_err(|why| format!("{}: {why}", self.name))
    }

    fn data(&self, id: NodeId) -> PathBuf {
        nodes::data(&self.dir, id)
    }

    fn address(&self, id: NodeId) -> SocketAddr {
        if let Some(cluster) = &self.running {
            return cluster.node(id).resolve();
        }
        let port = match self.description.client {
            ClientName::BuiltIn(client) => client.port,
            ClientName::Program(_) | ClientName::Store(_) | ClientName::None => 0,
        };
        (self.names.ip(id.0), self.description.port.unwrap_or(port)).into()
    }
}

fn warn_of_leader(why: &str) {
    stdio::print_error(format_args!(
        "checker: {why}, unless a fault held up the node; faults may miss the leader"
    ));
}

pub(crate) fn replica(leads: bool, ballot: String) -> Replica {
    Replica { group: 0, leads, votes: true, ballot, applied: 0, digest: None }
}

impl System for Described {
    fn ids(&self) -> Vec<NodeId> {
        (1..=self.config.names.nodes).map(NodeId).collect()
    }

    fn command(&self, id: NodeId) -> io::Result<Command> {
        let mut commands = Vec::new();
        for (name, template) in self.config.description.commands() {
            let command = self.config.shell(template, id).map_err(io::Error::other)?;
            commands.extend(command.map(|command| (name, command)));
        }
        if matches!(self.config.description.client, ClientName::Store(_)) {
            commands.push(("store", self.config.relay_command(id).map_err(io::Error::other)?));
        }
        // With only the field `commands`, the node is just its process 1.
        if commands.is_empty() && !self.config.description.is_embedded() {
            let (name, node) = (&self.config.name, id.0);
            let why = format!("{name}: all commands of n{node} are empty; each node needs one");
            return Err(io::Error::other(why));
        }
        let commands = commands.iter().map(|(name, run)| (*name, run.as_str()));
        let mut command = self.config.host(id).command(commands)?;
        command.current_dir(self.config.data(id)).env(quorate_lab::sandbox::LINE_BUFFERED, "1");
        Ok(command)
    }

    fn host(&self, id: NodeId) -> Option<&Host> {
        Some(self.config.host(id))
    }

    fn check_ready(&self, id: NodeId) -> Result<(), NotReady> {
        lock(&self.readiness).check(&self.config, id)
    }

    fn advice(&self, failure: FailedStart) -> Option<String> {
        let FailedStart::Ended(status) = failure else {
            return lock(&self.readiness).client_advice();
        };
        let Config { name, description, names, .. } = &self.config;
        let mut mistake = description.commands().find_map(|(_, run)| names.quoting_advice(run));
        if mistake.is_none() && !lock(&self.readiness).has_served() {
            mistake = description.commands().find_map(|(_, run)| self.config.path_advice(run));
        }
        let advice = match status.code()? {
            0 if matches!(description.client, ClientName::Store(_)) => Some(format!(
                "{name}: the program of `store` must read requests until its input ends"
            )),
            0 => Some(format!(
                "{name}: a node ends with the first of its commands; keep them in the foreground, \
                 and move a command that must run once to the field `init`"
            )),
            NOT_FOUND if mistake.is_none() => Some(self.config.missing_program()),
            NOT_EXECUTABLE if mistake.is_none() => {
                Some(format!("{name}: make the program executable with chmod +x"))
            }
            _ => mistake.map(|advice| format!("{name}: {advice}")),
        };
        advice.map(|advice| self.config.blame_description(advice))
    }

    fn version(&self) -> Option<&str> {
        self.version.as_deref()
    }

    fn status(&self, id: NodeId) -> Option<Status> {
        if let Some(operator) = &self.operator {
            return operator.status(id);
        }
        let has_leader = self.config.description.leader.is_some();
        // `leader` may need a node that is ready, and does not decide whether it is.
        let replica = match has_leader && !lock(&self.readiness).has_served() {
            true => None,
            false => self.config.replica(id),
        };
        let replica = replica.or(has_leader.then(|| self::replica(false, String::new())))?;
        Some(Status { uptime: Duration::ZERO, replicas: vec![replica] })
    }

    fn status_reader(&self) -> io::Result<StatusReader> {
        if let Some(operator) = &self.operator {
            return operator.status_reader();
        }
        let config = self.config.clone();
        let is_command = config.description.has_leader_command();
        Ok(Box::new(move |id| {
            if is_command {
                // Ten new processes per second would slow down the nodes. In virtual time, even two
                // would take most of the real time.
                let is_virtual = quorate_scheduler::guest::is_scheduled();
                thread::sleep(COMMAND_PAUSE * if is_virtual { 6 } else { 1 });
            }
            config.replica(id).map(|replica| vec![replica])
        }))
    }

    fn client(&self, access: &Access, _proxy: &Proxy) -> io::Result<Box<dyn Client>> {
        Ok(self.config.client(access, &self.mistakes))
    }

    fn features(&self) -> Features<'_> {
        let description = &self.config.description;
        Features {
            start_timeout: description.start_timeout(),
            timeout: description.timeout(false),
            pinned_timeout: description.timeout(true),
            members: self.operator.is_some().then_some(self),
            starts: Some(&self.config),
            own_faults: Some(&self.config),
            digests: Some(&self.config),
            mistakes: Some(&*self.mistakes),
            test_commands: self.test_commands.as_ref(),
            ..Features::default()
        }
    }
}

impl Starts for Config {
    fn is_listening(&self, id: NodeId) -> Option<bool> {
        // The relay of a store opens its port only after a read, for which the store may need its peers.
        if self.description.has_store() {
            return None;
        }
        let address = self.address(id);
        (address.port() != 0 && self.description.serves(id.0)).then_some(())?;
        match TcpStream::connect_timeout(&address, STATUS_TIMEOUT) {
            Ok(_) => Some(true),
            Err(error) => (error.kind() == io::ErrorKind::ConnectionRefused).then_some(false),
        }
    }

    fn restart_policy(&self, id: NodeId) -> nodes::RestartPolicy {
        self.description.restart_policy(id.0)
    }
}
