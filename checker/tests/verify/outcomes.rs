//! The spellings of outcomes, for built-in models and for those of users, and the layouts of files.

use serde_json::{Value as Json, json};

use crate::fixtures::{check, edn};
use crate::shared::{Project, Text};

/// Records that follow each other. `fields`: those of each, beside its times.
fn records(fields: &[&str]) -> String {
    let record =
        |(at, fields)| format!("{{{fields},\"start\":{},\"end\":{}}}\n", 2 * at, 2 * at + 1);
    fields.iter().enumerate().map(record).collect()
}

const PUT: &str = r#""op":"put","value":1"#;
const GET: &str = r#""op":"get","value":1"#;

fn done(f: &str, value: &str, kind: &str, result: &str) -> String {
    edn(0, "invoke", f, value) + &edn(0, kind, f, result)
}

#[test]
fn explicit_mismatch_is_checked_and_any_other_failure_is_dropped() {
    let history = |old: u8, outcome: &str| {
        records(&[PUT, &format!(r#""op":"cas","old":{old},"new":2,{outcome}"#), GET])
    };
    for mismatch in [
        r#""output":false"#,
        r#""output":0"#,
        r#""output":"mismatch""#,
        r#""output":{"Ok":false,"Value":0}"#,
        r#""swapped":false,"status":"ok""#,
        r#""swapped":"false","status":"fail""#,
        r#""ok":false"#,
        r#""swapped":0.0"#,
        r#""status":"mismatch""#,
        r#""error":"the key has another value""#,
        r#""status":"fail","error":["mismatch",1]"#,
    ] {
        check("", &history(5, mismatch), 0, &[]);
        check("", &history(1, mismatch), 1, &[]);
    }
    for other in [
        r#""status":"fail""#,
        r#""status":"fail","swapped":false,"error":"conflict""#,
        r#""swapped":false,"error":"timeout""#,
        r#""swapped":false,"ok":false"#,
        r#""swapped":false,"status":"aborted""#,
        r#""ok":0,"timeout":1"#,
        r#""output":{"Ok":false,"Unknown":true}"#,
    ] {
        check("", &history(1, other), 0, &[]);
    }
    check("", &history(1, r#""status":"not_found""#), 1, &[]);
    check("", &history(5, r#""status":"mismatch","error":["mismatch",7]"#), 1, &[]);
    check("", &records(&[PUT, r#""op":"delete","status":"not_found""#]), 1, &[]);
    check("", &history(1, r#""output":{"Ok":true,"Value":0}"#), 1, &["stale read"]);
}

#[test]
fn errors_of_jepsen_and_maelstrom_are_results_but_a_stored_failure_is_not() {
    let start = done("write", "1", "ok", "1") + &done("read", "nil", "ok", "1");
    for (f, value, error, code) in [
        ("cas", "[1 2]", r#"[:precondition-failed "expected 1"]"#, 1),
        ("cas", "[5 2]", r#"[:precondition-failed "expected 5"]"#, 0),
        ("cas", "[5 2]", ":not-found", 1),
        ("read", "nil", r#"[:key-does-not-exist "no key"]"#, 1),
        ("read", "nil", ":timeout", 0),
        ("read", "nil", "[:missing :quorum]", 0),
        ("delete", "nil", ":not-found", 1),
        ("cas", "[1 2]", r#"["not-executed" "the key has another value"]"#, 0),
    ] {
        let failed = done(f, value, "fail", &format!("{value} :error {error}"));
        check("", &(start.clone() + &failed), code, &[]);
    }
    check("", &(start.clone() + &done("cas", "[1 2]", "ok", "[1 2] :error :mismatch")), 1, &[]);
    let set = done("add", "1", "ok", "1") + &done("read", "nil", "ok", "#{1}");
    check("", &(set + &done("read", "nil", "fail", "nil :error :not-found")), 1, &[]);
    // This store cannot compare with a missing key.
    check("", &(done("cas", "[nil 2]", "fail", "[nil 2] :error :not-found") + &start), 0, &[]);
}

#[test]
fn result_of_an_unexpected_type_is_refused_with_its_line_and_field() {
    for (fields, words) in [
        (r#""op":"cas","old":1,"new":2,"result":7"#, "result of cas is 7; record true or false"),
        (
            r#""op":"cas","old":1,"new":2,"cas_ok":"maybe""#,
            "cas_ok is \"maybe\"; expected true or false",
        ),
        (r#""op":"get","value":1,"exists":"no""#, "exists is \"no\"; expected true or false"),
        (r#""op":"get","value":1,"success":[]"#, "success is []; expected true or false"),
    ] {
        check("", &records(&[PUT, fields, GET]), 254, &["-:2:", words]);
    }
    let set = records(&[r#""op":"add","input":1"#, r#""op":"read","output":7"#]);
    check("--model set", &set, 254, &["-:2:", "the value of read is a single value; record"]);
    let poll = done("poll", "nil", "ok", "[[:poll {0 [[0 7]]}] [:poll {0 [[1 8]]}]]");
    check("", &poll, 254, &["as the value of poll"]);
    check("", &done("poll", "nil", "ok", "\"junk\""), 254, &["as the value of poll"]);
}

#[test]
fn word_of_an_outcome_is_a_value_if_it_is_initial_or_enqueued() {
    let stale = records(&[r#""op":"put","value":"done""#, r#""op":"get","output":"pending""#]);
    check("--initial pending", &stale, 1, &["stale read"]);
    let queue = |element: &str| {
        let enqueue = format!(r#""op":"enqueue","input":"{element}""#);
        let dequeue = format!(r#""op":"dequeue","output":"{element}""#);
        records(&[&enqueue, &dequeue, r#""op":"dequeue","output":"timeout""#])
    };
    check("", &queue("a"), 0, &["1 indeterminate"]);
    check("", &queue("timeout"), 1, &[]);
    check("", &queue("a").replace("timeout", "pending"), 1, &[]);
    check("", &queue("a").replace("timeout", "empty"), 0, &["3 ops · 1 key · "]).lacks(&["indet"]);
    check("", &records(&[r#""op":"generate","output":"err-1""#; 2]), 1, &["duplicate id"]);
    check(
        "",
        &records(&[r#""op":"enqueue","input":1"#, r#""op":"dequeue","error":"empty""#]),
        1,
        &[],
    );
}

#[test]
fn history_without_a_successful_write_is_vacuous_unless_it_tried_none() {
    for (f, value, read, argument, nothing, something) in [
        ("write", "1", "read", "nil", "nil", "1"),
        ("add", "1", "read", "nil", "#{}", "#{1}"),
        ("add", "1", "read", "nil", "0", "1"),
        ("enqueue", "1", "dequeue", "nil", "nil", "1"),
        ("txn", "[[:w 0 1]]", "txn", "[[:r 0 nil]]", "[[:r 0 nil]]", "[[:r 0 1]]"),
    ] {
        let history = |kind: &str, result: &str| {
            edn(1, "invoke", f, value)
                + &edn(1, kind, f, value)
                + &done(read, argument, "ok", result)
        };
        check("", &history("fail", nothing), 3, &[]);
        check("", &history("info", nothing), 3, &[]);
        check("", &history("info", something), 0, &[]);
    }
    let read = done("read", "nil", "ok", "nil");
    check("", &read, 0, &[]);
    let mismatch = done("cas", "[1 2]", "fail", "[1 2] :error [:mismatch nil]");
    check("", &(read + &mismatch), 3, &["no write has succeeded"]);
}

#[test]
fn zero_values_of_go_are_neither_tokens_nor_elements() {
    let call = |op: &str, input: u8, output: u8| {
        format!(
            r#""Input":{{"Op":"{op}","Key":"k","Value":{input}}},"Output":{{"Value":{output}}}"#
        )
    };
    check("", &records(&[&call("enqueue", 1, 0), &call("dequeue", 0, 1)]), 0, &[]);
    check("", &records(&[&call("add", 1, 0), &call("read", 0, 1)]), 0, &[]);
    let [acquire, release] = ["acquire", "release"]
        .map(|op| format!(r#""Input":{{"Op":"{op}","Key":"k"}},"Output":{{"Value":0}}"#));
    check("", &records(&[&acquire, &release, &acquire]), 0, &[]);
}

#[test]
fn any_sequence_of_json_values_is_read() {
    let record = |at: u64, op: &str, value: u64| json!({ "op": op, "value": value, "call": 2 * at, "return": 2 * at + 1, "metadata": [{}, {}] });
    // Enough for several blocks. The last read is stale.
    let mut all = Vec::from_iter((0..2_500).map(|at| record(at, "put", at)));
    all.push(record(2_500, "get", 0));
    let indented = Vec::from_iter(all.iter().map(|record| format!("{record:#}")));
    let arrays = all.chunks(1_000).map(|chunk| format!("{:#}\r\n", Json::from(chunk)));
    for text in [
        indented.join("\n"),
        indented.join("\n").replace("  ", "").replace(",\n", "\n,\n"),
        all.iter().map(Json::to_string).collect(),
        arrays.clone().collect(),
        indented[0].clone() + &Json::from(&all[1..]).to_string(),
    ] {
        check("", &text, 1, &["2501 ops", "stale read"]);
    }
    let cut = indented[..3].join("\n");
    check("", &cut[..cut.len() - 1], 254, &["-:21:", "has no end"]);
    check("", &cut.replacen("\"put\",", "\"put\"", 1), 254, &["-:1:", "in line 8"]);
}

#[test]
fn rows_above_the_header_are_skipped_unless_they_are_operations() {
    let header = "client;op;value;start;end\r\n";
    let rows = "0;put;1;1;2\r\n0;put;2;3;4\r\n1;get;1;5;6\r\n";
    for title in [
        "Run of Tuesday, 14:00, second try\r\n\r\n",
        "\u{feff}sep=;\r\nRun;;;;\r\n;;;;\r\n",
        "Client;ann;Date;Tuesday\r\nseed=7\r\n",
        "Seed;42;Nodes;3;many\r\n",
        "(draft) \"Run\r\n",
    ] {
        let line = format!(r#""line":{}"#, title.lines().count() + 4);
        check("--json", &format!("{title}{header}{rows}"), 1, &["stale read", &line]);
    }
    check("--format csv", &format!("Run\n{header}{rows}{header}"), 1, &["3 ops"]);
    check("", &format!("{rows}{header}{rows}"), 254, &["-:1:", "above the header"]);
    check("", &format!("1;get;1;5\r\n{header}{rows}"), 254, &["-:1:", "above the header"]);
    check("", "Run\nop,value,start\n", 254, &["-:2:", "no column `return`"]);
}

/// `set` stores its input or its status, and `get` returns that. It classifies outputs that start with `?`.
const STATUS: &str = r#"
import json, sys
for line in sys.stdin:
    request, answer = json.loads(line), None
    call, output = request.get("call"), request.get("output")
    if request["type"] == "step" and call["op"] == "get":
        answer = [{"output": request["state"]}]
    elif request["type"] == "step":
        answer = [{"state": call.get("input", call.get("status"))}]
    elif str(output).startswith("?"):
        answer = {"key": None, "outcome": output[1:]}
    print(json.dumps(answer), flush=True)
"#;

#[test]
fn model_gets_every_result_and_may_classify_calls() {
    let Some(project) = Project::with_python(&[]) else { return };
    project.write("model.py", STATUS);
    project.write_script("model", "exec python3 -S model.py");
    let verify = |calls: &[&str], options: &str, code: i32, parts: &[&str]| {
        project.write("history", records(calls));
        project.expect(&format!("verify --model model history {options}"), code, parts);
    };
    let set_done = r#""op":"set","input":"done""#;
    let get_done = r#""op":"get","output":"done""#;
    let get_new = r#""op":"get","output":"new""#;

    for word in ["pending", "refused", "error", "unknown", "unavailable", "terror"] {
        verify(&[set_done, &format!(r#""op":"get","output":"{word}""#)], "", 1, &[word]);
    }
    let get_timeout = r#""op":"get","output":"timeout""#;
    verify(&[set_done, get_timeout], "", 0, &["1 indeterminate"]);
    verify(&[r#""op":"set","input":"timeout""#, set_done, get_timeout], "", 1, &[]);

    // The second call takes effect after the third.
    for (output, code) in [
        (r#"{"Error":"context deadline exceeded"}"#, 0),
        (r#"{"err":"connection reset by peer"}"#, 0),
        (r#"{"Unknown":true}"#, 0),
        (r#""?info""#, 0),
        (r#""?fail""#, 1),
        (r#"{"Err":"ErrVersion"}"#, 1),
        (r#"{"Err":"ErrLeaderExists"}"#, 1),
        (r#"{"Err":"ErrWrongLeader"}"#, 0),
        (r#""?perhaps""#, 254),
    ] {
        let late = format!(r#""op":"set","input":"new","output":{output}"#);
        verify(&[set_done, &late, get_done, get_new], "", code, &[]);
    }

    let set_failed = r#""op":"set","status":"failed""#;
    verify(&[r#""op":"set","status":"done""#, set_failed, get_done], "", 1, &[]);
    verify(&[set_done, set_failed, get_done], "", 254, &["history:2:", "status \"failed\""]);
    verify(
        &[set_done, &format!(r#"{set_failed},"output":"?fail""#), get_done],
        "",
        0,
        &["1 failed"],
    );

    let mismatch = [set_done, r#""op":"cas","input":"new","status":"mismatch""#, get_done];
    verify(&mismatch, "", 2, &["field status, first in line 2", "\"outcome\""]);
    verify(&mismatch, "--ignore-field status", 0, &["1 failed"]);
    let unswapped = r#""op":"cas","input":"new","status":"fail","swapped":false"#;
    verify(&[set_done, unswapped, get_done], "", 2, &["field swapped"]);

    let events = r#"{"process":0,"type":"invoke","op":"cas","input":"new"}
                    {"process":0,"type":"fail","op":"cas","swapped":false}"#;
    project.write("history", events);
    project.expect("verify --model model history", 2, &["field swapped"]);

    let get_nil = r#""op":"get","output":null"#;
    verify(
        &[&format!(r#"{set_done},"status":"fail""#), get_nil],
        "",
        3,
        &["no write has succeeded"],
    );
    verify(&[r#""op":"get","status":"fail""#, get_nil], "", 0, &[]);
    verify(&[&format!(r#"{set_done},"status":"timeout""#), get_done], "", 0, &[]);
}
