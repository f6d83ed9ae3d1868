//! Deletes in the workload `register`.

use super::descriptions::Project;
use super::storage::expect;
use super::{deterministic, systems};

pub const STORE: &str = r#"
store = ["PYTHON", "-S", "journal.py", "{{set.bug}}"]
set.bug = "none"
"#;

const DECLARED: &str = r#"operations = ["read", "write", "delete"]"#;

pub const RUN: &str = "run db.toml --deterministic --nemesis kill --nemesis-interval 1 --time-limit 3 \
                       --rate 60 --keys 2 --concurrency 2 --seed 1";

pub fn project() -> Option<Project> {
    let project = Project::new().filter(|project| systems::has_disks(&project.dir))?;
    deterministic::store()?;
    project.write("journal.py", include_str!("descriptions/journal.py"));
    Some(project)
}

fn has_deletes(project: &Project) -> bool {
    project.read("store/latest/history.jsonl").contains(r#""f":"delete""#)
}

#[test]
#[ignore = "slow"]
fn deleted_key_that_comes_back_is_found() {
    let Some(project) = project() else { return };
    project.describe(&[STORE, DECLARED]);
    expect(&project, RUN, 0, &[]);
    assert!(has_deletes(&project));
    expect(&project, &format!("{RUN} --set bug=skips-tombstones"), 1, &["the key came back"]);
}

#[test]
#[ignore = "slow"]
fn deletes_need_a_declaration_and_linearizable_registers() {
    let Some(project) = project() else { return };
    for fields in [["", ""], [DECLARED, "promises.register = 'sequential'"]] {
        project.describe(&[STORE, fields[0], fields[1]]);
        expect(&project, &RUN.replace("kill", "none"), 0, &[]);
        assert!(!has_deletes(&project), "{fields:?}");
    }
}
