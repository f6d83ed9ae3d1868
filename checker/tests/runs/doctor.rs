//! `checker doctor` and the tests' own probe of the machine check each other.

use std::env;
use std::process::Command;

use crate::shared::machine::{self, Feature};
use crate::shared::{self, Run};

#[test]
fn doctor_agrees_with_the_probe() {
    let report = shared::checker().arg("doctor").finish();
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

        let skip = format!("skipped: tests that need the feature {feature}");
        test.env_remove(machine::REQUIRED).expect(0, &[&skip]);

        let failure = format!("this machine lacks the feature {feature}");
        test.env(machine::REQUIRED, "1").expect(101, &[&failure]);
    }
}
