//! The message for an ordinary mistake has the cause and the next step.

use super::addresses::done;
use super::*;

#[test]
#[ignore = "slow"]
fn every_command_names_the_addresses_that_do_not_reply() {
    let temporary = cluster(1);
    let dir = temporary.path();
    let node = serving(dir);
    done(dir, &["backup", dir.join("old").to_str().expect("text")]);
    drop(node);

    let address = format!("n1 at {}", cluster_file(dir).1[0]);
    let lines = "get k|put k v|cas k a b|delete k|route k|health|status|status 1|member list|\
                 member remove 1|member replace 1|leader move 1|leader drain 1|backup new|\
                 restore old|restore --unlock|upgrade";
    for line in lines.split('|') {
        for options in [&["--timeout-ms", "50"][..], &["--timeout-ms", "50", "--json"]] {
            let mut command = kv(dir, options);
            command.current_dir(dir).args(line.split(' '));
            let (code, text, error) = ran(command);
            assert!(matches!(code, Some(1 | 2)), "{line}: {error}");
            if options.contains(&"--json") {
                serde_json::from_str::<Value>(&text).expect("one object");
            }
            let printed = text + &error;
            assert!(printed.contains(&address) && printed.contains("check that"), "{printed}");
        }
    }

    let piped = kv(dir, &["--timeout-ms", "50", "--json", "--keep-going"]);
    let (code, text, error) = fed(piped, b"put k v\nget k\n");
    let expected = r#"{"cause":"no reply in time","outcome":"fail","why":"not-sent"}
{"outcome":"indeterminate","why":"no reply in time"}
"#;
    assert_eq!((code, text.as_str()), (Some(1), expected));
    assert!(error.contains(&address) && error.lines().count() == 1, "{error}");
}

#[test]
fn mistakes_in_a_command_get_a_next_step() {
    let dir = cluster(1);
    let long_key = format!("put {} v", "k".repeat(2_000));
    for (line, step) in
        [("restore missing.backup", "check the path"), (&long_key, "shorten the key or value")]
    {
        let (_, _, error) = ran(kv(dir.path(), &Vec::from_iter(line.split(' '))));
        assert!(error.contains(step) && error.lines().count() == 1, "{error}");
        let (_, _, error) = fed(kv(dir.path(), &[]), line.as_bytes());
        assert!(error.contains(step), "{error}");
    }
    let (code, _, error) = fed(kv(dir.path(), &[]), b"kv get a");
    assert!(code == Some(254) && error.contains("without `kv`"), "{error}");
}

#[test]
fn mistakes_with_a_data_directory_get_a_next_step() {
    let temporary = cluster(2);
    let dir = temporary.path();
    let refused = |line: &str, step: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate-node"));
        command.current_dir(dir).args(line.split(' ')).stdin(Stdio::null());
        let (code, _, error) = ran(command);
        assert!(code == Some(1) && error.contains(step), "{line}: {error}");
    };
    let node = node(dir);
    refused("salvage --data data/1 --to saved", "stop that process");
    refused("salvage --data missing --to saved", "check the path after --data");
    refused("salvage --data cluster.json --to saved", "name a directory");
    refused("--id 2 --cluster cluster.json --data cluster.json", "name a directory");
    drop(node);
    refused("--id 2 --cluster cluster.json --data data/1", "check --id, --cluster and --data");
}
