//! The files of a release keep working. `node/tests/releases/README.md`
//! describes the samples.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn path_of_0_8_opens() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    command.args("explore course --bug index 127.0.0.1:0 --path".split(' '));
    command.arg("0/0/1/1/0/0/3/2/1/6@2d21edb6e61e93a918df918df57de9668bd037090e992");
    let mut explorer = command.stdout(Stdio::piped()).spawn().unwrap();
    let headline = BufReader::new(explorer.stdout.take().unwrap()).lines().nth(3);
    explorer.kill().and_then(|()| explorer.wait()).unwrap();
    assert!(headline.unwrap().unwrap().starts_with("violated in 9 steps"));
}

/// The traces follow the protocol, which may change. So a copy gets the present ones.
#[test]
fn scenarios_of_0_8_run() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases/0.8/scenarios");
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    command.current_dir(&directory).args(["scenario", "--rewrite"]);
    for entry in samples.read_dir().unwrap() {
        let name = entry.unwrap().file_name();
        fs::copy(samples.join(&name), directory.path().join(&name)).unwrap();
        command.arg(name);
    }
    let output = command.output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "4 scenarios passed\n", "{output:?}");

    let saved = fs::read_to_string(directory.path().join("saved.txt")).unwrap();
    assert!(saved.contains("c1 <- n1 put k=a"), "{saved}");
}
