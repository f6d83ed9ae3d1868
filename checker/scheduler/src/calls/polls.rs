//! `epoll`, `poll` and `select`.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;
use rustix::event::PollFlags;

use super::files::is_ready;
use super::{Action, Call, finish};
use crate::clock::{MILLISECOND, NEVER};
use crate::sys;
use crate::vdso::NO_TIME;
use crate::world::{State, Stream, World};

/// The most files of one call.
const FILES_MAX: u64 = 1 << 16;

/// What differs among these calls.
struct Wait {
    /// Copies of its files. `None` if one is on a disk, and so always ready, or is not open.
    files: Option<Vec<(Stream, PollFlags)>>,
    /// The position of the argument with the timeout, and its unit. Zero: it is a number of milliseconds.
    timeout: (usize, u64),
    /// The address of the signal mask during the call, or null.
    mask: u64,
}

impl World {
    pub(super) fn epoll(&mut self, call: &mut Call) -> Action {
        let files = self.stream(call, call.arguments[0]).map(|file| vec![(file, PollFlags::IN)]);
        let mask = if call.number == SYS_epoll_wait { 0 } else { call.arguments[4] };
        let timeout = (3, u64::from(call.number == SYS_epoll_pwait2));
        self.await_files(call, Wait { files, timeout, mask }).unwrap_or(Action::Reply(0))
    }

    pub(super) fn poll(&mut self, call: &mut Call) -> Action {
        let [address, count, _, mask, ..] = call.arguments;
        let mut bytes = call.bytes(address, 8 * count.min(FILES_MAX) as usize);
        let entries = bytes.as_chunks_mut::<8>().0.iter_mut().filter_map(|entry| {
            entry[6..].fill(0);
            let word = u64::from_le_bytes(*entry);
            let events = PollFlags::from_bits_retain((word >> 32) as u16);
            (word as i32 >= 0).then(|| Some((self.stream(call, word)?, events)))
        });
        let files = entries.collect();
        let (timeout, mask) = if call.number == SYS_poll { ((2, 0), 0) } else { ((2, 1), mask) };
        self.await_files(call, Wait { files, timeout, mask }).unwrap_or_else(|| {
            sys::write(call.tid, address, &bytes);
            Action::Reply(0)
        })
    }

    pub(super) fn select(&mut self, call: &mut Call) -> Action {
        let [count, reads, writes, errors, time, mask] = call.arguments;
        let count = u64::from(count as u32).min(FILES_MAX);
        let size_bytes = count.div_ceil(64) as usize * 8;
        let sets = [(reads, PollFlags::IN), (writes, PollFlags::OUT), (errors, PollFlags::PRI)];
        let sets = sets.into_iter().filter(|(address, _)| *address != 0);
        let wanted = sets.clone().flat_map(|(address, events)| {
            let bits = call.bytes(address, size_bytes);
            (0..count)
                .filter(move |fd| bits[*fd as usize / 8] >> (fd % 8) & 1 == 1)
                .map(move |fd| (fd, events))
        });
        let files = wanted.map(|(fd, events)| Some((self.stream(call, fd)?, events))).collect();
        let mask =
            if call.number == SYS_pselect6 && mask != 0 { call.words::<1>(mask)[0] } else { 0 };
        let timeout = (4, if call.number == SYS_select { 1_000 } else { 1 });
        self.await_files(call, Wait { files, timeout, mask }).unwrap_or_else(|| {
            for (address, _) in sets {
                sys::write(call.tid, address, &vec![0; size_bytes]);
            }
            call.put(time, &[0, 0]);
            Action::Reply(0)
        })
    }

    /// Returns `None` at the timeout.
    fn await_files(
        &mut self,
        call: &mut Call,
        Wait { files, timeout, mask }: Wait,
    ) -> Option<Action> {
        let Some(files) = files else { return Some(Action::Pass) };
        let (at, unit_ns) = timeout;
        let is_over = self.has_timed_out(call, |call| match unit_ns {
            0 => u64::try_from(call.arguments[at] as i32).map_or(NEVER, |ms| ms * MILLISECOND),
            _ => call.duration(call.arguments[at], unit_ns),
        });
        let mask = (mask != 0).then(|| call.words::<1>(mask)[0]);
        if self.is_interrupted(call.tid, mask) {
            return Some(Action::Pass);
        }
        // Only its own process can see that a signalfd is ready. A poll from here would even hide that from epoll.
        // The kernel changes the sets of `select`, so that cannot be attempted.
        let is_select = matches!(call.number, SYS_select | SYS_pselect6);
        if self.process_of(call.tid).has_signalfd && !is_select && self.has_blocked_signal(call.tid)
        {
            let mut arguments = call.arguments;
            arguments[at] = if unit_ns == 0 { 0 } else { NO_TIME };
            return Some(match self.attempt(call, call.number, arguments) {
                Some(0) if !is_over => self.retry(call, Action::Wait(State::Files(files))),
                result => finish(call, result),
            });
        }
        if self.is_known_ready(call.tid) || files.iter().any(|(it, events)| is_ready(it, *events)) {
            return Some(Action::Pass);
        }
        (!is_over).then(|| Action::Wait(State::Files(files)))
    }
}
