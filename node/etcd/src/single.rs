//! The files of a cluster of one node, which the first start creates.

use std::net::{Ipv4Addr, UdpSocket};
use std::path::Path;
use std::{fs, io};

use node::config::{self, CLUSTER_FILE, Init};
use node::internal::Member;
use node::protocol::NodeId;
use node::server;
use node::storage::{Disk, Storage};

use crate::start::Failure;

/// Returns the node in `dir`. If that is missing or empty, creates it first. Its datagrams get the number of
/// `client_port`, which no other program will take while the node is down.
pub fn open(dir: &Path, client_port: u16) -> Result<Member, Failure> {
    let member = Member { id: NodeId(1), cluster: dir.join(CLUSTER_FILE), data: dir.join("data") };
    let failed = |error: io::Error| {
        Failure::machine(format!("{}: {error}; choose another --data-dir", dir.display()))
    };
    // It exists while the directory has never served, so a start after a crash can repeat the creation.
    let unfinished = dir.join("unfinished");
    if member.cluster.exists() && !unfinished.exists() {
        if !member.data.try_exists().map_err(failed)? {
            return Err(Failure::arguments(format!(
                "{}: has {CLUSTER_FILE}, but no directory data; start a node of that cluster with --id, --cluster \
                 and --data, or choose an empty --data-dir",
                dir.display()
            )));
        }
        return Ok(member);
    }
    fs::create_dir_all(dir).map_err(failed)?;
    let lock = fs::File::open(dir).map_err(failed)?;
    lock.lock().map_err(failed)?;
    if unfinished.exists() {
        remove_own(dir, &member).map_err(failed)?;
    } else if member.cluster.exists() {
        return Ok(member);
    } else {
        refuse_other_files(dir, &Disk.list(dir).map_err(failed)?)?;
        fs::write(&unfinished, "").and_then(|()| lock.sync_all()).map_err(failed)?;
    }
    let is_free = client_port > 0 && UdpSocket::bind((Ipv4Addr::LOCALHOST, client_port)).is_ok();
    let (base_port, name) = (is_free.then_some(client_port), "default".to_owned());
    let init =
        Init { nodes: 1, dir: dir.to_owned(), group_count: 1, replication: None, base_port, name };
    node::internal::init_with(&init, true).map_err(server::Failure::Config)?;
    server::format(&member, false)?;
    finish(dir, &unfinished).map_err(failed)?;
    Ok(member)
}

fn refuse_other_files(dir: &Path, names: &[String]) -> Result<(), Failure> {
    let dir = dir.display();
    if names.iter().any(|name| name == "member") {
        return Err(Failure::arguments(format!(
            "{dir}: has the data of etcd; choose another --data-dir, and copy the keys with kv restore --from-etcd"
        )));
    }
    match names.iter().all(|name| name == "lost+found") {
        true => Ok(()),
        false => Err(Failure::arguments(format!(
            "{dir}: has other files, but no {CLUSTER_FILE}; choose an empty --data-dir, or start a node of a \
             cluster with --id, --cluster and --data"
        ))),
    }
}

fn remove_own(dir: &Path, member: &Member) -> io::Result<()> {
    let files = [CLUSTER_FILE, config::SECRET_FILE, config::CLIENT_SECRET_FILE];
    let removed = files
        .map(|name| fs::remove_file(dir.join(name)))
        .into_iter()
        .chain([fs::remove_dir_all(&member.data)]);
    removed
        .filter_map(Result::err)
        .find(|error| error.kind() != io::ErrorKind::NotFound)
        .map_or(Ok(()), Err)
}

/// Makes all files durable, and then removes the file `unfinished`.
fn finish(dir: &Path, unfinished: &Path) -> io::Result<()> {
    let sync = |path: &Path| fs::File::open(path)?.sync_all();
    [CLUSTER_FILE, config::SECRET_FILE, config::CLIENT_SECRET_FILE, ".", ".."]
        .iter()
        .try_for_each(|name| sync(&dir.join(name)))?;
    fs::remove_file(unfinished)?;
    sync(dir)
}
