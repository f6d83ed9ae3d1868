//! Random histories of a correct store with watches are valid, and invalid after one damage.

use std::collections::BTreeSet;

use fastrand::Rng;
use quorate_consistency::linearizability::Verdict;
use quorate_consistency::objects::Weak;
use quorate_consistency::{Bounds, history};
use serde_json::{Value as Json, json};

use crate::random;

const CLIENTS: usize = 5;

/// A store with one range, and the events of its clients.
#[derive(Default)]
struct Store {
    names: BTreeSet<u64>,
    /// The events of each revision. Revisions of other ranges have none.
    log: Vec<Vec<Json>>,
    events: Vec<Json>,
    /// Indeterminate changes that may still take effect.
    delayed: Vec<Json>,
}

impl Store {
    fn record(&mut self, process: usize, kind: &str, f: &str, value: &Json) {
        self.events
            .push(json!({ "process": process, "type": kind, "f": f, "value": ["k", value] }));
    }

    fn change(&mut self, writes: &Json) -> Json {
        let (mut events, mut deleted) = (Vec::new(), Vec::new());
        for write in writes.as_array().expect("a list") {
            let name = write[0].as_u64().expect("a number");
            if !write[1].is_null() {
                self.names.insert(name);
            } else if self.names.remove(&name) {
                deleted.push(name);
            } else {
                continue;
            }
            events.push(json!([self.log.len() + 1, name, write[1]]));
        }
        self.log.extend((!events.is_empty()).then_some(events));
        json!([self.log.len(), deleted])
    }

    /// The messages of a node that lags by any amount.
    fn watch(&self, from: usize, random: &mut Rng) -> Json {
        let mut messages: Vec<Vec<Json>> = Vec::new();
        for revision in from..=random.usize(..=self.log.len()) {
            let events = self.log[revision - 1].iter().cloned();
            match messages.last_mut().filter(|last| last[0] == "events" && random.bool()) {
                Some(last) => last.extend(events),
                None if events.len() > 0 => {
                    messages.push([json!("events")].into_iter().chain(events).collect());
                }
                None => {}
            }
            messages
                .extend((random.u8(..4) == 0).then(|| vec![json!("progress"), json!(revision)]));
        }
        let compacted = vec![json!("compacted"), json!(self.log.len())];
        messages.extend((random.u8(..8) == 0).then_some(compacted));
        json!(messages)
    }
}

/// The state of a client: its function and argument, and its result once it has taken effect.
type Pending = Option<(&'static str, Json, Option<Json>)>;

/// Returns the events of concurrent clients. The last one has a watch of all revisions.
fn generate(random: &mut Rng) -> Vec<Json> {
    let mut store = Store::default();
    let mut clients: Vec<(usize, Pending)> = (0..CLIENTS).map(|process| (process, None)).collect();
    for step in 0..150 {
        store.log.extend((random.u8(..10) == 0).then(Vec::new));
        if let Some(writes) = store.delayed.pop_if(|_| random.u8(..10) == 0) {
            store.change(&writes);
        }
        let (process, pending) = &mut clients[random.usize(..CLIENTS)];
        match pending.take() {
            None => {
                let name = random.u64(..3);
                let (f, argument) = match random.u8(..5) {
                    0 => ("change", json!([[name, null]])),
                    1 => ("change", json!([[name, step]])),
                    2 => ("change", json!([[name, step], [(name + 1) % 3, null], [3, step]])),
                    _ => ("watch", json!(random.usize(1..store.log.len() + 3))),
                };
                store.record(*process, "invoke", f, &argument);
                *pending = Some((f, argument, None));
            }
            Some((f, argument, None)) if random.u8(..10) == 0 => {
                store.record(*process, "fail", f, &argument);
            }
            Some((f, argument, result)) if random.u8(..8) == 0 => {
                store.record(*process, "info", f, &argument);
                store.delayed.extend((f == "change" && result.is_none()).then_some(argument));
                *process += CLIENTS;
            }
            Some((f, argument, None)) => {
                let result = match argument.as_u64() {
                    Some(from) => store.watch(from as usize, random),
                    None => store.change(&argument),
                };
                *pending = Some((f, argument, Some(result)));
            }
            Some((f, _, Some(result))) => store.record(*process, "ok", f, &result),
        }
    }
    let writes = json!([[0, "last"], [3, "last"]]);
    store.record(1_000, "invoke", "change", &writes);
    let result = store.change(&writes);
    store.record(1_000, "ok", "change", &result);
    let revisions = store.log.iter().filter(|events| !events.is_empty());
    let messages = revisions.map(|events| json!([&[json!("events")], &events[..]].concat()));
    let all: Json = messages.chain([json!(["progress", store.log.len()])]).collect();
    // The first of the two watches shows the indeterminate changes, so each damage to the second counts.
    for process in [1_001, 1_002] {
        store.record(process, "invoke", "watch", &json!(1));
        store.record(process, "ok", "watch", &all);
    }
    store.events
}

/// Changes the messages of a watch that has one for each revision, and then progress.
fn damage(messages: &mut Vec<Json>, kind: usize, random: &mut Rng) {
    let last = messages.len() - 2;
    let at = random.usize(..=last);
    let revision = messages[at][1][0].clone();
    let mut pop_event = || messages[last].as_array_mut().and_then(Vec::pop).expect("it has two");
    match kind {
        0 => drop(pop_event()),
        1 => {
            let event = pop_event();
            messages.insert(last + 1, json!(["events", event]));
        }
        2 => drop(messages.remove(at)),
        3 => messages.insert(random.usize(at..=last), messages[at].clone()),
        4 => messages.swap(at, at + 1),
        5 => messages.insert(random.usize(..=at), json!(["progress", revision])),
        6 => messages[at][1][2] = json!("invented"),
        7 => messages[at][1][1] = json!(9),
        _ => messages[at][1][0] = json!(revision.as_u64().expect("a number") + 1),
    }
}

fn is_valid(events: &[Json]) -> bool {
    let text: String = events.iter().map(|event| format!("{event}\n")).collect();
    let history = history::read(text.as_bytes(), None, &Default::default()).expect(&text);
    let checked = Weak::Watch.check(
        &history.objects[0],
        &history.values,
        0,
        &Default::default(),
        &Bounds::default(),
    );
    let checked = checked.expect("all operations are well-formed");
    matches!(checked.verdict, Ok(Verdict::Valid { .. })) && !checked.is_vacuous
}

#[test]
#[ignore = "slow"]
fn generated_history_is_valid_until_a_stream_is_damaged() {
    let random = &mut Rng::with_seed(random::seed(7));
    for number in 0..random::count(180) as usize {
        let mut events = generate(random);
        assert!(is_valid(&events), "history {number}: {}", json!(events));
        let last = events.last_mut().expect("there are events");
        damage(last["value"][1].as_array_mut().expect("a list"), number % 9, random);
        assert!(!is_valid(&events), "history {number}: {}", json!(events));
    }
}
