//! Catches a program at a chosen call to its disk.

use std::collections::BTreeSet;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use quorate_scheduler::guest;

use super::Disk;
use super::calls::{GROWN, SINCE};
use crate::lock::lock;

/// How often a wait for a call checks whether it is still useful.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// How often a wait in virtual time looks for a caught call. The program stays at that call meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The calls that a failpoint catches.
#[derive(Clone, Debug)]
pub enum Wanted {
    /// Any sync that would make something durable.
    Sync,
    /// The calls of any class but these, after `skipped` such calls. So a new class is always wanted.
    Except {
        /// The classes that pass.
        classes: BTreeSet<String>,
        /// Number of wanted calls that pass first.
        skipped: u32,
    },
    /// The calls of this class.
    Class(String),
}

/// What a failpoint does to the call that it catches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// The call does not return until the disk loses power, or is [released](Disk::release). A sync has not
    /// happened by then; any other call has.
    Stop,
    /// A write fails or is short. A sync fails, and its data is dropped.
    Fail,
}

/// The failpoint of one disk.
pub(super) struct Failpoint {
    wanted: Wanted,
    pub effect: Effect,
    notify: Sender<()>,
}

/// The call that a failpoint has caught.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Caught {
    /// Its class.
    pub class: String,
    /// The call with the real name of its file, and its error if it has failed.
    pub call: String,
}

impl Failpoint {
    /// Whether the failpoint catches a call of this class. `has_work`: whether it is a sync of unsynced changes.
    pub(super) fn catches(&mut self, class: &str, has_work: bool) -> bool {
        let catches = match &mut self.wanted {
            Wanted::Sync => has_work,
            // The stored runs of earlier releases name classes without their further context.
            Wanted::Class(wanted) => {
                let earlier = class.replace(GROWN, "");
                wanted == class || *wanted == earlier || earlier.split(SINCE).next() == Some(wanted)
            }
            Wanted::Except { classes, .. } if classes.contains(class) => false,
            Wanted::Except { skipped: 0, .. } => true,
            Wanted::Except { skipped, .. } => {
                *skipped -= 1;
                false
            }
        };
        // The servers of the disks run outside a schedule, so they must wake no thread in it.
        catches && (guest::is_scheduled() || self.notify.send(()).is_ok())
    }
}

/// Sets a failpoint on each disk, calls `meanwhile`, and waits until one has caught a call, at most for `timeout` and
/// while `is_useful`. Then removes the failpoints. See [`Disk::caught`] for the result.
pub fn catch(
    disks: &[&Disk],
    (wanted, effect): (&Wanted, Effect),
    timeout: Duration,
    meanwhile: impl FnOnce(),
    is_useful: impl Fn() -> bool,
) {
    let (notify, notified) = mpsc::channel();
    for disk in disks {
        let mut state = disk.state();
        state.failpoint =
            Some(Failpoint { wanted: wanted.clone(), effect, notify: notify.clone() });
        state.caught = None;
    }
    meanwhile();

    let deadline = Instant::now() + timeout;
    let mut checked = Instant::now();
    while Instant::now() < deadline && !has_any_caught(disks) {
        if guest::is_scheduled() {
            thread::sleep(POLL_INTERVAL.min(deadline.saturating_duration_since(Instant::now())));
        } else {
            // The loop sees what has happened.
            let _ = notified.recv_timeout(CHECK_INTERVAL);
        }
        if checked.elapsed() >= CHECK_INTERVAL {
            checked = Instant::now();
            if !is_useful() {
                break;
            }
        }
    }

    for disk in disks {
        disk.state().failpoint = None;
    }
}

/// Waits only once for the servers of the disks, which in a deterministic run takes long.
fn has_any_caught(disks: &[&Disk]) -> bool {
    guest::await_free_threads();
    disks.iter().any(|disk| lock(&disk.shared.state).caught.is_some())
}

/// Stops each disk at its next sync, and waits up to `timeout` for the first. Then waits for `grace`, in
/// which the other disks may stop too, and the messages that their programs sent before the sync arrive.
pub fn stall_syncs(disks: &[&Disk], timeout: Duration, grace: Duration) {
    let failpoint = (&Wanted::Sync, Effect::Stop);
    catch(disks, failpoint, timeout, || (), || true);

    let end = Instant::now() + grace;
    let mut running = disks.to_vec();
    while let Some(left) = end.checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
    {
        running.retain(|disk| disk.caught().is_none());
        catch(&running, failpoint, left, || (), || true);
    }
}
