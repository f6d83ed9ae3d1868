//! Sets up the network of a host so that nothing in it depends on real time: TCP never waits for a timer, and
//! its windows and buffers have fixed sizes.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::net::Ipv4Addr;
use std::os::fd::AsFd;
use std::sync::Mutex;

use super::link::{NAME, NEW_LINK, index, request};
use crate::lock::lock;

/// Files below `/proc/sys/net`, with their values.
const SETTINGS: [(&str, &str); 15] = [
    (RECEIVE_BUFFER, "4194304 4194304 4194304"),
    ("ipv4/tcp_wmem", "4194304 4194304 4194304"),
    ("ipv4/tcp_moderate_rcvbuf", "0"),
    ("ipv4/tcp_slow_start_after_idle", "0"),
    ("ipv4/tcp_autocorking", "0"),
    ("ipv4/tcp_early_retrans", "0"),
    ("ipv4/tcp_recovery", "0"),
    ("ipv4/tcp_sack", "0"),
    ("ipv4/tcp_timestamps", "0"),
    ("ipv4/tcp_no_metrics_save", "1"),
    ("ipv4/tcp_max_tw_buckets", "0"),
    ("ipv4/tcp_invalid_ratelimit", "0"),
    ("ipv4/tcp_syn_retries", "127"),
    ("ipv4/tcp_synack_retries", "63"),
    ("ipv4/icmp_ratemask", "0"),
];

const RECEIVE_BUFFER: &str = "ipv4/tcp_rmem";

/// Small packets can need more memory than the window that was offered. Linux then enlarges the buffer, up to
/// the last number, and otherwise drops them. This is the largest with the same window scale.
const GROWING_RECEIVE_BUFFER: &str = "4194304 4194304 8388607";

/// The kernel's counters of the TCP packets that a receiver has dropped. Only a timer would repeat these.
const DROP_COUNTERS: [&str; 7] = [
    "ListenOverflows",
    "TCPReqQFullDrop",
    "TCPBacklogDrop",
    "TCPRcvQDrop",
    "TCPOFODrop",
    "TCPZeroWindowDrop",
    "RcvPruned",
];

/// The address of each host that was configured, and its open file with these counters.
static STATISTICS: Mutex<Vec<(Ipv4Addr, File)>> = Mutex::new(Vec::new());

/// A sentence if the kernel of a host has dropped TCP packets. Call it once, at the end of a run.
pub fn dropped_packets() -> Option<String> {
    std::mem::take(&mut *lock(&STATISTICS)).into_iter().find_map(|(address, file)| {
        let (name, count) = first_drop_counter(&io::read_to_string(file).ok()?)?;
        Some(format!(
            "the kernel of {address} dropped TCP packets ({name} {count}), which a deterministic run does not \
             send again; try the same test in real time"
        ))
    })
}

/// Reads the text of `/proc/net/netstat`, whose first two lines are the names and the values for TCP.
fn first_drop_counter(text: &str) -> Option<(&'static str, u64)> {
    let mut lines = text.lines().map(str::split_whitespace);
    lines.next()?.zip(lines.next()?).find_map(|(name, value)| {
        let name = DROP_COUNTERS.into_iter().find(|counter| *counter == name)?;
        Some((name, value.parse().ok().filter(|count| *count > 0)?))
    })
}

/// Call it on the host, when its devices are up. `address`: that of the host.
pub(super) fn configure(address: Ipv4Addr) -> io::Result<()> {
    const MTU: u16 = 4;
    const QUEUE_LENGTH: u16 = 13;
    for (name, value) in SETTINGS {
        let mut file = File::create(format!("/proc/sys/net/{name}"))?;
        file.write_all(value.as_bytes())?;
        if name == RECEIVE_BUFFER {
            // Outside the record of calls, so that the runs of earlier releases still repeat exactly.
            file.rewind()?;
            quorate_scheduler::guest::write_freely(
                file.as_fd(),
                GROWING_RECEIVE_BUFFER.as_bytes(),
            )?;
        }
    }
    lock(&STATISTICS).push((address, File::open("/proc/thread-self/net/netstat")?));
    // Its addresses would be random. The file is missing in a kernel without IPv6.
    let ipv6 = format!("/proc/sys/net/ipv6/conf/{NAME}/disable_ipv6");
    if let Ok(file) = File::options().write(true).open(ipv6) {
        // Linux repeats this call while any other program changes a network, so it must not be recorded.
        quorate_scheduler::guest::write_freely(file.as_fd(), b"1")?;
    }
    let (device, loopback) = (index(NAME)?, index("lo")?);
    let link = [[0; 4], device.to_ne_bytes(), [0; 4], [0; 4]].concat();
    request(NEW_LINK, 0, &[link, number(MTU, 65_535), number(QUEUE_LENGTH, 20_000)].concat())?;
    let network = |address: Ipv4Addr, bits: u8| {
        Ipv4Addr::from_bits(address.to_bits() >> (32 - bits) << (32 - bits))
    };
    let routes = [
        (address, 24, device),
        (address, 32, device),
        (Ipv4Addr::LOCALHOST, 8, loopback),
        (Ipv4Addr::LOCALHOST, 32, loopback),
    ];
    routes
        .into_iter()
        .try_for_each(|(own, bits, device)| replace_route(own, network(own, bits), bits, device))
}

/// Like `ip route replace TO/BITS dev DEVICE src OWN rto_min 120s initcwnd 1000 initrwnd 1000 quickack 1 congctl reno`.
fn replace_route(own: Ipv4Addr, to: Ipv4Addr, bits: u8, device: u32) -> io::Result<()> {
    const NEW_ROUTE: u16 = 24;
    const CREATE_OR_REPLACE: u16 = 0x500;
    const RTO_MIN: u16 = 13;
    // `struct rtmsg` ends with the table, the origin, the scope and the type: to other hosts, or to this one.
    let kind = if bits == 24 { [254, 2, 253, 1] } else { [255, 2, 254, 2] };
    let metrics = [(1, 1 << RTO_MIN), (RTO_MIN, 120_000), (11, 1_000), (14, 1_000), (15, 1)];
    let metrics =
        [metrics.map(|(kind, value)| number(kind, value)).concat(), attribute(16, b"reno\0\0\0\0")]
            .concat();
    let head = [[2, bits, 0, 0], kind, [0; 4]].concat();
    let body = [
        head,
        attribute(1, &to.octets()),
        number(4, device),
        attribute(7, &own.octets()),
        attribute(8, &metrics),
    ];
    request(NEW_ROUTE, CREATE_OR_REPLACE, &body.concat())
}

fn number(kind: u16, value: u32) -> Vec<u8> {
    attribute(kind, &value.to_ne_bytes())
}

/// An attribute of rtnetlink. The size of `value` must be a multiple of 4.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    [&(4 + value.len() as u16).to_ne_bytes(), &kind.to_ne_bytes(), value].concat()
}
