//! Serves the requests of Linux to a disk, with the faults and the failpoint of that disk.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::thread::{self, Scope};
use std::time::Duration;

use quorate_scheduler::capture::Event;
use quorate_scheduler::guest;
use rustix::fs::{FileType, Mode, OFlags};
use rustix::io::Errno;

use super::calls::{Call, Verb};
use super::failpoint::{Caught, Effect};
use super::protocol::{REQUEST_BYTES_MAX, Request};
use super::{DiskFault, Shared, State, cache};
use crate::lock::lock;

/// Additional time of each sync on a slow disk, such as a busy hard disk.
pub(super) const SLOW_SYNC: Duration = Duration::from_millis(50);

type Reply = Result<Vec<u8>, Errno>;

/// A disk from its start to its next power loss, as the programs of a node use it.
#[derive(Clone)]
pub(crate) struct Mount {
    pub(super) dir: PathBuf,
    pub(super) shared: Arc<Shared>,
    /// The number of mounts before this one.
    pub(super) number: u64,
}

impl Mount {
    /// Whether the file at `path` is on this disk.
    pub(crate) fn contains(&self, path: &Path) -> io::Result<bool> {
        Ok(path.metadata()?.dev() == self.dir.metadata()?.dev())
    }

    /// Does what syncfs(2) does, which Linux does not pass on to this kind of file system. Faults
    /// affect it like any other sync.
    pub(crate) fn sync_all(&self) -> Result<(), Errno> {
        let state = self.state()?;
        let files = state.files.paths().into_iter();
        let files = files.filter(|(_, inode)| inode.kind() == FileType::RegularFile);
        let paths: Vec<PathBuf> = files.map(|(path, _)| self.dir.join(path)).collect();
        drop(state);
        // Linux keeps changes of mapped files in its cache, and writes them when a file is closed.
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        paths.iter().for_each(|path| drop(rustix::fs::open(path, flags, Mode::empty())));
        if !guest::is_scheduled() {
            let mut state = self.state()?;
            let call = Call { may_fail: false, ..Call::new(Verb::Sync, "everything") };
            let has_work = state.files.unsynced() > 0;
            let class = state.classes.count(&call);
            state.check_failpoint(&class, &call, has_work);
            if state.affects(DiskFault::Slow) {
                let time = state.sync_time;
                drop(state);
                thread::sleep(time);
            }
        }
        let mut state = self.state()?;
        state.files.sync_all();
        guest::capture(&Event::SyncedAll(state.node), &[]);
        Ok(())
    }

    /// Handles requests until the disk is unmounted everywhere.
    pub(super) fn serve(&self, device: &Arc<File>) {
        let mut buffer = vec![0; REQUEST_BYTES_MAX];
        thread::scope(|scope| {
            while let Ok(request) = Request::receive(device, &mut buffer) {
                match self.start(&request).transpose() {
                    Some(reply) => self.reply(scope, device, &request, reply),
                    None => self.sync_slowly(scope, device, request.without_body()),
                }
            }
        });
    }

