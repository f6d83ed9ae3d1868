//! Finds the final reads: those that began after the system had time to settle.

use hashbrown::HashMap;

use crate::history::objects::{Function, ObjectHistory};
use crate::history::{History, Rank};

/// What is known about the end of a test.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum FinalPhase {
    /// Only its marks `final?` show whether it has final reads.
    #[default]
    Unknown,
    /// It ends with a read of each process, which may lack its mark.
    Certain,
    /// It has marked final reads, unless it was cut short.
    Marked,
}

/// The final reads of an object.
#[derive(Default)]
pub struct Finals {
    /// Their invocations, in order.
    pub(in crate::objects) reads: Vec<Rank>,
    /// Whether the test has ended before them. No other read must then be complete.
    pub(in crate::objects) are_missing: bool,
}

/// Of the reads that are marked `final?`, returns the last successful one of each process.
pub fn final_reads(history: &ObjectHistory, whole: &History, phase: FinalPhase) -> Finals {
    let marked = &whole.notes.finals;
    if marked.is_empty() && phase == FinalPhase::Certain {
        return Finals { reads: inferred(history), are_missing: false };
    }
    let marked = hashbrown::HashSet::<(u64, u64)>::from_iter(marked.iter().copied());
    let reads =
        [Function::Read, Function::Poll].map(|function| super::completed(history, function));
    let reads = reads.into_iter().flatten().filter(|read| {
        whole
            .events
            .line(read.invoke)
            .is_some_and(|line| marked.contains(&(line.into(), read.process)))
    });
    let last = HashMap::<u64, Rank>::from_iter(reads.map(|read| (read.process, read.invoke)));
    let mut reads = Vec::from_iter(last.into_values());
    reads.sort();
    Finals { are_missing: reads.is_empty() && phase == FinalPhase::Marked, reads }
}

/// The reads that are the last operations of their processes, and follow the events of all adds.
pub(super) fn inferred(history: &ObjectHistory) -> Vec<Rank> {
    let (mut last, mut quiet) = (HashMap::new(), None);
    for operation in history.operations.iter().chain(&history.failed) {
        let latest = last.entry(operation.process).or_insert(operation.invoke);
        *latest = operation.invoke.max(*latest);
        if matches!(operation.action.function, Function::Add | Function::Send) {
            let is_open = operation.is_indeterminate();
            quiet = quiet.max(Some(if is_open { operation.invoke } else { operation.complete }));
        }
    }
    let reads = history.operations.iter().filter(|read| {
        !read.is_indeterminate() && Some(read.invoke) > quiet && last[&read.process] == read.invoke
    });
    reads.map(|read| read.invoke).collect()
}
