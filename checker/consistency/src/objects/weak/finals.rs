//! Finds the final reads: those that began after the system had time to settle.

use hashbrown::HashMap;

use crate::history::objects::{Function, ObjectHistory};
use crate::history::{Events, Rank};

/// Returns the invocations of the final reads, in order: of the reads that are marked `final?`, the last
/// successful one of each process. `has_final_phase`: whether the test is known to end with a read of each
/// process, so that no marks are needed.
pub fn final_reads(history: &ObjectHistory, events: &Events, has_final_phase: bool) -> Vec<Rank> {
    let marked = &events.notes().finals;
    if marked.is_empty() {
        return if has_final_phase { inferred(history) } else { Vec::new() };
    }
    let marked = hashbrown::HashSet::<(u64, u64)>::from_iter(marked.iter().copied());
    let reads = super::completed(history, Function::Read).filter(|read| {
        events.line(read.invoke).is_some_and(|line| marked.contains(&(line.into(), read.process)))
    });
    let last = HashMap::<u64, Rank>::from_iter(reads.map(|read| (read.process, read.invoke)));
    let mut finals = Vec::from_iter(last.into_values());
    finals.sort();
    finals
}

/// The reads that are the last operations of their processes, and follow the events of all adds.
pub(super) fn inferred(history: &ObjectHistory) -> Vec<Rank> {
    let (mut last, mut quiet) = (HashMap::new(), None);
    for operation in history.operations.iter().chain(&history.failed) {
        let latest = last.entry(operation.process).or_insert(operation.invoke);
        *latest = operation.invoke.max(*latest);
        if operation.action.function == Function::Add {
            let is_open = operation.is_indeterminate();
            quiet = quiet.max(Some(if is_open { operation.invoke } else { operation.complete }));
        }
    }
    let reads = history.operations.iter().filter(|read| {
        !read.is_indeterminate() && Some(read.invoke) > quiet && last[&read.process] == read.invoke
    });
    reads.map(|read| read.invoke).collect()
}
