//! An operator who follows a message literally loses no acknowledged write.
//!
//! The operator of these tests is in a hurry: of the steps that a message allows, they take the
//! most harmful one.

use std::fs;

use super::addresses::done;
use super::*;

/// Returns `quorate-node`, to run in `dir`.
fn program(dir: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
    command.current_dir(dir).args(line.split(' ')).stdin(Stdio::null());
    command
}

/// Starts a node, and returns it with the first error in its log.
fn first_error(dir: &Path, id: &str) -> (Process, String) {
    let mut command = program(dir, &format!("--id {id} --cluster cluster.json --data data/{id}"));
    let mut node = Process::of(command.stderr(Stdio::piped()).spawn().expect("it runs"));
    let mut log = BufReader::new(node.child.stderr.take().expect("it is piped")).lines();
    let error = log.find(|line| line.as_ref().is_ok_and(|line| line.contains("ERROR")));
    (node, error.expect("an error").expect("text"))
}

/// Runs the command that `message` quotes, and that starts with `start`. Returns whether it
/// succeeded.
fn run_quoted(dir: &Path, message: &str, start: &str) -> bool {
    let mut quoted = message.split('`').skip(1).step_by(2);
    let line = quoted.find(|line| line.starts_with(start));
    let line = line.unwrap_or_else(|| panic!("no `{start}` in: {message}"));
    let command = match line.split_once(' ').expect("it has arguments") {
        ("kv", arguments) => {
            let mut command = kv(dir, &Vec::from_iter(arguments.split(' ')));
            command.current_dir(dir);
            command
        }
        ("quorate-node", arguments) => program(dir, arguments),
        (name, _) => panic!("unknown program {name}"),
    };
    ran(command).0 == Some(0)
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).expect("it is ours");
    for entry in fs::read_dir(from).expect("it is there").map(Result::unwrap) {
        fs::copy(entry.path(), to.join(entry.file_name())).expect("it is ours");
    }
}

/// Returns a stopped cluster in which only n1 and n3 have the acknowledged value `paid`. n2 and
/// the directory `backup`, a copy of n3, have the earlier value `open`.
fn cluster_with_stale_n2() -> TempDir {
    let temporary = cluster(3);
    let dir = temporary.path();
    let [_one, two, three] = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["put", "order", "open"]);
    done(dir, &["member", "list", "--wait"]);
    drop((two, three));
    copy(&dir.join("data/3"), &dir.join("backup"));
    let _three = launch(dir, "cluster.json", "3", &[]);
    done(dir, &["put", "order", "paid"]);
    temporary
}

#[test]
#[ignore = "slow"]
fn advice_for_lost_data_keeps_a_write_whose_other_holder_is_down() {
    for lost in ["", "identity", "wal-0000000000000001.log"] {
        let temporary = cluster_with_stale_n2();
        let dir = temporary.path();
        let data = dir.join("data/3");
        match lost {
            "" => fs::remove_dir_all(&data).expect("it is ours"),
            file => fs::remove_file(data.join(file)).expect("it is ours"),
        }
        let (_, message) = first_error(dir, "3");
        let _ = fs::rename(&data, dir.join("rest"));
        let _two = launch(dir, "cluster.json", "2", &[]);

        let mut nodes = Vec::new();
        if message.contains("Never start a node on a copy or backup") {
            assert!(!run_quoted(dir, &message, "kv health"));
            assert!(message.contains("start the members that are down"), "{message}");
            nodes.push(launch(dir, "cluster.json", "1", &[]));
            done(dir, &["health"]);
            nodes.push(launch(dir, "cluster.json", "3", &[]));
            assert!(run_quoted(dir, &message, "kv member replace"));
            // n2 and the new disk must have the write.
            nodes.remove(0);
        } else {
            copy(&dir.join("backup"), &data);
            nodes.push(launch(dir, "cluster.json", "3", &[]));
        }
        assert_eq!(done(dir, &["get", "order"]), "paid\n", "{message}");
    }
}

#[test]
#[ignore = "slow"]
fn advice_for_an_older_copy_keeps_the_later_write() {
    let temporary = cluster_with_stale_n2();
    let dir = temporary.path();
    fs::remove_dir_all(dir.join("data/3")).expect("it is ours");
    copy(&dir.join("backup"), &dir.join("data/3"));
    let one = launch(dir, "cluster.json", "1", &[]);
    let (three, message) = first_error(dir, "3");
    assert!(message.contains("Never start a node on a copy or backup"), "{message}");

    drop(three);
    let _two = launch(dir, "cluster.json", "2", &[]);
    done(dir, &["health"]);
    fs::rename(dir.join("data/3"), dir.join("rest")).expect("it is ours");
    let _three = launch(dir, "cluster.json", "3", &[]);
    assert!(run_quoted(dir, &message, "kv member replace"));
    drop(one);
    assert_eq!(done(dir, &["get", "order"]), "paid\n");
}

