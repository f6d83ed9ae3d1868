//! Maelstrom's workload `kafka`, on nodes that use its freedoms and on nodes that break its rules.

use super::descriptions::Project;
use super::storage::expect;
use super::{deterministic, write_script};

const TEST: &str = "maelstrom test -w kafka --bin node --node-count 1 --concurrency 2n --rate 60 \
                    --time-limit 2 --key-count 2 --final-wait 1 --deterministic --seed 1";

fn project() -> Option<Project> {
    let project = Project::new()?;
    deterministic::store()?;
    project.write("node.py", include_str!("descriptions/kafka_node.py"));
    write_script(&project.dir.join("node"), &format!(r#"exec {} -S "$0.py" "$@""#, project.python));
    Some(project)
}

#[test]
#[ignore = "slow"]
fn final_polls_wait_for_a_node_that_lags_but_not_for_ever() {
    let Some(project) = project() else { return };
    expect(&project, &format!("{TEST} lags"), 0, &[]);
    expect(&project, &format!("{TEST} hides-last"), 1, &["unseen write"]);
}

#[test]
#[ignore = "slow"]
fn committed_offset_must_not_skip_a_message() {
    let Some(project) = project() else { return };
    for habit in ["reports-next", "reports-minus-one", "doubts-commits"] {
        expect(&project, &format!("{TEST} {habit}"), 0, &[]);
    }
    for bug in ["invents-commits", "commits-at-send"] {
        expect(&project, &format!("{TEST} {bug}"), 1, &["invented commit"]);
        expect(&project, "verify store/latest", 1, &["invented commit"]);
    }
}

#[test]
#[ignore = "slow"]
fn option_with_a_typographic_dash_gets_a_warning() {
    let Some(project) = project() else { return };
    let line = format!("{TEST} plain \u{2013}-nemesis partition");
    let said = expect(&project, &line, 0, &["type --nemesis"]);
    assert_eq!(said.matches("warning").count(), 1, "{said}");
}
