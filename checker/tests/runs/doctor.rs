//! `checker doctor` and the tests' own probe of the machine check each other.

use std::env;
use std::process::Command;

use super::machine::{self, Feature};
use super::text;
use crate::shared;

#[test]
fn doctor_agrees_with_the_probe() {
    let doctor = shared::checker().arg("doctor").output();
    let report = text(&doctor.expect("it was built"));
    for (feature, name) in [
        (Feature::Sandbox, "other systems"),
        (Feature::Disk, "power losses"),
        (Feature::Seccomp, "sync and syncfs"),
        (Feature::TimeOfDay, "their time of day"),
        (Feature::Scheduler, "runs that repeat exactly"),
    ] {
        let state = if machine::has(feature) { "works  " } else { "missing" };
        assert!(report.contains(&format!("{state}  {name}")), "{feature:?}:\n{report}");
    }
}

#[test]
#[ignore = "slow"]
fn missing_feature_skips_a_test_unless_it_is_required() {
    if !machine::has(Feature::Disk) {
        return;
    }
    // Each applies only within the namespaces that `unshare` creates.
    for (restriction, feature) in [
        ("echo 0 >/proc/sys/user/max_user_namespaces", "Sandbox"),
        ("mount --bind /dev/null /dev/net/tun", "Sandbox"),
        ("mount --bind /dev/null /dev/fuse", "Disk"),
    ] {
        let mut test = Command::new("unshare");
        test.args(["--map-root-user", "--mount", "sh", "-c"]);
        test.arg(format!(r#"{restriction} && exec "$0" doctor_agrees_with_the_probe"#));
        test.arg(env::current_exe().expect("Linux"));

        let output = test.env_remove(machine::REQUIRED).output().expect("it runs");
        let skip = format!("skipped: tests that need the feature {feature}");
        assert!(output.status.success() && text(&output).contains(&skip), "{}", text(&output));

        let output = test.env(machine::REQUIRED, "1").output().expect("it runs");
        let failure = format!("this machine lacks the feature {feature}");
        assert!(!output.status.success() && text(&output).contains(&failure), "{}", text(&output));
    }
}
