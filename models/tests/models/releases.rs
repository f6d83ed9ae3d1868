//! The command lines of a release keep working. `node/tests/releases/README.md` describes the samples.

use std::process::Command;

#[test]
fn flags_of_each_release_are_accepted() {
    let files = [
        include_str!("../releases/7925483/flags.txt"),
        include_str!("../releases/6e8fbaa/flags.txt"),
        include_str!("../releases/07bcf0e/flags.txt"),
        include_str!("../releases/2fa2947/flags.txt"),
        include_str!("../releases/100dbf3/flags.txt"),
    ];
    for line in files.concat().lines() {
        let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
        // An unknown flag or value before `--help` is still an error.
        let output = command.args(line.split(' ').skip(1)).arg("--help").output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
}
