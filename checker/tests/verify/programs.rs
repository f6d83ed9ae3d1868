//! Tests `--model PROGRAM`.

use std::collections::{BTreeSet, VecDeque};
use std::process::Stdio;

use serde_json::{Value as Json, json};

use crate::shared::{self, Project, eventually};

const VERSIONED: &str = include_str!("../../examples/models/versioned.py");

/// Two puts that both expect version 0.
const PUTS: &str = r#"[
{"ClientId":0,"Input":{"Op":"put","Key":"k","Value":"<b>a","Version":0},"Call":1,"Output":{"Err":"OK"},"Return":2},
{"ClientId":1,"Input":{"Op":"put","Key":"k","Value":"b","Version":0},"Call":3,"Output":{"Err":"OK"},"Return":4}]"#;

/// Writes a model whose answer to a step is the value of the expression `step`.
fn write_model(project: &Project, step: &str) {
    let program = format!(
        r#"import itertools, json, os, sys, time
count = itertools.count()
for line in sys.stdin:
    request = json.loads(line)
    state, call = request.get("state"), request.get("call")
    answer = {{"key": lambda: call.get("key"), "init": lambda: 0, "step": lambda: {step}}}
    print(json.dumps(answer[request["type"]]()), flush=True)
"#
    );
    project.write("model.py", program);
    project.write_script("model", "exec python3 model.py");
}

