//! Output of a run: the verdict, then how to repeat it, the reasons, and where to find the results.

use std::io::{self, Write};

use quorate_terminal::counted;
use quorate_terminal::printable::printable;

use crate::checking::{self, CheckedFile};
use crate::load::{Tally, Totals};
use crate::records::{Results, RunDir, Settings};
use crate::verdict::Verdict;
use crate::verdict::coverage::{Meanwhile, meanwhile};
use crate::verdict::observation::Observation;
use crate::verdict::outcome::Outcome;

/// The results of a run, from which its output is written.
pub(crate) struct Report<'a> {
    pub settings: &'a Settings,
    pub dir: &'a RunDir,
    pub seen: &'a Observation,
    pub outcome: &'a Outcome,
    pub checked: &'a CheckedFile<'a>,
}

impl Report<'_> {
    /// The text with the verdict and the commands to repeat the run.
    pub fn headline(&self) -> String {
        let Report { settings, dir, outcome, .. } = self;
        let mut lines = vec![self.verdict_line()];
        if outcome.verdict != Verdict::Valid {
            let replay = settings.replay_command(dir);
            let same = if settings.deterministic.is_some() {
                "run"
            } else {
                "operations at the same times"
            };
            lines.push(format!("  replay: {replay}  # the same {same}"));
            // The seed alone does not reproduce a replay.
            let again = || format!("  again: {}  # a new run of the same test", settings.command);
            lines.extend((!settings.is_replay).then(again));
        }
        lines.join("\n") + "\n"
    }

    /// The text with the reasons for the verdict, the numbers of operations and the faults.
    pub fn reasons(&self) -> String {
        let mut text = Vec::new();
        self.write_reasons(&mut text).expect("writing to memory cannot fail");
        String::from_utf8(text).expect("only text is written")
    }

    fn write_reasons(&self, out: &mut Vec<u8>) -> io::Result<()> {
        let Report { settings, dir, outcome, checked, .. } = self;
        for reason in outcome.reasons.iter().chain(&outcome.overload) {
            let lines = Vec::from_iter(reason.lines().map(printable));
            writeln!(out, "  {}", lines.join("\n    "))?;
        }
        if outcome.is_frozen {
            writeln!(out, "  stopped at the first violation")?;
        } else if outcome.is_interrupted {
            writeln!(out, "  interrupted: the load ended early")?;
        }
        checking::explain(out, checked)?;
        if let Some(sentence) = checked.tolerated() {
            writeln!(out, "  not linearizable, which the system does not promise: {sentence}")?;
        }
        let kinds = |ok: &Tally| {
            let of = |name: &&str| format!("{} {name}", ok.of(name));
            settings.functions().iter().map(of).collect::<Vec<String>>().join(", ")
        };
        let counts = self.seen.totals();
        writeln!(out, "  succeeded: {}", kinds(&counts.ok))?;
        if let Some(messages) = self.seen.messages {
            checked
                .verdicts
                .summary()
                .into_iter()
                .try_for_each(|line| writeln!(out, "  {line}"))?;
            writeln!(out, "  {}", super::maelstrom::messages_line(messages, &counts))?;
        }
        if counts.ok.sum() < counts.invoked / 2
            && let Some(error) = &self.seen.last_error
        {
            writeln!(out, "  last error of a client: {error}")?;
        }
        let faults = self.seen.faults();
        for (kind, Meanwhile { ok, .. }) in meanwhile(&faults, settings.profile().failover) {
            let of = faults.iter().filter(|fault| fault.kind == kind);
            let affected: u64 = of.clone().map(|fault| fault.affected).sum();
            let (count, ok) = (counted(of.count() as u64, "fault"), kinds(&ok));
            writeln!(out, "  {kind}: {count}, {affected} affected; meanwhile {ok}")?;
        }
        write!(out, "{}", crate::run::disks::crash_points(&self.seen.disks))?;
        let level = settings.consistency.map(|level| format!(" --consistency {}", level.name()));
        let level =
            level.or(settings.checking().model.map(|model| format!(" --model {}", model.name())));
        let history = quorate_terminal::quoted(&dir.history().to_string_lossy());
        writeln!(out, "  check again: checker verify{} {history}", level.unwrap_or_default())?;
        writeln!(out, "  history, results and logs: {}", dir.path().display())
    }

    fn verdict_line(&self) -> String {
        let Report { outcome, checked, .. } = self;
        let Totals { invoked, ok, indeterminate, .. } = self.seen.totals();
        format!(
            "{} · {} of {} succeeded · {} · {indeterminate} indeterminate · checked in {} ms",
            outcome.verdict.name(),
            ok.sum(),
            counted(invoked, "operation"),
            counted(checked.keys() as u64, "key"),
            checked.took.as_millis()
        )
    }

    /// The contents of `results.json`.
    pub fn results(&self, verifying: &checking::Settings) -> Results {
        let Report { settings, outcome, checked, .. } = self;
        Results {
            verdict: outcome.verdict,
            exit_code: outcome.verdict.code(),
            reasons: outcome.reasons.clone(),
            ended_early: outcome.is_interrupted,
            stopped_at_first: outcome.is_frozen,
            replay: settings.replay_command(self.dir),
            seed: settings.seed,
            begun_at: humantime::format_rfc3339_nanos(self.seen.started_at).to_string(),
            totals: self.seen.totals(),
            final_reads: self.seen.final_reads,
            replicas_compared: self.seen.are_compared,
            faults: self.seen.faults(),
            history: checking::json::line(verifying, checked),
        }
    }
}
