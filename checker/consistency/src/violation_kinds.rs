//! The names of the violations of all data models.

use crate::objects::Cause;

/// The names that violations can have, in any data model.
pub fn violation_kinds() -> Vec<String> {
    let mut kinds = vec!["cyclic-versions"];
    kinds.extend(Cause::ALL.map(Cause::name));
    kinds.extend(crate::linearizability::Cause::ALL.map(|cause| cause.name()));
    kinds.extend(crate::transactions::Anomaly::ALL.map(|anomaly| anomaly.name()));

    let mut kinds = Vec::from_iter(kinds.into_iter().map(String::from));
    for cycle in ["G0", "G1c", "G-single-item", "G2-item", "G-nonadjacent-item"] {
        kinds.extend(["", "-process", "-realtime"].map(|suffix| format!("{cycle}{suffix}")));
    }
    kinds
}
