//! What registers and other objects share: each key has a verdict of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use quorate_consistency::explain::prefix;
use quorate_consistency::history::{History, Rank, Shown, Value};
use quorate_consistency::linearizability;
use quorate_consistency::linearizability::{Limit, Unproven, Verdict as OfKey};
use quorate_consistency::objects::{Causes, Tally, Weak};
use serde_json::{Value as Json, json};

use super::Model;
use super::json::{add_loss, write_open};
use super::verdicts::{Terms, Undecided, Verdicts, Violation, Violations};
use crate::exit_code::Verdict;

/// A type of object that keys can have. `at` is the index of a key.
pub(super) trait KeyType {
    /// The proof that a key is valid.
    type Witness;
    /// The proof that a key is invalid.
    type Violation;

    /// The name of a key. `None` if the history has only one, without a name.
    fn name(history: &History, at: usize) -> Option<&[u8]>;

    /// Whether no result of the history could contradict another one.
    fn is_vacuous(history: &History) -> bool;

    /// The name of the kind of a violation.
    fn cause(violation: &Self::Violation) -> &'static str;

    /// The rank of the event at which a violation becomes apparent.
    fn shows_at(violation: &Self::Violation) -> Rank;

    fn explain(history: &History, at: usize, violation: &Self::Violation) -> Violation;

    fn violation_json(history: &History, at: usize, violation: &Self::Violation) -> Json;

    /// Writes the JSON object of a valid key: the fields of `verdict`, and the witness.
    fn write_valid(
        history: &History,
        at: usize,
        verdict: Json,
        witness: &Self::Witness,
        out: &mut dyn Write,
    ) -> io::Result<()>;
}

/// The verdict on one key.
pub(super) type KeyVerdict<K> =
    Result<OfKey<<K as KeyType>::Witness, <K as KeyType>::Violation>, Unproven>;

/// The verdicts on all keys of a history.
pub(super) struct Keys<K: KeyType> {
    pub model: Model,
    /// The initial value of all keys; missing for other objects than registers.
    pub initial: Value,
    /// The verdicts, in the order of the keys in the history.
    pub verdicts: Vec<KeyVerdict<K>>,
    /// For each key, the violations that its verdict omits. Empty if their causes are not known.
    pub omitted: Vec<Causes>,
    pub remarks: Remarks,
}

/// What only other objects than registers have.
#[derive(Default)]
pub(super) struct Remarks {
    /// The model that was checked in place of [`Keys::model`], with its counts over all keys.
    pub weak: Option<(Weak, Tally)>,
    /// Replaces [`KeyType::is_vacuous`].
    pub is_vacuous: Option<bool>,
    /// See [`Verdicts::have_all_writes_failed`].
    pub have_all_writes_failed: bool,
    /// The first value of a counter or the total of a bank, if it was given.
    pub initial: Option<i128>,
    /// See [`Verdicts::summary`].
    pub summary: Option<String>,
    /// The stable latencies of sets.
    pub latencies: Option<super::counting::Latencies>,
}

/// The violations with one cause.
struct Group<'a, V> {
    /// The violation that shows first, and the index of its key.
    example: (&'a V, usize),
    /// The best place of any of them among the violations of its key, which start with the most
    /// important one.
    place: usize,
    count: u64,
    keys: BTreeSet<usize>,
}

impl<K: KeyType> Verdicts for Keys<K> {
    fn verdict(&self, history: &History) -> Verdict {
        let verdicts = self.verdicts.iter().map(|verdict| match verdict {
            Ok(OfKey::Valid { .. }) => Verdict::Valid,
            Ok(OfKey::Unknown(_)) => Verdict::Unknown,
            Ok(OfKey::Invalid { .. }) => Verdict::Invalid,
            Err(_) => Verdict::Unproven,
        });
        let is_vacuous = self.remarks.is_vacuous.unwrap_or_else(|| K::is_vacuous(history));
        let vacuous = is_vacuous.then_some(Verdict::Vacuous);
        verdicts.chain(vacuous).max().unwrap_or(Verdict::Valid)
    }

    fn keys(&self, _: &History) -> usize {
        self.verdicts.len()
    }

    fn terms(&self) -> Terms {
        let is_named = matches!(self.model, Model::Object(_) | Model::EventualRegister);
        Terms {
            model: is_named.then(|| self.model_name().replace('-', " ")),
            operation: "op",
            guarantee: match self.remarks.weak {
                Some((model, _)) => format!("are possible in the model {}", model.name()),
                None if self.model == Model::EventualRegister => {
                    String::from("return only values that were written")
                }
                None => String::from("have a legal order that respects real time"),
            },
        }
    }

    fn have_all_writes_failed(&self) -> bool {
        self.remarks.have_all_writes_failed
    }

    fn summary(&self) -> Option<&str> {
        self.remarks.summary.as_deref()
    }

