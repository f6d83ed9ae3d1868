//! Starts a node: reads the cluster file, the data directory, the log and the snapshots.

use super::failure::Failure;
use super::memory;
use super::{applier, format, recorder, saver};
use crate::command_line::{Member, Run};
use crate::config::{Cluster, Secret};
use crate::driver::Driver;
use crate::driver::admission::Admission;
use crate::driver::groups::{Group, Groups};
use crate::driver::observed::History;
use crate::driver::peers::Peers;
use crate::driver::status::Process;
use crate::driver::timers::Timers;
use crate::identity::{self, DataDir, Identity};
use crate::kv::Store;
use crate::placement::Table;
use crate::protocol::{Config, Durable, Index, Output, Replica, Unsynced};
use crate::snapshot::Images;
use crate::socket::Socket;
use crate::storage::Disk;
use crate::wal::{Opened, Options, SyncMode, Waker, Wal};
use crate::{formats, history, migration};
use quorate_client::internal::is_unresolved;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tracing::{info, warn};

/// Reads the cluster file. Also returns the address to bind: `listen`, or else the one in the file.
pub fn load(
    member: &Member,
    listen: Option<SocketAddr>,
) -> Result<(Cluster, Option<Secret>, SocketAddr), Failure> {
    let (mut cluster, secret) = Cluster::load_for_node(&member.cluster).map_err(Failure::Config)?;
    if let Some(address) = listen {
        cluster.check_listen(address).map_err(Failure::Config)?;
        if !address.ip().is_unspecified() || cluster.node(member.id).is_err() {
            cluster.place(member.id, address);
        }
    }
    let own = cluster.node(member.id).map_err(Failure::Config)?.address;
    let all = format!("--listen 0.0.0.0:{}", own.port());
    if listen.is_none() && is_unresolved(own) {
        // A service manager restarts the node after this error, but not after one of the file.
        if let Some(error) = cluster.name_service_failure(member.id) {
            return Err(Failure::Machine("the name service has failed", error));
        }
        let remedy = format!(", or start the node with {all}");
        return Err(Failure::Config(cluster.unresolved(member.id, &remedy)));
    }
    let address = listen.unwrap_or(own);
    for node in cluster.all_nodes().filter(|node| node.id != member.id) {
        if is_unresolved(node.address) {
            warn!("{}", cluster.unresolved(node.id, ". This node keeps trying"));
        } else if address.ip().is_loopback() && !node.address.ip().is_loopback() {
            // Many systems resolve their own name to a loopback address.
            warn!("{} cannot reach this node at {address}; start it with {all}", node.id);
        }
    }
    Ok((cluster, secret, address))
}

/// Opens the data directory, and recovers or creates its content. `waker` wakes the loop;
/// `bound` is the address of its socket.
pub fn open(
    member: &Member,
    (run, history): (&Run, Option<History>),
    cluster: &Cluster,
    secret: Option<&Secret>,
    waker: Arc<mio::Waker>,
    (bound, socket): (SocketAddr, &mut Socket),
) -> Result<Driver, Failure> {
    let wake = || -> Waker {
        let waker = waker.clone();
        // If waking fails, the loop continues at its next heartbeat.
        Box::new(move || drop(waker.wake()))
    };
    let mut dir = open_dir(member, cluster, secret, socket)?;
    let options = Options { sync: run.sync, ..Options::new(member.id, dir.record().log) };
    let Opened { mut wal, mut groups, torn_bytes } =
        Wal::open(Disk, &member.data, options).map_err(Failure::Log)?;
    if torn_bytes > 0 {
        warn!(bytes = torn_bytes, "cut off an unfinished write at the end of the log");
    }
    let images = Images::new(Disk, &member.data);
    let disk = |error| Failure::Machine("cannot start, the disk failed", error);
    let thread = |error| Failure::Machine("cannot start a thread", error);

    let mut replicas = Vec::new();
    let memory_bytes = memory::limit_bytes();
    for mut config in Table::new(cluster).replicas(member.id, cluster) {
        memory::fit_log(&mut config, memory_bytes);
        let durable = groups.remove(&config.group);
        replicas.push(start(config, durable, &dir, &images, &mut wal)?);
    }
    let files = history.map(|_| history::Files::open(&member.data)).transpose().map_err(disk)?;
    let history_bytes = history.and_then(|it| it.size_bytes);
    if let (Some(files), [(replica, ..)]) = (&files, &mut replicas[..]) {
        let sized = history_bytes.and_then(|it| replica.machine().with_history_bytes(it));
        let mut store = sized.unwrap_or_else(|| replica.machine().clone());
        files.load(&mut store);
        replica.replace_machine(store);
    }
    // Only now, because a log that was refused may have lost the record that names an image.
    for (replica, ..) in &replicas {
        let named = replica.status().snapshot;
        images.remove_if(replica.config().group, |index| index != named).map_err(disk)?;
    }
    // Before anything is sent, because a boot number that is not durable could be used twice.
    let number = wal.write().map_err(disk)?;
    assert!(wal.durable().map_err(disk)? >= number, "there is no background thread yet");
    dir.record_start(wal.synced()).map_err(disk)?;

    let boot = replicas.iter().map(|(replica, ..)| replica.status().boot).max();
    let boot = dir.record().disk.boot(boot.expect("a node without groups has no data directory"));
    let replicas: Vec<Group> = replicas
        .into_iter()
        .map(|(replica, output, unsynced)| Group::new(replica, output, unsynced.synced()))
        .collect();
    if run.sync == SyncMode::Always {
        wal = wal.into_background(wake()).map_err(thread)?;
    }
    let is_urgent = images.is_urgent.clone();
    let saver = saver::start(images, files, wake()).map_err(thread)?;
    let applier = applier::start(wake()).map_err(thread)?;
    let random = |error: getrandom::Error| {
        Failure::Machine("no random numbers", io::Error::other(error.to_string()))
    };
    let timers = Timers::new(cluster.timing, replicas.len(), getrandom::u64().map_err(random)?);
    let mut groups =
        Groups::new(replicas, cluster.group_count, timers, wal, (saver, applier), is_urgent);
    groups.history_bytes = history_bytes;
    let mut token_key = [0; blake3::KEY_LEN];
    getrandom::fill(&mut token_key).map_err(random)?;
    let (data, started) = (member.data.clone(), Instant::now());
    let address = cluster.node(member.id).map_err(Failure::Config)?.address;
    let process = Process {
        node: member.id,
        address,
        bound,
        boot,
        data,
        kernel_drops: socket.kernel_drops(),
        started,
        embedder: None,
    };
    let others = cluster.nodes.iter().map(|node| node.id).filter(|id| *id != member.id);
    let wait = Duration::from_millis(cluster.timing.election_ms());
    let admission = Admission::new(dir.stored().clone(), others, wait, started);
    let peers = Peers::new(admission, boot, wait, started);
    let recorder = recorder::start(dir, wake()).map_err(thread)?;
    Ok(Driver::new(process, cluster, secret, token_key, peers, recorder, groups))
}