#[test]
fn example_finds_a_lost_update_and_its_text_stays_text() {
    let Some(project) = Project::with_python(&[]) else { return };
    project.write_program("versioned.py", VERSIONED);
    project.write("puts.json", PUTS);
    let parts = [
        r#"key k: no order: process 1's `put Key="k" Value="b" Version=0` returned {"Err":"OK"}"#,
        r#"ends in the state {"Value":"<b>a","Version":1}"#,
        r#"could have returned {"Err":"ErrVersion"}; process 0's"#,
    ];
    project.expect("verify --model versioned.py puts.json --report page.html", 1, &parts);
    let page = project.read("page.html");
    assert!(
        page.contains("The longest legal order, with its states") && page.contains("&lt;b&gt;a")
    );
    assert!(!page.contains("<b>a"));

    project.write("puts.json", PUTS.replace(r#""OK"},"Return":4"#, r#""ErrVersion"},"Return":4"#));
    project.expect("verify --model versioned.py puts.json", 0, &["valid · 2 ops · 1 key"]);
    assert_eq!(project.processes(), [""; 0]);
}

/// For each state and operation, the possible results, each with the next state.
type Table = Vec<Vec<Vec<(usize, usize)>>>;

/// An operation, its invocation, and its completion with the result.
type Call = (usize, u64, Option<(u64, usize)>);

fn has_order(table: &Table, state: usize, calls: &[Call]) -> bool {
    let Some(first_end) = calls.iter().filter_map(|call| Some(call.2?.0)).min() else {
        return true;
    };
    calls.iter().enumerate().any(|(index, &(op, invoked, completed))| {
        let rest = [&calls[..index], &calls[index + 1..]].concat();
        invoked <= first_end
            && table[state][op].iter().any(|&(output, next)| {
                completed.is_none_or(|(_, recorded)| recorded == output)
                    && has_order(table, next, &rest)
            })
    })
}

#[test]
fn random_tables_get_the_verdicts_of_brute_force() {
    let Some(project) = Project::with_python(&[]) else { return };
    let mut random = shared::random();
    let mut tables = Vec::new();
    let mut history = String::new();
    let mut invalid = BTreeSet::new();
    for key in 0..300 {
        let mut row =
            || Vec::from_iter((0..random.u8(1..3)).map(|_| (random.usize(..2), random.usize(..4))));
        let table: Table = (0..4).map(|_| (0..3).map(|_| row()).collect()).collect();
        let calls = (0..random.u8(1..8)).map(|_| {
            let invoked = random.u64(..30);
            let completed = (invoked + random.u64(..15), random.usize(..2));
            (random.usize(..3), invoked, (random.u8(..5) > 0).then_some(completed))
        });
        let calls: Vec<Call> = calls.collect();
        for &(op, start, completed) in &calls {
            let (end, output) = completed.unzip();
            history += &format!(
                "{}\n",
                json!({ "key": key, "op": op, "start": start, "end": end, "output": output })
            );
        }
        if !has_order(&table, 0, &calls) {
            invalid.insert(key.to_string());
        }
        tables.push(table);
    }
    project.write("history.jsonl", history);
    let row = format!(r#"{}[call["key"]][state][call["op"]]"#, json!(tables));
    write_model(
        &project,
        &format!(r#"[{{"output": output, "state": after}} for output, after in {row}]"#),
    );

    let verdict = project.expect("verify --json --model model history.jsonl", 1, &[]).json();
    let found = verdict["not_valid"].as_array().expect("a list").iter().map(|key| {
        assert_eq!(key["verdict"], "invalid");
        key["key"].as_str().expect("a name").to_string()
    });
    assert_eq!(BTreeSet::from_iter(found), invalid);
    assert!((50..250).contains(&invalid.len()), "{}", invalid.len());
}

#[test]
fn model_is_asked_once_for_each_step_and_a_few_times_to_confirm() {
    let Some(project) = Project::with_python(&[]) else { return };
    let step =
        r#"[{"output": state, "state": call["input"]}] if open("steps", "a").write(line) else []"#;
    write_model(&project, step);
    let mut random = shared::random();
    let mut flags = [0; 20];
    let swap = |at: usize| {
        let (key, new) = (at % flags.len(), random.u8(..2));
        let old = std::mem::replace(&mut flags[key], new);
        let call = json!({ "key": key, "op": "swap", "input": new, "output": old, "start": at, "end": at });
        format!("{call}\n")
    };
    project.write("history.jsonl", String::from_iter((0..2_000).map(swap)));

    project.expect("verify --model model history.jsonl", 0, &["20 keys"]);
    let steps = project.read("steps");
    let distinct = BTreeSet::from_iter(steps.lines()).len();
    assert_eq!((distinct, steps.lines().count()), (4 * 20, distinct + 32));
}

#[test]
fn long_queue_of_five_clients_is_decided_in_few_configurations() {
    let Some(project) = Project::with_python(&[]) else { return };
    let enqueue = r#"[{"state": (state or []) + [call["input"]]}]"#;
    let dequeue =
        r#"[{"output": state[0], "state": state[1:] or 0} if state else {"output": None}]"#;
    write_model(&project, &format!(r#"{enqueue} if call["op"] == "enqueue" else {dequeue}"#));
    let mut random = shared::random();
    let mut queue = VecDeque::new();
    let mut history = String::new();
    for at in 5..405_u64 {
        let mut call = if random.u64(..405) > at {
            queue.push_back(at);
            json!({ "op": "enqueue", "input": at })
        } else {
            json!({ "op": "dequeue", "output": queue.pop_front() })
        };
        call["start"] = json!(10 * at - random.u64(..25));
        call["end"] = json!(10 * at + random.u64(..25));
        history += &format!("{call}\n");
    }
    project.write("history.jsonl", history);
    project.expect("verify --model model history.jsonl --max-configurations 10000", 0, &["valid"]);
}

#[test]
fn model_gets_the_recorded_fields_of_every_format() {
    let Some(project) = Project::with_python(&[]) else { return };
    write_model(&project, r#"[{"state": 1}] if open("steps", "a").write(line) else []"#);
    let add = json!({ "call": { "f": "add", "value": [1, "a"] }, "output": 7 });
    for (history, expected) in [
        ("0 :invoke :add [1 :a]\n0 :ok :add 7\n1 :invoke :add 2\n1 :fail :add 2\n", add.clone()),
        (
            "{:process 0 :type :invoke :f :add :value [1 :a] :time 1}\n{:process :nemesis :type :info :f :kill}\n\
             {:process 0 :type :ok :f :add :value 7 :time 2}",
            add,
        ),
        (
            "\u{feff}{\"client\":\"ann\",\"type\":\"call\",\"op\":3,\"version\":1}\r\n\r\n\
             {\"client\":\"ann\",\"type\":\"return\",\"op\":3,\"version\":2,\"result\":{\"b\":1,\"a\":2}}\r\n",
            json!({ "call": { "op": 3, "version": 1 }, "output": { "a": 2, "b": 1 }, "completion": { "version": 2 } }),
        ),
        (
            "client,op,amount,status,start,end\nann,take,5,ErrEmpty,1,2\n",
            json!({ "call": { "op": "take", "amount": 5, "status": "ErrEmpty" }, "output": null }),
        ),
        (
            r#"{"op":"get","index":4,"time":9,"value":7,"start":1,"end":2}"#,
            json!({ "call": { "op": "get", "index": 4, "time": 9 }, "output": 7 }),
        ),
    ] {
        project.write("history", history);
        project.write("steps", "");
        project.expect("verify --model model history", 0, &[]);
        let mut expected = expected;
        expected["type"] = json!("step");
        expected["state"] = json!(0);
        let steps = shared::json_lines(&project.read("steps"));
        assert_eq!(
            BTreeSet::from_iter(steps.iter().map(Json::to_string)),
            [expected.to_string()].into()
        );
    }
}

#[test]
fn faulty_model_gets_one_line_with_the_step_and_no_verdict() {
    let Some(project) = Project::with_python(&[]) else { return };
    project.write("puts.json", PUTS);
    for (step, words) in [
        ("1 / 0", "ZeroDivisionError"),
        ("os.kill(os.getpid(), 9)", "was ended by signal 9"),
        (r#"os.system("sleep 600 &") or sys.exit(3)"#, "exited with code 3"),
        ("None", "with null: that is not a list"),
        (r#"os.write(1, b'[{"state": "\xff"}]\n') and time.sleep(600)"#, "not UTF-8"),
        (r#"print("\x1b[2Jdebug") or [{}]"#, r"with \u001b[2Jdebug"),
        (r#"print("[]") or [{}]"#, "the model model "),
        (r#"{"output": 1}"#, "print a list"),
        (r#"[{"State": 1}]"#, "only the fields output and state"),
        ("[[1, 2]]", "an outcome is not an object"),
        (r#"[{"state": next(count)}]"#, "in two ways"),
        (r#"[] if next(count) == 0 else [{}]"#, "in two ways"),
        (r#"[sys.stdout.write("x" * 9999) for _ in count]"#, "printed more than 1024 KiB"),
    ] {
        write_model(&project, step);
        let line = "verify --model model puts.json --max-memory-mib 16";
        let output = project.expect(line, 254, &[words, "checker: puts.json:"]);
        assert_eq!((&*output.out, output.err.lines().count()), ("", 1), "{output}");
        eventually("the end of the model", || project.processes().is_empty());
    }
}

#[test]
fn timeouts_are_indeterminate_and_their_clients_may_continue() {
    let Some(project) = Project::with_python(&[]) else { return };
    write_model(&project, r#"[{"output": state + 1, "state": state + 1}]"#);
    for history in [
        "0 :invoke :add 1\n0 :info :add 1\n0 :invoke :add 1\n0 :ok :add 2\n",
        "op,output,start,end\nadd,timeout,1,2\nadd,2,3,4\n",
    ] {
        project.write("history", history);
        project.expect("verify --model model history", 0, &["1 indeterminate"]);
    }
}

#[test]
fn model_that_accepts_all_proves_nothing() {
    let Some(project) = Project::with_python(&[]) else { return };
    project.write("puts.json", PUTS);
    write_model(&project, "[{}]");
    project.expect("verify --model model puts.json", 3, &["answered every step with [{}]"]);
}

#[test]
#[ignore = "slow"]
fn model_that_hangs_is_named_with_its_request() {
    let project = Project::empty("model");
    project.write("puts.json", PUTS);
    project.write_script("model", "read call; echo 1; sleep 600");
    let request = r#"{"type":"key","call":{"Input":{"Key":"k","Op":"put","Value":"b""#;
    project.expect("verify --model model puts.json", 254, &[request, "within 10 s"]);
    project.expect("verify --model model puts.json --max-time-s 5", 2, &["when the time expired"]);
    eventually("the end of the model", || project.processes().is_empty());
}

#[test]
fn model_ends_when_the_checker_is_killed() {
    let project = Project::empty("model");
    project.write("puts.json", PUTS);
    project.write_script("model", "sleep 600 & echo > started; wait");
    let mut checker = project.checker("verify --model model puts.json");
    let mut checker = checker.stdout(Stdio::null()).spawn().expect("it is built");
    eventually("the start of the model", || project.exists("started"));
    checker.kill().and_then(|()| checker.wait()).expect("it is running");
    eventually("the end of the model", || project.processes().is_empty());
}

#[test]
fn wrong_use_of_a_model_is_refused_with_the_remedy() {
    let project = Project::empty("model");
    project.write("puts.json", PUTS);
    project.write("plain.py", "");
    project
        .write_script("model", r#"read call; echo null; read call; echo '"k"'; cat > /dev/null"#);
    for (options, words) in [
        ("--model regster", "its whole command in quotes"),
        ("--model missing.py", "there is no such file"),
        ("--model plain.py", "make it executable"),
        ("--model model --initial 0", "omit --initial"),
        ("--model model", "answer null for all calls"),
    ] {
        project.expect(&format!("verify puts.json {options}"), 254, &[words]);
    }
}