    fn all_violations<'a>(
        &'a self,
        history: &'a History,
    ) -> Box<dyn Iterator<Item = Violation> + 'a> {
        Box::new(self.verdicts.iter().enumerate().flat_map(move |(at, verdict)| {
            verdict
                .iter()
                .flat_map(OfKey::violations)
                .map(move |violation| K::explain(history, at, violation))
        }))
    }

    fn violations<'a>(&'a self, history: &'a History) -> Violations<'a> {
        let counts = self.verdicts.iter().map(|verdict| match verdict {
            Ok(OfKey::Invalid { violations, omitted }) => violations.len() as u64 + omitted,
            _ => 0,
        });
        let listed = self.groups().into_iter().map(move |group| {
            let (violation, at) = group.example;
            let keys = (self.verdicts.len() > 1).then_some(group.keys.len());
            K::explain(history, at, violation).one_of(group.count, keys)
        });
        Violations { listed: Box::new(listed), count: counts.sum() }
    }

    fn undecided(&self, history: &History) -> Vec<Undecided> {
        let undecided = self.verdicts.iter().enumerate().filter_map(|(at, verdict)| {
            let (verdict, why, advice) = match verdict {
                Ok(OfKey::Valid { .. } | OfKey::Invalid { .. }) => return None,
                Ok(OfKey::Unknown(why)) => {
                    (Verdict::Unknown, why.to_string(), advice(history, why))
                }
                Err(error) => (Verdict::Unproven, error.to_string(), String::new()),
            };
            Some(Undecided { verdict, sentence: prefix(K::name(history, at)) + &why, advice })
        });
        undecided.collect()
    }

    fn json(&self, history: &History, line: &mut Json) {
        let is_valid = |&at: &usize| matches!(self.verdicts[at], Ok(OfKey::Valid { .. }));
        let not_valid = (0..self.verdicts.len()).filter(|at| !is_valid(at));
        line["operations"] = json!(history.counts.operations);
        line["not_valid"] = not_valid.map(|at| self.key_json(history, at)).collect();
        if let Some((_, tally)) = &self.remarks.weak {
            line["counts"] = json!(tally);
        }
        if let Some(latencies) = self.remarks.latencies {
            line["stable_latencies_ms"] = Json::from_iter(latencies);
        }
        line["keys"] = json!(self.keys(history));
        line["model"] = json!(self.model_name());
        line["initial"] = self.initial_json(history);
    }

    fn proof(&self, history: &History, file: &str, out: &mut dyn Write) -> io::Result<()> {
        let head = json!({
            "file": file,
            "verdict": self.verdict(history).name(),
            "model": self.model_name(),
            "initial": self.initial_json(history),
        });
        write_open(out, &head)?;
        out.write_all(b",\"keys\":[")?;
        for (at, verdict) in self.verdicts.iter().enumerate() {
            if at > 0 {
                out.write_all(b",")?;
            }
            let json = self.key_json(history, at);
            match verdict {
                Ok(OfKey::Valid { witness }) => K::write_valid(history, at, json, witness, out)?,
                _ => serde_json::to_writer(&mut *out, &json)?,
            }
        }
        out.write_all(b"]}")
    }
}

impl<K: KeyType> Keys<K> {
    fn model_name(&self) -> &'static str {
        self.remarks.weak.as_ref().map_or(self.model.name(), |(model, _)| model.name())
    }

    fn initial_json(&self, history: &History) -> Json {
        match self.remarks.initial {
            Some(total) => {
                i64::try_from(total).map_or_else(|_| json!(total.to_string()), Json::from)
            }
            None => history.values.shown(self.initial).json(),
        }
    }

    /// The violations of all keys by cause, the most important cause first.
    fn groups(&self) -> Vec<Group<'_, K::Violation>> {
        let mut groups: BTreeMap<&str, Group<'_, K::Violation>> = BTreeMap::new();
        for (at, verdict) in self.verdicts.iter().enumerate() {
            for (place, violation) in verdict.iter().flat_map(OfKey::violations).enumerate() {
                let example = (violation, at);
                let new = Group { example, place, count: 0, keys: BTreeSet::new() };
                let group = groups.entry(K::cause(violation)).or_insert(new);
                if K::shows_at(violation) < K::shows_at(group.example.0) {
                    group.example = example;
                }
                group.place = group.place.min(place);
                group.count += 1;
                group.keys.insert(at);
            }
        }
        for (at, omitted) in self.omitted.iter().enumerate() {
            for (cause, count) in omitted {
                let Some(group) = groups.get_mut(cause.name()) else { continue };
                group.count += count;
                group.keys.insert(at);
            }
        }
        let mut groups: Vec<_> = groups.into_values().collect();
        groups.sort_by_key(|group| (group.place, K::shows_at(group.example.0)));
        groups
    }

    /// The verdict on the key at the index `at`, without the witness.
    fn key_json(&self, history: &History, at: usize) -> Json {
        let key = K::name(history, at).map(|key| Shown(Some(key)).to_string());
        let violation = |violation| {
            let mut json = K::violation_json(history, at, violation);
            add_loss(history, &K::explain(history, at, violation), &mut json);
            json
        };
        match &self.verdicts[at] {
            Ok(OfKey::Valid { .. }) => json!({ "key": key, "verdict": "valid" }),
            Ok(OfKey::Invalid { violations, omitted }) => json!({
                "key": key,
                "verdict": "invalid",
                "violations": violations.iter().map(violation).collect::<Vec<Json>>(),
                "omitted": omitted,
            }),
            Ok(OfKey::Unknown(undecided)) => json!({
                "key": key,
                "verdict": "unknown",
                "why": undecided.to_string(),
                "configurations": undecided.configurations,
                "reached_line": history.events.line(undecided.reached),
            }),
            Err(error) => json!({ "key": key, "verdict": "unproven", "why": error.to_string() }),
        }
    }
}

/// How far the search came, and the option that lets it go on.
fn advice(history: &History, undecided: &linearizability::Undecided) -> String {
    let line = history.events.line(undecided.reached);
    let bound = match undecided.limit {
        Limit::Configurations => "--max-configurations",
        Limit::Memory => "--max-memory-mib",
        Limit::Time => "--max-time-s",
        _ => return line.map_or(String::new(), |line| format!("; see line {line}")),
    };
    let reached = line.map_or(String::new(), |line| format!("; no violation before line {line}"));
    format!("{reached}; see {bound}")
}
