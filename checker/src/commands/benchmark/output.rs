//! Output of a measurement: tables for users, one JSON object for programs.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write as _;
use std::time::Duration;

use hdrhistogram::Histogram;
use quorate_client::client::Traffic;
use quorate_harness::nodes;
use quorate_terminal::{counted, stdio};
use serde_json::{Value as Json, json};

use super::baseline::Medians;
use super::meter::{Counters, Cpu, NodeUsage, Reading};
use super::tally::{Kind, Tally};
use super::{Error, MeasuredCluster, Plan};

/// The quantiles of the latency to print, with their names.
const QUANTILES: [(f64, &str); 4] = [(0.5, "p50"), (0.9, "p90"), (0.99, "p99"), (0.999, "p99.9")];

/// Results of a measurement.
pub(super) struct Measured {
    pub tally: Tally,
    /// Number of operations of the warm-up that did not succeed.
    pub warm_up_bad: u64,
    /// From the start of the first operation to the completion of the last one.
    pub time: Duration,
    /// Resources used during the measurement.
    pub used: Reading,
    /// Datagrams and bytes of all clients.
    pub traffic: Traffic,
    pub baseline: Option<Medians>,
    pub is_interrupted: bool,
    /// The error of a node that was started for the measurement and ended unexpectedly.
    pub ended: Option<nodes::Error>,
}

/// Prints the results, and stores them if a store was given.
pub(super) fn print(
    plan: &Plan,
    measured: &Measured,
    subject: &MeasuredCluster,
) -> Result<(), Error> {
    let report = Report { plan, measured };
    let json = report.json();
    let kept = subject.keep(&json).map_err(Error::io("the store"))?;
    let mut out = stdio::Stdout::lock();
    let printed = match plan.json {
        true => writeln!(out, "{json}"),
        false => write!(out, "{}", report.text(subject.is_in_memory())).and_then(|()| {
            kept.map_or(Ok(()), |dir| writeln!(out, "\nresults, logs and data: {}", dir.display()))
        }),
    };
    printed.and_then(|()| out.flush()).map_err(Error::io("standard output"))
}

struct Report<'a> {
    plan: &'a Plan,
    measured: &'a Measured,
}

