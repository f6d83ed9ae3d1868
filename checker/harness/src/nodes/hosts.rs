//! The hosts of nodes that run in a sandbox.

use std::fs;

use quorate_client::wire::NodeId;

use super::subject::Site;
use super::{Error, files};
use crate::disk::Disk;
use crate::proxy::{Device, Endpoint, Proxy};
use crate::sandbox::{self, Host};
use quorate_lab::proxy::Secrets;

/// Creates a host for each node, in the order of `nodes`, and the network of all hosts. Call it only
/// from the main thread; see [`sandbox::enter`].
pub fn create_hosts(nodes: &[NodeId], site: &Site) -> Result<(Vec<Host>, Proxy), Error> {
    let Site { ref dir, ref meter, has_disks, seed, .. } = *site;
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
            let disk = disk.map_err(sandbox::Error::Disk).map_err(Error::Sandbox)?;
            disk.set_meter(meter.clone(), id);
            host.disk = Some(disk);
        }
        host.set_meter(meter.clone());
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
