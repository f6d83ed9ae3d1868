//! How test commands end a run.

use crate::fixtures::{DRIVER, EMBEDDED, SERVER, with_commands};
use crate::shared::Text;

const SEARCH: &str = "search db.toml --time-limit 3 --no-shrink --seed 1 --jobs 1";

#[test]
#[ignore = "slow"]
fn each_seed_has_one_ending_and_a_search_needs_all() {
    let commands =
        [("anytime_a", "true"), ("eventually_a", "mkdir once"), ("finally_a", "mkdir once")];
    let Some(project) = with_commands(EMBEDDED, &commands) else { return };
    project.expect(&format!("{SEARCH} --seeds 2"), 0, &[]);
    project.expect(&format!("{SEARCH} --seeds 1 --nemesis none"), 3, &["[ending-missing]"]);
    let run = "run db.toml --time-limit 1 --nemesis none --deterministic";
    project.expect(&format!("{run} --seed 1 --store series --seeds 1"), 3, &[]);
    project.expect("summary series", 3, &[]);
    project.expect(&format!("{run} --seed 1 --store series --seeds 2 --shard 2/2"), 0, &[]);
    project.expect("summary --complete series", 0, &[]);
    project.expect(run, 0, &[]).has_once(&[
        "adding seed",
        "finally_a: 1 succeeded",
        "eventually_a: 1 succeeded",
    ]);
}

#[test]
#[ignore = "slow"]
fn no_restart_cures_a_server_before_eventually() {
    for (ending, has_restart) in [("eventually_a", false), ("finally_a", true)] {
        let Some(project) = with_commands(SERVER, &[DRIVER, (ending, "true")]) else { return };
        project.expect("run db.toml --time-limit 1 --nemesis kill --deterministic", 0, &[]);
        assert_eq!(project.history().contains("kill before the final reads"), has_restart);
    }
}

#[test]
#[ignore = "slow"]
fn eventually_kills_long_drivers_but_some_driver_of_a_search_must_succeed() {
    let in_second_seed = r#"cd "${0%/*}/../.." && [ "$(wc -l <ended)" = 3 ] || sleep 1000"#;
    for (driver, code) in [(in_second_seed, 0), ("sleep 1000", 3)] {
        let commands =
            [("parallel_driver_a", driver), ("eventually_a", r#"echo >>"${0%/*}/../../ended""#)];
        let description = format!("{SERVER}\ncommand_timeout = 2");
        let Some(project) = with_commands(&description, &commands) else { return };
        let line = format!("{SEARCH} --seeds 3 --nemesis pause");
        let said = project.expect(&line, code, &["3 seeds: 3 valid"]);
        assert_eq!(said.contains("no driver succeeded"), code == 3, "{said}");
    }
}

#[test]
#[ignore = "slow"]
fn single_run_adds_a_seed_for_each_command_without_a_turn() {
    for (broken, code) in [("", 0), ("first_b", 1), ("singleton_driver_b", 1), ("finally_b", 1)] {
        let names = [
            "first_a",
            "first_b",
            "singleton_driver_a",
            "singleton_driver_b",
            "finally_a",
            "finally_b",
        ];
        let commands = names.map(|name| (name, if name == broken { "false" } else { "true" }));
        let Some(project) = with_commands(EMBEDDED, &commands) else { return };
        for seed in [1, 2] {
            let line =
                format!("run db.toml --time-limit 1 --nemesis none --deterministic --seed {seed}");
            project.expect(&line, code, &[broken]);
        }
    }
}
