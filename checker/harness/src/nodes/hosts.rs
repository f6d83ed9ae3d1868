//! The hosts of nodes that run in a sandbox.

use std::fs;
use std::path::Path;

use quorate_client::wire::NodeId;

use super::{Error, files};
use crate::disk::Disk;
use crate::proxy::{Device, Endpoint, Proxy};
use crate::sandbox::{self, Host};
use quorate_lab::internal::Secrets;

/// Creates a host for each node, in the order of `nodes`, and the network of all hosts. `dir`: the
/// directory of the nodes' files. `has_disks`: whether each node gets a [`Disk`] in its data
/// directory. `seed`: decides which packets the link faults affect, and which writes survive a power
/// loss. Call it only from the main thread; see [`sandbox::enter`].
pub fn create_hosts(
    nodes: &[NodeId],
    dir: &Path,
    has_disks: bool,
    seed: u64,
) -> Result<(Vec<Host>, Proxy), Error> {
    sandbox::enter().map_err(Error::Sandbox)?;
    let (mut hosts, mut devices) = (Vec::new(), Vec::new());
    for &id in nodes {
        let number = host_number(id, nodes.len());
        let (mut host, tun) = Host::create(number).map_err(Error::Sandbox)?;
        if hosts.is_empty() {
            host.check_proc().map_err(Error::Sandbox)?;
        }
        devices.push(Device { end: Endpoint::Node(id), address: sandbox::address(number), tun });
        let data = files::data(dir, id);
        fs::create_dir_all(&data).map_err(Error::io(&data))?;
        if has_disks {
            let disk = Disk::mount_seeded(&data, seed.rotate_left(8) ^ u64::from(id.0));
            host.disk = Some(disk.map_err(sandbox::Error::Disk).map_err(Error::Sandbox)?);
        }
        hosts.push(host);
    }
    let tun = sandbox::clients_device().map_err(Error::Sandbox)?;
    devices.push(Device { end: Endpoint::Client(0), address: sandbox::clients_address(), tun });
    let proxy = Proxy::of_devices(devices, seed, Secrets::default()).map_err(Error::Socket)?;
    Ok((hosts, proxy))
}

/// The number of the host of a node, and of its group in a deterministic run. Number 0 is that of the checker,
/// so a node with this id gets the last one. `nodes`: their number.
pub(super) fn host_number(id: NodeId, nodes: usize) -> u16 {
    if id.0 == 0 { nodes as u16 } else { id.0 }
}
