//! Runs the commands that the manual shows, and compares their outputs.
//!
//! The pages are `README.md` and those below `docs`. Each runs in one bash, in an empty directory, with
//! the four programs on `PATH`, and in a network of its own, so that it may use fixed ports.
//!
//! ````text
//! ```text file=NAME      The block is written to the file NAME.
//! ```sh                  The block is not run: it needs another system, or minutes.
//! ```console
//! $ COMMAND              Continued by a backslash at the end, or by a here-document.
//! took [..] ms           Standard output and error. `[..]` is any text within a line,
//! ...                    and this line is any number of lines.
//! [exit 1]               The exit code, unless it is 0.
//! ```
//! ```console sample      The output is that of one real run. Only the exit codes are compared,
//!                        and the first word of the first line, with which some line must start.
//! ````
//! A page runs up to the first step that needs something that this machine lacks; see `needs.rs`.
//! `PAGE=tutorial cargo test --workspace --test manual -- --ignored` runs one page.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{env, fs, thread};

mod cases;
mod links;
mod matching;
mod needs;
mod network;
mod page;
#[path = "../shared/mod.rs"]
mod shared;
mod shell;

use shared::{Project, programs};

/// How long a page may take on a busy machine.
const DEADLINE: Duration = Duration::from_secs(400);

#[test]
#[ignore = "slow"]
fn commands_print_what_the_manual_shows() {
    for program in ["checker", "quorate-node", "kv", "models"] {
        let is_built = programs().join(program).is_file();
        assert!(is_built, "{program} is not built; run `cargo build --workspace`");
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
    let pages = pages(root);
    assert!(!pages.is_empty(), "PAGE is not the name of a page, such as tutorial or README");

    // If all pages ran at once, each would spend most of its deadline waiting for the others.
    let thread_count = thread::available_parallelism().map_or(1, usize::from);
    let next = AtomicUsize::new(0);
    let check_pages = || {
        let mut failures = Vec::new();
        while let Some(page) = pages.get(next.fetch_add(1, Ordering::Relaxed)) {
            let text = fs::read_to_string(root.join(page)).expect("a page is text");
            println!("running {}", page.display());
            failures.extend(check(&page.display().to_string(), &text, DEADLINE).err());
        }
        failures
    };
    let failures: Vec<String> = thread::scope(|scope| {
        let threads: Vec<_> = (0..thread_count).map(|_| scope.spawn(check_pages)).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("no panic")).collect()
    });
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}

/// After an update, cargo would install the old program from that directory.
#[test]
fn no_installation_from_git_keeps_its_target_directory() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for page in pages(&root) {
        let text = fs::read_to_string(root.join(&page)).expect("a page is text");
        for line in text.lines().filter(|line| line.contains(" --git ")) {
            assert!(!line.contains("--target-dir"), "{}: {line}", page.display());
        }
    }
}

#[test]
fn no_block_of_the_readme_overflows() {
    // The page of a repository shows about this many columns.
    const COLUMNS_MAX: usize = 88;
    let text = fs::read_to_string("../README.md").expect("a page is text");
    for line in text.split("```").skip(1).step_by(2).flat_map(str::lines) {
        assert!(line.chars().count() <= COLUMNS_MAX, "{line}");
    }
}

/// The paths of the selected pages, relative to `root`.
fn pages(root: &Path) -> Vec<PathBuf> {
    let mut pages = vec![PathBuf::from("README.md")];
    let mut dirs = vec![PathBuf::from("docs")];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(root.join(&dir)).expect("the manual exists") {
            let path = dir.join(entry.expect("it is readable").file_name());
            if root.join(&path).is_dir() { dirs.push(path) } else { pages.push(path) }
        }
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    if let Some(selected) = env::var_os("PAGE") {
        pages.retain(|page| page.file_stem() == Some(&selected));
    }
    pages.sort();
    pages
}

/// Runs the page `name`. Fails with the place and the difference of each command that differs.
fn check(name: &str, text: &str, deadline: Duration) -> Result<(), String> {
    let mut steps =
        shared::page::steps(text).map_err(|(line, why)| format!("{name}:{line}: {why}\n"))?;
    let lacking = steps.iter().enumerate().find_map(|(at, step)| Some((at, needs::lacked(step)?)));
    if let Some((at, need)) = lacking {
        shared::machine::skip(&format!("{name} from line {}, which needs {need}", steps[at].line));
        steps.truncate(at);
    }
    let project = Project::empty("page");
    shared::shell::check(name, &steps, isolated_bash(&project), deadline)
}

/// A shell in a network of its own, where that is permitted. It has only the variables of a reader.
fn isolated_bash(project: &Project) -> Command {
    let mut bash = project.bash();
    bash.env_remove("BIN").env_remove("SCRIPTS").env_remove("TMPDIR");
    if network::is_available() {
        network::isolate(&mut bash);
    }
    bash
}

mod tests {
    use super::*;

    fn console(lines: &str) -> Result<(), String> {
        check("page", &format!("```console\n{lines}\n```\n"), DEADLINE)
    }

    #[test]
    fn commands_share_one_shell_and_its_files() {
        let page = "```text file=a/b.txt\nit's $HOME\n```\n\
                    ```console\n$ cd a; word=two; false\n[exit 1]\n$ echo $?\n1\n```\n\
                    ```sh\nfalse\n```\n\
                    ```console\n$ cat b.txt; echo $word >&2\nit's $HOME\ntwo\n```\n";
        assert_eq!(check("page", page, DEADLINE), Ok(()));
    }

    #[test]
    fn other_output_fails_with_the_place_and_the_difference() {
        let failure = "page:3: $ echo a; echo b\n  a\n- c\n+ b\n";
        assert_eq!(console("$ true\n$ echo a; echo b\na\nc"), Err(failure.to_string()));
    }

    #[test]
    fn sample_must_have_its_first_word_and_its_exit_code() {
        let sample = |command: &str| {
            let page = format!("```console sample\n$ {command}\nvalid 1\nmore\n```\n");
            check("page", &page, DEADLINE)
        };
        assert_eq!(sample("echo seed; echo valid 2"), Ok(()));
        assert!(sample("echo invalid 1").is_err() && sample("echo valid 1; false").is_err());
    }

    #[test]
    fn other_exit_code_fails() {
        for lines in ["$ false", "$ false\n...", "$ true\n[exit 1]", "$ false\n[exit 2]"] {
            assert!(console(lines).is_err(), "{lines}");
        }
    }

    #[test]
    fn page_that_does_not_reach_its_end_fails() {
        let why = console("$ exit 0\n$ true").expect_err("it ends early");
        assert!(why.starts_with("page:2: `exit 0` ended the shell"), "{why}");
        let why = check("page", "```console\n$ sleep 1000\n```\n", Duration::ZERO).unwrap_err();
        assert!(why.starts_with("page:2: `sleep 1000` reached the page's time limit"), "{why}");
    }
}
