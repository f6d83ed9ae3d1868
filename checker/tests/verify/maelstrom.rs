//! The histories of Maelstrom: logs, echoes, final reads, and the options in the directory of a test.

use crate::fixtures::{check, edn, verify};
use crate::shared::Project;

/// Events from rows of process, type, function and the rest of the event.
fn events(rows: &str) -> String {
    let event = |row: &str| {
        let [process, kind, f, rest] = row.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        edn(process, kind, f, rest)
    };
    rows.split(';').filter(|row| !row.trim().is_empty()).map(event).collect()
}

fn send(process: u8, message: u8, offset: u8) -> String {
    format!(
        r#"{process} invoke send [[:send "k" {message}]]; {process} ok send [[:send "k" [{offset} {message}]]];"#
    )
}

fn poll(entries: &str) -> String {
    format!(r#"9 invoke poll [[:poll]]; 9 ok poll [[:poll {{"k" [{entries}]}}]];"#)
}

#[test]
fn each_anomaly_of_logs_is_named() {
    let sent = send(0, 1, 0) + &send(0, 2, 5) + &send(1, 3, 6);
    let assign = r#"9 invoke assign ["k" "j"]; 9 ok assign ["k" "j"]; 8 invoke crash nil; 8 info crash nil;"#;
    let failed = r#"2 invoke send [[:send "k" 4]]; 2 fail send [[:send "k" 4]];"#;
    let all = poll("[0 1] [5 2] [6 3]");
    for (rest, code, words) in [
        (poll("[0 1]") + &poll("") + &poll("[5 2]"), 0, "never-read: 1, polled: 2"),
        (all.clone() + assign + &poll("[5 2]"), 0, "valid · kafka"),
        (failed.replace("fail", "info") + &all + &poll("[7 4]"), 0, "polled: 3"),
        (failed.to_string() + &all + &poll("[7 4]"), 1, "aborted read"),
        (all.clone() + &poll("[7 4]"), 1, "unexpected message"),
        (all.clone() + &poll("[6 3]"), 1, "nonmonotonic poll"),
        (poll("[5 2] [0 1]"), 1, "nonmonotonic poll"),
        (poll("[5 2] [6 3]"), 1, "lost write"),
        (all.clone() + assign + &poll("[0 1]") + &poll("[6 3]"), 1, "poll skip"),
        (all.clone() + &poll("[8 3]"), 1, "duplicate message"),
        (send(2, 4, 6) + &all, 1, "inconsistent offsets"),
        (send(1, 4, 2), 1, "nonmonotonic send"),
        (poll("[0 1]").replace("[[:poll]];", "[[:poll]] :final? true;"), 1, "unseen write"),
        (String::new(), 3, "vacuous"),
        (poll("[0]"), 254, "expected [[poll"),
    ] {
        check("", &events(&(sent.clone() + &rest)), code, &[words]);
    }
}

#[test]
fn echo_must_be_its_request_alone_or_in_a_reply() {
    let echo = |result: &str| format!(r#"0 invoke echo "a 1"; 0 ok echo {result}"#);
    check("", &events(&echo(r#"{:type "echo_ok" :echo "a 1" :in_reply_to 1}"#)), 0, &["echoed: 1"]);
    check("", &events(&echo(r#""a 1""#)), 0, &["echoed: 1"]);
    check("", &events(&echo(r#"{:type "a 1" :echo "a 2"}"#)), 1, &["wrong echo"]);
    check("", &events(&echo("nil")), 1, &["wrong echo"]);
}

#[test]
fn every_final_read_counts_and_no_other() {
    let rows = "0 invoke broadcast 7; 0 ok broadcast 7; 1 invoke read nil MARK; 1 ok read [] MARK;
                0 invoke read nil :final? true; 0 ok read [7] :final? true";
    check("", &events(&rows.replace("MARK", ":final? true")), 1, &["a final read, by process 1"]);
    check("", &events(&rows.replace("MARK", "")), 0, &["stale: 1"]);
    let counter = rows.replace("broadcast", "add").replace("[]", "0").replace("[7]", "7");
    let history = events(&counter.replace("MARK", ":final? true"));
    check("--model g-counter", &history, 1, &["wrong sum"]);
    check("--model g-counter", &events(&counter.replace("MARK", "")), 0, &["final-reads: 1"]);
}

#[test]
fn stable_latency_ends_with_the_last_read_that_lacks_the_element() {
    let rows = "0 invoke broadcast 7 :time 0; 0 ok broadcast 7 :time 2000000; 1 invoke read nil :time 52000000;
                1 ok read [] :time 60000000; 1 invoke read nil :time 90000000; 1 ok read [7] :time 91000000";
    check("", &events(rows), 0, &["median 50 ms, maximum 50 ms"]);
}

#[test]
fn log_of_a_test_chooses_the_model_unless_the_user_does() {
    let skew = "0 invoke txn [[:w 1 1]]; 0 ok txn [[:w 1 1]]; 1 invoke txn [[:r 1 nil]]; 1 ok txn [[:r 1 nil]];
                1 invoke txn [[:r 1 nil]]; 1 ok txn [[:r 1 1]]";
    let set = "0 invoke add 7; 0 ok add 7; 1 invoke read nil; 1 ok read []; 0 invoke read nil; 0 ok read [7]";
    for (workload, rows, options, code) in [
        ("txn-rw-register", skew, "", 0),
        ("txn-rw-register", skew, "--consistency strict-serializable", 1),
        ("g-set", set, "", 1),
        ("g-set", set, "--model set-full", 0),
    ] {
        let project = Project::empty("test");
        let log = format!(
            "Running test:\r\n{{:workload :{workload}\r\n :consistency-models (:read-committed)}}\r\n"
        );
        project.write("jepsen.log", log);
        project.write("history.edn", events(rows));
        verify(options.split_whitespace().chain(project.dir.to_str())).expect(code, &[]);
    }
}

#[test]
fn nearby_readings_of_registers_are_named() {
    for (written, read, words) in
        [("4", r#""4""#, "written as a number"), (r#""4""#, "4", "written as a string")]
    {
        let rows = format!(
            "0 invoke write {written}; 0 ok write {written}; 1 invoke read nil; 1 ok read {read}"
        );
        check("", &events(&rows), 1, &[words]);
    }
    let rows = "1 invoke read nil; 1 ok read 0; 0 invoke write 0; 0 ok write 0";
    check("", &events(rows), 1, &["is valid: --initial 0"]);
    let rows =
        "0 invoke txn [[:write :x 1]]; 0 ok txn [[:write :x 1]]; 0 invoke txn [[:read :x nil]];
                0 ok txn [[:read :x 2]]";
    check("", &events(rows), 1, &["invalid"]);
    check("", "client,op,value,call,return\n,write,1,0,1\n,read,1,2,3\n", 0, &[]);
}
