//! `checker maelstrom`, with the example node and with nodes that make the mistakes of beginners.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Command;

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Project, Run, Text};

const STAGES: &str = include_str!("../../examples/maelstrom-node/stages.tsv");

const PARTITIONED: &str = "test -w echo --nemesis partition --deterministic";

/// A node in the shell that replies to `init`, and then runs `ON_REQUEST` for each request.
const SHELL_NODE: &str = r#"
    while read -r line; do
        src=${line#*\"src\":\"} id=${line#*\"msg_id\":}
        src=${src%%\"*} id=${id%%[,\}]*}
        to="\"src\":\"n0\",\"dest\":\"$src\""
        say() { printf '{%s,"body":{%s}}\n' "$to" "$1"; }
        case $line in
        *'"type":"init"'*) say '"type":"init_ok","in_reply_to":1' ;;
        *) ON_REQUEST ;;
        esac
    done"#;

/// A project with the example as `node`, and the checker as `maelstrom`.
fn course() -> Project {
    let project = Project::empty("Ada's course");
    project.link(shared::example("maelstrom-node"), "node");
    project.link(shared::checker_path(), "maelstrom");
    project
}

/// `None` if this machine lacks virtual time, in which no result depends on its load.
fn in_virtual_time() -> Option<Project> {
    machine::has(Feature::Scheduler).then(course)
}

/// The link `maelstrom`, with the arguments in `line`.
fn maelstrom(project: &Project, line: &str) -> Command {
    let mut command = project.command(project.path("maelstrom"));
    // As in a course, a test without `--seed` draws one.
    command.env_remove("CHECKER_SEED").words(line);
    command
}

/// Runs each stage with the right node and with its bug. Each function gets the options of a stage,
/// and returns options that replace some of them.
fn run_stages(for_right_node: fn(&str) -> &'static str, for_bug: fn(&str) -> &'static str) {
    let Some(project) = in_virtual_time() else { return };
    let stages = Vec::from_iter(STAGES.lines().filter(|line| !line.starts_with('#')));
    assert_eq!(stages.len(), 14 + 4);
    let mut tested_options = BTreeSet::new();
    for stage in stages {
        let [_, options, bug, words] = stage.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{stage}")
        };
        let workload = options.split(' ').nth(1).expect("it starts with -w");
        let line = |more: &str| {
            format!("test {options}{more} --deterministic --seed 1 --bin node {workload}")
        };
        // Some stages differ only in their bugs.
        if tested_options.insert(options) {
            maelstrom(&project, &line(for_right_node(options))).expect(0, &["valid · "]);
            project.expect("verify store/latest", 0, &[&format!("workload {workload}")]);
        }
        let with_bug = format!("{} {bug}", line(for_bug(options)));
        maelstrom(&project, &with_bug).expect(1, &["invalid · ", words]);
    }
}

#[test]
#[ignore = "slow"]
fn each_stage_accepts_the_right_node_and_finds_its_bug() {
    let small = |options: &str| {
        if options.contains("--node-count 25") {
            " --node-count 7 --time-limit 4 --rate 20 --final-wait 3"
        } else {
            " --time-limit 4 --rate 100 --final-wait 2"
        }
    };
    run_stages(small, small);
}

#[test]
#[ignore = "slow"]
fn whole_commands_of_the_stages_do_so_too() {
    // Under a heavy load, a bug shows early. Its run keeps the nodes and the rate of the stage.
    let shorter = |options: &str| {
        let is_fast = options.contains("--rate 1000");
        if is_fast && !options.contains("--nemesis") {
            " --time-limit 1"
        } else if is_fast || options.contains("--node-count 25") {
            " --time-limit 4"
        } else {
            ""
        }
    };
    run_stages(|_| "", shorter);
}

#[test]
#[ignore = "slow"]
fn figures_count_the_messages_and_their_latency() {
    let Some(project) = in_virtual_time() else { return };
    let line = "test -w broadcast --node-count 3 --time-limit 5 --rate 200 --latency 150 --deterministic \
                --final-wait 2 --seed 2 --bin node broadcast";
    let parts = ["stable latency: median ", " for each operation between servers"];
    maelstrom(&project, line).expect(0, &parts);
    let results = project.results();
    let read = |name| project.read(format!("store/latest/{name}"));
    // Most messages need two hops, and each waits for up to 100 ms before it.
    let most = results["history"]["stable_latencies_ms"]["1"].as_u64().expect("a number");
    assert!((300..=510).contains(&most), "{most}");
    let is_of_server = |line: &&str| line.contains("\"gossip\"") || line.contains("\"got\"");
    let of_servers = read("nodes/messages.jsonl").lines().filter(is_of_server).count();
    assert_eq!(results["messages"]["servers"]["sent"], of_servers);
    let each = of_servers as f64 / results["operations"].as_f64().expect("a number");
    read("results.edn").has(&[&format!(":msg-count {of_servers}, :msgs-per-op {each}}}")]);
    read("node-logs/n0.log").has(&["n0 has started"]);
    read("nodes/3/node.log").has(&["n0"]);
    project.expect("run --replay store/latest", 0, &["repeated exactly"]);
}

