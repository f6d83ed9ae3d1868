//! The table of runs, and that of the cost of each kind of fault.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};

use quorate_harness::faults::Kind;
use quorate_harness::workloads::Workload;
use quorate_terminal::aligned;
use quorate_terminal::counted;

use super::Run;
use crate::storage::Results;
use crate::terminal::{fits, folded};

pub(super) struct Table<'a>(pub &'a [&'a Run]);

/// The cost of one kind of fault.
#[derive(Default)]
struct Cost {
    count: usize,
    /// Number of faults without an effect.
    idle: usize,
    /// Number of faults whose outage another fault may have caused.
    shared: usize,
    /// For each other fault, the longest time without a successful write.
    outages_ns: Vec<u64>,
}

impl Table<'_> {
    /// Returns the cost of each kind of fault. The kind is the first part of the description, such
    /// as "kill leader" or "partition chained".
    fn costs(&self) -> BTreeMap<&str, Cost> {
        let mut costs: BTreeMap<&str, Cost> = BTreeMap::new();
        for results in self.0.iter().filter_map(|run| run.results.as_ref()) {
            for fault in &results.faults {
                let of_old_text = fault.what.split(':').next().unwrap_or_default();
                let name = fault.struck.as_ref().map_or(of_old_text, |struck| &struck.name);
                let cost = costs.entry(name).or_default();
                cost.count += 1;
                if fault.affected == 0 {
                    cost.idle += 1;
                } else if fault.caused_outage_alone(&results.faults) {
                    cost.outages_ns.push(fault.write_outage_ns);
                } else {
                    cost.shared += 1;
                }
            }
        }
        costs
    }
}

impl Run {
    /// The kinds of faults, after the name of the system unless that is Quorate.
    fn nemesis(&self) -> String {
        let names: Vec<String> = self.test.faults.kinds.iter().map(ToString::to_string).collect();
        let names = if names.is_empty() { String::from("none") } else { names.join(",") };
        let system = self.test.target.description().map(|_| format!("{}: ", self.label.system));
        system.unwrap_or_default() + &names
    }
}

impl Table<'_> {
    /// For a terminal that cannot show all columns.
    fn write_narrow_rows(&self, f: &mut impl fmt::Write) -> fmt::Result {
        const HEAD: &str = "verdict    nodes       seed operations effective  ";
        writeln!(f, "{HEAD}test")?;
        for run @ Run { test, label, results, .. } in self.0 {
            let mut names = Vec::from_iter(test.target.description().map(|_| label.system.clone()));
            match &test.schedule_name {
                Some(name) => names.push(crate::terminal::typed(name)),
                None if test.faults.is_all() => names.push(String::from("all faults")),
                None if test.faults.kinds.is_empty() => names.push(String::from("no faults")),
                None => names.push(Kind::join(&test.faults.kinds, ", ")),
            }
            if label.workload != <&Workload>::default().name {
                names.push(label.workload.clone());
            }
            if test.target.partitions > 1 {
                names.push(format!("{} groups", test.target.partitions));
            }
            names.extend(label.settings.iter().cloned());

            let counts = results
                .as_ref()
                .map(|results| format!("{:>10} {:>9}", results.totals.invoked, effective(results)));
            let row = format!(
                "{:<10} {:>5} {:>10} {:>20}  {}",
                run.word(),
                test.target.nodes,
                test.seed,
                counts.unwrap_or_default(),
                names.join(" · ")
            );
            writeln!(f, "{}", folded(&row, HEAD.len()))?;
        }
        Ok(())
    }

    fn wide_rows(&self) -> String {
        let head = "verdict nodes groups seed operations indeterminate effective nemesis workload settings";
        let mut rows = vec![Vec::from_iter(head.split(' ').map(String::from))];
        for run @ Run { test, label, results, .. } in self.0 {
            let schedule = test
                .schedule_name
                .iter()
                .map(|name| format!("schedule={}", crate::terminal::typed(name)));
            let of_results = |cell: fn(&Results) -> String| results.as_ref().map(cell);
            rows.push(vec![
                results.as_ref().map_or("unfinished", |results| results.verdict.name()).into(),
                test.target.nodes.to_string(),
                test.target.partitions.to_string(),
                test.seed.to_string(),
                of_results(|results| results.totals.invoked.to_string()).unwrap_or_default(),
                of_results(|results| results.totals.indeterminate.to_string()).unwrap_or_default(),
                of_results(effective).unwrap_or_default(),
                run.nemesis().to_string(),
                label.workload.to_string(),
                Vec::from_iter(label.settings.iter().cloned().chain(schedule)).join(" "),
            ]);
        }
        aligned(&rows, &[1, 2, 3, 4, 5, 6]).join("\n") + "\n"
    }
}

/// The number of faults with an effect, and that of all: `4/5`.
fn effective(results: &Results) -> String {
    let count = results.faults.iter().filter(|fault| fault.affected > 0).count();
    format!("{count}/{}", results.faults.len())
}

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rows = self.wide_rows();
        if fits(&rows) {
            f.write_str(&rows)?;
        } else {
            self.write_narrow_rows(f)?;
        }

        let finished = || self.0.iter().filter_map(|run| run.results.as_ref());
        let operations = finished().map(|results| results.totals.invoked).sum();
        let faults = || finished().flat_map(|results| &results.faults);
        let effective = faults().filter(|fault| fault.affected > 0).count();
        let all = faults().count();
        writeln!(
            f,
            "{}, {}, {effective} of {} had an effect",
            counted(self.0.len() as u64, "run"),
            counted(operations, "operation"),
            counted(all as u64, "fault")
        )?;
        if self.costs().is_empty() {
            return Ok(());
        }
        let mut rows = vec![["fault", "count", "write outage ms", "max"].map(String::from)];
        for (name, mut cost) in self.costs() {
            cost.outages_ns.sort_unstable();
            let ms =
                |ns: Option<&u64>| ns.map_or(String::from("-"), |ns| (ns / 1_000_000).to_string());
            let median = ms(cost.outages_ns.get(cost.outages_ns.len() / 2));
            let max = ms(cost.outages_ns.last());
            rows.push([name.to_string(), cost.count.to_string(), median, max]);
        }
        let mut lines = aligned(&rows, &[1, 2, 3]).into_iter();
        writeln!(f, "\n{}", lines.next().expect("it has a head"))?;
        for (mut line, cost) in lines.zip(self.costs().into_values()) {
            if cost.idle > 0 {
                write!(line, "  {} without effect", cost.idle)?;
            }
            if cost.shared > 0 {
                write!(line, "  {} beside other faults", cost.shared)?;
                let longer = format!("{line}, not measured");
                if fits(&longer) {
                    line = longer;
                }
            }
            writeln!(f, "{}", folded(&line, 4))?;
        }
        Ok(())
    }
}
