//! Results count only for the test and the build that they are of.

use crate::fixtures::{SERVER, with_commands};
use crate::shared::{Project, cases};

const REAL: &str = "run db.toml --time-limit 1 --rate 10 --nemesis none --seed 1 --jobs 1";
const VIRTUAL: &str =
    "run db.toml --time-limit 1 --rate 10 --nemesis none --seed 1 --jobs 1 --deterministic";
const SEARCH: &str = "search db.toml --time-limit 3 --nemesis kill --no-shrink --seed 1 --jobs 1";

/// Its driver loads a file outside the project, through a link that no text names.
fn with_library() -> Option<Project> {
    let project = with_commands(SERVER, &[("parallel_driver_a", r#". "${0%/*}"/../../cur*"#)])?;
    project.write("../sound", "test -z \"$PLANTED_BUG\"");
    project.write("../broken", "false");
    project.link("sound", "../current");
    Some(project)
}

cases! {
    "builds.txt" in with_library();
    slow resume_notices_any_variable_but_those_of_ci_systems,
    slow shards_merge_across_spellings_but_not_across_builds,
    slow campaign_hides_no_run_of_another_test_with_its_seed,
    slow seeds_that_resume_has_rejected_do_not_complete_a_summary,
    slow campaign_whose_program_changes_is_not_valid,
    slow named_default_fault_that_is_left_out_gets_a_line,
}

#[test]
#[ignore = "slow"]
fn resume_counts_only_the_seeds_of_the_files_that_run_now() {
    for command in [REAL, VIRTUAL, SEARCH] {
        let Some(project) = with_library() else { return };
        project.expect(&format!("{command} --seeds 1"), 0, &[]);
        let resume = format!("{command} --seeds 1 --resume");
        project.shell("ln -sf broken ../current", 0, &[]);
        project.expect(&resume, 1, &["run again: ../broken has changed"]);
        project.shell("ln -sf sound ../current", 0, &[]);
        project.expect(&resume, 0, &["resuming after 1 finished seed"]);
        project.write("../sound", "exit 5");
        project.expect(&resume, 1, &["run again: ../sound has changed"]);
    }
}
