//! Starts a node: reads the cluster file, the data directory, the log and the snapshots.

use super::failure::Failure;
use super::format;
use super::machine::Files;
use super::replay::{MemoryGuard, Replay};
use crate::command_line::{Member, Run};
use crate::config::{Cluster, Secret};
use crate::driver::{Recovered, Settings, Started, budget};
use crate::identity::{self, DataDir, Identity};
use crate::kv::Store;
use crate::kv::mvcc::Revision;
use crate::placement::Table;
use crate::protocol::{Config, Durable, Output, Replica};
use crate::snapshot::Images;
use crate::socket::Socket;
use crate::storage::{Disk, Storage, is_lack_of_room};
use crate::wal::Options;
use crate::wal::batcher::Batcher;
use crate::wal::segments::Segments;
use crate::{formats, history, migration};
use quorate_client::config::is_unresolved;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Instant;
use tracing::{info, warn};

/// The free space that is enough for any start.
const START_BYTES: u64 = 1 << 20;

/// Reads the cluster file. Also returns the address to bind: `listen`, or else the one in the file.
pub(crate) fn load(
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

/// Opens the data directory, and recovers or creates its content. `keeps_history`: whether the history has files.
pub(crate) fn open(
    member: &Member,
    run: &Run,
    (keeps_history, settings): (bool, &Settings),
    cluster: &Cluster,
    secret: Option<&Secret>,
    socket: &mut Socket,
) -> Result<(Files, Recovered), Failure> {
    let mut dir = open_dir(member, cluster, secret, socket)?;
    MemoryGuard::check_log(settings.memory_bytes, &member.data)?;
    if Disk.free_bytes(&member.data).is_some_and(|free_bytes| free_bytes < START_BYTES) {
        // A start must write, and the node can do without these files.
        let mut files = history::Files::open(&member.data).map_err(disk_failed)?;
        files.retire(Revision::MAX, Instant::now());
    }
    let options = Options { sync: run.sync, ..Options::new(member.id, dir.record().log) };
    let mut configs: Vec<Config> = Table::new(cluster).replicas(member.id, cluster).collect();
    budget::fit_logs(&mut configs, settings.memory_bytes);
    let random = getrandom::u32().map_err(|error| {
        Failure::Machine("no random numbers", io::Error::other(error.to_string()))
    })?;
    let (segments, mut recovered) = recover(
        Disk,
        &member.data,
        &mut dir,
        options,
        configs,
        (&Store::default(), settings),
        random,
    )?;

    let files = keeps_history
        .then(|| history::Files::open(&member.data))
        .transpose()
        .map_err(disk_failed)?;
    if let (Some(files), [Started { replica, .. }]) = (&files, &mut recovered.replicas[..]) {
        let mut store = replica.machine().clone();
        files.load(&mut store);
        replica.replace_machine(store);
    }
    Ok((Files { path: member.data.clone(), dir, segments, history: files }, recovered))
}

/// Starts the replicas of `configs` from the log and the snapshots in `path`, and records the start durably.
/// `initial`: the state before the first entry. `random`: for the next version of the directory.
pub fn recover<S: Storage>(
    storage: S,
    path: &Path,
    dir: &mut DataDir<S>,
    options: Options,
    configs: Vec<Config>,
    (initial, settings): (&Store, &Settings),
    random: u32,
) -> Result<(Segments<S>, Recovered), Failure> {
    let images = Images::new(storage, path);
    let mut attempt = || replay(&images, dir, options, &configs, (initial, settings), random);
    match attempt() {
        Err(Failure::Log(crate::wal::Refused::Machine(error)) | Failure::Machine(_, error))
            if is_lack_of_room(&error) =>
        {
            // The room of the next snapshots is of no use to a node that cannot start.
            let files = configs.iter().map(|config| images.next_file(config.group));
            for file in files.filter(|file| images.storage.allocated_bytes(file).is_some()) {
                images.storage.remove(&file).map_err(disk_failed)?;
            }
            attempt()
        }
        recovered => recovered,
    }
}

fn replay<S: Storage>(
    images: &Images<S>,
    dir: &mut DataDir<S>,
    options: Options,
    configs: &[Config],
    (initial, settings): (&Store, &Settings),
    random: u32,
) -> Result<(Segments<S>, Recovered), Failure> {
    let (mut segments, mut log, torn_bytes) =
        Batcher::open(images.storage.clone(), &images.dir, options, settings.loaded_bytes)
            .map_err(Failure::Log)?;
    if torn_bytes > 0 {
        warn!(bytes = torn_bytes, "cut off an unfinished write at the end of the log");
    }

    let mut states = log.states();
    let guard = MemoryGuard::new(settings.memory_bytes, images, &states);
    let mut initial = initial.clone();
    initial.bound_history(budget::history_bounds(settings.history_bytes, settings.memory_bytes));
    let mut replicas = Vec::new();
    for config in configs {
        let durable = states.remove(&config.group);
        let replay = Replay { images, log: &log, guard: &guard };
        let mut output = Output::default();
        let (replica, cost) =
            start(config.clone(), initial.clone(), durable, dir, &replay, &mut output)?;
        let write = output.take_write().expect("a start writes a record");
        log.append(replica.config().group, &write.records);
        output.recycle(write.records);
        // The write is durable before this function returns.
        replicas.push(Started { replica, output, synced: write.unsynced.synced(), cost });
    }
    // Only now, because a log that was refused may have lost the record that names an image.
    for Started { replica, .. } in &replicas {
        let named = replica.status().snapshot;
        images.remove_if(replica.config().group, |index| index != named).map_err(disk_failed)?;
    }

    // Before anything is sent, because a boot number that is not durable could be used twice.
    segments.commit(log.seal().expect("a start writes a record")).map_err(disk_failed)?;
    log.set_progress(segments.progress());
    match dir.record_start_with(log.synced(), random) {
        // As while it runs, the node goes on with its present version.
        Err(error) if is_lack_of_room(&error) && !dir.is_new() => {
            warn!(%error, "the disk is full, so the identity file is written later");
        }
        recorded => recorded.map_err(disk_failed)?,
    }
    Ok((segments, Recovered { identity: dir.stored().clone(), log, replicas }))
}

pub(super) fn disk_failed(error: io::Error) -> Failure {
    if is_lack_of_room(&error) {
        let message = format!("{error}; a few MB are enough");
        return Failure::Machine(
            "cannot start, the disk is full",
            io::Error::new(error.kind(), message),
        );
    }
    Failure::Machine("cannot start, the disk failed", error)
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

/// Starts one replica. `durable`: its state according to the log, if the log has records of the group. Also returns
/// the cost of the entries that were applied.
fn start<S: Storage>(
    mut config: Config,
    initial: Store,
    durable: Option<Durable>,
    dir: &DataDir<S>,
    replay: &Replay<'_, S>,
    output: &mut Output<Store>,
) -> Result<(Replica<Store>, u64), Failure> {
    dir.stored().configure(&mut config);
    let group = config.group;
    let (replica, cost) = match durable {
        // A new node has sent nothing before its first write was durable.
        None if dir.is_new() => return Ok((Replica::create(config, initial, output), 0)),
        None => return Err(Failure::Unknown(group)),
        Some(durable) => replay.run(config, initial, durable, output)?,
    };
    let status = replica.status();
    let (accepted, decided) = (status.accepted.0, status.decided.0);
    info!(group = group.0, accepted, decided, snapshot = status.snapshot.0, "recovered");
    Ok((replica, cost))
}
