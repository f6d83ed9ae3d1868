//! What our own programs need beyond the interface of this crate. It may change in any release.

#![allow(missing_docs, reason = "its modules repeat documented ones")]

pub use crate::explain::add_failed_insertion;
pub use crate::explain::cycles::{CycleInWords, EdgeInWords, keys};
pub use crate::explain::faults::{faults_around, faults_between};
pub use crate::explain::lost::LostCommits;
pub use crate::explain::proof_of_data::last_proof;
pub use crate::explain::serial::explain_impasse;
pub use crate::explain::timeline::{cells, prefix, row_ranks, shown, timeline};
pub use crate::history::calls::{Doubt, RecordedCall};
pub use crate::history::intake::Notes;
pub use crate::history::nemesis::{NemesisEvent, Role};
pub use crate::history::order::ranks;
pub use crate::history::read::{Syntax, read_any, read_calls};
pub use crate::history::spelled::{Workload, total};
pub use crate::history::time::Skew;
pub use crate::linearizability::check::check_all_until;
pub use crate::linearizability::eventual::check_eventual;
pub use crate::linearizability::missed_write::narrow_to_missed_writes;
pub use crate::linearizability::verdict::observed;
pub use crate::objects::bank::{Opening, Settlement, check_opened};
pub use crate::objects::causes::{Cause, Causes};
pub use crate::objects::check::{Classified, ClassifiedVerdict, check_with_causes};
pub use crate::objects::weak::{FinalPhase, Finals, Tallied, Tally, Weak, final_reads};
pub use crate::transactions::levels::check_with_impasse;

pub mod engine {
    pub use crate::engine::*;
}

pub mod kafka {
    pub use crate::history::kafka::*;
}

pub mod page {
    pub use crate::page::*;
}

pub mod watches {
    pub use crate::history::watches::*;
}

pub mod smallest {
    pub use crate::smallest::*;
}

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
