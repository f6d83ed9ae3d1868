//! Finds the reasons why the program of a node cannot start, before it is tried.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use quorate_terminal::quoted;
use rustix::fs::{Access, access};

/// Fails with the cause and the remedy in one line. `named`: the path as the user wrote it.
pub(crate) fn check_program(program: &Path, named: &str) -> Result<(), String> {
    let name = quoted(named);
    if !program.is_file() {
        let mut remedy =
            String::from("give the path of an executable file, with --bin or --set program=./node");
        if named.contains(' ') || (!named.contains('/') && !program.is_dir()) {
            remedy += ". PATH is not searched, and arguments follow the options, as in \
                       --bin /usr/bin/python3 -- \"$PWD/node.py\"";
        }
        let state = if program.is_dir() { "a directory" } else { "missing" };
        return Err(format!("the node {name} is {state}: {remedy}"));
    }
    if access(program, Access::EXEC_OK).is_err() {
        return Err(format!("the node {name} is not executable; run: chmod +x {name}"));
    }
    let mut head = Vec::new();
    // A program may be executable without being readable.
    let _ = File::open(program).and_then(|file| file.take(256).read_to_end(&mut head));
    if head.starts_with("\u{feff}#!".as_bytes()) {
        return Err(format!(
            "the node {name} has a byte order mark before `#!`; save it as plain UTF-8"
        ));
    }
    let Some(rest) = head.strip_prefix(b"#!") else { return Ok(()) };
    let line =
        String::from_utf8_lossy(rest.split(|byte| *byte == b'\n').next().unwrap_or_default());
    if line.ends_with('\r') {
        return Err(format!(
            "the first line of the node {name}, {:?}, ends with CRLF, which Linux takes for a part of the \
             command; run: sed -i 's/\\r$//' {name}",
            format!("#!{line}")
        ));
    }
    match line.split_whitespace().next() {
        Some(interpreter) if !Path::new(interpreter).is_file() => Err(format!(
            "the first line of the node {name} names {interpreter:?}, which does not exist; install it, or \
             correct the line"
        )),
        _ => Ok(()),
    }
}

/// Whether a program is a script without `#!`, which the shell runs, whatever its language is.
pub(super) fn lacks_interpreter(program: &Path) -> bool {
    let mut head = [0; 2];
    let read = File::open(program).and_then(|mut file| file.read_exact(&mut head));
    read.is_ok() && ![*b"#!", *b"\x7fE"].contains(&head)
}
