//! Wakes the threads that wait on futexes. Their users allow for wake-ups without a reason.

use super::{Address, Progress, State, Thread, World};
use crate::sys::{self, Tid};

/// The wait of a thread on a futex.
#[derive(Clone, Copy)]
pub(crate) struct FutexWait {
    pub address: Address,
    pub expected: u32,
    pub is_shared: bool,
    /// Only a wake-up that has one of these bits ends the wait.
    pub bits: u32,
    /// The [`World::calls`] at its start. The oldest wait ends first.
    pub order: u64,
}

/// The waits that a wake-up may end.
#[derive(Clone, Copy)]
pub(crate) struct FutexWake {
    pub address: Address,
    pub is_shared: bool,
    pub bits: u32,
    pub count_max: usize,
}

pub(crate) fn futex_word(tid: Tid, address: Address) -> Option<u32> {
    let mut bytes = [0; 4];
    sys::read(tid, address, &mut bytes).then_some(u32::from_le_bytes(bytes))
}

fn end_wait(thread: &mut Thread) {
    if let Some(call) = &mut thread.call {
        call.progress = Progress::Woken;
    }
    thread.wake();
}

impl World {
    /// Whether a scheduled thread of a process waits at this address.
    pub(crate) fn has_futex_waiter(&self, pid: Tid, address: Address) -> bool {
        self.threads.values().any(|thread| {
            thread.pid == pid
                && matches!(thread.state, State::Futex(wait) if wait.address == address)
        })
    }

    /// Wakes threads for `caller`. Returns their number in its own process.
    pub(crate) fn wake_futex(&mut self, caller: Tid, wake: FutexWake) -> i64 {
        let Thread { pid, group, .. } = self.threads[&caller];
        let mut waiting = Vec::new();
        for (tid, thread) in &mut self.threads {
            let State::Futex(wait) = thread.state else { continue };
            if thread.pid == pid {
                if wait.address == wake.address && wait.bits & wake.bits != 0 {
                    waiting.push((wait.order, *tid));
                }
            } else if wake.is_shared && wait.is_shared && thread.group == group {
                // Another process may have the word at another address, or another word at this one.
                let has_changed = || futex_word(*tid, wait.address) != Some(wait.expected);
                if wait.address == wake.address || has_changed() {
                    end_wait(thread);
                }
            }
        }

        waiting.sort_unstable();
        waiting.truncate(wake.count_max);
        for (_, tid) in &waiting {
            end_wait(self.thread_mut(*tid));
        }
        waiting.len() as i64
    }

    /// Wakes the threads whose words the kernel may have changed.
    pub(super) fn wake_changed_futexes(&mut self) {
        for (tid, thread) in &mut self.threads {
            if let State::Futex(FutexWait { address, expected, is_shared: true, .. }) = thread.state
                && futex_word(*tid, address).is_some_and(|word| word != expected)
            {
                end_wait(thread);
            }
        }
    }
}
