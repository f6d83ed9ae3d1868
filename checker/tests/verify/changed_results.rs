//! Changes one result of a correct history, saves the history in each format, and compares the
//! verdict with brute force. A kind of result whose changes never show must be listed in [`FREE`].

use std::collections::BTreeMap;

use fastrand::Rng;
use serde_json::{Value as Json, json};

use self::formats::Format;
use self::reference::{Call, Workload};
use crate::shared::{self, Project, json_lines};

mod formats;
mod reference;

/// The changes that have no effect, each with the documented guarantee that leaves it free.
const FREE: [(&str, &str); 2] = [
    ("Ids generate: invented", "an id may be any value that no other call has got"),
    ("Lock acquire: refused", "an `acquire` may be refused although the lock is free"),
];

/// The result of `call` after each kind of change. `states`: those of the correct history.
fn changes(
    workload: Workload,
    call: &Call,
    is_released: bool,
    states: &[Json],
    random: &mut Rng,
) -> Vec<(&'static str, Json)> {
    let Some(result) = &call.result else { return Vec::new() };
    let mut changes = match result {
        // The release of a lock that was never acquired would show the change.
        Json::Bool(true) if call.f == "acquire" && is_released => return Vec::new(),
        Json::Null if !call.has_result() => return vec![("has a result", json!(7))],
        Json::Bool(true) => return vec![("refused", json!(false))],
        Json::Bool(false) => return vec![("granted", json!(true))],
        _ => vec![("invented", invented(result))],
    };
    if !workload.may_lag() {
        let mut state = random.choice(states).expect("there is a first state").clone();
        changes.push(("of another state", workload.perform(&mut state, call)));
    }
    if call.f != "txn" && !workload.may_lag() && workload != Workload::FencedLock {
        changes.push(("nil", Json::Null));
    }
    if workload != Workload::Ids {
        changes.push(("of another type", json!(1.5)));
    }
    changes.retain(|(_, changed)| changed != result);
    changes
}

/// Replaces the last value in `result` by one that no client wrote.
fn invented(result: &Json) -> Json {
    let mut changed = result.clone();
    match &mut changed {
        Json::Number(number) => return json!(number.as_i64().expect("it is whole") + 100),
        Json::Array(parts) if parts.first().is_some_and(|f| f == "w" || f == "append") => {}
        Json::Array(parts) if parts.first().is_some_and(|f| f == "r") && parts[2].is_null() => {
            parts[2] = json!(100);
        }
        Json::Array(parts) => match parts.last_mut() {
            Some(last) => *last = invented(last),
            None => parts.push(json!(100)),
        },
        Json::Object(fields) => {
            let last = fields.values_mut().next_back().expect("a map has a field");
            *last = invented(last);
        }
        // This word ends like the name of an error.
        _ => return json!("terror"),
    }
    changed
}

struct Case {
    /// The workload, the function and the kind of change. `None` for the correct history.
    kind: Option<String>,
    calls: Vec<Call>,
}

/// Correct histories, and each with one changed result.
fn cases(workload: Workload, count: usize, random: &mut Rng) -> Vec<Case> {
    let mut cases = Vec::new();
    for _ in 0..count {
        let (calls, states) = workload.history(random);
        for (index, call) in calls.iter().enumerate() {
            let is_released = calls[index..].iter().any(|later| later.f == "release");
            for (change, result) in changes(workload, call, is_released, &states, random) {
                let mut calls = calls.clone();
                calls[index].result = Some(result);
                let kind = Some(format!("{workload:?} {}: {change}", call.f));
                cases.push(Case { kind, calls });
            }
        }
        cases.push(Case { kind: None, calls });
    }
    cases
}

/// What the comparisons have found.
#[derive(Default)]
struct Findings {
    /// For each kind of change and each path, whether some change had an effect.
    has_effect: BTreeMap<(String, String), bool>,
    /// For each kind of change and each path, a history with another verdict than by brute force.
    wrong: BTreeMap<(String, String), String>,
}

