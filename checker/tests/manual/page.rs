//! Tests the parser of pages, `shared/page.rs`.

mod tests {
    use crate::shared::page::*;

    fn run(line: usize, command: &str, expected: &[&str]) -> Step {
        let expected = expected.iter().map(|text| text.to_string()).collect();
        Step { line, action: Action::Run { command: command.to_string(), expected } }
    }

    #[test]
    fn command_continues_after_a_backslash_and_in_a_here_document() {
        let page = "```console\n$ a \\\n  b\nout\n\n$ cat <<'END'\n$ c\nEND\nin\n$ d <<<e\n```";
        let expected = [
            run(2, "a \\\n  b", &["out"]),
            run(6, "cat <<'END'\n$ c\nEND", &["in"]),
            run(10, "d <<<e", &[]),
        ];
        assert_eq!(steps(page), Ok(expected.into()));
    }

    #[test]
    fn block_in_a_list_is_run() {
        let page = "1. First:\n\n   ```console\n   $ a\n     b\n   ```";
        assert_eq!(steps(page), Ok(vec![run(4, "a", &["  b"])]));
    }

    #[test]
    fn other_blocks_are_not_run() {
        assert_eq!(steps("```sh\n$ a\n```\n````text\n```console\n$ b\n```\n````"), Ok(vec![]));
    }

    #[test]
    fn malformed_block_is_refused() {
        for block in ["$ a", "output\n```", "$ a \\\n```", "$ cat <<END\ntext\n```"] {
            assert!(steps(&format!("```console\n{block}")).is_err(), "{block}");
        }
    }
}
