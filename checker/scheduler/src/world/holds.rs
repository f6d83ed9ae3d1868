//! Holds single threads for about a failover, while their nodes go on. Background work takes no virtual time, so
//! without holds, no election or crash would fall into it.
//!
//! Each draw is a hash of the seed, the node, the class of the call and its number. So a hold stays where it is if
//! others are left out.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use fastrand::Rng;
use libc::*;
use rustix::fs::FileType;
use siphasher::sip::SipHasher13;

use super::{Call, Descriptor, Fd, State, World};
use crate::clock::{CALL_NS, SECOND};
use crate::sys::Tid;

/// A node draws one of this many classes. Sockets are mostly used by the thread that does everything.
const FILE_CLASSES: u64 = 4;
const SOCKET_CLASSES: u64 = 8;

/// This many first calls of a drawn class are held, and later ones ever less often.
const RARE_CALLS: f64 = 6.0;

/// A class is not held again for this many failovers.
const REST_FAILOVERS: u64 = 3;

/// Some systems end a node on purpose if its disk stalls for much longer.
const HOLD_NS_MAX: u64 = 10 * SECOND;

const PATH_CALLS: [i64; 12] = [
    SYS_open,
    SYS_openat,
    SYS_creat,
    SYS_rename,
    SYS_renameat,
    SYS_renameat2,
    SYS_unlink,
    SYS_unlinkat,
    SYS_link,
    SYS_linkat,
    SYS_msync,
    SYS_io_submit,
];
const FILE_CALLS: [i64; 9] = [
    SYS_write,
    SYS_writev,
    SYS_pwrite64,
    SYS_pwritev,
    SYS_pwritev2,
    SYS_fsync,
    SYS_fdatasync,
    SYS_ftruncate,
    SYS_fallocate,
];
const SOCKET_CALLS: [i64; 9] = [
    SYS_connect,
    SYS_read,
    SYS_readv,
    SYS_recvfrom,
    SYS_recvmsg,
    SYS_write,
    SYS_writev,
    SYS_sendto,
    SYS_sendmsg,
];

/// Stands for the predecessor of a first call.
const FIRST: i64 = -1;

/// The number of a call after those of its predecessors.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Class {
    /// The predecessors are the changes of files by the same thread.
    File([i64; 3]),
    /// The predecessor is the call on the same socket.
    Socket([i64; 2]),
}

#[derive(Default)]
struct Usage {
    calls: u32,
    rests_until: u64,
}

/// A hold, with true times.
pub struct Hold {
    pub id: u32,
    pub tid: Tid,
    pub group: u16,
    pub call: i64,
    pub from: u64,
    pub until: u64,
}

#[derive(Default)]
pub struct Holds {
    pub is_active: bool,
    /// If present, only the holds with these ids take place.
    pub only: Option<BTreeSet<u32>>,
    pub started: Vec<Hold>,
    seed: u64,
    failover_ns: u64,
    usage: BTreeMap<(u16, Class), Usage>,
    file_calls: BTreeMap<Tid, [i64; 3]>,
    /// By process and descriptor.
    socket_calls: BTreeMap<(Tid, Fd), i64>,
}

impl Holds {
    pub fn start(seed: u64, failover_ns: u64, only: Option<BTreeSet<u32>>) -> Holds {
        Holds { is_active: true, seed, failover_ns, only, ..Holds::default() }
    }

    /// Returns the id and the end of the hold of a call, if it gets one.
    fn draw(&mut self, group: u16, class: Class, now: u64) -> Option<(u32, u64)> {
        let classes = if matches!(class, Class::File(_)) { FILE_CLASSES } else { SOCKET_CLASSES };
        let mut hasher = SipHasher13::new();
        (self.seed, group, class).hash(&mut hasher);
        if !hasher.finish().is_multiple_of(classes) {
            return None;
        }

        let usage = self.usage.entry((group, class)).or_default();
        usage.calls += 1;
        usage.calls.hash(&mut hasher);
        let mut random = Rng::with_seed(hasher.finish());
        let id = random.u32(..);
        let failovers = 0.3 * 10f64.powf(random.f64());
        let is_held = match &self.only {
            Some(ids) => ids.contains(&id),
            None => {
                now >= usage.rests_until
                    && random.f64() < (RARE_CALLS / f64::from(usage.calls)).powi(2)
            }
        };
        if !is_held {
            return None;
        }

        let until = now
            + ((self.failover_ns as f64 * failovers) as u64)
                .min(HOLD_NS_MAX)
                .next_multiple_of(CALL_NS);
        usage.rests_until = until + REST_FAILOVERS * self.failover_ns;
        Some((id, until))
    }
}

