//! One random history gets the same verdict in every format and spelling.

use std::fs;
use std::process::Command;

use fastrand::Rng;
use serde_json::{Value as Json, json};

use crate::fixtures::verify;
use crate::shared::{json_lines, random};

/// An operation on a register. No two times of a history are equal.
#[derive(Clone)]
struct Operation {
    client: usize,
    function: &'static str,
    key: &'static str,
    /// The argument, or the result of a read.
    value: Json,
    outcome: &'static str,
    call: u64,
    end: u64,
}

/// An event: its time, its type and its operation.
type Event<'a> = (u64, &'static str, &'a Operation);

/// Runs clients against correct registers, and then perhaps changes the result of a read.
fn history(random: &mut Rng) -> Vec<Operation> {
    let (mut all, mut state) = (Vec::<Operation>::new(), [Json::Null, Json::Null]);
    let mut clients = [(0, None::<usize>), (1, None), (2, None)];
    let mut time = 0;
    while all.len() < 10 || clients.iter().any(|(_, open)| open.is_some()) {
        time += 1;
        let (client, open) = &mut clients[random.usize(..3)];
        if let Some(at) = open.take() {
            all[at].end = time;
            *client += if all[at].outcome == "info" { 3 } else { 0 };
        } else if all.len() < 10 {
            let (key, new) = (random.usize(..2), json!(all.len() + 1));
            let (function, value) = match if all.is_empty() { 0 } else { random.usize(..4) } {
                0 | 1 => ("read", state[key].clone()),
                2 => ("write", new.clone()),
                _ => ("cas", json!([state[key], new])),
            };
            let outcomes = ["ok", "ok", "ok", "info", "fail"];
            let outcome = if function == "read" { "ok" } else { outcomes[random.usize(..5)] };
            if function != "read" && (outcome == "ok" || outcome == "info" && random.bool()) {
                state[key] = new;
            }
            *open = Some(all.len());
            let (client, key) = (*client, ["a", "b"][key]);
            all.push(Operation { client, function, key, value, outcome, call: time, end: 0 });
        }
    }
    if random.bool() {
        let read = all.iter_mut().rfind(|one| one.function == "read").expect("the first is one");
        read.value = json!(random.usize(1..10));
    }
    all
}

fn events(all: &[Operation]) -> Vec<Event<'_>> {
    let pairs = all.iter().flat_map(|one| [(one.call, "invoke", one), (one.end, one.outcome, one)]);
    let mut events: Vec<Event<'_>> = pairs.collect();
    events.sort_by_key(|event| event.0);
    events
}

fn value_of((_, kind, one): &Event<'_>) -> Json {
    if *kind == "invoke" && one.function == "read" { Json::Null } else { one.value.clone() }
}

fn edn(json: &Json) -> String {
    let Json::Object(fields) = json else {
        return json.to_string().replace("null", "nil").replace(',', " ");
    };
    let fields = fields.iter().map(|(name, value)| format!(":{name} {}", edn(value)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
}

fn lines<T>(items: &[T], line: impl Fn(&T) -> String) -> String {
    items.iter().map(|item| line(item) + "\n").collect()
}

/// Writes `time` in one of five ways.
fn spelled(time: u64, way: usize) -> Json {
    match way {
        0 => json!(time),
        1 => json!(1_800_000_000_000_000_000 + time),
        2 => json!(1_800_000_000.0 + time as f64 / 8.0),
        3 => json!(format!("1800000000.{time:012}")),
        _ => {
            let (hour, offset) = [(10, "Z"), (12, "+02:00"), (7, "-03:00")][time as usize % 3];
            json!(format!("2030-01-31T{hour:02}:00:00.{time:09}{offset}"))
        }
    }
}

/// Writes maps as JSON lines, as an array, as EDN and as a table.
fn containers(maps: &[Json], random: &mut Rng) -> [String; 4] {
    let separator = [",", ";", "\t"][random.usize(..3)];
    let cell = |value: &Json| match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => format!("\"{}\"", other.to_string().replace('"', "\"\"")),
    };
    let fields = |map: &Json| map.as_object().expect("it is a map").clone();
    let header = fields(&maps[0]).keys().cloned().collect::<Vec<_>>().join(separator);
    let rows =
        lines(maps, |map| fields(map).values().map(cell).collect::<Vec<_>>().join(separator));
    let table = format!("\u{feff}{header}\n{rows}").replace('\n', "\r\n");
    [lines(maps, Json::to_string), format!("{:#}", json!(maps)), lines(maps, edn), table]
}

/// Returns `all` in every format, first in the plainest.
fn spellings(all: &[Operation], random: &mut Rng) -> Vec<String> {
    let mut events = events(all);
    let plain = |event: &Event<'_>| {
        let (one, value) = (event.2, json!([event.2.key, value_of(event)]));
        json!({"process": one.client, "type": event.1, "f": one.function, "value": value})
    };
    let mut texts = containers(&events.iter().map(plain).collect::<Vec<_>>(), random).to_vec();
    for prefix in
        ["", "INFO  jepsen.util - ", "2030-01-31 10:00:00,001{GMT}\tINFO\t[w] jepsen.print: "]
    {
        texts.push(lines(&events, |event| {
            let (one, value) = (event.2, edn(&plain(event)["value"]));
            format!("{prefix}{}\t:{}\t:{}\t{value}", one.client, event.1, one.function)
        }));
    }
    let mut pick = |names: &'static str| {
        random.choice(names.split(' ').collect::<Vec<_>>()).expect("there are names")
    };
    let (client, f) = (pick("process client client_id ClientId thread"), pick("f op Operation"));
    let (time, result) = (pick("time ts timestamp"), pick("result output ret"));
    let times = pick("call/return start/end invoked_at/completed_at BeginTime/FinishTime");
    let (call, end) = times.split_once('/').expect("it is a pair");
    let (way, has_names) = (random.usize(..5), random.bool());
    let name = |one: &Operation| match has_names {
        true => json!(format!("c{}", one.client)),
        false => json!(one.client),
    };
    // The logs of the clients, joined; then each invocation with its completion.
    for is_joined in [true, false] {
        events.sort_by_key(|(_, _, one)| if is_joined { one.client as u64 } else { one.end });
        let timed = events.iter().map(|event| {
            let (at, kind, one) = *event;
            let value = match value_of(event) {
                Json::Array(pair) => json!([one.key, pair[0], pair[1]]),
                value => json!([one.key, value]),
            };
            let at = spelled(at, way);
            json!({client: name(one), "type": kind, f: one.function, "value": value, time: at})
        });
        texts.extend(containers(&timed.collect::<Vec<_>>(), random));
    }
    let mut all = all.to_vec();
    random.shuffle(&mut all);
    let records = all.iter().map(|one| {
        let (mut input, mut output) = (one.value.clone(), Json::Null);
        if one.function == "read" {
            std::mem::swap(&mut input, &mut output);
        }
        let returned = (one.outcome != "info").then(|| spelled(one.end, way));
        let status = (one.outcome != "info").then_some(one.outcome);
        json!({client: name(one), f: one.function, "key": one.key, "input": input, result: output,
               "status": status, call: spelled(one.call, way), end: returned})
    });
    texts.extend(containers(&records.collect::<Vec<_>>(), random));
    texts.push(lines(&all, |one| {
        let is_read = one.function == "read";
        let input =
            json!({"Op": one.function, "Key": one.key, "Value": (!is_read).then_some(&one.value)});
        let output = json!({"Value": is_read.then_some(&one.value), "Status": one.outcome});
        json!({"Input": input, "Call": one.call, "Output": output, "Return": one.end}).to_string()
    }));
    texts
}

