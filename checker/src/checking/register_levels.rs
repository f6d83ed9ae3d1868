//! Checks single operations on registers at a consistency level, such as sequential consistency.

use quorate_consistency::history::{History, ReadError, Transactions};
use quorate_consistency::transactions::Level;

use super::verdicts::Verdicts;
use super::{Settings, registers, transactions};
use crate::exit_code::Verdict;

/// Checks `history` at the level of `settings`. Linearizability is much cheaper to check and implies every
/// level, so only other histories are converted to transactions. Fails if the keys are not registers.
pub(super) fn check(
    settings: &Settings,
    history: &mut History,
) -> Result<Box<dyn Verdicts>, ReadError> {
    if history.keys.is_empty() {
        let why =
            "--consistency applies to transactions and registers, but these are other objects";
        return Err(ReadError::malformed(1, why));
    }
    let strict = registers::check(settings, history)?;
    if matches!(strict.verdict(history), Verdict::Valid | Verdict::Vacuous) {
        return Ok(Box::new(strict));
    }
    let tolerated = strict.violations(history).listed.next().map(|violation| violation.sentence);
    let recorded = Transactions::of_registers(history, !matches!(settings.initial, Some(Some(_))))?;
    // On single operations, this level is linearizability, whose search knows mismatches of any values.
    if settings.consistency == Some(Level::StrictSerializable) && recorded.has_mismatches() {
        return Ok(Box::new(strict));
    }
    history.transactions = Some(recorded);
    let mut found = transactions::check(settings, history)?;
    found.tolerated = tolerated;
    Ok(Box::new(found))
}
