//! The command lines of `quorate-node` and `kv`: valid plans, and the messages for mistakes.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;

use node::command_line::{
    KvCommand as Command, KvOptions, LogFormat, Member, NodeCommand, Run, parse_kv,
    parse_node as node,
};
use node::config;
use node::wal::SyncMode;
use quorate_core::protocol::NodeId;
use quorate_terminal::{BAD_ARGUMENTS, Stop};
use tracing::level_filters::LevelFilter;

fn kv(words: Vec<OsString>) -> Result<node::command_line::KvLine, Stop> {
    parse_kv(&words)
}

fn words(line: &str) -> Vec<OsString> {
    line.split(' ').map(OsString::from).collect()
}

fn parsed(line: &str) -> Option<Command> {
    kv(words(line)).unwrap_or_else(|stop| panic!("{line}: {stop}")).command
}

/// Returns the usage error of a command line, which must be one line.
fn refused(line: &str) -> String {
    let stop = match line.starts_with("kv") {
        true => kv(words(line)).map(drop),
        false => node(words(line)).map(drop),
    };
    let stop = stop.expect_err(line);
    assert_eq!(stop.code(), BAD_ARGUMENTS, "{line}");
    let error = stop.to_string();
    assert_eq!(error.lines().count(), 1, "{error}");
    error
}

#[test]
fn node_runs_with_three_flags() {
    let plan = node(words("quorate-node --id 1 --cluster c.json --data d")).expect("valid");
    let member = Member { id: NodeId(1), cluster: "c.json".into(), data: "d".into() };
    let (sync, log_format, log) = (SyncMode::Always, LogFormat::Text, LevelFilter::INFO);
    let run = Run { listen: None, sync, log_format, log };
    assert_eq!((plan.member, plan.run), (Some(member.clone()), run));
    let line =
        "quorate-node --id 65534 --cluster c.json --data d --sync os --log-format json --log debug";
    let plan = node(words(&format!("{line} --listen 10.0.0.4:1"))).expect("valid");
    let listen = "10.0.0.4:1".parse().ok();
    let (sync, log_format, log) = (SyncMode::Os, LogFormat::Json, LevelFilter::DEBUG);
    let last = Member { id: NodeId(65534), ..member };
    assert_eq!((plan.member, plan.run), (Some(last), Run { listen, sync, log_format, log }));
}

#[test]
fn init_needs_a_number_of_nodes_and_a_directory() {
    let plan = node(words("quorate-node init --nodes 3 --dir d")).expect("valid");
    let init = config::Init {
        dir: "d".into(),
        name: "local".to_owned(),
        nodes: 3,
        group_count: 1,
        replication: None,
        base_port: None,
    };
    assert_eq!(plan.command, Some(NodeCommand::Init(init.clone())));
    let line =
        "quorate-node init --nodes 5 --dir d --groups 8 --replication 3 --base-port 7001 --name x";
    let init = config::Init {
        nodes: 5,
        group_count: 8,
        replication: Some(3),
        base_port: Some(7001),
        name: "x".to_owned(),
        ..init
    };
    assert_eq!(node(words(line)).expect("valid").command, Some(NodeCommand::Init(init)));
}

#[test]
fn every_command_of_kv_is_parsed() {
    let key = || OsString::from("k");
    assert_eq!(parsed("kv"), None);
    assert_eq!(parsed("kv get k"), Some(Command::Get { key: key() }));
    let put =
        |value: &str| Some(Command::Put { key: key(), value: Some(value.into()), file: None });
    assert_eq!(parsed("kv put k v"), put("v"));
    assert_eq!(parsed("kv put k -5"), put("-5"));
    assert_eq!(parsed("kv put k v --json"), put("v"));
    assert_eq!(parsed("kv put -- k --what"), put("--what"));
    assert_eq!(parsed("kv put k "), put(""));
    assert_eq!(parsed("kv put -- k --json"), put("--json"));
    let cas = |old: &str| {
        let (old, new) = (old.into(), Some("new".into()));
        Some(Command::Cas { absent: false, key: key(), old, new })
    };
    assert_eq!(parsed("kv cas k old new"), cas("old"));
    assert_eq!(parsed("kv cas k -1 new"), cas("-1"));
    assert_eq!(parsed("kv cas k old new --json"), cas("old"));
    let absent = Some(Command::Cas { absent: true, key: key(), old: "new".into(), new: None });
    assert_eq!(parsed("kv cas --absent k new"), absent);
    assert_eq!(parsed("kv cas k new --absent"), absent);
    assert_eq!(parsed("kv delete k"), Some(Command::Delete { key: key() }));
    assert_eq!(parsed("kv status"), Some(Command::Status { node: None }));
    assert_eq!(parsed("kv status 2"), Some(Command::Status { node: Some(NodeId(2)) }));
    assert_eq!(parsed("kv route"), Some(Command::Route { key: None }));
    assert_eq!(parsed("kv route k"), Some(Command::Route { key: Some(key()) }));
}