impl World {
    /// Draws whether a new call is held before it is made. Returns the true time at which it continues.
    pub fn draw_hold(&mut self, call: &Call) -> Option<u64> {
        if !self.stalls.holds.is_active || !self.may_hold(call.tid) {
            return None;
        }
        let class = self.classify(call)?;
        let group = self.threads[&call.tid].group;
        let (id, until) = self.stalls.holds.draw(group, class, self.now)?;
        self.stalls.holds.started.push(Hold {
            id,
            tid: call.tid,
            group,
            call: call.number,
            from: self.now,
            until,
        });
        Some(until)
    }

    /// Lets the held threads of one group continue, or those of all. Returns whether there was one.
    pub fn release_holds(&mut self, group: Option<u16>) -> bool {
        let mut has_released = false;
        for hold in &mut self.stalls.holds.started {
            if hold.until <= self.now || group.is_some_and(|group| group != hold.group) {
                continue;
            }
            hold.until = self.now;
            if let Some(thread) = self.threads.get_mut(&hold.tid)
                && matches!(thread.state, State::Stalled)
            {
                thread.wake();
                has_released = true;
            }
        }
        has_released
    }

    /// A program that starts makes only rare calls, and would never serve. That also spares short commands.
    fn may_hold(&self, tid: Tid) -> bool {
        let thread = &self.threads[&tid];
        let process = self.process_of(tid);
        thread.group != 0
            && !thread.copies_log
            && process.inits.last() != Some(&thread.pid)
            && self.now >= process.loaded_at + self.stalls.holds.failover_ns / 2
    }

    fn classify(&mut self, call: &Call) -> Option<Class> {
        let number = call.number;
        let socket = (self.threads[&call.tid].pid, call.fd());
        if number == SYS_close {
            self.stalls.holds.socket_calls.remove(&socket);
        }
        let descriptor = || self.descriptors(call.tid).get(call.fd());
        if SOCKET_CALLS.contains(&number)
            && matches!(descriptor()?, Descriptor::Stream(stream) if stream.file_type == FileType::Socket)
        {
            let previous = self.stalls.holds.socket_calls.insert(socket, number);
            return Some(Class::Socket([previous.unwrap_or(FIRST), number]));
        }
        if PATH_CALLS.contains(&number)
            || (FILE_CALLS.contains(&number) && descriptor()?.stored_inode().is_some())
        {
            let calls = self.stalls.holds.file_calls.entry(call.tid).or_insert([FIRST; 3]);
            *calls = [calls[1], calls[2], number];
            return Some(Class::File(*calls));
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The holds of one class in 40 failovers.
    fn drawn(seed: u64, calls: u64, only: Option<BTreeSet<u32>>) -> Vec<(u32, u64)> {
        let mut holds = Holds::start(seed, SECOND, only);
        (0..calls)
            .filter_map(|call| {
                holds.draw(1, Class::File([SYS_rename; 3]), call * 40 * SECOND / calls)
            })
            .collect()
    }

    #[test]
    fn rare_class_is_held_more_often_than_a_frequent_one() {
        let total = |calls| (0..100).map(|seed| drawn(seed, calls, None).len()).sum::<usize>();
        assert!((60..200).contains(&total(5)), "{}", total(5));
        assert!(total(5) > 3 * total(4_000));
    }

    #[test]
    fn hold_stays_if_the_others_are_left_out() {
        let seed =
            (0..).find(|seed| drawn(*seed, 20, None).len() > 2).expect("some seeds draw the class");
        for hold in drawn(seed, 20, None) {
            assert_eq!(drawn(seed, 20, Some([hold.0].into())), [hold]);
        }
    }
}
