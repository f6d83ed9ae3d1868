//! A mistake that the user can correct exits with 254, and its message has the next step.

use crate::shared::{Project, Run, Text};

#[test]
fn wrong_path_or_name_gets_one_line_with_the_remedy() {
    let project = Project::empty("project");
    project.write("file", "");
    project.write("shop.toml", "prot = 1");
    project.write("old/test.json", "{}");
    for (line, remedy) in [
        ("run shop", "the description shop.toml?"),
        ("try shpo.toml", "the description shop.toml?"),
        ("try other.toml", "`checker new`"),
        ("try shop.toml", "did you mean `port`?"),
        ("run old", "`checker run --replay old`"),
        ("run history.edn", "`checker verify history.edn`"),
        ("run --nemesis kill pause", "by commas"),
        ("run etcd --partitions 3", "--nemesis partition"),
        ("run --replay file", "use the directory of a finished run"),
        ("summary file", "use the directory of a finished run"),
        ("report file", "use the directory of a finished run"),
        ("bench --node-bin file", "chmod +x file"),
        ("bench --node-bin /bin/sh --store file", "give a directory that can be written"),
        ("verify file --proof file/proof", "give a file that can be written"),
        ("new file/shop", "in a directory that can be written"),
        ("new shop", "choose another name"),
    ] {
        project.expect(line, 254, &[remedy]).has_one_line();
    }
    let mut maelstrom = project.checker("maelstrom test --bin");
    maelstrom.arg("python3 node.py").expect(254, &["arguments follow"]).has_one_line();
    let mut bench = project.checker("bench --node-bin /bin/sh");
    bench.env("TMPDIR", "file").expect(254, &["set TMPDIR"]).has_one_line();
}

#[test]
fn built_in_client_is_not_written_beside_another_library() {
    let project = Project::empty("project");
    project.expect("new nats", 0, &["wrote checker_protocol.py"]);
    project.expect("new consul", 0, &["kept checker_protocol.py"]);
    project.write("checker_protocol.py", "edited");
    project.expect("new zookeeper", 254, &["checker_protocol.py differs", "another directory"]);
    project.expect("new zookeeper", 254, &["checker_protocol.py differs"]);
}

#[test]
fn second_description_shares_the_client_and_replaces_nothing() {
    let project = Project::empty("project");
    project.expect("new mydb", 0, &["wrote mydb.toml", "wrote client.py"]);
    project.write("client.py", "edited");
    project.expect("new shop", 0, &["wrote shop.toml", "kept client.py"]);
    project.write("shop.toml", "edited");
    project.expect("new shop", 254, &["shop.toml: it exists already"]);
    assert_eq!([project.read("client.py"), project.read("shop.toml")], ["edited"; 2]);
}

#[test]
#[ignore = "slow"]
fn partitions_are_called_groups_and_a_store_must_be_writable() {
    let project = Project::new();
    project.write("file", "");
    for command in ["run", "run --seeds 2", "search"] {
        let line = format!("{command} --partitions 3 --nemesis none --store file");
        project.expect(&line, 254, &["replication groups", "--nemesis partition", "--store file"]);
    }
}

#[test]
#[ignore = "slow"]
fn failed_start_is_a_mistake_only_if_the_description_is_surely_wrong() {
    let Some(project) = Project::with_python(&[]) else { return };
    project.write("server.sh", "sleep 1000");
    for (fields, options, code, words) in [
        ("run = 'true'\nversion = 'no-such-db'\ninstall = 'get it'", "", 254, "install it: get it"),
        ("run = 'no-such-db'", "--seeds 2", 254, "add its directory to `path`"),
        ("run = 'sh ./server.sh'", "", 254, "write {{here}}/server.sh"),
        ("run = 'sleep 1000'\nsetup = 'exit 3'", "", 255, "`setup` fails"),
        ("run = 'exit 7'", "", 255, "rule: incomplete · remedy: correct what the error names"),
    ] {
        project.describe(&["client = 'redis'\nnodes = 1\n", fields]);
        project.expect(&format!("run db.toml --nemesis none {options}"), code, &[words]);
    }
    project.describe(&["client = ['cat']\nnodes = 1\nrun = 'sleep 1000'\nready = 'no-such-cli'"]);
    project.expect("run db.toml --nemesis none", 254, &["add its directory to `path`"]);
    project.expect("summary", 4, &["unfinished"]);
}
