//! Times, records of whole operations, tables, names of clients and fields, and reports of etcd.

use serde_json::{Value as Json, json};

use crate::fixtures::{check, verify, verify_input};
use crate::shared::{Project, Run, Text};

/// Events in JSON, from rows of process, type, f, value and time.
fn events(rows: &str) -> String {
    let line = |row: &str| {
        let [process, kind, f, value, time] = row.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{row} has not five parts");
        };
        format!(
            r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value},"time":{time}}}"#
        )
    };
    rows.split(';').map(|row| line(row) + "\n").collect()
}

const JOINED: &str = "1 invoke read null 900000; 1 ok read null 950000; \
                      2 invoke write 5 100000; 2 ok write 5 200000";

#[test]
fn times_order_joined_logs() {
    check("", &events(JOINED), 1, &["ordered by time", "stale read", "0.000900"]);
    let pairs = "0 invoke read null 20; 0 ok read 5 30; 1 invoke write 5 10; 1 ok write 5 45";
    check("", &events(pairs), 0, &["ordered by time"]);
    let renamed = events(JOINED).replace("process", "client").replace("time", "ts");
    check("", &renamed, 1, &[" 900000 "]);
    let set = events(JOINED).replace("write", "add").replace("null,\"time\":95", "[],\"time\":95");
    check("", &set, 1, &["lost element"]);
    let lists = r#"1 invoke txn [["r",1]] 90; 1 ok txn [["r",1,[]]] 95; 1 invoke txn [["r",1]] 96;
                   1 ok txn [["r",1,[5]]] 97; 2 invoke txn [["append",1,5]] 10; 2 ok txn [["append",1,5]] 20"#;
    check("", &events(lists), 1, &["realtime"]);
    check("--clock-skew 70", &events(lists), 0, &[]);
}

#[test]
fn index_keeps_the_order_of_the_lines() {
    let history = events(JOINED);
    let lines = history.lines().enumerate();
    let indexed = lines.map(|(at, line)| line.replace('}', &format!(",\"index\":{at}}}\n")));
    check("", &indexed.collect::<String>(), 0, &["only the order of the lines counts"]);
}

#[test]
fn contradictory_times_are_refused_with_both_lines() {
    check("", &events("0 invoke write 1 9; 0 ok write 1 3"), 254, &["-:2:", "line 1"]);
    let untimed = events(&JOINED.replace("950000", "null"));
    check("", &untimed, 254, &["-:3:", "line 1", "line 2 has no time"]);
    let table = "client,f,value,call,return\n";
    check("", &format!("{table}a,put,1,9,3\n"), 254, &["-:2:", "before its call"]);
    check("", &format!("{table}a,put,1,1,5\n\na,get,1,3,7\n"), 254, &["-:4: process a", "line 2"]);
}

#[test]
fn equal_times_order_only_the_operations_of_one_client() {
    let table = "client,f,value,call,return\na,put,1,0,10\nb,get,,10,20\n";
    check("", table, 0, &[]);
    check("", &table.replace("b,", "a,"), 1, &["process a's `read`"]);
    check("--clock-skew 100", &table.replace("b,", "a,"), 1, &[]);
    check("", &format!("{}b,get,1,5,10\n", table.replace("b,", "a,")), 1, &[]);
    check("", &format!("{table}b,get,,5,10\na,get,1,10,12\n"), 0, &["1 op too close"]);
}

#[test]
fn skew_hides_only_shorter_gaps() {
    check("--clock-skew 700us", &events(JOINED), 0, &[]);
    check("--clock-skew 0.699ms", &events(JOINED), 1, &[]);
    let table = "f,value,start_ms,end_ms\nput,1,0,10\nget,,30,40\n";
    check("--clock-skew 20", table, 0, &[]);
    check("--clock-skew 19ms", table, 1, &["0.030000"]);
    check("--clock-skew 1s", &table.replace("_ms", ""), 254, &["plain number"]);
}

