//! A result that no model checks makes the verdict unknown, and no other field does.

use serde_json::{Value as Json, json};

use crate::fixtures::check;
use crate::shared::{Text, json_lines};

const READ: &str = r#"{"op":"put","key":"other","value":1,"call":6,"return":7}
                     {"op":"get","key":"other","value":1,"call":8,"return":9}"#;

/// Asserts that `history` has exactly these unchecked results, and is valid only if they are ignorable.
#[track_caller]
fn assert_unchecked(history: &str, names: &[&str]) {
    let code = if names.is_empty() { 0 } else { 2 };
    let text = check("", history, code, &[]).out;
    let listed =
        json_lines(&check("--json", history, code, &[]).out)[0]["unchecked_results"].clone();
    if names.is_empty() {
        text.lacks(&["results not checked"]);
        assert_eq!(listed, Json::Null);
    } else {
        let part = format!(" · results not checked: {} (see --model PROGRAM)", names.join(", "));
        assert!(text.lines().next().is_some_and(|line| line.contains(&part)), "{text}");
        assert_eq!(listed, json!(names));
        let option = format!("--ignore-field {}", names.join(","));
        text.has(&["write a model", &option]);
        check(&option, history, 0, &[&part]);
        check("--ignore-field other", history, 2, &[]);
    }
}

#[test]
fn fields_of_an_output_are_results_and_those_of_an_input_are_not() {
    let history = |input: &str, output: &str| {
        let input = format!(r#"{{"Op":"put","Key":"k","Value":"a"{input}}}"#);
        let output = format!(r#"{{"Err":"OK"{output}}}"#);
        format!("{{\"Input\":{input},\"Output\":{output},\"Call\":1,\"Return\":2}}\n{READ}")
    };
    let version = r#","Version":0"#;
    assert_unchecked(&history(version, ""), &[]);
    assert_unchecked(&history("", r#","Value":"","Exists":false"#), &[]);
    assert_unchecked(&history("", version), &["Version"]);
    assert_unchecked(&history("", r#","Index":7"#), &["Index"]);
    assert_unchecked(&history(version, version), &["Version"]);
    check("", &history(version, version), 2, &["fields ignored: Version"]);
}

#[test]
fn flat_fields_of_a_record_are_results_unless_they_describe_the_call() {
    for (fields, names) in [
        (r#""op":"put","value":1,"revision":7"#, &["revision"][..]),
        (r#""op":"put","value":1,"output":2"#, &["output"]),
        (r#""op":"cas","old":1,"new":2,"swapped":false,"actual":3"#, &["actual"]),
        (r#""op":"delete","found":false"#, &["found"]),
        (r#""op":"delete","output":false"#, &["output"]),
        (r#""op":"put","value":1,"status":"ok","output":false"#, &["output"]),
        (r#""op":"put","input":2,"value":1"#, &["value"]),
        (r#""op":"get","output":"pending""#, &["output"]),
        (r#""op":"get","output":"connection refused""#, &[]),
        (r#""op":"get","ok":false,"value":3"#, &["value"]),
        (r#""op":"cas","old":1,"new":2,"swapped":false,"output":3"#, &["output"]),
        (r#""op":"get","ok":false,"output":3"#, &["output"]),
        (r#""op":"put","value":1,"output":1"#, &[]),
        (r#""op":"put","value":1,"node_id":2,"rttMicros":40,"server_name":"a""#, &[]),
        (r#""op":"put","value":1,"host":"a","trace_id":3,"start":1,"latency_ms":1"#, &[]),
        (r#""op":"put","value":1,"status":"timeout","details":"slow""#, &[]),
    ] {
        assert_unchecked(
            &format!("{{{fields},\"key\":\"k\",\"call\":1,\"return\":2}}\n{READ}"),
            names,
        );
    }
}

#[test]
fn output_of_an_add_is_a_result_even_if_it_equals_the_input() {
    let history = r#"{"client":0,"op":"add","input":1,"output":1,"start":1,"end":2}
                     {"client":1,"op":"add","input":1,"output":1,"start":3,"end":4}
                     {"client":1,"op":"read","output":2,"start":5,"end":6}"#;
    assert_unchecked(history, &["output"]);
    let events = r#"{"client":0,"event":"call","op":"add","input":1}
                    {"client":0,"event":"return","returned":1}
                    {"client":0,"event":"call","op":"read"}
                    {"client":0,"event":"return","returned":1}"#;
    assert_unchecked(events, &["returned"]);
}

#[test]
fn field_of_a_completion_is_a_result_unless_it_repeats_its_invocation() {
    let history = |write: &str, read: &str| {
        format!(
            "{{:process 0 :type :invoke :f :write :value 1 {write}}}
             {{:process 0 :type :ok :f :write :value 1 {write}}}
             {{:process 0 :type :invoke :f :read :value nil}}
             {{:process 0 :type :ok :f :read :value 1 {read}}}
             {{:process 0 :type :invoke :f :write :value 2}}
             {{:process 0 :type :info :f :write :value 2 :cause :timeout}}
             {{:process :nemesis :type :info :f :kill :targets [1]}}"
        )
    };
    assert_unchecked(&history(":version 0", ""), &[]);
    assert_unchecked(&history(":version 0", ":version 1"), &["version"]);
    assert_unchecked(
        &history(":version 0", "").replacen(":version 0", ":version 1", 1),
        &["version"],
    );
}

#[test]
fn format_of_etcd_declares_the_results_that_it_ignores() {
    let history = r#"{"ClientId":1,"Input":{"Type":"range","Range":{"Start":"k"}},"Call":1,"Output":{"Range":{"Count":0},"Revision":1},"Return":2}"#;
    check("", history, 0, &["results not checked: Revision", "fields ignored: Count"]);
}

#[test]
fn refusal_of_an_unknown_operation_names_the_remedy() {
    for name in ["\"increment\"", "1"] {
        let record = format!(r#"{{"op":{name},"value":1,"call":1,"return":2}}"#);
        let event = format!(r#"{{"process":0,"type":"invoke","f":{name},"value":1}}"#);
        for history in [record, event] {
            check("", &history, 254, &["see --model PROGRAM"]);
        }
    }
}
