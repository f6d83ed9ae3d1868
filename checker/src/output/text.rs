//! The text of a run: the verdict, how to repeat it, the reasons, the counts, and its files.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use quorate_harness::faults::{Directive, Kind};
use quorate_harness::load::Tally;
use quorate_harness::nodes::CommandKind;
use quorate_harness::nodes::subject::Serving;
use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use super::excerpts::in_one_line;
use super::{Output, disks, maelstrom, seconds};
use crate::checking::{self, CheckedFile};
use crate::exit_code::Verdict;
use crate::storage::{Results, RuleWithRemedy};
use crate::terminal::{fits, folded};
use crate::verdict::observation::LineResult;
use crate::verdict::record::{CommandRecord, Fact, InjectedFault};

/// Shorter outages are not worth a line.
const OUTAGE_NS_MIN: u64 = 1_000_000_000;

/// The most quoted causes of the exits of one node.
const EXIT_MESSAGES_MAX: usize = 3;

impl Output<'_> {
    /// The lines with the verdict and the commands to repeat the run.
    pub(crate) fn headline(&self, checked: &CheckedFile<'_>) -> String {
        let Output { plan, record, outcome, .. } = self;
        let mut text = format!(
            "{} · {} of {} succeeded",
            outcome.verdict.name(),
            record.ok.sum(),
            counted(record.totals.invoked, "operation"),
        );
        if self.policy.has_client() {
            text += &format!(
                " · {} · {} indeterminate · checked in {} ms",
                counted(checked.keys() as u64, "key"),
                record.totals.indeterminate,
                checked.took.as_millis()
            );
        }
        text = folded(&text, 2) + "\n";
        if outcome.verdict == Verdict::Valid {
            return text;
        }

        let same = if plan.time.is_virtual() { "run" } else { "operations at the same times" };
        text += &commented(format!("  replay: {}", self.replay), &format!("the same {same}"));
        if plan.follows_from_seed() {
            text += &commented(format!("  again: {}", plan.command), "a new run of the same test");
        }
        text
    }

    /// The lines that follow the headline.
    pub(crate) fn details(&self, checked: &CheckedFile<'_>, results: &Results) -> String {
        let remedies = results.rules_with_remedies();
        let write = |out: &mut Vec<u8>| {
            self.write_reasons(out, checked)?;
            write!(out, "{}", self.lines_of_causes())?;
            write!(out, "{}", folded(&lines_of_remedies(&remedies), 4))?;
            let mut counts = Vec::new();
            self.write_counts(&mut counts, checked)?;
            write!(out, "{}", folded(&String::from_utf8_lossy(&counts), 4))?;
            self.write_running_cluster(out)?;
            self.write_paths(out, remedies.first())
        };
        let mut text = Vec::new();
        write(&mut text).expect("writing to memory cannot fail");
        String::from_utf8(text).expect("only text is written")
    }

    fn write_counts(&self, out: &mut Vec<u8>, checked: &CheckedFile<'_>) -> io::Result<()> {
        if self.policy.has_client() {
            self.write_operations(out, checked)?;
        }
        self.write_expectations(out)?;
        self.write_commands(out)?;
        self.write_assertions(out)?;
        if !self.record.ignored.is_empty() {
            writeln!(out, "  ignored: {}", printable(&self.record.ignored.join(", ")))?;
        }
        self.write_faults(out)?;
        self.write_coverage(out)
    }

    fn write_expectations(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let conditions = self.plan.faults.directives().iter().filter_map(Directive::condition);
        let all = conditions.filter(|condition| condition.is_expectation()).count();
        if all == 0 {
            return Ok(());
        }
        let held = self
            .record
            .load
            .observations
            .iter()
            .filter(|one| one.condition.is_expectation() && one.outcome == LineResult::Held);
        writeln!(out, "  expectations: {} of {all} held", held.count())
    }

    fn write_reasons(&self, out: &mut Vec<u8>, checked: &CheckedFile<'_>) -> io::Result<()> {
        let stack_trace = self.stack_trace();
        for reason in
            self.reasons().iter().chain(&stack_trace).map(String::as_str).chain(self.overload())
        {
            let mut lines = reason.lines().map(printable);
            writeln!(out, "{}", folded(&format!("  {}", lines.next().unwrap_or_default()), 4))?;
            lines.try_for_each(|line| writeln!(out, "    {line}"))?;
        }
        if self.record.has(&Fact::NodesFrozen) {
            writeln!(out, "  stopped at the first violation")?;
        } else if self.record.has(&Fact::LoadInterrupted) {
            writeln!(out, "  interrupted: the load ended early")?;
        }
        checking::explain(out, checked)?;
        if let Some(sentence) = checked.tolerated() {
            writeln!(out, "  not linearizable, which the system does not promise: {sentence}")?;
        }
        Ok(())
    }

    fn write_operations(&self, out: &mut Vec<u8>, checked: &CheckedFile<'_>) -> io::Result<()> {
        let totals = self.record.totals();
        writeln!(out, "  succeeded: {}", self.by_function(&totals.ok))?;
        if let Some(messages) = self.record.messages {
            if let Some(line) = checked.verdicts.summary() {
                writeln!(out, "  {line}")?;
            }
            writeln!(out, "  {}", maelstrom::messages_line(messages, &totals))?;
        }
        if totals.ok.sum() < totals.invoked {
            writeln!(out, "  the others: {}", self.other_outcomes())?;
        }
        if totals.ok.sum() < totals.invoked / 2
            && let Some(error) = &self.record.last_error
        {
            writeln!(out, "  last error of a client: {}", printable(error))?;
        }
        Ok(())
    }

    /// The outcomes of the operations that did not succeed. The answers of a healthy system come first.
    fn other_outcomes(&self) -> String {
        let totals = &self.record.totals;
        let mismatches = self.record.load.availability.mismatches();
        let redirects = self.record.load.availability.redirects();
        let mut ordinary = Vec::new();
        if mismatches > 0 {
            ordinary.push(format!("{mismatches} cas did not match"));
        }
        if redirects > 0 {
            ordinary.push(format!("{redirects} redirected"));
        }

        let mut parts = Vec::new();
        if !ordinary.is_empty() {
            parts.push(format!(
                "{} ({})",
                counted(mismatches + redirects, "normal answer"),
                ordinary.join(", ")
            ));
        }
        let refusals = totals.failed.saturating_sub(mismatches + redirects);
        if refusals > 0 {
            parts.push(format!("{refusals} refused"));
        }
        parts.push(format!("{} indeterminate", totals.indeterminate));
        parts.join(", ")
    }

    fn write_commands(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let commands = &self.record.commands;
        let has_kill = CommandRecord::has_kill(commands);
        let has_ending =
            commands.iter().any(|command| command.kind.is_ending() && command.has_ended());
        for CommandRecord { name, kind, succeeded, failed, killed, .. } in commands {
            let counts = [(succeeded, "succeeded"), (failed, "failed"), (killed, "killed")];
            let counts = counts.iter().filter(|(count, _)| **count > 0);
            let counts = Vec::from_iter(counts.map(|(count, word)| format!("{count} {word}")));
            let text = match counts.join(", ") {
                text if !text.is_empty() => text,
                _ if *kind == CommandKind::Finally && has_kill => {
                    String::from("not run, because a command was killed")
                }
                _ if kind.is_ending() && has_ending => {
                    String::from("not run, because another seed has its turn")
                }
                _ => String::from("not run"),
            };
            writeln!(out, "  {}: {text}", printable(name))?;
        }
        Ok(())
    }

    fn write_assertions(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let all = &self.record.assertions;
        if all.is_empty() {
            return Ok(());
        }
        let failed = all.iter().filter(|record| record.failed_ns.is_some()).count();
        let passed =
            all.iter().filter(|record| record.failed_ns.is_none() && record.passed_ns.is_some());
        let passed = passed.count();
        let unreached = all.len() - failed - passed;
        writeln!(out, "  assertions: {failed} failed, {passed} passed, {unreached} not reached")
    }

    fn write_faults(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let mut by_kind: BTreeMap<Kind, Vec<&InjectedFault>> = BTreeMap::new();
        for injected in &self.record.load.faults {
            by_kind.entry(injected.record.kind).or_default().push(injected);
        }
        for (kind, faults) in &by_kind {
            let affected: u64 = faults.iter().map(|fault| fault.record.affected).sum();
            let ok = self.record.load.ok_during(*kind);
            let count = counted(faults.len() as u64, "fault");
            writeln!(
                out,
                "  {kind}: {count}, {affected} affected ({}); meanwhile {} succeeded",
                affected_unit(faults),
                self.by_function(&ok)
            )?;
        }
        for (node, count) in self.record.supervised_exits() {
            writeln!(
                out,
                "  {} exited {}, and its supervisor restarted it",
                self.name_of(node),
                counted(count, "time")
            )?;
            let messages = self.record.facts().filter_map(|fact| match fact {
                Fact::SupervisedExit { node: id, fatal_message, .. } if *id == node => {
                    fatal_message.as_ref()
                }
                _ => None,
            });
            for message in BTreeSet::from_iter(messages).into_iter().take(EXIT_MESSAGES_MAX) {
                writeln!(
                    out,
                    "    its log said: {:.200}",
                    printable(&in_one_line(message)).to_string()
                )?;
            }
        }
        if let Some(last) = self.plan.faults.final_crash()
            && self.record.load.faults.len() == self.record.load.steps.len()
        {
            writeln!(
                out,
                "  no final crash: {} did not make call {} of the class {:?}",
                last.node(),
                last.call.number,
                last.call.class
            )?;
        }
        write!(out, "{}", disks::crash_points(&self.record.disks))
    }

    /// Writes what limits the meaning of the verdict.
    fn write_coverage(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let availability = &self.record.load.availability;
        if self.plan.load.concurrency == 1 && self.policy.has_client() {
            writeln!(out, "  overlap: none, because the run has one client")?;
        } else if let Some(percent) =
            (100 * availability.overlapping).checked_div(availability.answered)
        {
            writeln!(out, "  overlap: {percent} % of the answered operations ran beside another")?;
        }

        if let Some(time_ns) = &self.record.load.longest_gap_ns {
            writeln!(
                out,
                "  longest gap between writes: {}",
                printable(&self.gap_in_words(time_ns))
            )?;
        }
        if let Some(line) = self.longest_partial_outage() {
            writeln!(out, "  {}", printable(&line))?;
        }

        let mut outages = Vec::new();
        for (&node, usage) in &availability.nodes {
            if self.policy.must_serve(node, availability) {
                if usage.calm_outage_max_ns >= OUTAGE_NS_MIN {
                    outages.push(format!("n{node} {}", seconds(usage.calm_outage_max_ns)));
                }
            } else if self.policy.serving == Serving::EveryNode && availability.nodes.len() > 1 {
                writeln!(
                    out,
                    "  n{node} served none of the load, so it counts as a backup; if it is only \
                     slow, raise `timeout`"
                )?;
            }
        }
        if !outages.is_empty() && !self.policy.has_outside_faults {
            writeln!(out, "  longest outage without a fault: {}", outages.join(", "))?;
        }

        let waits = self.record.facts().filter_map(|fact| match fact {
            Fact::ElementsAwaited { since_ns, waited_ns } => Some((*waited_ns, *since_ns)),
            _ => None,
        });
        if let Some((waited_ns, since_ns)) = waits.max() {
            writeln!(
                out,
                "  longest wait for late writes: {}, {}",
                seconds(waited_ns),
                self.time_and_fault(since_ns, since_ns)
            )?;
        }
        for used in self.waivers() {
            writeln!(out, "  waiver {}: {}", used.waiver, used.text)?;
        }
        Ok(())
    }

    fn write_paths(&self, out: &mut Vec<u8>, first: Option<&RuleWithRemedy>) -> io::Result<()> {
        let Output { plan, dir, .. } = self;
        let level = plan.load.consistency.map(|level| format!(" --consistency {}", level.name()));
        let model = plan.checking().model.map(|model| format!(" --model {}", model.name()));
        let option = level.or(model).unwrap_or_default();
        let history = crate::terminal::typed(&dir.history().to_string_lossy());
        if let Some(first) = first {
            writeln!(
                out,
                "  about the rule: checker explain {}",
                first.waiver.as_ref().unwrap_or(&first.rule)
            )?;
        }
        if self.policy.has_client() {
            writeln!(out, "  check again: checker verify{option} {history}")?;
        }
        writeln!(out, "  history, results and logs: {}", dir.path().display())
    }

    /// Lists counts, as in `7 read, 3 write`.
    fn by_function(&self, ok: &Tally) -> String {
        let functions = self.plan.all_functions();
        Vec::from_iter(functions.iter().map(|name| format!("{} {name}", ok.of(name)))).join(", ")
    }
}

/// A line for each rule that explains the verdict, with its remedy.
pub(super) fn lines_of_remedies(remedies: &[RuleWithRemedy]) -> String {
    remedies.iter().map(|remedy| format!("  {}\n", printable(&remedy.to_string()))).collect()
}

/// A command is never folded, because users copy it.
fn commented(command: String, comment: &str) -> String {
    let line = format!("{command}  # {comment}\n");
    if fits(&line) { line } else { command + "\n" }
}

/// What the sum of the effects of these faults counts.
fn affected_unit(faults: &[&InjectedFault]) -> String {
    let units = BTreeSet::from_iter(
        faults.iter().flat_map(|injected| injected.fault.affected_units()).copied(),
    );
    Vec::from_iter(units).join(" and ")
}
