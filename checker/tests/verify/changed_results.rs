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
    is_legal: bool,
}

/// A case in one format, which may lack its times.
struct Saved<'a> {
    case: &'a Case,
    is_legal: bool,
    text: String,
}

/// Correct histories, and each with one changed result.
fn cases(workload: Workload, random: &mut Rng) -> Vec<Case> {
    let mut drawn = std::iter::repeat_with(|| workload.history(random));
    let mut histories = Vec::from_iter(drawn.by_ref().take(60));
    if workload == Workload::Register {
        // Few histories with a `cas` fit etcd's format.
        for result in [json!(true), json!(false)] {
            let fitting = drawn.by_ref().filter(|(calls, _)| {
                calls.iter().any(|call| call.result.as_ref() == Some(&result))
                    && Format::Etcd.save(workload, calls).is_some()
            });
            histories.extend(fitting.take(30));
        }
    }

    let mut cases = Vec::new();
    for (calls, states) in histories {
        for (index, call) in calls.iter().enumerate() {
            let is_released = calls[index..].iter().any(|later| later.f == "release");
            for (change, result) in changes(workload, call, is_released, &states, random) {
                let mut calls = calls.clone();
                calls[index].result = Some(result);
                let kind = Some(format!("{workload:?} {}: {change}", call.f));
                cases.push(Case { kind, is_legal: workload.is_legal(&calls, true), calls });
            }
        }
        cases.push(Case { kind: None, is_legal: true, calls });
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
    /// Verifies all files in one command.
    fn compare(&mut self, workload: Workload, format: Format, saved: &[Saved<'_>], options: &str) {
        if saved.is_empty() {
            return;
        }
        let project = Project::empty("changed");
        project.write("model.py", include_str!("changed_results/model.py"));
        for (number, file) in saved.iter().enumerate() {
            project.write(number.to_string(), &file.text);
        }

        let command = format!("checker verify --json {options} {{0..{}}} || true", saved.len() - 1);
        let verdicts = json_lines(&project.shell(&command, 0, &[]).out);
        assert_eq!(verdicts.len(), saved.len());
        let path = format!("{format:?} {options}");
        for (&Saved { case, is_legal, ref text }, found) in saved.iter().zip(verdicts) {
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

/// Saves `count` legal and `count` illegal cases of each kind, so that rare effects are among them.
fn sample(workload: Workload, format: Format, cases: &[Case], count: usize) -> Vec<Saved<'_>> {
    let mut counts = BTreeMap::new();
    let mut sample = Vec::new();
    for case in cases {
        let taken = counts.entry(&case.kind).or_insert([0; 2]);
        if *taken == [count; 2] {
            continue;
        }
        let has_times = format != Format::Sessions;
        let is_legal =
            if has_times { case.is_legal } else { workload.is_legal(&case.calls, false) };
        let taken = &mut taken[usize::from(is_legal)];
        if *taken < count
            && let Some(text) = format.save(workload, &case.calls)
        {
            *taken += 1;
            sample.push(Saved { case, is_legal, text });
        }
    }
    sample
}

#[test]
fn changed_result_gets_the_verdict_of_brute_force_in_each_format() {
    let mut random = shared::random();
    let mut findings = Findings::default();
    for workload in Workload::ALL {
        let cases = cases(workload, &mut random);
        for format in Format::ALL {
            let saved = sample(workload, format, &cases, 2);
            findings.compare(workload, format, &saved, workload.options());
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
    let cases = cases(Workload::Register, &mut random);
    for format in [Format::Edn, Format::Records, Format::Csv, Format::Porcupine, Format::Etcd] {
        let saved = sample(Workload::Register, format, &cases, 1);
        findings.compare(Workload::Register, format, &saved, "--model 'python3 -S model.py'");
    }
    findings.assert_right(&[]);
}
