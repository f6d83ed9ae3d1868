//! The table of the manual is generated from the rules. `REWRITE=1` writes it again.

use std::{env, fs};

use crate::commands::line::grammar;
use crate::verdict::manual::{Entry, entries};

const PAGE: &str = "../docs/reference/verdicts.md";
const HEADER: &str = "| rule | result | condition | remedy |\n|---|---|---|---|\n";

#[test]
fn manual_has_exactly_the_rules_of_the_code() {
    let row = |entry: &Entry| {
        let Entry { name, scope, condition, remedy, .. } = entry;
        format!("| `{name}` | {} | {condition} | {remedy} |\n", scope.label())
    };
    let rows = String::from_iter(entries().iter().map(row));
    let page = fs::read_to_string(PAGE).expect("the manual");
    let (before, rest) = page.split_once(HEADER).expect("the page has the table");
    let after =
        String::from_iter(rest.split_inclusive('\n').skip_while(|line| line.starts_with('|')));

    let expected = format!("{before}{HEADER}{rows}{after}");
    if env::var_os("REWRITE").is_some() {
        fs::write(PAGE, &expected).expect("the manual is writable");
    } else {
        assert!(page == expected, "{PAGE} is stale; run this test with REWRITE=1");
    }
}

#[test]
fn each_rule_has_a_remedy_whose_options_exist() {
    let grammar = grammar();
    let arguments = grammar.get_subcommands().flat_map(|command| {
        command.get_subcommands().chain([command]).flat_map(clap::Command::get_arguments)
    });
    let options = Vec::from_iter(arguments.filter_map(clap::Arg::get_long));
    for Entry { name, condition, remedy, details, .. } in entries() {
        assert!(!remedy.is_empty(), "{name}");
        let text = [condition, remedy, details].join(" ");
        let words = text.split(|c: char| !c.is_ascii_lowercase() && c != '-');
        for option in words.filter_map(|word| word.strip_prefix("--")) {
            assert!(options.contains(&option), "{name} names --{option}");
        }
    }
}
