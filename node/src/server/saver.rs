//! Encodes and saves snapshots in a thread, so that requests do not wait for it.

use super::worker::Worker;
use super::{gauge, memory};
use crate::advice::MAKE_ROOM;
use crate::driver::host::JobResult;
use crate::driver::saves::{Order, Saved, Unsaved};
use crate::history;
use crate::kv::Store;
use crate::protocol::{Content, GroupId, Image, Index, Malformed, Save, State};
use crate::snapshot::Images;
use crate::storage::{Disk, Storage, is_lack_of_room};
use crate::wal::Waker;
use std::io;
use std::time::Instant;
use tracing::{info, warn};

/// The niceness of the thread, 10 of 19 steps: about a tenth of the share of the main thread, if
/// processors are scarce.
const NICENESS: i32 = 10;

/// A thread that saves snapshots, removes files, measures the disk, and frees states.
pub(crate) type Saver = Worker<Order, JobResult>;

/// Starts the thread, which calls `wake` after each result. It goes on if a snapshot cannot be saved.
pub(crate) fn start(
    images: Images<Disk>,
    mut history: Option<history::Files>,
    wake: Waker,
) -> io::Result<Saver> {
    let mut failures = Failures::default();
    Worker::start("snapshots", wake, move |order| {
        // On Linux this affects only the calling thread. If it fails, snapshots slow down requests,
        // but nothing else changes.
        let _ = rustix::process::setpriority_process(None, NICENESS);
        match (&mut history, &order) {
            (Some(files), Order::RetireHistory(oldest)) => files.retire(*oldest, Instant::now()),
            (Some(files), Order::Save(_, Save { content: Content::State(state), .. })) => {
                state
                    .machine
                    .view()
                    .into_iter()
                    .for_each(|view| files.save(view, &images.is_urgent));
            }
            _ => {}
        }
        carry_out(&images, order, &mut failures)
    })
}

/// The failures that were last logged.
#[derive(Default)]
pub struct Failures {
    is_failing: bool,
    /// The replica pulls a damaged snapshot repeatedly, until the source has a newer one.
    damaged: Option<(GroupId, Index)>,
}

/// Carries out an order, except for the files of the history.
pub fn carry_out<S: Storage>(
    images: &Images<S>,
    order: Order,
    failures: &mut Failures,
) -> io::Result<Option<JobResult>> {
    match order {
        Order::Save(group, save) => return try_to_save(images, group, save, failures).map(Some),
        Order::Measure(claim) => {
            return Ok(Some(JobResult::Measured(gauge::measure(images, &claim))));
        }
        Order::Retire { group, needed, is_read: true } => images.retire(group, needed)?,
        Order::Retire { group, needed, is_read: false } => images.recycle(group, needed)?,
        Order::Discard { group, named, kept } => {
            images.remove_if(group, |index| index > named && !kept.contains(&index))?
        }
        Order::Remove(file) => images.storage.remove(&file)?,
        Order::Drop(state) => drop(state),
        Order::Collect => {
            memory::collect();
            memory::release_free();
        }
        Order::RetireHistory(_) => {}
    }
    Ok(None)
}

fn try_to_save<S: Storage>(
    images: &Images<S>,
    group: GroupId,
    save: Save<Store>,
    failures: &mut Failures,
) -> io::Result<JobResult> {
    let is_pulled = matches!(save.content, Content::Image(_));
    let unsaved = Unsaved { group, index: save.index, is_pulled };
    let mut attempt = |save: Save<Store>| {
        require_room(images, group, &save.content)?;
        save_to(images, group, save, &mut failures.damaged)
    };
    // Where overwriting needs free blocks, the failure has given back those of the file.
    let again = (!is_pulled).then(|| save.clone());
    let saved = match (attempt(save), again) {
        (Err(error), Some(save)) if is_lack_of_room(&error) => attempt(save),
        (saved, _) => saved,
    };
    let was_failing = std::mem::replace(&mut failures.is_failing, saved.is_err());
    match saved {
        Ok(saved) => {
            if was_failing {
                info!(group = group.0, "saves snapshots again");
            }
            Ok(JobResult::Saved(saved))
        }
        // Without its directory, the node would write its log to files that no start finds.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(error),
        Err(error) => {
            if !was_failing {
                warn!(group = group.0, "cannot save a snapshot, and keeps trying: {error}");
            }
            Ok(JobResult::Unsaved(unsaved))
        }
    }
}

/// Fails if an image would fill the disk. The attempt alone would cost the reserve.
fn require_room<S: Storage>(
    images: &Images<S>,
    group: GroupId,
    content: &Content<Store>,
) -> io::Result<()> {
    let size_bytes = match content {
        Content::State(state) => state.machine.image_bytes(),
        Content::Image(pieces) => pieces.iter().map(|piece| piece.len() as u64).sum(),
    };
    let owned_bytes = images.storage.allocated_bytes(&images.next_file(group)).unwrap_or(0);
    match images.storage.free_bytes(&images.dir) {
        Some(free_bytes) if free_bytes < size_bytes.saturating_sub(owned_bytes) => {
            Err(io::Error::other(format!(
                "it has {size_bytes} bytes, but there is room for {}; delete keys, or {MAKE_ROOM}",
                free_bytes + owned_bytes
            )))
        }
        Some(_) | None => Ok(()),
    }
}

