//! Commands that run on a host beside its node, and that end with a kill of that node.

use std::io;
use std::process::{Child, ChildStderr, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use rustix::process::Signal;

use super::init::IS_JOB;
use super::{Host, signal};
use crate::lock::lock;

/// A command that has started.
pub struct Job {
    init: Mutex<Child>,
    is_killed: AtomicBool,
}

#[derive(Default)]
pub(super) struct Jobs {
    all: Vec<Weak<Job>>,
    is_node_down: bool,
}

impl Host {
    /// Starts a command that [`Host::command`] returned, and returns it with its output. `None` while the
    /// node is down.
    pub fn start_job(&self, command: &mut Command) -> io::Result<Option<(Arc<Job>, ChildStderr)>> {
        let mut jobs = lock(&self.jobs);
        if jobs.is_node_down {
            return Ok(None);
        }
        command.env(IS_JOB, "1");
        let mut init = self.spawn(command.stdout(Stdio::null()).stderr(Stdio::piped()))?;
        let output = init.stderr.take().expect("it is piped");
        let job = Arc::new(Job { init: Mutex::new(init), is_killed: AtomicBool::new(false) });
        jobs.all.retain(|job| job.strong_count() > 0);
        jobs.all.push(Arc::downgrade(&job));
        Ok(Some((job, output)))
    }

    /// Kills all jobs, and starts none until [`Host::allow_jobs`].
    pub fn kill_jobs(&self) {
        let mut jobs = lock(&self.jobs);
        jobs.is_node_down = true;
        for job in jobs.all.iter().filter_map(Weak::upgrade) {
            job.kill();
        }
    }

    /// Lets jobs start again.
    pub fn allow_jobs(&self) {
        lock(&self.jobs).is_node_down = false;
    }
}

impl Job {
    /// Kills all its processes, unless it has ended. They run no more code after this call.
    pub fn kill(&self) {
        let mut init = lock(&self.init);
        if matches!(init.try_wait(), Ok(None)) {
            self.is_killed.store(true, Ordering::Release);
            signal(&init, Signal::KILL);
            // An error means that it has ended.
            let _ = init.kill();
        }
    }

    /// Waits for its end; call it after the end of its output. `None` if it was killed.
    pub fn wait(&self) -> io::Result<Option<ExitStatus>> {
        let mut init = lock(&self.init);
        // Waiting would close the input, which ends process 1 with the code 0.
        let _input = init.stdin.take();
        let status = init.wait()?;
        Ok((!self.is_killed.load(Ordering::Acquire)).then_some(status))
    }
}
