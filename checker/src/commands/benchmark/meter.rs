//! Resource use of a load: processor time of each process; datagrams, bytes and syncs of each node.

use std::fs;
use std::ops::Sub;
use std::time::{Duration, Instant};

use quorate_client::client::{Client, Outcome};
use quorate_client::status::Status;
use quorate_client::wire::NodeId;
use rustix::param::clock_ticks_per_second;
use serde::Serialize;

use super::{Error, MeasuredCluster};

const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads the counters of nodes and the processor times from the system.
pub(super) struct Meter {
    client: Client,
    /// All nodes, each with its process id, if it is known.
    nodes: Vec<(NodeId, Option<u32>)>,
}

/// All counters at one moment, or their increase between two moments.
pub(super) struct Reading {
    pub at: Instant,
    /// Processor time of the checker.
    pub own: Option<Cpu>,
    pub nodes: Vec<NodeUsage>,
}

#[derive(Clone, Copy, Serialize)]
pub(super) struct NodeUsage {
    pub node: u16,
    /// Processor time of the node; `None` if its process is unknown.
    pub cpu: Option<Cpu>,
    /// The counters of the node; `None` if it did not reply.
    #[serde(flatten)]
    pub counters: Option<Counters>,
}

/// The processor time that a process has used.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub(super) struct Cpu {
    pub user_s: f64,
    pub system_s: f64,
}

/// Counters that a node reports.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub(super) struct Counters {
    pub packets_in: u64,
    pub packets_out: u64,
    pub bytes_in: u64,
    pub bytes_out: u64,
    /// Number of syncs; `None` if the node does not sync.
    pub syncs: Option<u64>,
    /// Number of entries that all replicas of the node have applied.
    pub entries: u64,
    /// Number of groups that the node leads.
    pub leads: u64,
}

impl Meter {
    pub(super) fn new(subject: &MeasuredCluster) -> Result<Meter, Error> {
        let MeasuredCluster { cluster, secret, .. } = subject;
        let client = Client::connect(cluster, secret.as_ref(), STATUS_TIMEOUT);
        let nodes = cluster.nodes.iter().map(|node| (node.id, subject.process(node.id)));
        Ok(Meter { client: client.map_err(Error::io("a socket"))?, nodes: nodes.collect() })
    }

    pub(super) fn read(&mut self) -> Reading {
        let Meter { client, nodes } = self;
        let nodes = nodes.iter().map(|&(id, process)| {
            let counters = match client.status(id) {
                Outcome::Ok(status) => Counters::of(&status),
                Outcome::Fail(_) | Outcome::Indeterminate(_) => None,
            };
            NodeUsage { node: id.0, cpu: process.and_then(Cpu::of), counters }
        });
        let nodes = nodes.collect();
        Reading { at: Instant::now(), own: Cpu::of(std::process::id()), nodes }
    }
}

impl Reading {
    /// Returns the increase since an earlier reading.
    pub(super) fn since(&self, earlier: &Reading) -> Reading {
        let pairs = self.nodes.iter().zip(&earlier.nodes);
        let nodes = pairs.map(|(later, earlier)| NodeUsage {
            node: later.node,
            cpu: later.cpu.zip(earlier.cpu).map(|(later, earlier)| later - earlier),
            counters: later.counters.zip(earlier.counters).map(|(later, earlier)| later - earlier),
        });
        let own = self.own.zip(earlier.own).map(|(later, earlier)| later - earlier);
        Reading { at: self.at, own, nodes: nodes.collect() }
    }
}

impl Cpu {
    /// Processor time of a process with all its threads; `None` if `/proc` does not have it.
    fn of(process: u32) -> Option<Cpu> {
        Cpu::parse(&fs::read_to_string(format!("/proc/{process}/stat")).ok()?)
    }

    /// Parses fields 14 and 15 of proc_pid_stat(5), in ticks. The second field is a name in
    /// parentheses, which may contain spaces and parentheses.
    fn parse(stat: &str) -> Option<Cpu> {
        let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace().skip(11);
        let mut seconds = || {
            let ticks: u64 = fields.next()?.parse().ok()?;
            Some(ticks as f64 / clock_ticks_per_second() as f64)
        };
        Some(Cpu { user_s: seconds()?, system_s: seconds()? })
    }
}

impl Sub for Cpu {
    type Output = Cpu;

    fn sub(self, earlier: Cpu) -> Cpu {
        let Cpu { user_s, system_s } = earlier;
        Cpu { user_s: self.user_s - user_s, system_s: self.system_s - system_s }
    }
}

impl Counters {
    fn of(json: &str) -> Option<Counters> {
        let Status { packets_in, packets_out, bytes_in, bytes_out, sync, groups, .. } =
            Status::parse(json)?;
        Some(Counters {
            packets_in,
            packets_out,
            bytes_in,
            bytes_out,
            syncs: sync.map(|sync| sync.count),
            entries: groups.iter().map(|group| group.applied).sum(),
            leads: groups.iter().filter(|group| group.phase == "leader").count() as u64,
        })
    }
}

impl Sub for Counters {
    type Output = Counters;

    /// Returns the increase since an earlier reading. It is at least zero, because a restarted node
    /// counts from zero. `leads` keeps its current value.
    fn sub(self, earlier: Counters) -> Counters {
        Counters {
            packets_in: self.packets_in.saturating_sub(earlier.packets_in),
            packets_out: self.packets_out.saturating_sub(earlier.packets_out),
            bytes_in: self.bytes_in.saturating_sub(earlier.bytes_in),
            bytes_out: self.bytes_out.saturating_sub(earlier.bytes_out),
            syncs: self.syncs.zip(earlier.syncs).map(|(now, then)| now.saturating_sub(then)),
            entries: self.entries.saturating_sub(earlier.entries),
            leads: self.leads,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_found_after_any_process_name() {
        let stat = "7 (a ) b (c) S 1 7 7 0 -1 4194560 1012 0 0 0 250 50 0 0 20 0 3 0 1 2 3";
        let ticks = clock_ticks_per_second() as f64;
        let expected = Cpu { user_s: 250.0 / ticks, system_s: 50.0 / ticks };
        assert_eq!(Cpu::parse(stat), Some(expected));
        assert_eq!(Cpu::parse("7 (a) S 1"), None);
        assert!(Cpu::of(std::process::id()).is_some());
    }

    #[test]
    fn status_without_counters_is_none() {
        let status = Counters::of;
        assert_eq!(status(r#"{"groups": []}"#), None);
        let whole = r#"{
            "node": 1, "packets_in": 1, "packets_out": 2, "bytes_in": 3, "bytes_out": 4, "sync": null,
            "groups": [{"applied": 5, "phase": "leader"}, {"applied": 6, "phase": "follower"}]
        }"#;
        let counters = status(whole).expect("all counters are present");
        assert_eq!((counters.entries, counters.leads, counters.syncs), (11, 1, None));
        let difference = counters - Counters { bytes_out: 1, packets_in: 9, ..counters };
        assert_eq!((difference.bytes_out, difference.packets_in, difference.leads), (3, 0, 1));
    }
}
