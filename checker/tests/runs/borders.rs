//! The borders of `docs/internals/architecture.md`: modules use only those below them, and a node's driver stays free
//! of I/O.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn sources(dir: &Path) -> Vec<PathBuf> {
    let paths =
        fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
    let all = paths.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] });
    all.filter(|path| path.extension().is_some_and(|it| it == "rs")).collect()
}

/// The statements of a source, without its comments and unit tests.
fn statements(text: &str) -> Vec<String> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().lines();
    let code =
        code.map(str::trim).filter(|line| !line.starts_with("//") && !line.starts_with("#["));
    Vec::from_iter(code).join(" ").split(';').map(|it| it.trim().to_string()).collect()
}

/// Whether a statement uses the module `name` of `root`, in a path or in a list of imports.
fn uses(statement: &str, root: &str, name: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let prefix = format!("{root}::");
    !statement.starts_with("pub use ")
        && statement.match_indices(&prefix).any(|(at, _)| {
            let rest = &statement[at + prefix.len()..];
            let mut paths = match rest.strip_prefix('{') {
                Some(list) => list.split(", "),
                None => rest.split(" "),
            };
            let count = if rest.starts_with('{') { usize::MAX } else { 1 };
            !statement[..at].ends_with(is_word)
                && paths
                    .by_ref()
                    .take(count)
                    .any(|it| it.trim().split(|c| !is_word(c)).next() == Some(name))
        })
}

#[test]
fn code_that_collects_facts_names_no_verdict_and_the_verdict_reads_only_facts() {
    for (dir, forbidden) in [
        ("src/run", &["Verdict", "Outcome", "rules::", "waivers::", "decide("][..]),
        (
            "src/verdict",
            &["std::fs", "std::env", "Instant", "now()", "Recorder", "stdio", "crate::run"],
        ),
    ] {
        for file in
            sources(Path::new(dir)).iter().filter(|file| !file.starts_with("src/verdict/tests"))
        {
            let code = statements(&fs::read_to_string(file).expect("a source")).concat();
            let found = forbidden.iter().find(|word| code.contains(**word));
            assert_eq!(found, None, "{}", file.display());
        }
    }
}

/// The modules in the table below a heading of the architecture, the lowest first.
fn layers(heading: &str) -> Vec<String> {
    let page = fs::read_to_string("../docs/internals/architecture.md").expect("it is there");
    let (_, section) = page.split_once(&format!("## {heading}\n")).expect(heading);
    let rows = section.lines().skip_while(|line| !line.starts_with("|-")).skip(1);
    let cells = rows.map_while(|row| row.split('|').nth(1));
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(String::from).collect()
}

/// Each statement of the module `name` in `dir` that uses one of `others`. `root`: the path of their parent.
fn uses_of(dir: &Path, root: &str, name: &str, others: &[String]) -> Vec<String> {
    let own = dir.join(name);
    let files = if own.is_dir() { sources(&own) } else { vec![own.with_extension("rs")] };
    let mut found = Vec::new();
    for file in files {
        // Tests may make their inputs with any layer.
        let path = file.with_extension("");
        if path.iter().any(|part| part == "tests" || part == "pinned") {
            continue;
        }
        let module =
            path.strip_prefix(dir).expect("it is inside").iter().filter(|part| *part != "mod");
        let relative_root = vec!["super"; module.count()].join("::");
        for statement in statements(&fs::read_to_string(&file).expect("a source")) {
            let statement = statement.replace("pub use ", "use ");
            let is_used = |other: &String| {
                let without_longer_paths =
                    statement.replace(&format!("super::{relative_root}"), "");
                uses(&statement, root, other) || uses(&without_longer_paths, &relative_root, other)
            };
            if others.iter().any(is_used) {
                found.push(format!("{}: {statement}", file.display()));
            }
        }
    }
    found
}

#[test]
fn modules_use_only_those_below_them() {
    for (heading, dir, root) in [
        ("Layers of the checker", "src", "crate"),
        ("Layers of the library for histories", "consistency/src", "crate"),
        ("Layers of the models", "../models/src", "crate"),
        ("Layers of the simulator", "../models/src/simulation", "simulation"),
    ] {
        let layers = layers(heading);
        let entries =
            fs::read_dir(dir).expect("a directory").map(|entry| entry.expect("an entry").path());
        let mut modules = BTreeSet::from_iter(
            entries.map(|path| path.file_stem().expect("a name").display().to_string()),
        );
        modules.retain(|name| !["lib", "main", "mod"].contains(&name.as_str()));
        assert_eq!(BTreeSet::from_iter(layers.clone()), modules, "{heading}");

        for (position, name) in layers.iter().enumerate() {
            assert_eq!(uses_of(Path::new(dir), root, name, &layers[position + 1..]), [""; 0]);
        }
    }
}

#[test]
fn use_is_found_in_paths_and_lists() {
    for statement in
        ["use crate::run::Plan", "use crate::{exit, run}", "let it = crate::run::run(plan)"]
    {
        assert!(uses(statement, "crate", "run"), "{statement}");
    }
    for statement in ["use crate::runner::run", "pub use crate::run::Plan", "use my_crate::run"] {
        assert!(!uses(statement, "crate", "run"), "{statement}");
    }
}

#[test]
fn driver_reads_no_clock_and_has_no_socket_thread_or_file() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/src");
    let forbidden = [
        "Instant::now",
        ".elapsed()",
        "SystemTime",
        "Socket::",
        "thread",
        "fs::",
        "getrandom",
        "server::",
    ];
    for module in ["driver", "throttle", "wal/batcher"] {
        let mut files = sources(&root.join(module));
        files.push(root.join(module).with_extension("rs"));
        for file in files.iter().filter(|file| !file.ends_with("tests.rs")) {
            for statement in statements(&fs::read_to_string(file).expect("a source")) {
                assert!(
                    !forbidden.iter().any(|word| statement.contains(word)),
                    "{}: {statement}",
                    file.display()
                );
            }
        }
    }
}
