//! Network devices of the current namespace: creates and configures them by messages to the kernel.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::OpenOptionsExt;

use rustix::fs::OFlags;
use rustix::ioctl::{Opcode, Updater, ioctl};
use rustix::net::netdevice::name_to_index;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketType, recv, send, socket};

use super::Error;

const TUN: &str = "/dev/net/tun";

/// The name of the device on each host.
pub(super) const NAME: &str = "eth0";

pub(super) const NEW_LINK: u16 = 16;

/// Creates and opens a TUN device with the IP address `address`, in a network of 254 addresses.
pub(super) fn open_tun(address: Ipv4Addr) -> Result<File, Error> {
    let mut options = File::options();
    options.read(true).write(true).custom_flags(OFlags::NONBLOCK.bits() as i32);
    let tun = options.open(TUN).map_err(Error::Tun)?;
    attach(&tun).map_err(Error::Tun)?;
    add_address(address).and_then(|()| set_up(NAME)).map_err(Error::Network)?;
    if quorate_scheduler::guest::is_scheduled() {
        super::tcp_timers::configure(address).map_err(Error::Network)?;
    }
    Ok(tun)
}

/// Creates the device [`NAME`], whose packets are read and written through `tun`, an open [`TUN`].
#[expect(unsafe_code, reason = "no crate offers this system call without a dozen dependencies")]
fn attach(tun: &File) -> io::Result<()> {
    /// The request `TUNSETIFF`, which sets the name and the type of a device.
    const SET_INTERFACE: Opcode = 0x4004_54ca;
    /// `IFF_TUN | IFF_NO_PI`: the device transfers plain IP packets.
    const FLAGS: u16 = 0x1001;
    // `struct ifreq`: the name, then the flags.
    let mut request = [0u8; 40];
    request[..NAME.len()].copy_from_slice(NAME.as_bytes());
    request[16..18].copy_from_slice(&FLAGS.to_ne_bytes());
    // SAFETY: the kernel reads and writes one `struct ifreq`, which has 40 bytes on all 64-bit
    // systems and fewer on others. `request` lives longer than the call.
    unsafe { ioctl(tun, Updater::<SET_INTERFACE, [u8; 40]>::new(&mut request)) }?;
    Ok(())
}

/// Sets the address of the device, like `ip address add ADDRESS/24 dev eth0`.
fn add_address(address: Ipv4Addr) -> io::Result<()> {
    const NEW_ADDRESS: u16 = 20;
    const CREATE: u16 = 0x400;
    /// Headers of the attributes `IFA_LOCAL` and `IFA_ADDRESS`.
    const LOCAL: [u8; 4] = attribute(2);
    const PEER: [u8; 4] = attribute(1);
    let index = index(NAME)?.to_ne_bytes();
    // `struct ifaddrmsg`: family, prefix length, flags, scope and index.
    let body = [[2, 24, 0, 0], index, LOCAL, address.octets(), PEER, address.octets()];
    request(NEW_ADDRESS, CREATE, &body.concat())
}

const fn attribute(kind: u16) -> [u8; 4] {
    let ([a, b], [c, d]) = (8u16.to_ne_bytes(), kind.to_ne_bytes());
    [a, b, c, d]
}

/// Activates a device, like `ip link set NAME up`.
pub(super) fn set_up(name: &str) -> io::Result<()> {
    let up = 1u32.to_ne_bytes();
    // `struct ifinfomsg`: family and type, index, flags, and which flags to change.
    request(NEW_LINK, 0, &[[0; 4], index(name)?.to_ne_bytes(), up, up].concat())
}

pub(super) fn index(name: &str) -> io::Result<u32> {
    Ok(name_to_index(socket(AddressFamily::INET, SocketType::DGRAM, None)?, name)?)
}

/// Sends a message of the protocol rtnetlink, and waits for its acknowledgement.
pub(super) fn request(kind: u16, flags: u16, body: &[u8]) -> io::Result<()> {
    /// `NLM_F_REQUEST | NLM_F_ACK`: the kernel must acknowledge the message.
    const ACKNOWLEDGED: u16 = 5;
    let socket = socket(AddressFamily::NETLINK, SocketType::RAW, None)?;
    let mut message = (16 + body.len() as u32).to_ne_bytes().to_vec();
    message.extend(kind.to_ne_bytes());
    message.extend((flags | ACKNOWLEDGED).to_ne_bytes());
    message.extend([0; 8]);
    message.extend(body);
    send(&socket, &message, SendFlags::empty())?;
    let mut reply = [0u8; 512];
    recv(&socket, &mut reply[..], RecvFlags::empty())?;
    // A header of 16 bytes, then zero or a negative error code.
    match i32::from_ne_bytes([reply[16], reply[17], reply[18], reply[19]]) {
        0 => Ok(()),
        error => Err(io::Error::from_raw_os_error(-error)),
    }
}
