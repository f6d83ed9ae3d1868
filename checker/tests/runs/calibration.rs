//! One seed of the cheap cells of the calibration, and the cases in which `scripts/calibrate.sh` fails.

use crate::fixtures::with_examples;
use crate::shared::cases;

cases! {
    "calibration.txt" in with_examples();
    quick gate_rows_get_their_verdicts,
    slow slow_rows_get_their_verdicts,
    slow schedules_and_searches_get_their_verdicts,
    slow running_clusters_get_their_verdicts,
    slow running_cluster_keeps_its_ports_while_a_node_is_down,
    slow broken_system_that_passes_in_one_way_fails_the_calibration,
    slow each_kind_of_disagreement_fails_the_calibration,
    quick calibration_without_a_complete_row_is_refused,
    slow exit_code_0_means_that_the_test_has_happened,
    quick unknown_way_is_refused,
    slow run_that_reaches_the_time_limit_says_so,
}
