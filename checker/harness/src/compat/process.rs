//! Processes: sequential clients that perform one operation at a time and record it.
//!
//! A process retires after an indeterminate operation, because that may still take effect. A new process
//! then continues the load of its client. As in Jepsen, process `p` belongs to client `p % clients`.

use std::io;

use super::clients::Client;
use super::workload::{Completion, Operation};
use crate::load::{self, Recorder};
pub use crate::load::{ClientLoad, Process, Shared};

impl<'a> Process<'a> {
    /// Creates a process that has done nothing yet.
    pub fn new(number: u64, client: Box<dyn Client>, recorder: &'a Recorder) -> Process<'a> {
        Process::of(number, Box::new(client), recorder)
    }

    /// Performs an operation and records both of its events. After [`Completion::Indeterminate`], the
    /// process must not be used again.
    pub fn perform(&mut self, operation: &Operation) -> Completion {
        Completion::of(self.run(&operation.current()), operation)
    }
}

/// Performs operations until the load is over, with a new process whenever one retires. Fails
/// if no socket can be opened.
pub fn run_client(
    load: ClientLoad<'_>,
    client: Box<dyn Client>,
    shared: &Shared<'_>,
) -> io::Result<()> {
    load::run_client(load, Box::new(client), shared)
}
