//! Reasons why this machine offers no sandbox, each with the setting to change.

use std::fmt;
use std::io;

use rustix::io::Errno;

/// Linux refuses a new `/proc` in a user namespace if it would reveal files that the old one hides.
#[derive(Debug)]
pub(super) struct MaskedProc;

impl MaskedProc {
    /// The exit code with which process 1 of a host reports this.
    pub(crate) const EXIT_CODE: u8 = 253;

    pub(crate) fn is_cause_of(error: &io::Error) -> bool {
        error.get_ref().is_some_and(|cause| cause.is::<MaskedProc>())
    }
}

impl fmt::Display for MaskedProc {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "a node cannot mount its /proc, because parts of /proc are masked here; in Docker, use \
             --security-opt systempaths=unconfined; in Podman, --security-opt unmask=ALL",
        )
    }
}

impl std::error::Error for MaskedProc {}

/// The reason why this machine offers no sandbox.
#[derive(Debug)]
pub enum Error {
    /// A namespace could not be created.
    Namespaces(io::Error),
    /// The TUN device could not be created.
    Tun(io::Error),
    /// The disk of a node could not be mounted.
    Disk(io::Error),
    /// The network of a host could not be configured.
    Network(io::Error),
    /// The names of the hosts could not be set.
    Names(io::Error),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Namespaces(error) if MaskedProc::is_cause_of(error) => MaskedProc.fmt(f),
            Error::Namespaces(error) => {
                let remedy = match Errno::from_io_error(error) {
                    Some(Errno::NOSPC) => {
                        "raise user.max_user_namespaces and user.max_net_namespaces with sysctl"
                    }
                    Some(Errno::PERM | Errno::ACCESS) => {
                        "as root, run `sysctl kernel.apparmor_restrict_unprivileged_userns=0` \
                         (Ubuntu) or `sysctl kernel.unprivileged_userns_clone=1` (Debian); in \
                         Docker, use --security-opt seccomp=unconfined"
                    }
                    _ => "the kernel may lack user namespaces",
                };
                write!(f, "cannot create namespaces: {error}; {remedy}")
            }
            Error::Tun(error) => {
                write!(f, "/dev/net/tun: {error}; {}", remedy("tun", "/dev/net/tun", error))
            }
            Error::Disk(error) => {
                let remedy = remedy("fuse", "/dev/fuse", error);
                write!(f, "cannot mount a disk with /dev/fuse: {error}; {remedy}")
            }
            Error::Network(error) => write!(f, "cannot configure the network of a host: {error}"),
            Error::Names(error) => write!(
                f,
                "cannot replace /etc/hosts: {error}; in Docker, use --security-opt apparmor=unconfined"
            ),
        }
    }
}

/// Returns advice for a `device` that could not be used because of `error`. `module`: the kernel
/// module that provides the device.
fn remedy(module: &str, device: &str, error: &io::Error) -> String {
    let docker = format!("in Docker, use --device {device}");
    match Errno::from_io_error(error) {
        Some(Errno::ACCESS) => format!("as root, run `chmod 0666 {device}`"),
        Some(Errno::NOENT | Errno::NODEV) => format!("as root, run `modprobe {module}`; {docker}"),
        _ => docker,
    }
}

impl std::error::Error for Error {}
