//! Deletes in the workload `register`.

use crate::fixtures::{JOURNAL, JOURNAL_RUN, journal_store};
use crate::shared::Text;

const DECLARED: &str = r#"operations = ["read", "write", "delete"]"#;

#[test]
#[ignore = "slow"]
fn deleted_key_that_comes_back_is_found() {
    let Some(project) = journal_store() else { return };
    project.describe(&[JOURNAL, DECLARED]);
    project.expect(JOURNAL_RUN, 0, &[]);
    project.history().has(&[r#""f":"delete""#]);
    let line = format!("{JOURNAL_RUN} --set bug=skips-tombstones");
    project.expect(&line, 1, &["the key came back"]);
}

#[test]
#[ignore = "slow"]
fn deletes_need_a_declaration_and_linearizable_registers() {
    let Some(project) = journal_store() else { return };
    for fields in [["", ""], [DECLARED, "promises.register = 'sequential'"]] {
        project.describe(&[JOURNAL, fields[0], fields[1]]);
        project.expect(&JOURNAL_RUN.replace("kill", "none"), 0, &[]);
        project.history().lacks(&[r#""f":"delete""#]);
    }
}
