//! The budgets of a run: their defaults, and the values of `--budget`.
//!
//! With little memory, the defaults of `queue` and `log` are lower.

use std::str::FromStr;

use quorate_harness::workloads::Values;
use quorate_lab::budget::Budgets;
use quorate_systems::running::Volume;
use quorate_terminal::duration::{self, Unit};

use crate::plan::Plan;

/// A log gets its budget once for each started period of this many seconds of load.
const LOG_PERIOD_S: u64 = 600;

/// The messages that any run may send.
const MESSAGES_MIN: u64 = 500_000;

/// The operations per second that are assumed for a load without a limit.
const UNLIMITED_RATE: u32 = 50_000;

/// The largest value of a budget. Sums of several do not overflow, and JSON keeps all digits.
const VALUE_MAX: u64 = 1 << 50;

/// One value of `--budget`, in the unit of its field in [`Budgets`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BudgetOption {
    Disk(u64),
    Log(u64),
    Line(u64),
    Messages(u64),
    Queue(u64),
    Stall(u64),
}

impl FromStr for BudgetOption {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<BudgetOption, &'static str> {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        let size = size_bytes(value).filter(|size| (1 << 10..=VALUE_MAX).contains(size));
        let size = size.ok_or("expected a whole size from 1k to 1024t after =, such as 500m or 8g");
        let number = value.parse().ok().filter(|number| (1..=VALUE_MAX).contains(number));
        let number = number.ok_or("expected a positive integer of up to 15 digits after =");
        match name {
            "disk" => size.map(BudgetOption::Disk),
            "log" => size.map(BudgetOption::Log),
            "line" => size.map(BudgetOption::Line),
            "messages" => number.map(BudgetOption::Messages),
            "queue" => size.map(BudgetOption::Queue),
            "stall" => duration::whole(Unit::Seconds, 1..=VALUE_MAX)(value)
                .map(BudgetOption::Stall)
                .map_err(|_| "expected whole seconds after =, such as 90 or 2m"),
            _ => Err("expected disk, log, line, messages, queue or stall, as in disk=8g"),
        }
    }
}

impl BudgetOption {
    pub(super) fn name_and_value(&self) -> (&'static str, u64) {
        match *self {
            BudgetOption::Disk(size) => ("disk", size),
            BudgetOption::Log(size) => ("log", size),
            BudgetOption::Line(size) => ("line", size),
            BudgetOption::Messages(count) => ("messages", count),
            BudgetOption::Queue(size) => ("queue", size),
            BudgetOption::Stall(seconds) => ("stall", seconds),
        }
    }
}

/// The budgets of a run whose faults are selected. A replay keeps those of its run, except
/// for the values of `--budget`.
pub(super) fn of(plan: &Plan, options: &[BudgetOption], memory_bytes: u64) -> Budgets {
    let mut budgets = plan.budgets.unwrap_or_else(|| default_budgets(plan, memory_bytes));
    for option in options {
        match *option {
            BudgetOption::Disk(size) => budgets.disk_bytes = size,
            BudgetOption::Log(size) => budgets.log_bytes = size,
            BudgetOption::Line(size) => budgets.line_bytes = size,
            BudgetOption::Messages(count) => budgets.messages = count,
            BudgetOption::Queue(size) => budgets.queue_bytes = size,
            BudgetOption::Stall(seconds) => budgets.stall_s = seconds,
        }
    }
    budgets
}

/// `memory_bytes`: the memory for the disks of all nodes.
fn default_budgets(plan: &Plan, memory_bytes: u64) -> Budgets {
    const MIB: u64 = 1 << 20;
    let share = |parts: u64| (memory_bytes / parts.max(1) / MIB).max(1) * MIB;
    let nodes = u64::from(plan.target.nodes);
    let periods = plan.load.time_limit().as_secs().div_ceil(LOG_PERIOD_S).max(1);

    let mut budgets = Budgets { messages: default_messages(plan), ..Budgets::default() };
    budgets.log_bytes = budgets.log_bytes.saturating_mul(periods);
    budgets.queue_bytes = budgets.queue_bytes.min(share(3));
    if plan.has_disks() || plan.time.is_virtual() {
        budgets.disk_bytes = budgets.disk_bytes.min(share(nodes));
    }
    if plan.time.is_virtual() {
        // The clients and the journal of messages have the other three parts.
        budgets.log_bytes = budgets.log_bytes.min(share(nodes + 3));
    }
    budgets
}