#[test]
#[ignore = "slow"]
fn advice_after_the_loss_of_a_majority_keeps_the_only_copy() {
    let temporary = cluster_with_stale_n2();
    let dir = temporary.path();
    for id in ["2", "3"] {
        fs::remove_dir_all(dir.join("data").join(id)).expect("it is ours");
        let format = format!("format --id {id} --cluster cluster.json --data data/{id}");
        assert_eq!(ran(program(dir, &format)).0, Some(0), "no member is up to refuse it");
    }
    let one = launch(dir, "cluster.json", "1", &[]);
    let (three, message) = first_error(dir, "3");
    let status = ran(kv(dir, &["status"])).1;
    assert!(!status.contains("no node has entries"), "{status}");

    drop((one, three));
    if message.contains("remove their data") || message.contains("empty and format that node") {
        fs::remove_dir_all(dir.join("data/1")).expect("it is ours");
    }
    let (code, _, error) = fed(program(dir, "salvage --data data/1 --to saved"), b"local\n");
    assert_eq!(code, Some(0), "{error}after: {message}");
    assert!(run_quoted(dir, &message, "quorate-node salvage"));

    let new = cluster(1);
    let _node = serving(new.path());
    done(new.path(), &["restore", dir.join("saved").to_str().expect("text")]);
    assert_eq!(done(new.path(), &["get", "order"]), "paid\n");
}

#[test]
#[ignore = "slow"]
fn replacement_advises_an_empty_directory_only_if_the_others_are_a_majority() {
    const ADVICE: &str = "empty directory";
    let refusal = |dir: &Path| {
        let (code, _, error) = ran(kv(dir, &["member", "replace", "1", "--timeout-ms", "60000"]));
        assert!(code == Some(1) && error.contains("n1 runs on its listed disk"), "{error}");
        error
    };
    let single = cluster(1);
    let _node = serving(single.path());
    let error = refusal(single.path());
    assert!(!error.contains(ADVICE), "it has the only copy: {error}");

    let temporary = cluster(3);
    let dir = temporary.path();
    let [_one, _two, three] = ["1", "2", "3"].map(|id| start(dir, id));
    done(dir, &["member", "list", "--wait"]);
    // A busy machine may take longer than the timeout for a reply.
    assert!((0..10).any(|_| refusal(dir).contains(ADVICE)));
    drop(three);
    let error = refusal(dir);
    assert!(!error.contains(ADVICE), "n2 alone is not a majority: {error}");
}

#[test]
fn advice_for_a_restore_into_a_cluster_with_keys_keeps_these_keys() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let _node = serving(dir);
    let old = dir.join("old.backup");
    let old = old.to_str().expect("text");
    done(dir, &["backup", old]);
    done(dir, &["put", "order", "paid"]);
    let (code, _, message) = ran(kv(dir, &["restore", old]));
    assert!(code == Some(1) && message.contains("check --cluster"), "{message}");
    assert!(run_quoted(dir, &message, "kv backup"));

    let new = cluster(1);
    let _node = serving(new.path());
    done(new.path(), &["restore", dir.join("FILE").to_str().expect("text")]);
    assert_eq!(done(new.path(), &["get", "order"]), "paid\n");
}

#[test]
fn advice_for_a_stopped_script_runs_no_write_twice() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let _node = serving(dir);
    for mistake in ["put k".to_owned(), format!("put k {}", "v".repeat(70_000))] {
        let lines = ["put order open", &mistake, "put last 1"];
        let (_, _, message) = fed(kv(dir, &[]), lines.join("\n").as_bytes());
        done(dir, &["put", "order", "paid"]);

        let skipped = usize::from(message.contains("the earlier lines have run"));
        fed(kv(dir, &["--keep-going"]), lines[skipped..].join("\n").as_bytes());
        assert_eq!(done(dir, &["get", "order"]), "paid\n", "{message}");
    }
}

#[test]
#[ignore = "slow"]
fn write_with_an_unknown_outcome_warns_against_a_second_one() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let node = serving(dir);
    let mut console = kv(dir, &["--timeout-ms", "3000"]);
    console.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut console = console.spawn().expect("it runs");
    let mut input = console.stdin.take().expect("it is piped");
    let mut output = BufReader::new(console.stdout.take().expect("it is piped")).lines();
    writeln!(input, "put order open").expect("it reads");
    assert_eq!(output.next().expect("a result").expect("text"), "ok");

    drop(node);
    writeln!(input, "put order paid").expect("it reads");
    let Output { status, stderr, .. } = console.wait_with_output().expect("it ends");
    let message = String::from_utf8(stderr).expect("text");
    assert!(status.code() == Some(2) && message.contains("can apply it twice"), "{message}");
}

#[test]
fn advice_for_a_second_change_of_the_secret_keeps_the_new_secret() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let step = |step: &str| ran(program(dir, &format!("secret {step} --cluster cluster.json")));
    let secrets = || fs::read_to_string(dir.join("cluster.secret")).expect("it is there");
    let leaked = secrets();
    step("add");
    step("switch");

    let (_, _, message) = step("add");
    for name in ["switch", "drop"] {
        if message.contains(&format!("`secret {name}`")) {
            step(name);
        }
    }
    assert_ne!(secrets(), leaked, "{message}");
}

#[test]
fn advice_for_an_existing_file_keeps_the_secret_of_the_nodes() {
    let dir = cluster(1);
    let line = "client-secret --cluster cluster.json --to cluster.secret";
    let (code, _, message) = ran(program(dir.path(), line));
    assert!(code == Some(254) && !message.contains("remove"), "{message}");
}
