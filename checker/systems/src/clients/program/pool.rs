//! Keeps the programs of one client alive while the client uses other nodes.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;

use super::{Program, State};
use crate::clients::Connection;
use crate::lock::lock;
use crate::workloads::{Completion, Operation};

/// The most programs that a client keeps.
const IDLE_MAX: usize = 7;

/// A program without a success for this long is replaced when its client leaves the node: it may
/// never connect again.
const HOPELESS: Duration = Duration::from_secs(5);

/// The programs of one client that are not in use.
#[derive(Clone)]
pub(crate) struct Pool {
    programs: Arc<Mutex<Programs>>,
    /// Whether programs replace their broken connections, so that they can continue after any reply.
    do_programs_reconnect: bool,
}

#[derive(Default)]
struct Programs {
    idle: BTreeMap<NodeId, Member>,
    /// Programs that missed the timeout of their first request. A slow connect would never end if each were killed.
    late: BTreeMap<NodeId, Member>,
}

struct Member {
    program: Program,
    /// The time of the first of the failures since the latest operation that a node served.
    failing_since: Option<Instant>,
}

/// A program in use, which returns to its pool on drop if it can continue.
struct Lease {
    pool: Pool,
    node: NodeId,
    /// `None` only during the drop.
    member: Option<Member>,
    is_reusable: bool,
}

impl Programs {
    /// Makes the late programs idle that have replied, and ends those that will not.
    fn update(&mut self) {
        for (node, mut member) in std::mem::take(&mut self.late) {
            member.program.catch_up();
            if member.program.state() == State::Ready {
                member.failing_since = None;
                self.idle.entry(node).or_insert(member);
            } else if member.program.may_catch_up() {
                self.late.insert(node, member);
            }
        }
    }
}

impl Pool {
    pub(crate) fn new(do_programs_reconnect: bool) -> Pool {
        Pool { programs: Arc::default(), do_programs_reconnect }
    }

    /// Whether a program for `node` waits for its next operation.
    pub(crate) fn has_idle(&self, node: NodeId) -> bool {
        self.updated().idle.contains_key(&node)
    }

    fn updated(&self) -> MutexGuard<'_, Programs> {
        let mut programs = lock(&self.programs);
        programs.update();
        programs
    }

    /// Returns the program for `node`. `start`: starts one if there is none.
    pub(crate) fn connect(
        &self,
        node: NodeId,
        start: impl FnOnce() -> io::Result<Program>,
    ) -> io::Result<Box<dyn Connection>> {
        let idle = self.updated().idle.remove(&node);
        let member = match idle {
            Some(member) => member,
            None => Member { program: start()?, failing_since: None },
        };
        Ok(Box::new(Lease { pool: self.clone(), node, member: Some(member), is_reusable: true }))
    }
}

impl Connection for Lease {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        lock(&self.pool.programs).update();
        let Member { program, failing_since } = self.member.as_mut().expect("it is not dropped");
        let completion = program.perform(process, operation);
        *failing_since =
            (!completion.is_served()).then(|| failing_since.unwrap_or_else(Instant::now));
        let is_unknown = matches!(completion, Completion::Indeterminate(_));
        let is_hopeless = failing_since.is_some_and(|since| since.elapsed() >= HOPELESS);
        self.is_reusable = program.state() == State::Ready
            && (self.pool.do_programs_reconnect || !(is_unknown || is_hopeless));
        completion
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let Some(member) = self.member.take() else { return };
        let Programs { idle, late } = &mut *lock(&self.pool.programs);
        if idle.len() + late.len() >= IDLE_MAX {
            return;
        }
        if self.is_reusable {
            idle.insert(self.node, member);
        } else if member.program.may_catch_up() {
            late.entry(self.node).or_insert(member);
        }
    }
}
