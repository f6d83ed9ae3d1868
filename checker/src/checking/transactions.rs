//! The verdict on transactions, as text and as JSON.
//!
//! If a register gets the same value twice, a search decides strict serializability. For a weaker
//! level, the checker only guesses which write each read saw: the verdict is unknown unless a guess
//! fits, or other keys show a violation.
//!
//! Only the level that `--consistency` selects may use the limits of time and memory in full.

use std::io::{self, Write};
use std::time::Instant;

use quorate_consistency::engine::Explanation;
use quorate_consistency::explain::explain_impasse;
use quorate_consistency::explain::transactions::Explainer;
use quorate_consistency::history::{History, Nil, ReadError};
use quorate_consistency::linearizability::{Bounds, Unproven};
use quorate_consistency::transactions::{Checked, Level, Moment, Status, Violation, check_for};
use serde_json::{Map, Value as Json, json};

use super::json::{add_loss, write_open};
use super::verdicts::{Terms, Undecided, Verdicts, Violations};
use super::{Settings, anomalies};
use crate::exit_code::Verdict;

/// The result of the check of transactions.
pub(super) struct Found {
    checked: Result<Checked, Unproven>,
    /// The reasons for a violation that only a search has found. Such a violation is the only one.
    explanation: Option<Explanation>,
    /// The level that decides the verdict.
    level: Level,
    /// See [`Verdicts::tolerated`].
    pub tolerated: Option<String>,
}

/// Checks the transactions of `history` at all levels. Fails if they cannot be checked at the level
/// of `settings`.
pub(super) fn check(settings: &Settings, history: &mut History) -> Result<Found, ReadError> {
    if let Some(Some(initial)) = &settings.initial {
        let started = history.start_transactions_with(initial);
        started.map_err(|why| ReadError::malformed(1, format!("--initial: {why}")))?;
    }
    let recorded = explainer(history).transactions;
    if settings.pairing.nil != Nil::Missing {
        let why = "--model and --nil apply to single operations, but these are transactions";
        return Err(ReadError::malformed(1, why));
    }
    let strictest = match recorded.has_real_time {
        true => Level::StrictSerializable,
        false => Level::StrongSessionSerializable,
    };
    let level = settings.consistency.unwrap_or(strictest);
    let why = if level.needs_real_time() && !recorded.has_real_time {
        "needs the order of events in real time, which is not recorded here"
    } else if !level.can_check(recorded) {
        "is checked for registers only"
    } else {
        let (checked, explanation) = match check_and_explain(explainer(history), level, settings) {
            Ok((checked, explanation)) => (Ok(checked), explanation),
            Err(unproven) => (Err(unproven), None),
        };
        return Ok(Found { checked, explanation, level, tolerated: None });
    };
    let why = format!("--consistency {} {why}; try {}", level.name(), strictest.name());
    Err(ReadError::malformed(1, why))
}

fn check_and_explain(
    explainer: Explainer<'_>,
    level: Level,
    settings: &Settings,
) -> Result<(Checked, Option<Explanation>), Unproven> {
    let started = Instant::now();
    let bounds = settings.bounds_left();
    let checked = check_for(explainer.transactions, level, &bounds)?;
    let impasse = checked.violations.iter().find_map(|violation| match violation {
        Violation::NoOrder(impasse) => Some(impasse),
        _ => None,
    });
    let time = bounds.time.map(|time| time.saturating_sub(started.elapsed()));
    let explanation =
        impasse.map(|impasse| explain_impasse(explainer, impasse, &Bounds { time, ..bounds }));
    let explanation = explanation.transpose()?;
    Ok((checked, explanation))
}

impl Verdicts for Found {
    fn verdict(&self, _: &History) -> Verdict {
        let Ok(checked) = &self.checked else { return Verdict::Unproven };
        match checked.status(self.level) {
            Some(Status::Holds(_)) if checked.is_vacuous => Verdict::Vacuous,
            Some(Status::Holds(_)) => Verdict::Valid,
            Some(Status::Violated(_)) => Verdict::Invalid,
            Some(Status::Unknown) | None => Verdict::Unknown,
        }
    }

    fn keys(&self, history: &History) -> usize {
        explainer(history).transactions.keys.len()
    }

    fn terms(&self) -> Terms {
        let guarantee = format!("are possible at the level {}", self.level.name());
        Terms { model: self.levels(), operation: "transaction", guarantee }
    }

    /// The violations of the required level, the worst one first.
    fn violations<'a>(&'a self, history: &'a History) -> Violations<'a> {
        match &self.checked {
            Ok(_)
                if let Some(explanation) = &self.explanation
                    && self.level == Level::StrictSerializable =>
            {
                let listed = Box::new(std::iter::once(anomalies::without_order(explanation)));
                Violations { listed, count: 1 }
            }
            Ok(checked) => anomalies::violations(explainer(history), checked, self.level),
            Err(_) => Violations { listed: Box::new(std::iter::empty()), count: 0 },
        }
    }