fn save_to<S: Storage>(
    images: &Images<S>,
    group: GroupId,
    save: Save<Store>,
    damaged: &mut Option<(GroupId, Index)>,
) -> io::Result<Saved> {
    let Save { index, content } = save;
    let (image, restored) = match content {
        Content::State(state) => (images.save(group, index, |put| state.encode(put))?, None),
        Content::Image(pieces) => {
            // Each piece is freed once it is written, so the image is never in memory twice.
            let encode = |put: &mut dyn FnMut(&[u8])| pieces.into_iter().for_each(|p| put(&p));
            let read = |image: &Image| State::of_image(image, index);
            match images.save_if_read(group, index, encode, read)? {
                Ok((image, state)) => (image, Some(state)),
                // The replica notices that this is not the requested image, and pulls it again.
                Err(Malformed) => {
                    if damaged.replace((group, index)) != Some((group, index)) {
                        let (group, index) = (group.0, index.0);
                        warn!(group, index, "received a damaged snapshot; check its source's disk");
                    }
                    (Image::damaged(), None)
                }
            }
        }
    };
    Ok(Saved { group, index, image, restored })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::saves::Saves;
    use crate::snapshot;
    use std::sync::mpsc::{self, Receiver};
    use std::time::Duration;
    use tempfile::TempDir;

    const GROUP: GroupId = GroupId(0);

    /// A running thread, and the saves of one replica.
    struct Fixture {
        dir: TempDir,
        saver: Saver,
        woken: Receiver<()>,
        saves: Saves,
    }

    impl Fixture {
        fn new() -> Fixture {
            let (dir, (wake, woken)) = (tempfile::tempdir().expect("a directory"), mpsc::channel());
            let saver =
                start(Images::new(Disk, dir.path()), None, Box::new(move || _ = wake.send(())));
            Fixture { dir, saver: saver.expect("a thread"), woken, saves: Saves::default() }
        }

        fn order(&mut self, saves: impl IntoIterator<Item = Save<Store>>, named: u64) {
            let give = |order| self.saver.give(order);
            self.saves.order(GROUP, saves.into_iter(), || Index(named), true, give);
        }

        /// Waits for the next save, and returns its index.
        fn saved(&mut self) -> u64 {
            self.woken.recv_timeout(Duration::from_secs(60)).expect("a save ends");
            self.saves.finished();
            match self.saver.result().expect("a sound disk") {
                Some(JobResult::Saved(saved)) => saved.index.0,
                _ => panic!("it is not saved"),
            }
        }

        #[track_caller]
        fn assert_files(&self, indexes: &[u64]) {
            let mut files = Disk.list(self.dir.path()).expect("it is ours");
            files.sort();
            let names = indexes.iter().map(|index| snapshot::name(GROUP, Index(*index)));
            assert_eq!(files, names.collect::<Vec<_>>());
        }
    }

    fn state() -> State<Store> {
        State { roster: None, machine: Store::default() }
    }

    fn taken(index: u64) -> Save<Store> {
        Save { index: Index(index), content: Content::State(state()) }
    }

    fn pulled(index: u64) -> Save<Store> {
        let mut pieces = Vec::new();
        state().encode(&mut |piece| pieces.push(piece.into()));
        Save { index: Index(index), content: Content::Image(pieces) }
    }

    #[test]
    fn failed_attempts_to_catch_up_leave_one_image() {
        let mut node = Fixture::new();
        node.order([taken(5)], 0);
        assert_eq!(node.saved(), 5);
        for index in [20, 40, 30, 60, 60, 80] {
            node.order([pulled(index)], 5);
            assert_eq!(node.saved(), index);
            node.assert_files(&[5, index]);
        }
    }

    #[test]
    fn damaged_image_leaves_no_file() {
        let mut node = Fixture::new();
        node.order([Save { index: Index(9), content: Content::Image(vec![[9].into()]) }], 0);
        assert_eq!(node.saved(), 9);
        node.assert_files(&[]);
    }

    #[test]
    fn images_that_a_record_may_name_stay() {
        let mut node = Fixture::new();
        node.order([taken(5), pulled(20)], 0);
        assert_eq!([node.saved(), node.saved()], [5, 20]);
        node.assert_files(&[5, 20]);
        // The record that names 20 is not durable yet, so a crash would need 5.
        node.order([pulled(40)], 20);
        assert_eq!(node.saved(), 40);
        node.assert_files(&[5, 20, 40]);
    }

    #[test]
    fn slow_disk_gets_only_the_last_of_the_images_that_were_pulled_meanwhile() {
        let mut node = Fixture::new();
        [20, 40, 60].into_iter().for_each(|index| node.order([pulled(index)], 0));
        assert_eq!(node.saved(), 20);
        node.assert_files(&[20]);
        node.order([], 0);
        assert_eq!(node.saved(), 60);
        node.assert_files(&[60]);
    }
}