#[test]
#[ignore = "slow"]
fn load_has_a_partition_and_ends_at_its_time_limit() {
    let Some(project) = in_virtual_time() else { return };
    for limit in [1, 2, 10] {
        maelstrom(&project, &format!("{PARTITIONED} --time-limit {limit} --bin node echo"))
            .expect(0, &["partition: "]);
        let took = project.results()["deterministic"]["virtual_s"].as_f64();
        assert!(took.is_some_and(|took| took < f64::from(limit) + 0.7), "{took:?}");
    }
}

#[test]
#[ignore = "slow"]
fn only_a_node_that_saves_its_state_survives_kills() {
    let Some(project) = in_virtual_time() else { return };
    let line = "test -w g-set --node-count 3 --time-limit 6 --rate 30 --nemesis kill,pause,loss \
                --final-wait 3 --deterministic --seed 1 --bin node g-set";
    maelstrom(&project, &format!("{line} durable")).expect(0, &["kill: ", "pause: ", "loss: "]);
    maelstrom(&project, line).expect(1, &["lost element"]);
}

#[test]
#[ignore = "slow"]
fn nodes_without_peers_are_valid_under_partitions_and_replay_in_real_time() {
    let project = course();
    let line = "run maelstrom --set program=node --set arguments=unique-ids --workload unique-ids --nodes 2 \
                --nemesis partition --nemesis-interval 0.5 --time-limit 1 --rate 50";
    project.expect(line, 0, &["no node has sent a message to another node"]);
    project.expect("run --replay store/latest", 0, &["valid · "]);
    let line = "test -w echo --nodes n1 --time-limit 1 --rate 0 --log-stderr --log-net-send --bin node echo";
    let parts = ["n1: n1 has started", "\"type\":\"init_ok\"", "0 of 0 operations"];
    maelstrom(&project, line).expect(3, &parts);
}

