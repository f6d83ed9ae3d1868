//! The program `models`.

mod check;
mod counts;
mod releases;
mod simulate;

use std::process::{Command, Output};

/// Runs the program.
fn models(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_models"));
    command.args(arguments).output().expect("the program was built with this test")
}

/// Returns the exit code and the standard output.
fn result(output: Output) -> (i32, String) {
    let stdout = String::from_utf8(output.stdout).expect("the program prints UTF-8");
    (output.status.code().unwrap_or(-1), stdout)
}
