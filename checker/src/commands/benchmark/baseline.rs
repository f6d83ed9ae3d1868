//! The hardware minimum for a replicated write: four datagrams in sequence and one synced record.
//! It has no authentication, no log, no map and no failures.

use std::fs::File;
use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;

use super::tally::times_ns;
use super::{Error, MeasuredCluster, Plan};

/// Timeout for one datagram on loopback, where no datagram should be lost.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Bytes that a datagram or a record needs besides the value: key, header, tag.
const OVERHEAD_BYTES: usize = 100;

/// Duration of each measurement of datagrams or appends.
const TIME: Duration = Duration::from_millis(500);

/// Times that the hardware needs. One half is measured before the load and one half after it,
/// because other processes use the machine, too.
pub(super) struct Baseline {
    /// Number of nodes; `None` if no baseline was requested.
    nodes: Option<u16>,
    value_bytes: usize,
    echo_ns: Histogram<u64>,
    sync_ns: Histogram<u64>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Medians {
    /// Four datagrams in sequence: client to leader, leader to followers, a quorum of replies,
    /// leader to client.
    pub echo: Duration,
    /// One append and fdatasync.
    pub sync: Duration,
}

impl Baseline {
    pub(super) fn new(plan: &Plan) -> Baseline {
        Baseline {
            nodes: plan.baseline.then_some(plan.nodes),
            value_bytes: plan.value_bytes as usize,
            echo_ns: times_ns(),
            sync_ns: times_ns(),
        }
    }

    /// Measures datagrams and appends for [`TIME`] each, if a baseline was requested.
    pub(super) fn measure(&mut self, subject: &MeasuredCluster) -> Result<(), Error> {
        let (Some(nodes), Some(dir)) = (self.nodes, subject.dir()) else { return Ok(()) };
        self.add(nodes, &dir, TIME).map_err(Error::io("the baseline"))
    }

    /// Returns the medians of all times so far. `None` if nothing was measured.
    pub(crate) fn medians(&self) -> Option<Medians> {
        let median = |times: &Histogram<u64>| Duration::from_nanos(times.value_at_quantile(0.5));
        let is_measured = !self.echo_ns.is_empty();
        is_measured.then(|| Medians { echo: median(&self.echo_ns), sync: median(&self.sync_ns) })
    }

    fn add(&mut self, nodes: u16, dir: &Path, time: Duration) -> io::Result<()> {
        let size_bytes = self.value_bytes + OVERHEAD_BYTES;
        // A large value needs several datagrams, but the minimum is one.
        echo(nodes, size_bytes.min(1_200), time, &mut self.echo_ns)?;
        sync(dir, size_bytes, time, &mut self.sync_ns)
    }
}

/// Measures synced appends. The file has a fixed size, as that of a log should: a growing size
/// would have to be synced, too.
fn sync(
    dir: &Path,
    size_bytes: usize,
    time: Duration,
    times_ns: &mut Histogram<u64>,
) -> io::Result<()> {
    const FILE_BYTES: u64 = 64 << 20;
    let mut file = File::create(dir.join("baseline"))?;
    file.set_len(FILE_BYTES)?;
    let record = vec![7; size_bytes];
    each(time, times_ns, |_| {
        file.write_all(&record)?;
        file.sync_data()
    })
}

/// Measures the datagrams of a replicated write. Each node is a thread with a socket, which an
/// empty datagram stops.
fn echo(
    nodes: u16,
    size_bytes: usize,
    time: Duration,
    times_ns: &mut Histogram<u64>,
) -> io::Result<()> {
    let socket = || -> io::Result<(UdpSocket, SocketAddr)> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        let address = socket.local_addr()?;
        Ok((socket, address))
    };
    let (client, (leader, to_leader)) = (socket()?.0, socket()?);
    let followers: Vec<_> = (1..nodes).map(|_| socket()).collect::<io::Result<_>>()?;
    let to_followers: Vec<SocketAddr> = followers.iter().map(|&(_, address)| address).collect();
    thread::scope(|scope| {
        for (follower, _) in &followers {
            scope.spawn(move || follow(follower));
        }
        scope.spawn(|| lead(&leader, &to_followers));
        let mut buffer = vec![0; size_bytes];
        let measured = each(time, times_ns, |number| {
            buffer[..8].copy_from_slice(&number.to_le_bytes());
            client.send_to(&buffer, to_leader)?;
            client.recv(&mut buffer).map(drop)
        });
        for to in to_followers.iter().chain([&to_leader]) {
            client.send_to(&[], to)?;
        }
        measured
    })
}

/// Returns each datagram to its sender. On an error the thread ends, and the client reports a
/// timeout.
fn follow(socket: &UdpSocket) -> io::Result<()> {
    let mut buffer = [0; 2_000];
    loop {
        match socket.recv_from(&mut buffer)? {
            (0, _) => return Ok(()),
            (size_bytes, from) => socket.send_to(&buffer[..size_bytes], from)?,
        };
    }
}

/// Replies to the client as soon as a quorum, itself included, has the datagram.
fn lead(socket: &UdpSocket, followers: &[SocketAddr]) -> io::Result<()> {
    let mut buffer = [0; 2_000];
    let quorum_others = followers.len().div_ceil(2);
    let (mut pending, mut replies) = (None, 0);
    loop {
        let (size_bytes, from) = socket.recv_from(&mut buffer)?;
        let datagram = &buffer[..size_bytes];
        let Some(number) = datagram.first_chunk::<8>() else { return Ok(()) };
        if !followers.contains(&from) {
            (pending, replies) = (Some((from, *number)), 0);
            for to in followers {
                socket.send_to(datagram, to)?;
            }
        } else if pending.is_some_and(|(_, sent)| sent == *number) {
            replies += 1;
        }
        if let Some((client, _)) = pending.filter(|_| replies >= quorum_others) {
            socket.send_to(datagram, client)?;
            pending = None;
        }
    }
}

/// Calls `once` with 0, 1, 2 and so on until `time` has passed and a call was recorded. The first tenth
/// of the time is not recorded.
fn each(
    time: Duration,
    times_ns: &mut Histogram<u64>,
    mut once: impl FnMut(u64) -> io::Result<()>,
) -> io::Result<()> {
    let started = Instant::now();
    for number in 0.. {
        let before = started.elapsed();
        if before >= time && !times_ns.is_empty() {
            break;
        }
        once(number)?;
        if before >= time / 10 {
            times_ns.saturating_record((started.elapsed() - before).as_nanos() as u64);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_is_recorded_even_if_the_time_is_over() {
        let mut times = times_ns();
        each(Duration::ZERO, &mut times, |_| Ok(())).expect("no call fails");
        assert_eq!(times.len(), 1);
    }

    #[test]
    fn echo_and_sync_are_measured_for_any_number_of_nodes() {
        for nodes in [1, 3] {
            let dir = tempfile::tempdir().expect("a directory");
            let (echo_ns, sync_ns) = (times_ns(), times_ns());
            let mut baseline = Baseline { nodes: Some(nodes), value_bytes: 16, echo_ns, sync_ns };
            assert!(baseline.medians().is_none());
            for _ in 0..2 {
                let added = baseline.add(nodes, dir.path(), Duration::from_millis(50));
                added.expect("loopback and a disk");
            }
            let Medians { echo, sync } = baseline.medians().expect("there are some");
            // The lower limit is below the duration of any system call. The upper one leaves room
            // for a slow disk.
            let plausible = Duration::from_nanos(200)..Duration::from_secs(1);
            assert!(plausible.contains(&echo) && plausible.contains(&sync), "{echo:?} {sync:?}");
        }
    }
}
