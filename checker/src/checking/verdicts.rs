//! The result of a check, in one form for registers, objects and transactions.

use std::io::{self, Write};

use quorate_consistency::engine::Explanation;
use quorate_consistency::explain::CycleInWords;
use quorate_consistency::history::{History, Rank};
use quorate_consistency::objects::Row;
use quorate_terminal::counted;
use serde_json::Value as Json;

use crate::exit_code::Verdict;

/// Maximum number of violations to explain. More explanations would hide the first one.
pub(crate) const VIOLATIONS_MAX: usize = 3;

/// The verdicts on a history. The argument `history` is always the one that was checked.
pub(crate) trait Verdicts {
    /// The worst verdict.
    fn verdict(&self, history: &History) -> Verdict;

    /// Number of keys that were checked.
    fn keys(&self, history: &History) -> usize;

    /// The words for what was checked.
    fn terms(&self) -> Terms;

    /// The violations that make the history invalid.
    fn violations<'a>(&'a self, history: &'a History) -> Violations<'a>;

    /// Each violation that the check has kept, and not only one of each kind.
    fn all_violations<'a>(
        &'a self,
        history: &'a History,
    ) -> Box<dyn Iterator<Item = Violation> + 'a> {
        self.violations(history).listed
    }

    /// The parts of the history that are neither valid nor invalid.
    fn undecided(&self, history: &History) -> Vec<Undecided>;

    /// A violation of linearizability, if a weaker level was checked because of it.
    fn tolerated(&self) -> Option<&str> {
        None
    }

    /// Whether a model of the user has shown that writes were tried, and that none has succeeded.
    fn have_all_writes_failed(&self) -> bool {
        false
    }

    /// A line that follows the verdict.
    fn summary(&self) -> Option<&str> {
        None
    }

    /// Adds the verdicts to `line`, the JSON object of the file.
    fn json(&self, history: &History, line: &mut Json);

    /// Writes the proofs of the verdicts on `file` as one JSON object.
    fn proof(&self, history: &History, file: &str, out: &mut dyn Write) -> io::Result<()>;
}

/// The words for what was checked.
pub(crate) struct Terms {
    /// The type of the objects, or the levels that hold. `None` if there is nothing to add to the
    /// verdict.
    pub model: Option<String>,
    /// The short name of one operation: `op`.
    pub operation: &'static str,
    /// The meaning of the verdict *valid*, as the end of a sentence that starts with `the results`.
    pub guarantee: String,
}

/// The violations of a history.
pub(crate) struct Violations<'a> {
    /// One violation for each cause, the most important one first. Each is explained only when it is
    /// taken.
    pub listed: Box<dyn Iterator<Item = Violation> + 'a>,
    /// Number of all violations, including those whose cause is not known.
    pub count: u64,
}

impl Violations<'_> {
    /// Returns the first causes, and the number of violations for which they do not stand.
    pub(crate) fn shown(self) -> (Vec<Violation>, u64) {
        let shown: Vec<Violation> = self.listed.take(VIOLATIONS_MAX).collect();
        let covered: u64 = shown.iter().map(|one| one.count).sum();
        (shown, self.count - covered)
    }
}

/// A counterexample in words. [`History::events`] has the lines and times of its ranks.
pub(crate) struct Violation {
    /// The stable name of its kind, such as `stale-read` or `G1a`.
    pub kind: String,
    /// The violation in one sentence: `key k3: stale read: process 4's …`.
    pub sentence: String,
    /// The operations that prove it; at least one.
    pub operations: Vec<Row>,
    /// The index of the operation whose result is impossible. `None` if no single one is to
    /// blame, as in a cycle.
    pub offending: Option<usize>,
    /// The index of the operation that the offending one contradicts, if there is a single one.
    pub conflicting: Option<usize>,
    /// The index of the write that the offending operation lacks, if that is the violation.
    pub missed_write: Option<usize>,
    /// Of a stale read: whether the newer value never came back.
    pub is_permanent: bool,
    /// The rank of the event at which the violation becomes apparent.
    pub shows_at: Rank,
    /// The steps from the operations to the contradiction, one sentence each. May be empty.
    pub reasons: Vec<String>,
    /// The cycles that the operations form, if they are transactions. May be empty.
    pub cycles: Vec<CycleInWords>,
    /// The longest legal order, if only a search has found the violation.
    pub explanation: Option<Explanation>,
    /// The whole explanation for a terminal. `None` if a timeline of the operations explains it.
    pub text: Option<String>,
    /// Number of violations with this cause, including this one.
    pub count: u64,
    /// A sentence about the others; `None` if there are none.
    pub others: Option<String>,
}

/// A part of a history without a verdict.
#[derive(Clone)]
pub(crate) struct Undecided {
    /// [`Verdict::Unknown`] or [`Verdict::Unproven`].
    pub verdict: Verdict,
    /// The part and the reason.
    pub sentence: String,
    /// The end of the sentence for users of the command line. May be empty.
    pub advice: String,
}

impl Violation {
    /// Creates a violation that becomes apparent when the last of `operations` completes.
    pub(crate) fn new(
        kind: &str,
        sentence: String,
        operations: Vec<Row>,
        offending: Option<usize>,
    ) -> Self {
        let (conflicting, reasons, text, others) = (None, Vec::new(), None, None);
        let (shows_at, count) = (shows_at(&operations), 1);
        Violation {
            kind: kind.to_string(),
            sentence,
            operations,
            offending,
            conflicting,
            missed_write: None,
            is_permanent: false,
            shows_at,
            reasons,
            cycles: Vec::new(),
            explanation: None,
            text,
            count,
            others,
        }
    }

    /// Adds the reasons and the order of `explanation`, if there is one.
    pub(crate) fn explained(self, explanation: Option<&Explanation>) -> Self {
        let Some(explanation) = explanation else { return self };
        Violation {
            reasons: explanation.reasons.clone(),
            explanation: Some(explanation.clone()),
            ..self
        }
    }

    /// If a read lacks a write that was acknowledged before it completed: that write, and the read.
    pub(crate) fn loss(&self) -> Option<(&Row, &Row)> {
        let write = &self.operations[self.missed_write?];
        let read = &self.operations[self.offending?];
        (write.complete < read.complete).then_some((write, read))
    }

    /// Lets this violation stand for `count` of its kind. `keys`: on how many keys they are, if that
    /// is known.
    pub(crate) fn one_of(self, count: u64, keys: Option<usize>) -> Self {
        let keys =
            keys.map_or(String::new(), |keys| format!(", on {}", counted(keys as u64, "key")));
        let others = (count > 1).then(|| format!("{count} violations of this kind in all{keys}"));
        Violation { count, others, ..self }
    }
}

/// The rank of the last event of `operations`.
pub(crate) fn shows_at(operations: &[Row]) -> Rank {
    let completed = operations.iter().map(|row| row.complete).filter(|&at| at != Rank::NEVER);
    let invoked = operations.iter().map(|row| row.invoke);
    completed.chain(invoked).max().unwrap_or(Rank(0))
}
