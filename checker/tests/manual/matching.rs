//! Tests the comparison of outputs, `shared/matching.rs`.

mod tests {
    use crate::shared::matching::*;

    /// The difference of two outputs whose lines are separated by `|`.
    fn compare(expected: &str, printed: &str) -> Option<String> {
        let lines = |text: &str| text.split_terminator('|').map(String::from).collect::<Vec<_>>();
        difference(&lines(expected), &lines(printed))
    }

    #[test]
    fn wildcards_match_text_and_lines() {
        for (expected, printed) in [
            ("", ""),
            ("a|b", "a|b"),
            ("[..] ms · [..] ms", "1 · 2 ms · 3 ms"),
            ("a[..]", "a"),
            ("...", ""),
            ("a|...|b|c", "a|b|x|b|c"),
            ("...|[exit 1]", "a|b|[exit 1]"),
        ] {
            assert_eq!(compare(expected, printed), None, "{expected} and {printed}");
        }
    }

    #[test]
    fn other_lines_do_not_match() {
        for (expected, printed) in [
            ("", "a"),
            ("a", ""),
            ("a", "ab"),
            ("a|b", "b|a"),
            ("valid[..]", "invalid"),
            ("[..] ms", "1 ms more"),
            ("a[..]a", "a"),
            ("a[..]b", "a|b"),
            ("[..]", ""),
            ("a ...", "a b"),
            ("...|a|...", "b|c"),
            ("...|a", "a|b"),
            ("...", "a|[exit 1]"),
            ("[..]", "[exit 1]"),
        ] {
            assert!(compare(expected, printed).is_some(), "{expected} and {printed}");
        }
    }

    #[test]
    fn difference_marks_only_the_lines_that_differ() {
        let marked = "  1 ms\n- b\n+ x\n  c\n  d\n";
        assert_eq!(compare("[..] ms|b|c|...", "1 ms|x|c|d").as_deref(), Some(marked));
    }
}
