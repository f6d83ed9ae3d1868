//! Tests records, names of clients and unknown fields with other models than registers.

use crate::fixtures::check;
use crate::shared::{Project, Run, Text};

#[test]
fn record_may_return_two_elements_or_balances() {
    let transfer = r#"transfer,"{""from"":0,""to"":1,""amount"":1}""#;
    for (first, second, read, options, code) in [
        ("add,1", "add,2", r#"read,"[1,2]""#, "", 0),
        ("add,1", "add,2", r#"read,"[1,3]""#, "", 1),
        ("enqueue,1", "enqueue,2", r#"drain,"[1,2]""#, "", 0),
        (transfer, transfer, r#"read,"[0,4]""#, "--initial 4", 0),
        (transfer, transfer, r#"read,"[0,3]""#, "--initial 4", 1),
    ] {
        let table = format!("op,value,call,return\n{first},1,2\n{second},3,4\n{read},5,6\n");
        check(options, &table, code, &[]);
    }
}

#[test]
fn result_in_another_field_is_refused_by_name() {
    for (f, value, field, result) in [
        ("read", "null", "seen", "1"),
        ("read", "null", "shown", r#""on""#),
        ("txn", r#"[["r","x",null]]"#, "reads", r#"[["r","x",1]]"#),
    ] {
        let start = format!(r#"{{"process":0,"f":"{f}","value":{value},"type":"#);
        let text = format!("{start}\"invoke\"}}\n{start}\"ok\",\"{field}\":{result}}}\n");
        check("", &text, 254, &[]).err.has(&[&format!("unknown field \"{field}\"")]);
    }
}

#[test]
fn event_has_its_result_in_returned() {
    for field in ["return", "returned", "received"] {
        let start = r#"{"process":0,"f":"read","value":null,"type":"#;
        let text = format!("{start}\"invoke\"}}\n{start}\"ok\",\"{field}\":1}}\n");
        check("", &text, 1, &["`read` returned 1, which was never written"]);
    }
}

#[test]
fn proof_has_the_names_of_clients() {
    let project = Project::empty("proof");
    let table = b"client,op,value,call,return\nann,write,1,1,2\nbob,read,,3,4\n";
    project.checker("verify --proof proof -").feed(table).expect(1, &[]);
    project.read("proof").has(&["process bob's", r#""client":"ann""#]);
}

#[test]
fn value_that_equals_the_number_of_a_named_client_stays_a_value() {
    let table = "client,op,value,call,return\nann,write,7304918200000001,1,2\nann,write,2,3,4\n\
                 bob,read,7304918200000001,5,6\n";
    let sentence = "process bob's `read` returned 7304918200000001, although";
    check("", table, 1, &[]).out.has(&[sentence]);
}