/// Several times the messages of a design in which each node passes everything on to all others.
fn default_messages(plan: &Plan) -> u64 {
    let rate = peak_rate(plan);
    let pairs = f64::from(plan.target.nodes).powi(2);
    let value_kib = plan.load.value_bytes.as_ref().map_or(0, |sizes| sizes.end() >> 10) as f64;

    let per_operation = (100.0 + 10.0 * pairs) * (1.0 + value_kib);
    let idle_per_second = 500.0 * pairs * f64::from(plan.target.partitions);
    let per_second = idle_per_second + f64::from(rate) * per_operation;
    MESSAGES_MIN + ((per_second * plan.load.time_limit().as_secs_f64()) as u64).min(VALUE_MAX)
}

fn peak_rate(plan: &Plan) -> u32 {
    match plan.load.rate {
        0 => UNLIMITED_RATE,
        rate if plan.load.phases().is_empty() => rate,
        rate => rate.max(plan.load.workload.peak_rate),
    }
}

/// The probes per second that write: one for each key, and a few for the whole function.
fn probe_rate(plan: &Plan) -> u64 {
    (plan.load.keys as u64 + 4).min(quorate_harness::service::PROBES_PER_SECOND_MAX / 2)
}

/// Estimates the space that a run takes in a running cluster.
pub(crate) fn volume(plan: &Plan) -> Volume {
    let Plan { load, faults, .. } = plan;
    const OVERHEAD_BYTES: u64 = 200;
    let entry_bytes =
        OVERHEAD_BYTES + load.value_bytes.as_ref().map_or(0, |sizes| *sizes.end() as u64);
    // Every second client only reads, but a transaction has several writes.
    let probes = if load.has_probes() && !faults.kinds.is_empty() { probe_rate(plan) } else { 0 };
    let writes = (u64::from(peak_rate(plan)) + probes) * load.time_limit().as_secs();
    let written_bytes = writes.saturating_mul(entry_bytes);
    let has_fixed_keys = load.workload.is_basic && load.workload.values == Values::Replaced;
    let live_bytes = if has_fixed_keys {
        (load.keys + load.concurrency) as u64 * entry_bytes
    } else {
        written_bytes
    };
    Volume { written_bytes, live_bytes }
}

/// Parses a number of bytes such as `4096`, `64k` or `2GiB`.
pub(crate) fn size_bytes(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let digits = text.trim_end_matches(char::is_alphabetic);
    let shift = match &text[digits.len()..] {
        "" | "b" => 0,
        "k" | "kb" | "kib" => 10,
        "m" | "mb" | "mib" => 20,
        "g" | "gb" | "gib" => 30,
        "t" | "tb" | "tib" => 40,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(1 << shift)
}

#[cfg(test)]
mod tests {
    use crate::commands::line::tests::{campaign, requested};

    #[test]
    fn defaults_grow_with_the_load_and_shrink_with_the_memory() {
        let budgets = |options| super::default_budgets(&requested(options), 3 << 30);
        assert_eq!(budgets("--nemesis kill").disk_bytes, 4 << 30);
        assert_eq!(budgets("--nemesis power-loss").disk_bytes, 1 << 30);
        assert_eq!(budgets("--time-limit 3600").log_bytes, 6 * (256 << 20));
        assert_eq!(budgets("--nodes 5 --rate 10 --time-limit 20").messages, 820_000);
    }

    #[test]
    fn malformed_budgets_are_refused() {
        for value in ["disk", "disk=2", "disk=9999999999t", "dsk=1g", "messages=1g", "stall=0"] {
            assert!(matches!(campaign(&format!("--budget {value}")), Err(254)), "{value}");
        }
    }
}
