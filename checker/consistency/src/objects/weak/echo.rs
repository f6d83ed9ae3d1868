//! Nodes that return what they get, as in Maelstrom's workload `echo`.

use super::{Cause, Found, completed, row};
use crate::history::objects::{Function, ObjectHistory};
use crate::history::spelled::{argument_and_result, is_echo};

/// Returns whether the history is vacuous.
pub(super) fn check(history: &ObjectHistory, found: &mut Found<'_>) -> bool {
    for echo in completed(history, Function::Echo) {
        let (sent, got) = argument_and_result(&echo.action.data);
        let got = got.unwrap_or_default();
        let is_right = is_echo(found.values, sent, got);
        found.count(if is_right { "echoed" } else { "wrong" }, 1);
        if !is_right {
            let [sent, got] = [sent, got].map(|value| found.values.shown(value).to_string());
            let process = found.values.who(echo.process);
            let sentence = format!("wrong echo: process {process} sent {sent}, but got {got}");
            found.violation(
                Cause::WrongEcho,
                sentence,
                vec![row(echo, format!("echo {sent}"), got)],
            );
        }
    }
    completed(history, Function::Echo).next().is_none()
}
