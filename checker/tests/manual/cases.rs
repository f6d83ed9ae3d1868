//! Tests the runner of cases, `shared/cases.rs`.

use std::fs;

use crate::shared::{Project, cases, files_in};

#[test]
fn case_fails_with_another_exit_code_a_missing_line_or_no_section() {
    let check = |lines: &str| {
        let text = format!("$ say() {{ seq 3; return $1; }}\n## other\n$ false\n## it\n{lines}");
        cases::check("a.txt", &text, "it", &Project::empty("case"))
    };
    assert_eq!(check("$ say 0\n# a comment\n2\n\n$ say 4\n1\n3\n[exit 4]"), Ok(()));
    for lines in
        ["$ say 1", "$ say 0\n[exit 1]", "$ say 1\n[exit 2]", "$ say 0\n4", "$ say 0\n3\n1"]
    {
        assert!(check(lines).is_err_and(|why| why.starts_with("a.txt:5: $ say")), "{lines}");
    }
    assert!(check("").is_err_and(|why| why.contains("no section it")));
}

#[test]
fn each_section_of_cases_has_a_test() {
    assert_eq!(cases::without_test("## a\n## b", "    slow a,\n    // slow b,"), ["b"]);
    for file in ["tests/runs", "tests/verify"].iter().flat_map(|dir| files_in(dir, "txt")) {
        let text = fs::read_to_string(&file).expect("text");
        let module = fs::read_to_string(file.with_extension("rs")).expect("a module");
        assert_eq!(cases::without_test(&text, &module), [""; 0], "{}", file.display());
    }
}
