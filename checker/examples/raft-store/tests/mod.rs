//! Scripted runs of whole clusters, in memory.

mod cluster;
mod fake_host;
mod held_out;

use crate::bugs::Bug;

#[test]
fn table_lists_every_bug_in_order() {
    let table = include_str!("../../../../scripts/calibration/raft-bugs.tsv");
    let listed: Vec<&str> =
        table.lines().skip(1).filter_map(|row| row.split('\t').next()).collect();
    let names: Vec<String> = Bug::all().map(|bug| bug.to_string()).collect();
    assert_eq!(listed, names);
}
