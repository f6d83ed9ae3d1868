//! How test commands end a run.

use super::test_commands::{EMBEDDED, SERVER, project, ran};

const SEARCH: &str = "search db.toml --time-limit 3 --no-shrink --seed 1 --jobs 1";

#[test]
#[ignore = "slow"]
fn each_seed_has_one_ending_and_a_search_needs_all() {
    let commands =
        [("anytime_a", "true"), ("eventually_a", "mkdir once"), ("finally_a", "mkdir once")];
    let Some(project) = project(EMBEDDED, &commands) else { return };
    ran(&project, &format!("{SEARCH} --seeds 2"), 0);
    assert!(
        ran(&project, &format!("{SEARCH} --seeds 1 --nemesis none"), 3)
            .contains("[ending-missing]")
    );
    let campaign =
        "run db.toml --time-limit 1 --nemesis none --deterministic --seed 1 --store series";
    ran(&project, &format!("{campaign} --seeds 1"), 3);
    ran(&project, "summary series", 3);
    ran(&project, &format!("{campaign} --seeds 2 --shard 2/2"), 0);
    ran(&project, "summary --complete series", 0);
    let said = ran(&project, "run db.toml --time-limit 1 --nemesis none --deterministic", 0);
    assert_eq!(said.matches("not run, because each seed has one ending").count(), 1, "{said}");
}

#[test]
#[ignore = "slow"]
fn no_restart_cures_a_server_before_eventually() {
    for (ending, has_restart) in [("eventually_a", false), ("finally_a", true)] {
        let Some(project) = project(SERVER, &[("parallel_driver_a", "true"), (ending, "true")])
        else {
            return;
        };
        ran(&project, "run db.toml --time-limit 1 --nemesis kill --deterministic", 0);
        assert_eq!(
            project.read("store/latest/history.jsonl").contains("kill before the final reads"),
            has_restart
        );
    }
}

#[test]
#[ignore = "slow"]
fn eventually_kills_long_drivers_but_some_driver_of_a_search_must_succeed() {
    let in_second_seed = r#"cd "${0%/*}/../.." && [ "$(wc -l <ended)" = 3 ] || sleep 1000"#;
    for (driver, code) in [(in_second_seed, 0), ("sleep 1000", 3)] {
        let commands =
            [("parallel_driver_a", driver), ("eventually_a", r#"echo >>"${0%/*}/../../ended""#)];
        let Some(project) = project(&format!("{SERVER}\ncommand_timeout = 2"), &commands) else {
            return;
        };
        let said = ran(&project, &format!("{SEARCH} --seeds 3 --nemesis pause"), code);
        assert!(said.contains("3 seeds: 3 valid"), "{said}");
        assert_eq!(said.contains("no driver succeeded in any seed"), code == 3, "{said}");
    }
}