#[test]
fn fractions_keep_all_digits() {
    let rows = "1 invoke read null 1800000000.0000000003; 1 ok read null 1800000001; \
                2 invoke write 5 1800000000.0000000001; 2 ok write 5 1800000000.0000000002";
    check("", &events(rows), 1, &["1800000001.000000"]);
}

#[test]
fn result_in_another_field_is_understood_or_refused() {
    let history = r#"{"process":0,"type":"invoke","f":"write","value":7}
        {"process":0,"type":"ok","f":"write","value":7}
        {"process":0,"type":"invoke","f":"read"}
        {"process":0,"type":"ok","f":"read","result":7}"#;
    check("", history, 0, &[]);
    check("", &history.replace("result", "answer"), 254, &["-:4:", "\"answer\""]);
    check("", &history.replace("\"result", "\"value\":null,\"answer"), 254, &["\"answer\""]);
    check("", &history.replace("\"result", "\"value\":7,\"shard"), 0, &["fields ignored: shard"]);
}

#[test]
fn verdict_under_nil_any_is_mentioned_if_it_differs() {
    let table = "f,value,call,return\nput,1,0,1\nget,,2,3\nget,1,4,5\n";
    check("", table, 1, &["the verdict is valid: --nil any"]);
    check("--json", table, 1, &[r#""with_nil_any":"valid""#]);
    check("", &table.replace("get,1", "get,2"), 1, &[]).lacks(&["--nil"]);
}

#[test]
fn incomplete_tables_are_refused() {
    check("", "client,f,value,call\n0,put,1,2\n", 254, &["-:1:", "no column `return`"]);
    check("", "client,value,call,return\n0,1,2,3\n", 254, &["no column `f`"]);
    check("", "f,value,call,return\r\nput,1,2,3\r\nput,1,4\r\n", 254, &["-:3:", "3 cells"]);
    check("", r#"{"f":"put","value":1,"call":1,"back":2}"#, 254, &["`return`"]);
}

#[test]
fn client_of_records_may_continue_after_a_timeout() {
    let table =
        "client,f,value,call,return,error\na,put,1,0,5,timeout\na,get,,6,7,\na,get,1,8,9,\n";
    check("", table, 0, &["1 indeterminate"]);
}

/// A record of etcd: a put of `value` if the key has the revision `expected`, or else a read of it.
fn etcd(client: u64, call: u64, expected: Option<u64>, value: &str, revision: u64) -> String {
    let entry = json!({"Key": "k", "Value": {"Value": value}, "ModRevision": revision});
    let (input, output): (Json, Json) = match expected {
        Some(expected) => (
            json!({"Conditions": [{"Key": "k", "ExpectedRevision": expected}],
                   "OperationsOnSuccess": [{"Type": "put-operation", "Put": entry}]}),
            json!({"Txn": {"Results": [{"KVs": null}]}, "Revision": revision}),
        ),
        None => (json!({"Start": "k"}), json!({"Range": {"KVs": [entry]}, "Revision": revision})),
    };
    let kind = if expected.is_some() { r#""txn","Txn""# } else { r#""range","Range""# };
    let times = format!(r#""Call":{call},"Return":{}"#, call + 5);
    format!(
        r#"{{"ClientId":{client},"Input":{{"Type":{kind}:{input}}},{times},"Output":{output}}}"#
    ) + "\n"
}

#[test]
fn report_of_etcd_is_checked_by_key() {
    let writer = etcd(1, 0, Some(0), "x", 2) + &etcd(1, 20, Some(2), "y", 3);
    let reader = etcd(2, 10, None, "x", 2) + &etcd(2, 30, None, "y", 3);
    check("", &(writer.clone() + &reader), 0, &["4 ops"]);
    check("", &(writer.clone() + &etcd(2, 30, None, "x", 2)), 1, &[]);
    check("", &(writer.clone() + &reader + &etcd(3, 40, Some(2), "z", 4)), 1, &[]);
    check("", &reader, 254, &["directory of the report"]);
    let project = Project::empty("report");
    project.write("client-1/operations.json", writer);
    project.write("client-2/operations.json", reader);
    verify([&project.dir]).out.has(&[": valid · 4 ops"]);
}

#[test]
fn request_of_etcd_without_a_reply_still_needs_its_condition() {
    let start = etcd(1, 0, Some(0), "x", 2) + &etcd(2, 10, None, "x", 2);
    let mut timed_out: Json = serde_json::from_str(&etcd(3, 20, Some(2), "y", 0)).expect("JSON");
    timed_out["Output"] = json!({ "Error": "context deadline exceeded" });
    let start = format!("{start}{timed_out}\n");
    let read = etcd(2, 50, None, "y", 4);
    check("", &format!("{start}{read}"), 0, &["1 indeterminate"]);
    check("", &format!("{start}{}{read}", etcd(1, 30, Some(2), "z", 3)), 1, &[]);
}

#[test]
fn report_names_clients() {
    let project = Project::empty("page");
    let table = b"client,f,value,call,return\nann,put,1,0,10\nbob,get,,13,14\n";
    project.checker("verify --report page.html -").feed(table);
    project.read("page.html").has(&[">process bob</div>"]);
}

/// A table with `columns` after those of client, times, operation and key. Each of `rows` follows
/// the one before it.
fn table(columns: &str, rows: &str) -> String {
    let rows = rows.split(';').enumerate().map(|(at, row)| format!("c,{at}1,{at}2,{row}\n"));
    format!("client,start,end,op,key,{columns}\n{}", rows.collect::<String>())
}

#[test]
fn error_that_means_success_hides_no_violation() {
    for none in ["<nil>", "0", "OK", "none"] {
        let rows = format!("put,k,1,{none};put,k,2,{none};get,k,1,{none}");
        check("", &table("value,err", &rows), 1, &["stale read"]);
    }
}

#[test]
fn read_that_found_no_key_returned_nil() {
    for (column, fine, missing) in
        [("status", "ok", "NOT_FOUND"), ("err", "OK", "ErrNoKey"), ("found", "true", "false")]
    {
        let columns = format!("value,{column}");
        let rows = format!("get,k,0,{missing};put,k,1,;get,k,1,{fine}");
        check("", &table(&columns, &rows), 0, &[]);
        let rows = format!("put,k,1,;get,k,0,{missing}");
        check("", &table(&columns, &rows), 1, &["stale read"]);
    }
}

#[test]
fn outcome_in_place_of_a_result_is_no_value() {
    let rows = "put,k,1,OK;put,k,2,ERR no leader;get,k,,timeout;get,k,1,ok;get,j,,ok";
    check("", &table("value,result", rows), 0, &["2 indeterminate"]);
    let written = "put,k,pending,;put,k,paid,;get,k,,pending";
    check("", &table("input,output", written), 1, &["stale read"]);
    let early = "get,k,,pending;put,k,pending,";
    check("", &table("input,output", early), 254, &["line 2", "`status`"]);
}

#[test]
fn every_status_of_a_record_counts() {
    let rows = "put,k,1,ok,false;cas,k,[5 6],ok,false;get,k,1,ok,false";
    check("", &table("value,status,swapped", rows), 0, &["3 ops"]);
    check("", &table("value,status,swapped", &rows.replace("[5", "[1")), 1, &[]);
    let rows = "put,k,1,ok,1;put,k,2,ok,0;get,k,1,ok,1";
    check("", &table("value,status,success", rows), 0, &["1 indeterminate"]);
}

#[test]
fn zero_values_of_go_are_no_results() {
    check("", &table("value,output", "put,k,7,0;get,k,0,7"), 0, &[]);
    check("", &table("value,output", "put,k,0,0;put,k,7,0;put,k,0,0;get,k,0,7"), 1, &["stale"]);
    check("", &table("value,result", "put,k,7,;get,k,7,200;get,j,0,200"), 254, &["line 3"]);
    let records = |steps: [(&str, &str); 3]| {
        let record = |(at, (op, value))| json!({"op": op, "key": "k", "value": value, "call": 2 * at, "return": 2 * at + 1});
        Json::from_iter(steps.into_iter().enumerate().map(record)).to_string()
    };
    let fresh = records([("get", ""), ("put", "a"), ("get", "a")]);
    check("", &fresh, 0, &[]);
    check("--initial \"\"", &fresh, 0, &[]);
    check("", &records([("put", "a"), ("get", "a"), ("get", "")]), 1, &["stale read"]);
    check("", &records([("put", "a"), ("put", ""), ("get", "")]), 0, &[]);
}

#[test]
fn tables_of_pandas_and_excel_are_read() {
    let rows = "put,k,1,;cas,k,\"(1, 2)\",;get,k,,2.0;get,j,,NaN";
    check("", &table("input,output", rows), 0, &["4 ops"]);
    let sheet = "Op;Value;Start (ms);End (ms)\r\nPUT;1;0,1;0,25\r\nGET;;0,3;0,4\r\n";
    check("", sheet, 1, &["stale read"]);
    check("--clock-skew 50us", &format!("\u{feff}sep=;\r\n{sheet}"), 0, &["2 ops"]);
}

#[test]
fn times_of_go_and_java_are_read() {
    let history = |call: &str, end: &str| {
        format!(
            "op,value,call,return\nput,1,{call},{end}\nget,,2031-05-01T08:00:01Z,2031-05-01T08:00:02Z"
        )
    };
    for time in [
        "2031-05-01 10:00:00.5 +0200 CEST m=+0.25",
        "2031-05-01 08:00:00 UTC",
        "2031-05-01T10:00+02:00[Europe/Rome]",
        "2031-05-01T08:00Z",
    ] {
        check("", &history(time, time), 1, &["stale read"]);
    }
    for never in ["-1", "9223372036854775807", "0001-01-01T00:00:00Z", "NaT", "inf"] {
        check("", &history("2031-05-01T08:00:00Z", never), 3, &["1 indeterminate"]);
    }
}

#[test]
fn stand_ins_leave_values_alone() {
    check("", &table("value", "put,k,1.0;cas,k,[1.0 2.0];get,k,2.0"), 0, &[]);
    let history = r#"{"op":"cas","key":"k","old":"","new":"a","call":1,"return":2}
                     {"op":"get","key":"k","value":"a","result":"","call":3,"return":4}"#;
    check("", history, 0, &["2 ops"]);
}

#[test]
fn completion_need_not_repeat_its_operation() {
    let history = r#"{"client":"a","event":"call","op":"put","key":"k","value":1}
                     {"client":"a","event":"return","result":"ok"}
                     {"client":"b","event":"call","op":"get","key":"k"}
                     {"client":"b","event":"return","result":1}"#;
    check("", history, 0, &["2 ops"]);
    check("", &history.replace("\"result\":1", "\"result\":null"), 1, &["key k: stale read"]);
}

#[test]
fn result_that_is_not_checked_is_named_and_unknown() {
    let start = r#"{"op":"put","key":"k","value":"a","call":1,"return":2}
        {"op":"get","key":"k","value":"a","found":true,"call":3,"return":4}"#;
    verify_input(["-"], start.as_bytes()).out.lacks(&["ignored"]);
    for (fields, name) in [
        (r#""op":"delete","key":"k","found":false"#, "found"),
        (r#""op":"delete","key":"k","output":{"exists":true}"#, "exists"),
        (r#""op":"delete","key":"k","result":false"#, "result"),
        (r#""op":"put","key":"k","value":"b","old":"c""#, "old"),
        (r#""op":"put","key":"k","value":"b","swapped":true"#, "swapped"),
        (r#""op":"get","key":"other","found":true"#, "found"),
    ] {
        let history = format!("{start}\n{{{fields},\"call\":5,\"return\":6}}\n");
        check("", &history, 2, &[&format!("fields ignored: {name}")]);
    }
    let history = events("0 invoke write 1 1; 0 ok write 1 2; 0 invoke read null 3; 0 ok read 1 4");
    for name in ["found", "success"] {
        let history = history.replace(":4}", &format!(":4,\"{name}\":false}}"));
        check("", &history, 2, &[&format!("fields ignored: {name}")]);
    }
}
