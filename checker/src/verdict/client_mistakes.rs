//! The effect of mistakes of client programs on the outcome of a run.

use crate::client::Mistake;

use crate::load::Totals;
use crate::verdict::Verdict;

/// Fewer operations that clients have lost cannot explain a shortage.
const LOST_MIN: u64 = 5;

/// Whether mistakes explain why too few operations succeeded. `lost`: the number of operations that
/// are indeterminate because of them.
pub(crate) fn explain_shortage(lost: u64, counts: &Totals) -> bool {
    lost >= LOST_MIN && 2 * lost > counts.indeterminate
}

/// Whether the history may contain wrong completions.
pub(crate) fn spoil_history(mistakes: &[Mistake]) -> bool {
    mistakes.iter().any(|mistake| mistake.spoils_history)
}

/// Returns the verdict on the system that follows from `verdict`, the verdict on the history.
pub(crate) fn trusted(verdict: Verdict, mistakes: &[Mistake]) -> Verdict {
    match verdict {
        Verdict::Valid | Verdict::Invalid if spoil_history(mistakes) => Verdict::Vacuous,
        verdict => verdict,
    }
}

/// Returns a sentence for each kind of mistake, and one for their consequence.
pub(crate) fn reasons(mistakes: &[Mistake]) -> impl Iterator<Item = String> {
    let consequence = "the client may have recorded wrong results, so the history proves nothing \
                       about the system, with or without violations: correct the client first";
    let consequence = spoil_history(mistakes).then(|| consequence.to_string());
    mistakes.iter().map(Mistake::to_string).chain(consequence)
}
