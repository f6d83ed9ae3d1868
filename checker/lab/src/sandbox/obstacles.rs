//! The needs of a sandbox that can be tested without one. An attempt to enter it shows only the first
//! need that is not met.

use std::fs::{self, File};
use std::io;

use super::Error;
use super::error::MaskedProc;

/// Returns the obstacles to hosts, other than a ban on namespaces.
pub fn obstacles_to_hosts() -> Vec<Error> {
    let mut obstacles = Vec::from_iter(open("/dev/net/tun").err().map(Error::Tun));

    let profile = fs::read_to_string("/proc/self/attr/current").unwrap_or_default();
    if profile.starts_with("docker-default") {
        obstacles.push(Error::Names(io::Error::other("AppArmor forbids mounts")));
    }
    if masks_proc(&fs::read_to_string("/proc/self/mounts").unwrap_or_default()) {
        obstacles.push(Error::Namespaces(io::Error::other(MaskedProc)));
    }
    obstacles
}

/// Returns the obstacle to simulated disks, other than the lack of hosts.
pub fn obstacle_to_disks() -> Option<Error> {
    open("/dev/fuse").err().map(Error::Disk)
}

fn open(device: &str) -> io::Result<File> {
    File::options().read(true).write(true).open(device)
}

fn masks_proc(mounts: &str) -> bool {
    // These directories exist only to be mounted on.
    const EMPTY: [&str; 3] = ["/proc/sys/fs/binfmt_misc", "/proc/fs/nfsd", "/proc/xen"];
    let mut places = mounts.lines().filter_map(|line| line.split(' ').nth(1));
    places.any(|place| place.starts_with("/proc/") && !EMPTY.contains(&place))
}
