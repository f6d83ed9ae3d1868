//! Checks objects that promise less than linearizability.

use quorate_consistency::history::{History, Rank, ReadError, Value};
use quorate_consistency::objects::{Kind, Tally, Verdict as OfKey, Weak, final_reads};

use super::keys::{Keys, Remarks};
use super::objects::{self, Object};
use super::verdicts::Verdicts;
use super::{Model, Settings};
use crate::exit_code::Verdict;

/// Checks all objects. Fails if an operation does not fit `model`.
pub(super) fn check(
    settings: &Settings,
    model: Weak,
    history: &History,
) -> Result<Keys<Object>, ReadError> {
    let kind = match model {
        Weak::TotalQueue | Weak::AtLeastOnce => Kind::Queue,
        Weak::CounterBounds | Weak::PnCounter => Kind::Counter,
        _ => Kind::Set,
    };
    let initial = objects::initial(settings, kind)?;
    let (mut verdicts, mut omitted, mut tally) = (Vec::new(), Vec::new(), Tally::new());
    let (mut is_vacuous, mut lags) = (true, Vec::new());
    let all = settings.check_in_shares(
        history.objects.len(),
        |at, bounds| {
            let object = &history.objects[at];
            let finals = final_reads(object, history, settings.final_phase);
            model.check(object, &history.values, initial.unwrap_or(0), &finals, bounds)
        },
        |checked| objects::is_late(&checked.verdict),
    );
    for checked in all.map_err(|misfit| objects::malformed(history, misfit))? {
        is_vacuous &= checked.is_vacuous && matches!(checked.verdict, Ok(OfKey::Valid { .. }));
        checked
            .tally
            .into_iter()
            .for_each(|(name, count)| *tally.entry(name).or_default() += count);
        lags.extend(checked.lags);
        verdicts.push(checked.verdict);
        omitted.push(checked.omitted);
    }
    let counts = tally.iter().filter(|(_, count)| **count > 0);
    let counts: Vec<String> = counts.map(|(name, count)| format!("{name}: {count}")).collect();
    let latencies = stable_latencies(&lags, history);
    let in_words = latencies.map_or(String::new(), |[_, (_, median), .., (_, most)]| {
        format!(" · stable latency: median {median} ms, maximum {most} ms")
    });
    let summary = (!counts.is_empty()).then(|| counts.join(", ") + &in_words);
    let remarks = Remarks {
        weak: Some((model, tally)),
        is_vacuous: Some(is_vacuous),
        initial,
        summary,
        latencies,
        ..Remarks::default()
    };
    Ok(Keys { model: Model::Object(kind), initial: Value::MISSING, verdicts, omitted, remarks })
}

/// Quantiles with their values in milliseconds.
pub(super) type Latencies = [(&'static str, u64); 5];

/// How long reads lacked the stable elements after these were known. `None` without elements or times.
fn stable_latencies(lags: &[Option<(Rank, Rank)>], history: &History) -> Option<Latencies> {
    let events = Some(&history.events).filter(|events| events.has_unit())?;
    events.time(Rank(0))?;
    let ms = |lag: &Option<(Rank, Rank)>| {
        let Some((known, lacking)) = *lag else { return Some(0) };
        Some(events.time(lacking)?.saturating_sub(events.time(known)?).max(0) as u64 / 1_000_000)
    };
    let mut all = lags.iter().map(ms).collect::<Option<Vec<u64>>>()?;
    all.sort_unstable();
    let last = all.len().checked_sub(1)?;
    let quantiles = [("0", 0), ("0.5", 50), ("0.95", 95), ("0.99", 99), ("1", 100)];
    Some(quantiles.map(|(name, percent)| (name, all[last.min(all.len() * percent / 100)])))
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
