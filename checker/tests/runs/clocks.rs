//! Clock faults of real nodes, and the error without libfaketime.

use std::path::Path;

use crate::shared::machine;
use crate::shared::{Project, Run};

#[test]
#[ignore = "slow"]
fn error_without_the_library_names_the_package() {
    let project = Project::new();
    let mut command = project.run_with(Path::new("any"), "--nemesis kill,clock");
    command.env("PATH", "").expect(254, &["--nemesis clock", "package faketime"]);
    assert!(!project.exists("store/latest"));
}

#[test]
#[ignore = "slow"]
fn clock_faults_are_seen_to_take_effect() {
    let Some(project) = machine::has_faketime().then(Project::new) else { return };
    project.run("--nemesis clock --seed 1 --time-limit 6 --nemesis-interval 1.5").expect(0, &[]);
    let faults = project.faults();
    assert!(faults.len() > 1, "{faults:?}");
    assert!(faults.iter().all(|fault| fault["touched"].as_u64() > Some(0)), "{faults:?}");
}