impl Report<'_> {
    fn text(&self, is_in_memory: bool) -> String {
        let parts =
            [self.title(), self.latencies(), self.failures(), self.costs(), self.baseline()];
        let mut text =
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n");
        if is_in_memory && self.plan.sync == "always" {
            text +=
                "\nThe data was in memory, where a sync costs nothing: use a --store on a disk.\n";
        }
        text
    }

    fn title(&self) -> String {
        let Plan { clients, rate, keys, value_bytes, nodes, partitions, sync, .. } = self.plan;
        let (nodes, groups) =
            (counted((*nodes).into(), "node"), counted((*partitions).into(), "group"));
        let cluster = match &self.plan.cluster {
            Some(file) => file.display().to_string(),
            None => format!("{nodes}, {groups}, --sync {sync}"),
        };
        let rate = rate.map_or_else(String::new, |rate| format!("{rate}/s, "));
        format!(
            "{cluster} · {}, {rate}{} in flight each · {}, values of {} · {:.1} s\n",
            counted((*clients).into(), "client"),
            self.plan.in_flight(),
            counted(*keys, "key"),
            counted((*value_bytes).into(), "byte"),
            self.measured.time.as_secs_f64(),
        )
    }

    fn latencies(&self) -> String {
        let mut titles = vec!["latency, ms".to_string(), "ok".into(), "ok/s".into()];
        titles.extend(QUANTILES.map(|(_, name)| name.to_string()));
        titles.push("max".into());
        let mut rows = vec![titles];
        let mut row = |name: &str, latencies: &Histogram<u64>| {
            let mut row = vec![name.to_string(), latencies.len().to_string()];
            row.push(format!("{:.0}", self.per_second(latencies.len())));
            row.extend(QUANTILES.map(|(share, _)| ms(latencies.value_at_quantile(share))));
            row.push(ms(latencies.max()));
            rows.push(row);
        };
        self.by_kind().for_each(|(kind, latencies)| row(kind.name(), latencies));
        if self.by_kind().count() > 1 {
            let [mut all, gets] = self.measured.tally.latencies.clone();
            all.add(gets).expect("both histograms have the same bounds");
            row("both", &all);
        }
        table(&rows)
    }

    /// The numbers of failed, indeterminate and late operations, also if they are zero.
    fn failures(&self) -> String {
        let Measured { tally, warm_up_bad, is_interrupted, .. } = self.measured;
        let count = |reasons: &BTreeMap<String, u64>| reasons.values().sum::<u64>();
        let [failed, indeterminate] = [&tally.failed, &tally.indeterminate].map(count);
        let mut text = format!("{failed} failed, {indeterminate} indeterminate");
        let reasons = tally.failed.iter().chain(&tally.indeterminate);
        for (reason, count) in reasons {
            let _ = write!(text, "\n  {count} × {reason}");
        }
        if tally.overdue > 0 {
            let _ = write!(text, "\n{} were due but not sent: --rate is too high", tally.overdue);
        }
        if self.plan.rate.is_some() {
            let [p50, p99] = [0.5, 0.99].map(|share| ms(tally.late.value_at_quantile(share)));
            let max = ms(tally.late.max());
            let _ = write!(text, "\nsent late: p50 {p50} ms, p99 {p99} ms, max {max} ms");
        }
        if *warm_up_bad > 0 {
            let bad = counted(*warm_up_bad, "operation");
            let _ = write!(text, "\n{bad} of the warm-up did not succeed");
        }
        if *is_interrupted {
            text += "\ninterrupted: measured a shorter time";
        }
        text + "\n"
    }

    /// The resource use of each process, one line each.
    fn costs(&self) -> String {
        let titles = "process|user s|system s|cores|datagrams/op in|out|bytes/op in|out|syncs/s";
        let mut rows = vec![titles.split('|').map(String::from).collect()];
        let mut row = |name: String, cpu: Option<Cpu>, counts: Option<[u64; 4]>, syncs| {
            let mut row = vec![name];
            row.extend(self.cpu_cells(cpu));
            row.extend(match counts {
                Some([packets_in, packets_out, bytes_in, bytes_out]) => [
                    format!("{:.3}", self.per_operation(packets_in)),
                    format!("{:.3}", self.per_operation(packets_out)),
                    format!("{:.0}", self.per_operation(bytes_in)),
                    format!("{:.0}", self.per_operation(bytes_out)),
                ],
                None => ["-"; 4].map(String::from),
            });
            row.push(Option::map_or(syncs, "-".into(), |n| format!("{:.0}", self.per_second(n))));
            rows.push(row);
        };
        for NodeUsage { node, cpu, counters } in &self.measured.used.nodes {
            let name = match counters {
                None => format!("node {node}, no reply"),
                Some(Counters { leads: 0, .. }) => format!("node {node}"),
                Some(_) => format!("node {node}, leading"),
            };
            let counts = counters.map(|c| [c.packets_in, c.packets_out, c.bytes_in, c.bytes_out]);
            row(name, *cpu, counts, counters.and_then(|counters| counters.syncs));
        }
        let Traffic { received, received_bytes, sent, sent_bytes, .. } = self.measured.traffic;
        let counts = [received, sent, received_bytes, sent_bytes];
        row("clients".to_string(), self.measured.used.own, Some(counts), None);
        table(&rows)
    }

    fn cpu_cells(&self, cpu: Option<Cpu>) -> [String; 3] {
        let Some(Cpu { user_s, system_s }) = cpu else { return ["-"; 3].map(String::from) };
        let cores = (user_s + system_s) / self.measured.time.as_secs_f64();
        [user_s, system_s, cores].map(|number| format!("{number:.2}"))
    }

    fn baseline(&self) -> String {
        let Some(baseline) = self.measured.baseline else { return String::new() };
        let mut titles = vec!["hardware minimum".to_string(), "p50".into()];
        titles.extend(self.by_kind().map(|(kind, _)| format!("{} takes", kind.name())));
        let row = |name: &str, time: Duration| {
            let time_ns = time.as_nanos() as u64;
            let ratios = self.by_kind().map(|(_, latencies)| {
                format!("{:.2} times", latencies.value_at_quantile(0.5) as f64 / time_ns as f64)
            });
            [name.to_string(), ms(time_ns)].into_iter().chain(ratios).collect()
        };
        let mut rows = vec![titles, row("quorum round trip", baseline.echo)];
        if self.plan.sync == "always" {
            rows.push(row("one append and fdatasync", baseline.sync));
            rows.push(row("both", baseline.echo + baseline.sync));
        }
        table(&rows)
    }

    fn json(&self) -> Json {
        let Measured { tally, time, used, traffic, warm_up_bad, .. } = self.measured;
        let operations = self.by_kind().map(|(kind, latencies)| {
            let mut operation = json!({
                "ok": latencies.len(),
                "per_second": self.per_second(latencies.len()),
                "mean_us": latencies.mean() / 1e3,
                "max_us": latencies.max() as f64 / 1e3,
            });
            for (share, name) in QUANTILES {
                let us = latencies.value_at_quantile(share) as f64 / 1e3;
                operation[format!("{}_us", name.replace('.', "_"))] = us.into();
            }
            (kind.name().to_string(), operation)
        });
        let late = |share| tally.late.value_at_quantile(share) as f64 / 1e3;
        let baseline = self.measured.baseline.map(|baseline| {
            let us = |time: Duration| time.as_nanos() as f64 / 1e3;
            json!({"echo_us": us(baseline.echo), "sync_us": us(baseline.sync)})
        });
        json!({
            "version": env!("CARGO_PKG_VERSION"),
            "plan": self.plan_json(),
            "time_s": time.as_secs_f64(),
            "ended_early": self.measured.is_interrupted,
            "sent": tally.submitted,
            "ok": tally.ok(),
            "per_second": self.per_second(tally.ok()),
            "operations": operations.collect::<serde_json::Map<_, _>>(),
            "failed": tally.failed,
            "indeterminate": tally.indeterminate,
            "overdue": tally.overdue,
            "sent_late_us": self.plan.rate.map(|_| json!({"p50": late(0.5), "p99": late(0.99)})),
            "warm_up_not_ok": warm_up_bad,
            "nodes": used.nodes,
            "clients": {
                "cpu": used.own,
                "packets_in": traffic.received,
                "packets_out": traffic.sent,
                "bytes_in": traffic.received_bytes,
                "bytes_out": traffic.sent_bytes,
            },
            "baseline": baseline,
        })
    }

    fn plan_json(&self) -> Json {
        let Plan { clients, rate, keys, value_bytes, reads_percent, .. } = self.plan;
        let is_new = self.plan.cluster.is_none();
        json!({
            "nodes": is_new.then_some(self.plan.nodes),
            "partitions": is_new.then_some(self.plan.partitions),
            "sync": is_new.then_some(&self.plan.sync),
            "clients": clients,
            "in_flight": self.plan.in_flight(),
            "rate": rate,
            "keys": keys,
            "value_bytes": value_bytes,
            "reads_percent": reads_percent,
        })
    }

    /// The kinds of operations that were requested.
    fn by_kind(&self) -> impl Iterator<Item = (Kind, &Histogram<u64>)> {
        let reads = self.plan.reads_percent;
        let is_requested = move |kind: &Kind| match kind {
            Kind::Put => reads < 100,
            Kind::Get => reads > 0,
        };
        let latencies = &self.measured.tally.latencies;
        Kind::ALL.into_iter().filter(is_requested).map(|kind| (kind, &latencies[kind as usize]))
    }

    fn per_second(&self, count: u64) -> f64 {
        // A time of zero means a count of zero.
        count as f64 / self.measured.time.as_secs_f64().max(1e-9)
    }

    fn per_operation(&self, count: u64) -> f64 {
        count as f64 / self.measured.tally.submitted.max(1) as f64
    }
}

fn ms(time_ns: u64) -> String {
    format!("{:.3}", time_ns as f64 / 1e6)
}

/// The first column is aligned left, the others right.
fn table(rows: &[Vec<String>]) -> String {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    quorate_terminal::aligned(rows, &Vec::from_iter(1..columns)).join("\n") + "\n"
}