#[test]
#[ignore = "slow"]
fn each_mistake_of_a_node_is_quoted_with_its_remedy() {
    let project = course();
    let assert_quoted = |workload: &str, on_request: &str, words: &str| {
        project.write_script("wrong", &SHELL_NODE.replace("ON_REQUEST", on_request));
        let line = format!("test -w {workload} --node-count 1 --time-limit 600 --bin wrong");
        maelstrom(&project, &line).expect(4, &["crashed · ", words]).lacks(&["\u{1b}"]);
        project.read("store/latest/report.html").lacks(&["[31m<b>"]);
    };
    let reply = |fields: &str| format!(r#"say '{fields},"in_reply_to":'"$id""#);
    let stray_line = r"n0 printed 'DEBUG \u001b[31m<b>': that is not a message";
    let to_itself = format!(r#"to='"src":"'$src'","dest":"n0"'; {}"#, reply(r#""type":"echo_ok""#));
    for (on_request, words) in [
        (r"printf 'DEBUG \033[31m<b>\n'", stray_line),
        (r#"echo "$(say '')$(say '')""#, "more than one message in a line"),
        (r#"say '"type":"echo_ok","echo":1'"#, "a reply needs `in_reply_to`, here 1"),
        (r#"say '"type":"echo_ok","in_reply_to":99'"#, "a request that was sent"),
        (r#"say '"type":"echo_ok","in_reply_to":"1"'"#, "must be an integer"),
        (&reply(r#""type":"error","code":"10""#), "`code` of an error"),
        (&to_itself, "must exchange `src` and `dest`"),
        ("echo 'last words' >&2; exit 1", "last words"),
        (&reply(r#""type":"echo""#), "expected the type echo_ok"),
        (r#"to='"src":"n0","dest":"n7"'; say ''"#, "`dest` must be a client"),
    ] {
        assert_quoted("echo", on_request, words);
    }
    let without_id = reply(r#""type":"generate_ok","uid":1"#);
    assert_quoted("unique-ids", &without_id, "generate_ok lacks the field `id`");
    let without_steps = reply(r#""type":"txn_ok","txn":[]"#);
    assert_quoted("txn-rw-register", &without_steps, "must be the steps of the request");
}

#[test]
#[ignore = "slow"]
fn echo_must_come_back_and_a_node_must_start() {
    let project = course();
    let line = "test -w echo --node-count 1 --time-limit 1 --rate 20 --bin wrong";
    let refuses = r#"say '"type":"error","code":11,"in_reply_to":'"$id""#;
    project.write_script("wrong", &SHELL_NODE.replace("ON_REQUEST", refuses));
    maelstrom(&project, line).expect(1, &["not available"]);
    project.write("wrong", "import sys\nprint(1)\n");
    maelstrom(&project, line).expect(4, &["ended unexpectedly", "a script needs a first line"]);
    assert_eq!(project.results()["verdict"], "crashed");
    maelstrom(&project, "demo").expect(254, &["lacks Maelstrom's commands"]);
}

#[test]
#[ignore = "slow"]
fn run_that_ends_before_its_final_reads_accuses_no_read_of_a_loss() {
    let project = course();
    let forgets = r#"case $line in
        *'"type":"add"'*) say '"type":"add_ok","in_reply_to":'"$id"; added=1 ;;
        *) say '"type":"read_ok","value":VALUE,"in_reply_to":'"$id"; [ -z "$added" ] || exit 1 ;;
        esac"#;
    for (workload, value) in [("g-set", "[]"), ("pn-counter", "99")] {
        let script = SHELL_NODE.replace("ON_REQUEST", &forgets.replace("VALUE", value));
        project.write_script("wrong", &script);
        let line = format!("test -w {workload} --node-count 1 --rate 50 --bin wrong");
        let said = maelstrom(&project, &line).expect(4, &["ended unexpectedly"]);
        said.lacks(&["lost element", "wrong sum"]);
    }
}

#[test]
#[ignore = "slow"]
fn first_partition_leaves_no_path_around_it() {
    let Some(project) = in_virtual_time() else { return };
    for seed in 1..=6 {
        let line = format!("{PARTITIONED} --time-limit 2 --seed {seed} --bin node echo");
        maelstrom(&project, &line).expect(0, &[]);
        let history = project.history();
        let first = history.split_once("\"partition ").expect("a partition").1;
        assert!(first.starts_with("one") || first.starts_with("halves"), "{first}");
    }
}

#[test]
fn program_or_option_that_cannot_work_is_refused_in_one_line() {
    let project = course();
    project.write("plain", "#!/bin/sh\n");
    project.write_program("dos", "#!/bin/sh\r\n");
    project.write_program("ruby", "#!/no/ruby -w\n");
    project.write_program("marked", "\u{feff}#!/bin/sh\n");
    for (options, words) in [
        ("--bin absent", "the node absent is missing"),
        ("--bin .", "is a directory"),
        ("--bin plain", "chmod +x plain"),
        ("--bin dos", "ends with CRLF"),
        ("--bin marked", "byte order mark"),
        ("--bin ruby", "\"/no/ruby\", which does not exist"),
        ("--bin node --logging-json", "lacks Maelstrom's option --logging-json"),
        ("--bin node --nodes a,b", "use --node-count"),
        ("--bin node --topology ring", "expected one of grid"),
        ("--bin node --availability 2", "or total"),
        ("--bin node --consistency-models cursor-stability", "lacks the model"),
        ("--bin node --consistency-models causal,serializable", "one at a time"),
    ] {
        maelstrom(&project, &format!("test {options}")).expect(254, &[words]).has_one_line();
    }
    assert!(!project.exists("store"));
}

#[test]
#[ignore = "slow"]
fn server_lists_the_runs_and_shows_no_file_outside_the_store() {
    let project = course();
    let line = "test -w echo --node-count 1 --time-limit 1 --bin node echo shouts";
    maelstrom(&project, line).expect(1, &[]);
    project.write("secret", "");
    let mut server = maelstrom(&project, "serve --port 0").start();
    let mut lines = BufReader::new(server.stderr.take().expect("piped")).lines();
    let line = lines.next().expect("a line").expect("text");
    let get = |host: &str, path: &str| {
        let (mut stream, mut reply) =
            (TcpStream::connect(line.split('/').nth(2)?).ok()?, String::new());
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n").ok()?;
        stream.read_to_string(&mut reply).ok().map(|_| reply)
    };
    let replies = [
        (get("localhost:1", "/"), ">invalid</a>"),
        (get("127.0.0.1", "/latest/report.html"), "echo_ok"),
        (get("localhost", "/%2e%2e/secret"), " 404 "),
        (get("example.com", "/"), " 403 "),
    ];
    server.kill().and_then(|()| server.wait()).expect("it is ours");
    for (reply, part) in replies {
        assert!(reply.as_ref().is_some_and(|reply| reply.contains(part)), "{part}: {reply:?}");
    }
}
