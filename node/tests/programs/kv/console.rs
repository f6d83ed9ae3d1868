//! Commands on standard input.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::Stdio;

use rustix::pty::{self, OpenptFlags};
use serde_json::{Value, json};

use super::{Process, cluster, fed, kv, ran, serving};
use crate::descriptors::closed_pipe;

#[test]
fn piped_values_are_stored_as_a_shell_would_pass_them() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let script = b"\xef\xbb\xbfput a 1\r\n\r\n# a's note\nput note 'to do:\ndelete a\n'\n\
                   put path \"C:\\data\"\nput bytes \xff\nget a\nget note\nget path\nget bytes --json";
    let printed = "ok\nok\nok\nok\n1\nto do:\ndelete a\n\nC:\\data\n\
                   {\"outcome\":\"ok\",\"value_hex\":\"ff\"}\n";
    assert_eq!(fed(kv(dir.path(), &[]), script), (Some(0), printed.into(), String::new()));
}

#[test]
fn commands_ignore_letter_case_but_keys_and_values_do_not() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let script = b"PUT A aValue\nput a GET\nGet A\nGET a\nMEMBER List\nEXIT\nnot run";
    let (code, printed, error) = fed(kv(dir.path(), &[]), script);
    assert!(code == Some(0) && printed.starts_with("ok\nok\naValue\nGET\n"), "{printed}{error}");
}

#[test]
fn piped_commands_stop_at_the_first_error_with_its_code() {
    let dir = cluster(1);
    let node = serving(dir.path());
    let (large, endless) =
        (format!("put k {}", "v".repeat(70_000)), "'\n".to_owned() + &"v".repeat(1 << 20));
    for (line, code, why) in [
        ("ptu k v", 254, "line 2: unrecognized subcommand 'ptu'"),
        ("put k -h", 254, "line 2: an argument looks like -h"),
        ("put k 'open", 254, "line 2: a quote is not closed; add the closing '"),
        ("get k --cluster other.json", 254, "when you start the console"),
        ("put k --file -", 254, "name a file"),
        ("backup -", 254, "name a file"),
        (&endless, 254, "line 2: the command has more than"),
        (&large, 1, "configuration.md\nkv: stopped at line 2"),
    ] {
        let script = format!("put first 1\n{line}\ndelete first\n");
        let (found, text, error) = fed(kv(dir.path(), &[]), script.as_bytes());
        assert!(found == Some(code) && text == "ok\n" && error.contains(why), "{why}: {error}");
        assert!(code != 254 || error.lines().count() == 1, "{error}");

        let (found, text, error) = fed(kv(dir.path(), &["--json"]), script.as_bytes());
        let objects: Vec<Value> = text.lines().map(|line| line.parse().expect("JSON")).collect();
        assert_eq!((found, objects.len(), error.as_str()), (Some(code), 2, ""), "{why}");
        assert_eq!(objects[1]["outcome"], "fail");
    }
    assert_eq!(ran(kv(dir.path(), &["get", "first"])).0, Some(0));
    assert_eq!(ran(kv(dir.path(), &["get", "k"])).0, Some(1));
    assert!(fed(kv(dir.path(), &[]), b"\xff\xfeg\0e\0t\0").2.contains("save it as UTF-8"));
    drop(node);
    for (script, code) in [("get k\nhelp\n", 2), ("put k v\nhelp\n", 1)] {
        let (found, text, _) = fed(kv(dir.path(), &["--timeout-ms", "100"]), script.as_bytes());
        assert_eq!((found, text.as_str()), (Some(code), ""), "{script}");
    }
}

#[test]
fn keep_going_runs_all_commands_and_exits_with_the_first_error() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let script =
        format!("get {}\nxyz k --json\nput 'a key' v\nstatus\nexit\nget\n", "k".repeat(2_000));
    let (code, text, error) = fed(kv(dir.path(), &["--keep-going"]), script.as_bytes());
    assert_eq!(
        (code, error.as_str()),
        (
            Some(1),
            "kv: too large: the limit is 1024 bytes; shorten the key or value, or see \"limits\" \
             in docs/reference/configuration.md\n"
        )
    );
    let (object, rest) = text.split_once('\n').expect("several lines");
    let cause = "unrecognized subcommand 'xyz'; try --help";
    let expected = json!({"outcome": "fail", "why": "invalid", "cause": cause, "line": 2});
    assert_eq!(object.parse::<Value>().expect("JSON"), expected);
    assert!(rest.starts_with("ok\nnode  up "), "{text}");
}

#[test]
fn program_gets_each_answer_before_it_sends_the_next_command() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let mut command = kv(dir.path(), &["--json"]);
    let mut console =
        Process::of(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs"));
    let mut input = console.child.stdin.take().expect("it is piped");
    let mut output = BufReader::new(console.child.stdout.take().expect("it is piped")).lines();
    for (line, answer) in [
        ("get k", "missing"),
        ("cas k a b", "missing"),
        ("put k 'a\nb'", "ok"),
        ("cas --absent k b", "mismatch"),
    ] {
        writeln!(input, "{line}").expect("it reads");
        let found = output.next().expect("it continues").expect("text");
        assert!(found.contains(answer), "{line}: {found}");
    }
    drop(input);
    assert_eq!(console.child.wait().expect("it ends").code(), Some(0));
}

#[test]
fn closed_output_is_an_error_if_commands_remain() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    for (script, code) in [("put a 1\n\n", 0), ("put a 1\nput b 2\n", 254)] {
        let mut command = kv(dir.path(), &[]);
        command.stdout(closed_pipe());
        assert_eq!(fed(command, script.as_bytes()).0, Some(code), "{script}");
    }
}

#[test]
fn console_at_a_terminal_continues_after_errors() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
    let mut keyboard = File::from(pty::openpt(flags).expect("a terminal"));
    pty::unlockpt(&keyboard).expect("it is ours");
    let mut command = kv(dir.path(), &[]);
    // Without line editing, which may discard what is typed ahead.
    command.env("TERM", "dumb").stdin(pty::ioctl_tiocgptpeer(&keyboard, flags).expect("its end"));
    let mut console =
        Process::of(command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("it runs"));
    keyboard.write_all(b"xyz k\nput k 'a\nb'\nexit\n").expect("it reads");
    let mut error = String::new();
    console.child.stderr.take().expect("it is piped").read_to_string(&mut error).expect("text");
    assert_eq!(error, "kv: unrecognized subcommand 'xyz'; try --help\n");
    assert_eq!(console.child.wait().expect("it ends").code(), Some(0));
    assert_eq!(ran(kv(dir.path(), &["get", "k"])).1, "a\nb\n");
}
