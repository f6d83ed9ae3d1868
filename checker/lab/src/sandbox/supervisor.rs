//! Answers the system calls of a node that would bypass its simulated disk or clock: `sync` and
//! `syncfs`, which Linux does not pass on to the disk, and the waits of [`deadlines`].

use std::io;
use std::path::Path;
use std::sync::OnceLock;
use std::thread;
use std::time::Duration;

use super::deadlines::{self, Deadlines};
use super::in_thread;
use super::seccomp::{Call, Event, Listener, Reply, Rule};
use crate::disk::Mount;

const SYNCS: [Rule; 2] = [
    Rule { number: libc::SYS_sync, arguments: &[], pointer: None },
    Rule { number: libc::SYS_syncfs, arguments: &[], pointer: None },
];

/// How long Linux may take to report that a thread has ended.
const THREAD_END: Duration = Duration::from_secs(5);

/// Fails with the reason and the remedy if the checker cannot answer system calls on this machine.
/// Nodes then run nevertheless, but `sync` and `syncfs` do not reach their disks, and their waits
/// ignore [`set_time`](super::set_time).
pub fn check_seccomp() -> Result<(), &'static str> {
    static RESULT: OnceLock<Result<(), &str>> = OnceLock::new();
    let install = || {
        // Outside the sandbox, only such a thread may install a filter.
        rustix::thread::set_no_new_privs(true)?;
        Listener::install(&[])
    };
    *RESULT.get_or_init(|| match in_thread(install).flatten() {
        // Older versions do not report the end, and some cannot execute a selected call.
        Ok(listener) if matches!(listener.receive(Some(THREAD_END)), Event::End) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::ResourceBusy => {
            Err("a container or WSL already uses seccomp notifications; run the checker outside it")
        }
        _ => Err("no seccomp notifications; use Linux 5.8 or later on x86-64, arm64 or riscv64, \
                  and in Docker --security-opt seccomp=unconfined"),
    })
}

/// The calls to answer for one start of a node.
pub(super) struct Supervisor {
    disk: Option<Mount>,
    sets_time: bool,
}

impl Supervisor {
    /// `sets_time`: whether the node may get another time of day. Returns `None` if there is nothing
    /// to answer, or if this machine does not allow it.
    pub(super) fn new(disk: Option<Mount>, sets_time: bool) -> Option<Supervisor> {
        let is_needed = disk.is_some() || sets_time;
        (is_needed && check_seccomp().is_ok()).then_some(Supervisor { disk, sets_time })
    }

    /// Selects the calls of the current thread and of all processes that it starts.
    pub(super) fn listen(&self) -> io::Result<Listener> {
        let syncs = SYNCS.iter().filter(|_| self.disk.is_some());
        let waits = deadlines::WAITS.iter().filter(|_| self.sets_time);
        Listener::install(&syncs.chain(waits).collect::<Vec<&Rule>>())
    }

    /// Answers calls in a new thread until the node has ended. `init`: the id of its process 1.
    pub(super) fn start(self, listener: Listener, init: u32) -> io::Result<()> {
        let deadlines = Deadlines::of(init);
        let thread = thread::Builder::new().name("supervisor".to_owned());
        quorate_scheduler::guest::free_next_thread();
        thread.spawn(move || self.serve(&listener, deadlines)).map(drop)
    }

    fn serve(&self, listener: &Listener, mut deadlines: Deadlines) {
        thread::scope(|scope| {
            loop {
                match listener.receive(deadlines.timeout()) {
                    Event::Call(call) if SYNCS.iter().any(|rule| rule.number == call.number) => {
                        // A sync may be slow, and must not delay other calls.
                        let sync = move || listener.reply(&call, self.sync(&call));
                        if thread::Builder::new().spawn_scoped(scope, sync).is_err() {
                            sync();
                        }
                    }
                    Event::Call(call) => deadlines.start_wait(call, listener),
                    Event::Nothing => {}
                    Event::End => return,
                }
                deadlines.end_waits(listener);
            }
        });
    }

    /// Other file systems never lose power, so `sync` need not wait for them.
    fn sync(&self, call: &Call) -> Reply {
        let file = format!("/proc/{}/fd/{}", call.thread, call.arguments[0] as i32);
        let is_affected = |disk: &&Mount| match call.number {
            libc::SYS_sync => true,
            _ => disk
                .contains(Path::new(&file))
                .unwrap_or_else(|error| error.kind() != io::ErrorKind::NotFound),
        };
        let disk = self.disk.as_ref().filter(is_affected);
        disk.map_or(Reply::Execute, |disk| Reply::Return(disk.sync_all()))
    }
}
