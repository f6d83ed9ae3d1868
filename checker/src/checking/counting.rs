//! Checks objects that promise less than linearizability.

use super::keys::{Keys, Remarks};
use super::objects::{self, Object};
use super::verdicts::Verdicts;
use super::{Model, Settings};
use crate::history::{History, ReadError, Value};
use crate::objects::{Kind, Verdict as OfKey};
use crate::verdict::Verdict;
use quorate_consistency::internal::{Tally, Weak};

/// Checks all objects. Fails if an operation does not fit `model`.
pub(super) fn check(
    settings: &Settings,
    model: Weak,
    history: &History,
) -> Result<Keys<Object>, ReadError> {
    let kind = match model {
        Weak::TotalQueue => Kind::Queue,
        Weak::CounterBounds | Weak::PnCounter => Kind::Counter,
        _ => Kind::Set,
    };
    let initial = objects::initial(settings, kind)?;
    let (mut verdicts, mut omitted, mut tally) = (Vec::new(), Vec::new(), Tally::new());
    let mut is_vacuous = true;
    let all = settings.check_in_shares(
        history.objects.len(),
        |at, bounds| {
            model.check(&history.objects[at], &history.values, initial.unwrap_or(0), bounds)
        },
        |checked| objects::is_late(&checked.verdict),
    );
    for checked in all.map_err(|misfit| objects::malformed(history, misfit))? {
        is_vacuous &= checked.is_vacuous && matches!(checked.verdict, Ok(OfKey::Valid { .. }));
        checked
            .tally
            .into_iter()
            .for_each(|(name, count)| *tally.entry(name).or_default() += count);
        verdicts.push(checked.verdict);
        omitted.push(checked.omitted);
    }
    let counts = tally.iter().filter(|(_, count)| **count > 0);
    let counts: Vec<String> = counts.map(|(name, count)| format!("{name}: {count}")).collect();
    let summary = (!counts.is_empty()).then(|| counts.join(", "));
    let remarks =
        Remarks { weak: Some((model, tally)), is_vacuous: Some(is_vacuous), initial, summary };
    Ok(Keys { model: Model::Object(kind), initial: Value::MISSING, verdicts, omitted, remarks })
}

/// If `keys` are not linearizable, but keep a weaker promise, says so.
pub(super) fn alternative(
    settings: &Settings,
    keys: &Keys<Object>,
    history: &History,
) -> Option<String> {
    let (model, promise) = match keys.model {
        Model::Object(Kind::Set | Kind::SetByElement) => {
            (Weak::SetFull, "no element is lost in the end")
        }
        Model::Object(Kind::Queue) => (Weak::TotalQueue, "every element came out"),
        Model::Object(Kind::Counter) => (Weak::PnCounter, "the final reads are right"),
        _ => return None,
    };
    let holds = keys.verdict(history) == Verdict::Invalid
        && check(settings, model, history)
            .is_ok_and(|weak| weak.verdict(history) == Verdict::Valid);
    holds.then(|| format!("not linearizable, but {promise}: valid with --model {}", model.name()))
}
