//! What a run tells its user about the limits of the scheduler. Only the first remark of each kind is kept.
//!
//! The output names each of these cases, and `results.json` has them in the field `deterministic`:
//!
//! - A call that is neither handled nor known to be safe goes to Linux, with a warning that the run
//!   may not repeat. A program that ends its first thread before the others also gets a warning.
//!   Neither changes the verdict.
//! - A program that uses `ptrace` or has 32 bits gets a warning. A thread that computes for 5 s
//!   without a system call is preempted. The run continues without a thread that waits inside the
//!   kernel for 2 s. In these cases, the verdict is unknown in place of crashed.
//! - TCP packets that the kernel drops are never retransmitted. The verdict is then unknown in
//!   place of invalid or crashed.
//! - If one virtual second needs more real time than the budget `stall`, the run ends as unknown,
//!   and names the busiest threads.

use std::collections::BTreeMap;

use super::World;
use crate::Limit;
use crate::sys::Tid;

/// The kind of a remark.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Topic {
    Spin,
    RealWait,
    NoClock,
    Zombie,
    Busy,
    /// A system call, by its number, that is not modelled with these arguments or at all.
    Call(i64),
    MountTable,
    Halt,
    Interrupt,
    SocketOption(&'static str),
}

/// See [`Summary`](crate::Summary).
#[derive(Default)]
pub(super) struct Remarks {
    pub caveats: BTreeMap<Topic, String>,
    pub refusals: BTreeMap<Topic, String>,
    pub limits: BTreeMap<Topic, Limit>,
}

impl World {
    /// Notes why the run may not repeat.
    pub(crate) fn add_caveat(&mut self, topic: Topic, tid: Tid, why: &str) {
        if !self.remarks.caveats.contains_key(&topic) {
            self.remarks.caveats.insert(topic, format!("{}: {why}", self.place(tid)));
        }
    }

    /// As [`World::add_caveat`], if a sound program may also fail or be late because of it.
    pub(crate) fn add_limit(&mut self, topic: Topic, tid: Tid, why: &str) {
        self.add_caveat(topic, tid, why);
        let time_ns = self.now - self.origin.unwrap_or(self.now);
        let what = &self.remarks.caveats[&topic];
        self.remarks.limits.entry(topic).or_insert_with(|| Limit { time_ns, what: what.clone() });
    }

    /// Notes that a socket option would have had an effect at this true time, on which a sound program may rely.
    pub(crate) fn add_ignored_option(&mut self, name: &'static str, time: u64) {
        let time_ns = time.saturating_sub(self.origin.unwrap_or(time));
        self.remarks.limits.entry(Topic::SocketOption(name)).or_insert_with(|| Limit {
time_ns,
what: format!("a program uses {name}, which has no effect in a deterministic run; try the same test in real time"),
});
    }

    /// Notes that a program did not get a feature or a speed that an old machine would lack, too.
    pub(crate) fn add_refusal(&mut self, topic: Topic, tid: Tid, why: &str) {
        if !self.remarks.refusals.contains_key(&topic) {
            self.remarks.refusals.insert(topic, format!("{}: {why}", self.place(tid)));
        }
    }

    /// The time, the group and the name of a thread, in words.
    pub(crate) fn place(&self, tid: Tid) -> String {
        let time = match self.origin {
            Some(origin) => format!("{:.6} s", (self.now - origin) as f64 / 1e9),
            None => format!("{:.6} s of the start-up", self.now as f64 / 1e9),
        };
        format!("at {time}, {}", self.name(tid))
    }

    /// The group and the name of a thread, in words.
    pub(super) fn name(&self, tid: Tid) -> String {
        let thread = &self.threads[&tid];
        let group =
            if thread.group == 0 { String::from("checker") } else { format!("n{}", thread.group) };
        let name = std::fs::read(format!("/proc/{tid}/comm")).unwrap_or_default();
        let id = thread.ids.last().unwrap_or(&tid);
        format!("{group}, thread {id} ({})", name.trim_ascii().escape_ascii())
    }
}
