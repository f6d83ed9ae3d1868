//! Prints the results of a simulation: the verdict and its evidence.

use crate::numbers::grouped;
use crate::simulation::{Case, Fault, Tally};
use std::time::Duration;

/// Prints the amount of simulated work in one line.
pub(super) fn summary(tally: &Tally, took: Duration, jobs: usize) {
    let (seconds, virtual_s) = (took.as_secs_f64(), tally.virtual_us / 1_000_000);
    let (events, rate) = (grouped(tally.events), tally.events as f64 / seconds / jobs as f64);
    let (rate, decided) = (grouped(rate as u64), grouped(tally.decided));
    println!(
        "  {virtual_s} s simulated in {seconds:.1} s: {events} events ({rate} a second and thread), \
         {decided} entries decided"
    );
}

/// Prints the counts of all runs. They show which faults a clean verdict covers.
pub(super) fn table(tally: &Tally, took: Duration, jobs: usize) {
    let seconds = took.as_secs_f64();
    let rate = tally.events as f64 / seconds / jobs as f64;
    let row = |name: &str, value: String| println!("  {name:<34}{value:>16}");
    println!();
    row("seeds", grouped(tally.seeds));
    row("simulated time", format!("{:.0} s", tally.virtual_us as f64 / 1e6));
    row("real time", format!("{seconds:.1} s"));
    row("events", grouped(tally.events));
    row("events per second and thread", grouped(rate as u64));
    row("operations checked", grouped(tally.operations));
    row("  of them indeterminate", grouped(tally.indeterminate));
    row("  retries", grouped(tally.retries));
    row("  refused: session expired", grouped(tally.expired));
    row("undecided histories", grouped(tally.histories_undecided));
    row("entries decided", grouped(tally.decided));
    row("elections", grouped(tally.elections));
    row("changes of members", grouped(tally.rosters));
    row("suspicion changes", grouped(tally.suspicions));
    row("crashes", grouped(tally.crashes));
    row("  unsynced records lost", grouped(tally.records_lost));
    row("  last record torn", grouped(tally.records_torn));
    row("restarts", grouped(tally.restarts));
    row("  refused (wiped, corrupt)", grouped(tally.refused));
    row("snapshots taken", grouped(tally.snapshots_taken));
    row("snapshots installed", grouped(tally.snapshots_installed));
    row("longest wait with lasting faults", format!("{} ms", tally.lasting_faults_us_max / 1000));
    row("longest wait just after all faults", format!("{} ms", tally.recovery_us_max / 1000));
    row("longest wait without faults", format!("{} ms", tally.steady_us_max / 1000));
    println!();
    println!("  {:<34}{:>16}{:>16}", "fault", "injected", "took effect");
    for fault in Fault::ALL {
        let (injected, effective) = tally.faults.get(&fault).copied().unwrap_or_default();
        println!("  {:<34}{:>16}{:>16}", fault.name(), grouped(injected), grouped(effective));
    }
    println!();
    let (of_level_2, of_disks) = Case::ALL.split_at(Case::PutsBesideFullDisk as usize);
    for (title, cases) in [("level 2", of_level_2), ("small disks", of_disks)] {
        println!("  {title:<34}{:>16}", "count");
        cases.iter().for_each(|(case, name)| row(name, grouped(tally.cases.get(*case))));
        println!();
    }
    println!("  {:<34}{:>16}", "datagrams", "count");
    row("sent", grouped(tally.sent));
    row("lost", grouped(tally.lost));
    row("cut by a partition", grouped(tally.cut));
    row("dropped by a full queue", grouped(tally.overflowed));
    row("duplicated", grouped(tally.duplicated));
    row("reordered", grouped(tally.reordered));
    row("replayed much later", grouped(tally.replayed));
    println!();
}

/// Prints the distribution of recovery times, in election timeouts.
pub(super) fn distribution(recoveries: &[f64], leader_changes: &[u64]) {
    const STEP: f64 = 0.25;
    let mut sorted = recoveries.to_vec();
    sorted.sort_by(f64::total_cmp);
    let buckets = (sorted.last().copied().unwrap_or_default() / STEP) as usize + 1;
    println!("  recovery in election timeouts");
    for bucket in 0..buckets {
        let low = bucket as f64 * STEP;
        let count = sorted.iter().filter(|r| (**r / STEP) as usize == bucket).count();
        println!("  {low:>5.2} .. {:<5.2} {count:>5} {}", low + STEP, "#".repeat(count.min(70)));
    }
    let at = |share: f64| sorted[((sorted.len() - 1) as f64 * share).round() as usize];
    println!(
        "  median {:.2}, 90% {:.2}, 99% {:.2}, max {:.2}",
        at(0.5),
        at(0.9),
        at(0.99),
        at(1.0)
    );
    let (least, most) = (leader_changes.iter().min(), leader_changes.iter().max());
    let (least, most) = (least.copied().unwrap_or(0), most.copied().unwrap_or(0));
    println!("  leader changes in a run: {least} to {most}");
}
