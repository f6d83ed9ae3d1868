//! `--model` and `--initial` for objects: weak models, banks, and the names of elle-cli.

use crate::fixtures::{edn, verify_input};
use crate::shared::{Output, Project, Run, Text};

/// The function, and the values of the invocation and of the completion.
type Operation = [&'static str; 3];

const fn read(value: &'static str) -> Operation {
    ["read", "nil", value]
}

const ADD: Operation = ["add", "7", "7"];
const TRANSFER: Operation = ["transfer", "{:from 0 :to 1 :amount 2}", "nil"];

/// Checks operations that follow each other, each by a process of its own. Returns all output.
#[track_caller]
fn check_serial(options: &[&str], operations: &[Operation], code: i32, text: &str) -> Output {
    let events = operations.iter().enumerate().map(|(process, [f, invoked, ok])| {
        edn(process, "invoke", f, invoked) + &edn(process, "ok", f, ok)
    });
    let history = String::from_iter(events);
    verify_input(options.iter().chain(&["-"]), history.as_bytes()).expect(code, &[text])
}

#[test]
fn late_element_is_not_lost() {
    let late = [ADD, read("#{}"), read("#{7}")];
    check_serial(&[], &late, 1, "valid with --model set-full");
    check_serial(&["--model", "set-full"], &late, 0, "stable: 1, stale: 1");
    check_serial(&["--model", "jepsen-set"], &late, 0, "set final");
    let lost = [ADD, read("#{7}"), read("#{}")];
    check_serial(&[], &lost, 1, "lost element").lacks(&["set-full"]);
    check_serial(&["--model", "set-full"], &lost, 1, "[…] without 7");
    let json = check_serial(&["--model", "g-set", "--json"], &lost, 1, "set-full").json();
    assert_eq!(json["counts"]["lost"], 1);
    assert_eq!(json["not_valid"][0]["violations"][0]["operations"][0]["operation"], "add 7");
    check_serial(&["--model", "set-full"], &[read("[]"), ADD], 3, "never-read: 1");
    check_serial(&["--model", "set-full"], &[ADD, read("[7 7]")], 1, "duplicate element");
    check_serial(&["--model", "set-full"], &[ADD, read("[7 8]")], 1, "unexpected element");
}

#[test]
fn total_queue_ignores_order_and_duplicates() {
    let [one, two] = ["1", "2"].map(|element| ["enqueue", element, element]);
    let (model, drain) = (["--model", "total-queue"], |all| ["drain", "nil", all]);
    check_serial(&[], &[one, two, drain("[2 1 1]")], 1, "valid with --model total-queue");
    check_serial(&model, &[one, two, drain("[2 1 1]")], 0, "duplicated: 1, ok: 2");
    check_serial(&model, &[one, two, drain("[2]")], 1, "lost element: 1 was enqueued");
    check_serial(&model, &[one, drain("[1 3]")], 1, "unexpected element");
    check_serial(&model, &[drain("[]")], 3, "vacuous");
}

#[test]
fn workloads_of_maelstrom_are_checked() {
    let [one, two] = ["1", "[2 3]"].map(|message| ["broadcast", message, message]);
    check_serial(&[], &[two, one, read("[]"), read("[1 [2 3] 1]")], 0, "broadcast");
    check_serial(&[], &[one, two, read("[1]")], 1, "did not return [2 3]");
    let id = |id| ["generate", "nil", id];
    check_serial(&[], &[id("1"), id("\"1\""), id("[1 2]"), id("{:a 1}")], 0, "unique ids");
    let operations = [id("{:a 1 :b 2}"), id("3"), id("{:b 2 :a 1}")];
    check_serial(&[], &operations, 1, "duplicate id: process 2");
    check_serial(&[], &[id("1")], 3, "vacuous");
    check_serial(&[], &[id("1"), read("1")], 254, "generate");
    let (model, down) = (["--model", "pn-counter"], ["add", "-2", "-2"]);
    check_serial(&model, &[ADD, read("0"), down, read("5")], 0, "final-reads: 1");
    check_serial(&model, &[ADD, down, read("7"), read("5")], 1, "wrong sum: process 2's");
    check_serial(&model, &[read("0"), ADD], 3, "vacuous");
}

#[test]
fn bank_blames_the_first_read_with_another_total() {
    let short = [TRANSFER, read("{0 3 1 5}"), read("{0 3 1 5}")];
    check_serial(&[], &short, 0, "only totals and signs are checked");
    for initial in ["10", "[5 5]", "{0 5, 1 5}", r#"{"0": 5, "1": 5}"#] {
        let sentence = "money vanished: process 1's read found 8";
        check_serial(&["--initial", initial], &short, 1, sentence);
    }
    check_serial(&["--initial", "8"], &short, 0, "valid");
    check_serial(&["--initial", "7"], &short, 1, "money appeared: process 1's");
    check_serial(&["--initial", "much"], &short, 254, "--initial of a bank");
    let later = [read("[5 5]"), TRANSFER, read("[3 5]"), read("[3 5]")];
    check_serial(&[], &later, 1, "vanished: process 2's");
    check_serial(&[], &[read("[5 5]"), TRANSFER, read("[3 7]")], 0, "bank");
    check_serial(&[], &[TRANSFER, read("{0 3 1 nil}")], 1, "found nil in account 1");
}

#[test]
fn bank_with_opening_balances_must_show_its_transfers() {
    let [old, new, invented] = [read("{0 5 1 5}"), read("{0 3 1 7}"), read("{0 3 1 6 2 1}")];
    for initial in ["[5 5]", "{0 5, 1 5}", r#"{"0": 5, "1": 5, "2": 0}"#] {
        let initial = ["--initial", initial];
        check_serial(&initial, &[TRANSFER, old, new], 0, "valid");
        check_serial(&initial, &[TRANSFER, old], 2, "have not converged");
        let sentence = "found {0: 5, 1: 5}, but the completed transfers make {0: 3, 1: 7}";
        check_serial(&initial, &[TRANSFER, old, old], 1, sentence);
        check_serial(&initial, &[new, TRANSFER, new], 1, "impossible balance: process 0's");
        check_serial(&initial, &[TRANSFER, invented, new], 1, "found 1 in account 2");
    }
    check_serial(&["--initial", "10"], &[TRANSFER, old, old], 0, "valid");

    let named = [["transfer", "{:from :a :to :b :amount 2}", "nil"], read("{:a 3 :b 7}")];
    check_serial(&["--initial", "[5 5]"], &named, 0, "valid");
    check_serial(&["--initial", r#"{"a": 5, "b": 5}"#], &named, 0, "valid");
    check_serial(&["--initial", "[6 4]"], &named, 254, "name the accounts in a map");
    check_serial(&["--initial", "[5 5]"], &[named[0], read("[3 7]")], 254, "no account a");
    let fraction = ["transfer", "{:from 0 :to 1 :amount 0.5}", "nil"];
    check_serial(&[], &[fraction, old], 254, "the amount 0.5 is not a whole number");
}

#[test]
fn counter_starts_at_its_initial_value() {
    check_serial(&["--initial", "-3"], &[read("-3"), ADD, read("4")], 0, "counter");
    let sentence = "returned 7, but the adds before it make at least 17";
    check_serial(&["--initial", "10"], &[ADD, read("7")], 1, sentence);
    let operations = [ADD, read("8")];
    check_serial(&["--initial", "1", "--model", "jepsen-counter"], &operations, 0, "reads: 1");
    check_serial(&["--initial", "[1]"], &[ADD, read("8")], 254, "whole number");
}

#[test]
#[ignore = "slow"]
fn names_of_elle_cli_must_fit_the_history() {
    let lists =
        [["txn", "[[:append 1 1]]", "[[:append 1 1]]"], ["txn", "[[:r 1 nil]]", "[[:r 1 [1]]]"]];
    let registers = [["write", "[[:w 1 1]]", "[[:w 1 1]]"], ["read", "[[:r 1 nil]]", "[[:r 1 1]]"]];
    let (single, set) = ([["write", "1", "1"], read("1")], [ADD, read("[7]")]);
    let fitting = [
        "list-append elle-list-append",
        "rw-register long-fork",
        "knossos-cas-register",
        "jepsen-set-full set",
    ];
    for (own, names) in fitting.iter().enumerate() {
        for name in names.split(' ') {
            for (at, history) in [lists, registers, single, set].iter().enumerate() {
                check_serial(&["--model", name], history, if at == own { 0 } else { 254 }, "");
            }
        }
    }
    check_serial(&["--model", "comments"], &single, 254, "not implemented").has_one_line();
    check_serial(&[], &[ADD, ["remove", "7", "7"]], 254, "f is \"remove\"; expected read");
}

#[test]
fn page_names_the_functions_of_maelstrom() {
    let project = Project::empty("page");
    let ids = [("generate", "nil", "7"), ("generate", "nil", "8"), ("generate", "nil", "7")];
    let messages = [("broadcast", "7", "7"), ("broadcast", "8", "8"), ("read", "nil", "[8]")];
    for (operations, right, wrong) in
        [(ids, "generate", ">read"), (messages, "broadcast 8", "add 8")]
    {
        let lines = operations
            .map(|(f, call, result)| format!("0 :invoke :{f} {call}\n0 :ok :{f} {result}\n"));
        let output = project.checker("verify --report page.html -").feed(lines.concat().as_bytes());
        output.expect(1, &[]);
        project.read("page.html").has(&[right]).lacks(&[wrong]);
    }
}