#[test]
#[ignore = "slow"]
fn verdict_does_not_depend_on_format_or_spelling() {
    let mut random = random();
    let dir = tempfile::tempdir().expect("a directory");
    let mut verdicts = Vec::new();
    for round in 0..60 {
        let texts = spellings(&history(&mut random), &mut random);
        let mut files: Vec<_> =
            (0..texts.len()).map(|at| dir.path().join(format!("{round}-{at}"))).collect();
        files.iter().zip(&texts).for_each(|(file, text)| fs::write(file, text).expect("room"));
        let packed = &mut files[random.usize(..texts.len())];
        assert!(Command::new("gzip").arg(&*packed).status().expect("gzip is installed").success());
        packed.set_extension("gz");
        let output = verify(files.iter().map(|file| file.as_os_str()).chain(["--json".as_ref()]));
        let found = json_lines(&output.out);
        assert_eq!(found.len(), texts.len(), "{}", output.err);
        for (one, text) in found.iter().zip(&texts) {
            for field in ["verdict", "operations", "keys", "indeterminate", "failed"] {
                assert_eq!(one[field], found[0][field], "{one}\n{text}\n{}", texts[0]);
            }
        }
        verdicts.push(found[0]["verdict"].clone());
    }
    assert!(verdicts.contains(&json!("valid")) && verdicts.contains(&json!("invalid")));
}

/// Coarse clocks and clocks that differ hide orders, but must not invent any.
#[test]
#[ignore = "slow"]
fn correct_history_stays_valid_with_coarse_or_skewed_clocks() {
    let mut random = Rng::with_seed(1);
    let dir = tempfile::tempdir().expect("a directory");
    let mut files = [Vec::new(), Vec::new(), Vec::new()];
    for round in 0..100 {
        let all = history(&mut random);
        let offsets = [0; 40].map(|_| random.u64(..=6));
        for (way, files) in files.iter_mut().enumerate() {
            let text = lines(&all, |one| {
                let [call, end] =
                    [one.call, one.end].map(|at| [at, at / 4, at + offsets[one.client]][way]);
                json!({"client": one.client, "f": one.function, "key": one.key, "value": one.value,
                       "status": one.outcome, "call": call, "return": end})
                .to_string()
            });
            let file = dir.path().join(format!("{round}-{way}"));
            fs::write(&file, text).expect("room");
            files.push(file.to_string_lossy().into_owned());
        }
    }
    files[2].push(String::from("--clock-skew=6"));
    let [exact, coarse, skewed] = files.map(|mut arguments| {
        arguments.push(String::from("--json"));
        Vec::from_iter(json_lines(&verify(arguments).out).iter().map(|one| one["verdict"].clone()))
    });
    for weaker in [coarse, skewed] {
        assert_eq!(weaker.len(), exact.len());
        assert!(weaker.contains(&json!("invalid")));
        for (round, (exact, weaker)) in exact.iter().zip(weaker).enumerate() {
            assert!(weaker == *exact || weaker == "valid", "round {round}: {exact}, {weaker}");
        }
    }
}