    /// Sends a reply. If it refuses bytes of a write, first removes them from the [`cache`].
    fn reply<'scope>(
        &self,
        scope: &'scope Scope<'scope, '_>,
        device: &'scope Arc<File>,
        request: &Request<'_>,
        reply: Reply,
    ) {
        let Some(stale) = self.update_cached(request, &reply) else {
            return request.reply(device, reply);
        };

        let write = request.without_body();
        let delayed_reply = reply.clone();
        let delayed = thread::Builder::new().spawn_scoped(scope, move || {
            cache::invalidate_during_write(device, write.inode, stale);
            write.reply(device, delayed_reply);
        });
        if delayed.is_err() {
            request.reply(device, reply);
        }
    }

    /// Records the pages that a request brings into the cache. Returns those with refused bytes.
    fn update_cached(&self, request: &Request<'_>, reply: &Reply) -> Option<Range<u64>> {
        let bytes = request.range()?;
        let mut state = self.state().ok()?;
        let cached = &mut state.files.inode_mut(request.inode).ok()?.cached;
        cached.add(bytes);
        cached.take_stale(request.refused(reply))
    }

    /// Applies a sync after a delay, for which other requests do not wait.
    fn sync_slowly<'scope>(
        &'scope self,
        scope: &'scope Scope<'scope, '_>,
        device: &'scope File,
        sync: Request<'static>,
    ) {
        let finish =
            move || sync.reply(device, self.state().and_then(|mut state| state.apply(&sync)));
        let delayed = thread::Builder::new().spawn_scoped(scope, move || {
            let time = lock(&self.shared.state).sync_time;
            thread::sleep(time);
            finish();
        });
        if delayed.is_err() {
            finish();
        }
    }

    /// Returns the reply to a request, or `None` for a slow sync. In a deterministic run, the disk always
    /// replies at once, and the scheduler holds the thread that has called.
    fn start(&self, request: &Request<'_>) -> Result<Option<Vec<u8>>, Errno> {
        let mut state = self.state()?;
        let Some(call) = request.call(&state.files) else { return state.apply(request).map(Some) };
        let is_sync = call.verb == Verb::Sync;
        let has_work = is_sync && state.files.is_unsynced(request.inode);
        let class = state.classes.count(&call);
        let effect = state.check_failpoint(&class, &call, has_work);
        if is_sync {
            state.watch(class.clone(), &call);
        }

        let reply = match effect {
            _ if state.watcher.has_stopped => Err(Errno::IO),
            Some(Effect::Fail) => return state.fail(request).map(Some),
            _ if !is_sync => {
                let reply = state.apply(request);
                state.watch(class, &call);
                if effect.is_none() && !state.watcher.has_stopped {
                    return reply.map(Some);
                }
                reply
            }
            _ if state.is_stopped => Err(Errno::IO),
            _ if state.affects(DiskFault::Slow) => {
                if !guest::is_scheduled() {
                    return Ok(None);
                }
                guest::suspend_caller(Some(state.sync_time));
                return state.apply(request).map(Some);
            }
            _ => return state.apply(request).map(Some),
        };
        guest::suspend_caller(None);
        drop(state);
        self.state().and(reply).map(Some)
    }

    /// Locks the state, and waits while the disk is stopped. Fails if the disk has lost power since
    /// this mount.
    fn state(&self) -> Result<MutexGuard<'_, State>, Errno> {
        let is_stopped = |state: &mut State| {
            state.is_stopped && state.mounts == self.number && !guest::is_scheduled()
        };
        let state = self.shared.released.wait_while(lock(&self.shared.state), is_stopped);
        let state = state.unwrap_or_else(PoisonError::into_inner);
        if state.mounts == self.number { Ok(state) } else { Err(Errno::IO) }
    }
}

impl State {
    /// Whether a fault is active. If it is, counts a request that it affects.
    fn affects(&mut self, fault: DiskFault) -> bool {
        self.faults.get_mut(&fault).map(|count| *count += 1).is_some()
    }

    /// Returns the effect of the failpoint, if that catches the call.
    fn check_failpoint(&mut self, class: &str, call: &Call, has_work: bool) -> Option<Effect> {
        let failpoint = self.failpoint.take_if(|failpoint| {
            (failpoint.effect == Effect::Stop || call.may_fail)
                && failpoint.catches(class, has_work)
        })?;
        self.caught = Some(Caught { class: class.to_string(), call: call.to_string() });
        self.is_stopped = failpoint.effect == Effect::Stop;
        Some(failpoint.effect)
    }

    fn apply(&mut self, request: &Request<'_>) -> Reply {
        if let Some(quota) = &mut self.quota
            && !quota.allows(&mut self.files, request.growth_bytes())
        {
            return Err(Errno::NOSPC);
        }
        for access in request.accesses(&self.files) {
            self.compactions.observe(access, &self.files);
        }
        let is_full = self.faults.contains_key(&DiskFault::Full);
        let reply =
            if is_full && request.depends_on_space(&self.files) && self.affects(DiskFault::Full) {
                self.watcher.has_failed = true;
                request.without_space(&mut self.files)
            } else {
                request.apply(&mut self.files)
            };
        self.capture_request(request, &reply);
        reply
    }

    /// Lets a write or a sync fail.
    fn fail(&mut self, request: &Request<'_>) -> Reply {
        self.watcher.has_failed = true;
        let (size_bytes, file) = (request.written().len(), self.files.inode_mut(request.inode)?);
        let (error, reply) = if request.is_sync() {
            file.contents.drop_unsynced();
            (String::from("EIO, and its data is dropped"), Err(Errno::IO))
        } else if size_bytes > 1 && self.random.bool() {
            let short = self.random.usize(1..size_bytes);
            (format!("only {short} of {size_bytes} bytes"), request.write(&mut self.files, short))
        } else {
            (String::from("EIO"), Err(Errno::IO))
        };
        self.caught.iter_mut().for_each(|caught| caught.call += &format!(": {error}"));
        self.capture_request(request, &reply);
        reply
    }
}
