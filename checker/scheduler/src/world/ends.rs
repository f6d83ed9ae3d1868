//! The ends of threads and processes. The kernel tears a process down in real time, so the scheduler waits
//! for each end, and kills processes one after another.

use super::{State, Topic, World};
use crate::procfs;
use crate::sys::{self, Tid};

impl World {
    /// Kills a process, and waits for its end.
    pub(crate) fn kill(&mut self, pid: Tid) {
        self.kill_namespace(pid);
        if self.processes.contains_key(&pid) {
            self.end_waits(pid);
            sys::kill(pid, libc::SIGKILL);
            self.await_end(pid);
        }
    }

    /// Prepares the end of a process. Its waits have copies of its files, which would keep these open.
    pub(crate) fn end_waits(&mut self, pid: Tid) {
        for thread in self.threads.values_mut() {
            if thread.pid == pid && thread.waits() {
                thread.wake();
            }
        }
    }

    /// If `init` is process 1 of a namespace, kills all others there.
    pub(crate) fn kill_namespace(&mut self, init: Tid) {
        let is_member = |pid: &&Tid| **pid != init && self.processes[pid].inits.contains(&init);
        for pid in self.processes.keys().filter(is_member).copied().collect::<Vec<Tid>>() {
            self.kill(pid);
        }
    }

    /// Waits for the end of all processes that the kernel is killing.
    pub(crate) fn await_dying(&mut self) {
        let is_dying = |world: &World, pid: Tid| {
            let mut threads = world
                .threads
                .iter()
                .filter(|(_, it)| it.pid == pid && !matches!(it.state, State::Zombie));
            match threads.clone().find(|(_, thread)| thread.is_stopped()) {
                Some((tid, _)) => sys::event_number(*tid).is_none(),
                None => threads.next().is_none(),
            }
        };
        while let Some(pid) = self.processes.keys().copied().find(|pid| is_dying(self, *pid)) {
            self.await_end(pid);
        }
    }

    /// The process may have been the last user of a replaced disk, whose free thread then ends, too.
    fn await_end(&mut self, pid: Tid) {
        self.wait_until(|world| !world.processes.contains_key(&pid));
        self.await_free_threads();
    }

    /// Lets the first thread of a process end before the others. The kernel reports that only with the last one.
    pub(crate) fn end_first_thread(&mut self, tid: Tid) {
        sys::resume(tid, false, 0);
        while procfs::activity(tid).is_some_and(|(state, _)| state != 'Z') {
            std::thread::yield_now();
        }
        self.thread_mut(tid).state = State::Zombie;
        self.wake_changed_futexes();
        let why = "the first thread of a process has ended before the others; let it wait for them";
        self.add_caveat(Topic::Zombie, tid, why);
    }

    /// Removes a thread that has ended, and wakes those that wait for that.
    pub(super) fn reap(&mut self, tid: Tid, code: Option<i32>) {
        let Some(thread) = self.threads.remove(&tid) else { return };
        if !matches!(thread.state, State::Free) {
            // The kernel has changed the words on which `join` and robust locks wait.
            self.wake_changed_futexes();
        }
        let Some(process) = self.processes.remove(&tid) else { return };
        self.threads.retain(|_, thread| thread.pid != tid);
        self.timers.retain(|timer| timer.pid != tid || timer.is_file());
        self.work.forget(tid);
        self.release_vfork(tid);
        if tid == self.guest {
            self.exit = Some(code);
        }
        let mut signalled = vec![process.parent];
        for (pid, orphan) in self.processes.iter_mut().filter(|(_, it)| it.parent == tid) {
            orphan.parent = orphan.inits.last().copied().filter(|init| init != pid).unwrap_or(0);
            signalled.extend([*pid, orphan.parent]);
        }
        for pid in signalled {
            self.signalled(pid, None);
        }
        // An ancestor may have asked for the orphans.
        let waits =
            |it: &&mut super::Thread| matches!(it.state, State::Child) && it.group == thread.group;
        self.threads.values_mut().filter(waits).for_each(|it| it.wake());
    }

    pub(super) fn release_vfork(&mut self, child: Tid) {
        let parents = self
            .threads
            .values_mut()
            .filter(|it| matches!(it.state, State::Vfork(of) if of == child));
        parents.for_each(|parent| parent.wake());
    }
}