/// Opens the data directory. If it is empty and the cluster already serves, the node joins as a guest.
fn open_dir(
    member: &Member,
    cluster: &Cluster,
    secret: Option<&Secret>,
    socket: &mut Socket,
) -> Result<DataDir<Disk>, Failure> {
    let identity = Identity::new(&cluster.name, member.id, &cluster.layout());
    let open = || DataDir::open(Disk, &member.data, &identity);
    formats::refuse_later(&member.data)?;
    let opened = match open() {
        Err(identity::Refused::Format(_, migration::IDENTITY_FORMAT)) => {
            let lock = identity::lock(&member.data).map_err(Failure::Dir)?;
            migration::migrate(&Disk, &member.data, &identity)?;
            drop(lock);
            open()
        }
        Err(identity::Refused::Unformatted(_))
            if format::join(member, cluster, secret, socket)? =>
        {
            open()
        }
        opened => opened,
    };
    if let Ok(dir) = &opened
        && dir.is_new()
        && dir.record().is_founder
    {
        format::check_first_start(member, cluster, socket)?;
    }
    opened.map_err(|refused| match refused {
        identity::Refused::Unformatted(path) => {
            let Member { id, cluster, data } = member;
            let (id, cluster, data) = (id.0, cluster.display(), data.display());
            let command =
                format!("quorate-node format --id {id} --cluster {cluster} --data {data}");
            Failure::Unformatted(path, command)
        }
        refused => Failure::Dir(refused),
    })
}

/// A started replica, its output, and its first write.
type Started = (Replica<Store>, Output<Store>, Unsynced);

/// Starts one replica, and appends its first records to the log. `durable`: its state according to
/// the log, if the log has records of the group.
fn start(
    mut config: Config,
    durable: Option<Durable>,
    dir: &DataDir<Disk>,
    images: &Images<Disk>,
    wal: &mut Wal,
) -> Result<Started, Failure> {
    dir.stored().configure(&mut config);
    let (group, mut output) = (config.group, Output::default());
    let replica = match durable {
        // A new node has sent nothing before its first write was durable.
        None if dir.is_new() => Replica::create(config, Store::default(), &mut output),
        None => return Err(Failure::Unknown(group)),
        Some(durable) => {
            let index = durable.snapshot();
            let image = (index > Index::ZERO).then(|| images.load(group, index)).transpose();
            let image = image.map_err(Failure::Snapshot)?;
            let replica = Replica::recover(config, Store::default(), durable, image, &mut output)
                .map_err(|contradiction| Failure::Replica(group, contradiction))?;
            let status = replica.status();
            let (accepted, decided) = (status.accepted.0, status.decided.0);
            info!(group = group.0, accepted, decided, snapshot = index.0, "recovered");
            replica
        }
    };
    let write = output.take_write().expect("a start writes a record");
    wal.append(group, &write.records);
    output.recycle(write.records);
    Ok((replica, output, write.unsynced))
}
