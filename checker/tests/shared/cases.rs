//! Plain tests as text. The file `NAME.txt` beside a module `NAME.rs` has a section for each test that
//! the module lists in [`cases!`]. A section is a `console` block of the manual, with one difference:
//! the output may have further lines before, between and after the expected ones.
//!
//! ```text
//! # A comment.
//! $ options='--seed 1'         Commands before the first section run before each section.
//!
//! ## name_of_the_test
//! $ checker run $options       Runs in `Project::bash`. Write files with here-documents.
//! invalid · [..]               A whole line of the output. `[..]` is any text.
//! [exit 1]                     The exit code, unless it is 0.
//! ```
//!
//! Mark each name in that list as `quick` or `slow`. The runner of the manual executes the
//! sections. Systems and histories that several modules use are in `fixtures.rs` of each test
//! program.

use std::time::Duration;

use super::{Project, page, shell};

/// The time limit of a test in `scripts/slow.sh`.
const DEADLINE: Duration = Duration::from_secs(1_800);

/// Defines a test for each row of a table: `quick` or `slow`, the name of the test, and its one call.
macro_rules! tests {
    ($($speed:ident $name:ident: $call:expr,)+) => {
        $($crate::shared::tests!(@$speed $name $call);)+
    };
    (@quick $name:ident $call:expr) => {
        #[test]
        fn $name() { $call }
    };
    (@slow $name:ident $call:expr) => {
        #[test]
        #[ignore = "slow"]
        fn $name() { $call }
    };
}

/// As [`tests!`], for sections of `$file`. Each test evaluates `$project`, an `Option<Project>`.
macro_rules! cases {
    ($file:literal in $project:expr; $($speed:ident $name:ident,)+) => {
        $crate::shared::tests! {$(
            $speed $name:
                $crate::shared::cases::run($file, include_str!($file), stringify!($name), $project),
        )+}
    };
}
pub(crate) use {cases, tests};

/// Panics if [`check`] fails, and then keeps the files. Without a project, the test is left out.
pub(crate) fn run(file: &str, text: &str, name: &str, project: Option<Project>) {
    let Some(project) = project else { return };
    if let Err(why) = check(file, text, name, &project) {
        panic!("\n{why}the files are in {}", project.keep().display());
    }
}

/// Runs the section `name` of `text`, the contents of `file`.
pub(crate) fn check(file: &str, text: &str, name: &str, project: &Project) -> Result<(), String> {
    let mut section = None;
    let mut block = Vec::new();
    let mut has_command = false;
    for (number, line) in (1..).zip(text.lines()) {
        let is_comment = line.starts_with("# ") || line.is_empty();
        if let Some(heading) = line.strip_prefix("## ") {
            section = Some(heading);
        } else if !is_comment && section.is_none_or(|section| section == name) {
            has_command |= section.is_some() && line.starts_with("$ ");
            block.push((number, line));
        }
    }
    if !has_command {
        return Err(format!("{file}: no section {name} with a command\n"));
    }

    let steps = page::commands(block, among_other_lines);
    let steps = steps.map_err(|(line, why)| format!("{file}:{line}: {why}\n"))?;
    shell::check(file, &steps, project.bash(), DEADLINE)
}

/// The sections of `text` that the source of `module` does not list in [`cases!`].
pub(crate) fn without_test<'a>(text: &'a str, module: &str) -> Vec<&'a str> {
    let is_listed = |name: &str| {
        let entries = [format!("    quick {name},"), format!("    slow {name},")];
        module.lines().any(|line| entries.iter().any(|entry| entry == line))
    };
    let names = text.lines().filter_map(|line| line.strip_prefix("## "));
    names.filter(|name| !is_listed(name)).collect()
}

fn among_other_lines(expected: &[String]) -> Vec<String> {
    let mut pattern = vec![String::from("...")];
    pattern.extend(expected.iter().flat_map(|line| [line.clone(), String::from("...")]));
    pattern
}