#[test]
fn keys_and_values_may_be_any_bytes() {
    let (mut line, value) = (words("kv put k"), OsString::from_vec(vec![0xff, 0x00]));
    line.push(value.clone());
    let request = kv(line).expect("valid").command;
    assert_eq!(request, Some(Command::Put { key: "k".into(), value: Some(value), file: None }));
}

#[test]
fn options_may_precede_or_follow_the_command() {
    let before = kv(words("kv --cluster c --timeout-ms 10 --json get k")).expect("valid");
    let after = kv(words("kv get k --cluster c --timeout-ms 10 --json")).expect("valid");
    assert_eq!(before, after);
    let options = KvOptions { cluster: "c".into(), timeout_ms: 10, json: true };
    assert_eq!(before.options, options);
}

#[test]
fn usage_errors_name_the_mistake() {
    #[rustfmt::skip]
    let errors = [
        ("quorate-node", "error: the following required arguments were not provided: --id <ID> --cluster <FILE> --data <DIR>; try --help"),
        ("quorate-node --id 0 --cluster c --data d", "error: invalid value '0' for '--id <ID>': expected a whole number from 1 to 65534; try --help"),
        ("quorate-node --id 1 --cluster c --data d --sync never", "error: invalid value 'never' for '--sync <WHEN>' [possible values: always, os]; try --help"),
        ("quorate-node --id 1 --cluster c --data d --snyc os", "error: unexpected argument '--snyc' found; tip: a similar argument exists: '--sync'; try --help"),
        ("quorate-node --id 1 --id 2 --cluster c --data d", "error: the argument '--id <ID>' cannot be used multiple times; try --help"),
        ("quorate-node init --nodes 0 --dir d", "error: invalid value '0' for '--nodes <N>': expected a whole number from 1 to 256; try --help"),
        ("quorate-node init --nodes 3", "error: the following required arguments were not provided: --dir <DIR>; try --help"),
        ("quorate-node --id 1 init --nodes 3 --dir d", "error: the subcommand 'init' cannot be used with '--id <ID>'; try --help"),
        ("kv fetch k", "error: unrecognized subcommand 'fetch'; tip: use `kv get KEY`; try --help"),
        ("kv get", "error: the following required arguments were not provided: <KEY>; try --help"),
        ("kv cas k", "error: the following required arguments were not provided: <OLD> <NEW>; try --help"),
        ("kv cas k new", "error: the following required arguments were not provided: <NEW>; try --help"),
        ("kv cas --absent k old new", "error: the argument '--absent' cannot be used with '[NEW]'; try --help"),
        ("kv --timeout-ms 0 get k", "error: invalid value '0' for '--timeout-ms <N>': expected a whole number of milliseconds from 1 to 600000, or a time such as 5s; try --help"),
    ];
    for (line, error) in errors {
        assert_eq!(refused(line), error, "{line}");
    }
}

#[test]
fn help_exits_with_0_and_lists_the_exit_codes() {
    for stop in [node(words("quorate-node --help")).map(drop), kv(words("kv --help")).map(drop)] {
        let stop = stop.expect_err("help stops");
        assert_eq!(stop.code(), 0);
        assert!(stop.to_string().contains("Exit codes:\n  0 "), "{stop}");
    }
}