    fn undecided(&self, history: &History) -> Vec<Undecided> {
        let verdict = self.verdict(history);
        let sentence = match &self.checked {
            Err(error) => error.to_string(),
            Ok(checked) if verdict == Verdict::Unknown => {
                explainer(history).undecided(checked.limit)
            }
            Ok(_) => return Vec::new(),
        };
        vec![Undecided { verdict, sentence, advice: String::new() }]
    }

    fn tolerated(&self) -> Option<&str> {
        self.tolerated.as_deref()
    }

    fn json(&self, history: &History, line: &mut Json) {
        line["transactions"] = json!(history.counts.operations);
        line["consistency"] = self.consistency(history);
    }

    fn proof(&self, history: &History, file: &str, out: &mut dyn Write) -> io::Result<()> {
        write_open(out, &json!({ "file": file, "consistency": self.consistency(history) }))?;
        self.write_schedules(out, history)?;
        out.write_all(b"}")
    }
}

impl Found {
    /// Describes the strongest levels that hold: `not serializable, but snapshot-isolation`. `None`
    /// if the proof of a verdict is wrong.
    fn levels(&self) -> Option<String> {
        let checked = self.checked.as_ref().ok()?;
        let names: Vec<String> = checked.strongest().iter().map(|level| level.name()).collect();
        let (level, names) = (self.level.name(), names.join(" and "));
        let is_open = checked
            .levels
            .iter()
            .any(|(weaker, status)| self.level.implies(*weaker) && *status == Status::Unknown);
        Some(match checked.status(self.level)? {
            Status::Holds(_) => names,
            Status::Violated(_) if names.is_empty() && is_open => format!("not {level}"),
            Status::Violated(_) if names.is_empty() => format!("not {level}, nor anything weaker"),
            Status::Violated(_) => format!("not {level}, but {names}"),
            Status::Unknown if names.is_empty() => format!("{level} undecided"),
            Status::Unknown => format!("{level} undecided, but {names}"),
        })
    }

    /// The verdict at each level, and all violations.
    fn consistency(&self, history: &History) -> Json {
        let level = self.level.name();
        let checked = match &self.checked {
            Ok(checked) => checked,
            Err(error) => return json!({ "level": level, "why": error.to_string() }),
        };
        let explainer = explainer(history);
        let levels = checked.levels.iter().map(|(level, status)| {
            let verdict = match status {
                Status::Holds(_) => Verdict::Valid,
                Status::Violated(_) => Verdict::Invalid,
                Status::Unknown => Verdict::Unknown,
            };
            (level.name(), json!(verdict.name()))
        });
        let violations = checked.violations.iter().map(|violation| {
            let mut explanation = explainer.explain(violation);
            if let Some(searched) = &self.explanation {
                let named = searched.rows.iter().map(|row| {
                    explainer.transactions.all.partition_point(|other| other.invoke < row.invoke)
                        as u32
                });
                explanation.transactions = named.collect();
                explanation.sentence.clone_from(&searched.sentence);
                explanation.reasons.clone_from(&searched.reasons);
            }
            let rows = explanation.transactions.iter().map(|&at| explainer.row(at, violation));
            json!({
                "name": violation.name(),
                "sentence": explanation.sentence,
                "transactions": rows.collect::<Vec<String>>(),
                "reasons": explanation.reasons,
            })
        });
        let mut json = json!({
            "level": level,
            "levels": levels.collect::<Map<String, Json>>(),
            "violations": violations.collect::<Vec<Json>>(),
            "omitted": checked.omitted.values().sum::<u64>(),
        });
        if let Some(lost) = anomalies::lost_commits(&explainer, checked, self.level) {
            let loss = anomalies::loss(&explainer, &lost, &[], 0);
            add_loss(history, &loss, &mut json);
            json["lost"]["sentence"] = json!(loss.sentence);
            json["lost"]["transactions"] = json!(lost.transactions());
            json["lost"]["keys"] = json!(lost.keys());
        }
        json
    }

    /// Writes the schedules that prove the strongest levels as a field of an object. A schedule is
    /// the order in which transactions start, which is when they read, and commit. Transactions are
    /// identified by the line numbers of their invocations.
    fn write_schedules(&self, out: &mut dyn Write, history: &History) -> io::Result<()> {
        let Ok(checked) = &self.checked else { return Ok(()) };
        let transactions = explainer(history).transactions;
        let line = |at: u32| history.events.line(transactions.all[at as usize].invoke).unwrap_or(0);
        out.write_all(b",\"schedules\":{")?;
        for (index, level) in checked.strongest().into_iter().enumerate() {
            write!(out, "{}\"{}\":[", if index > 0 { "," } else { "" }, level.name())?;
            let Some(Status::Holds(schedule)) = checked.status(level) else { continue };
            for (index, moment) in schedule.iter().enumerate() {
                let comma = if index > 0 { "," } else { "" };
                match moment {
                    Moment::Start(at) => write!(out, "{comma}[\"start\",{}]", line(*at))?,
                    Moment::End(at) => write!(out, "{comma}[\"commit\",{}]", line(*at))?,
                }
            }
            out.write_all(b"]")?;
        }
        out.write_all(b"}")
    }
}

fn explainer(history: &History) -> Explainer<'_> {
    let transactions = history.transactions.as_ref().expect("they were checked");
    Explainer { history, transactions }
}