impl Findings {
    /// Verifies `cases` in one command. `options`: those beside the ones that the workload needs.
    fn compare(&mut self, workload: Workload, format: Format, cases: &[Case], options: &str) {
        let project = Project::empty("changed");
        project.write("model.py", include_str!("changed_results/model.py"));
        let mut saved = Vec::new();
        for case in cases {
            if let Some(text) = format.save(workload, &case.calls) {
                project.write(saved.len().to_string(), &text);
                saved.push((case, text));
            }
        }
        if saved.is_empty() {
            return;
        }

        let command = format!("checker verify --json {options} {{0..{}}} || true", saved.len() - 1);
        let verdicts = json_lines(&project.shell(&command, 0, &[]).out);
        assert_eq!(verdicts.len(), saved.len());
        let path = format!("{format:?} {options}");
        for ((case, text), found) in saved.into_iter().zip(verdicts) {
            let is_legal = workload.is_legal(&case.calls, format != Format::Sessions);
            let passes = found["verdict"] == "valid";
            // A change may remove the only successful write, or the only value that was read.
            let is_accepted = passes || case.kind.is_some() && found["verdict"] == "vacuous";
            let kind = case.kind.clone().unwrap_or(format!("{workload:?}"));
            if is_legal && !is_accepted || !is_legal && passes {
                self.wrong.insert((kind.clone(), path.clone()), format!("{text}\n{found}"));
            }
            if case.kind.is_some() {
                *self.has_effect.entry((kind, path.clone())).or_default() |= !is_accepted;
            }
        }
    }

    #[track_caller]
    fn assert_right(self, free: &[(&str, &str)]) {
        let mut without_effect: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for ((kind, path), _) in self.has_effect.iter().filter(|(_, has_effect)| !**has_effect) {
            without_effect.entry(kind).or_default().push(path);
        }
        println!("changes without any effect: {without_effect:#?}");
        println!("other verdicts than by brute force: {:#?}", Vec::from_iter(self.wrong.keys()));
        if let Some((kind, history)) = self.wrong.first_key_value() {
            panic!("{kind:?}:\n{history}");
        }
        assert!(without_effect.keys().eq(free.iter().map(|(kind, _)| kind)));
    }
}

/// Keeps `count` cases of each kind, the illegal ones first, so that rare effects are among them.
fn sample(workload: Workload, mut cases: Vec<Case>, count: usize) -> Vec<Case> {
    cases.sort_by_cached_key(|case| {
        [false, true].map(|has_times| workload.is_legal(&case.calls, has_times))
    });
    let mut counts = BTreeMap::new();
    cases.retain(|case| {
        let is_legal = workload.is_legal(&case.calls, true);
        let taken = counts.entry((case.kind.clone(), is_legal)).or_insert(0);
        *taken += 1;
        *taken <= count
    });
    cases
}

#[test]
fn changed_result_gets_the_verdict_of_brute_force_in_each_format() {
    let mut random = shared::random();
    let mut findings = Findings::default();
    for workload in Workload::ALL {
        let cases = sample(workload, cases(workload, 40, &mut random), 8);
        for format in Format::ALL {
            findings.compare(workload, format, &cases, workload.options());
        }
    }
    findings.assert_right(&FREE);
}

#[test]
fn changed_result_gets_the_verdict_of_brute_force_with_an_own_model() {
    if Project::with_python(&[]).is_none() {
        return;
    }
    let mut random = shared::random();
    let mut findings = Findings::default();
    let cases = sample(Workload::Register, cases(Workload::Register, 40, &mut random), 2);
    for format in [Format::Edn, Format::Records, Format::Csv, Format::Porcupine, Format::Etcd] {
        findings.compare(Workload::Register, format, &cases, "--model 'python3 -S model.py'");
    }
    findings.assert_right(&[]);
}
