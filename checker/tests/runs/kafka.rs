//! Maelstrom's workload `kafka`, on nodes that use its freedoms and on nodes that break its rules.

use crate::shared::machine::{self, Feature};
use crate::shared::{Project, Text};

const TEST: &str = "maelstrom test -w kafka --bin node --node-count 1 --concurrency 2n --rate 60 \
                    --time-limit 2 --key-count 2 --final-wait 1 --deterministic --seed 1";

fn project() -> Option<Project> {
    let project = Project::with_python(&[Feature::Scheduler])?;
    project.write("node.py", include_str!("descriptions/kafka_node.py"));
    project.write_script("node", &format!(r#"exec {} -S "$0.py" "$@""#, machine::python()?));
    Some(project)
}

#[test]
#[ignore = "slow"]
fn final_polls_wait_for_a_node_that_lags_but_not_for_ever() {
    let Some(project) = project() else { return };
    project.expect(&format!("{TEST} lags"), 0, &[]);
    project.expect(&format!("{TEST} hides-last"), 1, &["unseen write"]);
}

#[test]
#[ignore = "slow"]
fn committed_offset_must_not_skip_a_message() {
    let Some(project) = project() else { return };
    for habit in ["reports-next", "reports-minus-one", "doubts-commits"] {
        project.expect(&format!("{TEST} {habit}"), 0, &[]);
    }
    for bug in ["invents-commits", "commits-at-send"] {
        project.expect(&format!("{TEST} {bug}"), 1, &["invented commit"]);
        project.expect("verify store/latest", 1, &["invented commit"]);
    }
}

#[test]
#[ignore = "slow"]
fn option_with_a_typographic_dash_gets_a_warning() {
    let Some(project) = project() else { return };
    let line = format!("{TEST} plain \u{2013}-nemesis partition");
    project.expect(&line, 0, &["type --nemesis"]).has_once(&["warning"]);
}
