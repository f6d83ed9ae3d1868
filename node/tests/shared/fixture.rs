//! The files of a test cluster, and its processes. The tests of `quorate-node` and of `quorate-etcd` share this.

#![allow(dead_code, reason = "each test program uses a part")]

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use node::config::Init;
use quorate_client::loopback;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::{NamedTempFile, TempDir};

/// The size to which the releases extend a segment of the log.
const SEGMENT_BYTES: u64 = 64 << 20;

/// A process that ends with the test.
pub(crate) struct Process {
    pub child: Child,
    log: Option<NamedTempFile>,
}

/// Writes the files of a new cluster into `dir`, and returns its cluster file.
pub(crate) fn init(dir: &Path, nodes: u16, group_count: u32) -> PathBuf {
    let (dir, name) = (dir.to_owned(), "local".to_owned());
    let init = Init { nodes, dir, group_count, replication: None, base_port: None, name };
    let file = node::config::init(&init).expect("an empty directory");
    make_private(&init.dir);
    file
}

/// Moves the nodes of the `cluster.json` in `dir` from 127.0.0.1 to a random loopback address, because tests run side
/// by side.
pub(crate) fn make_private(dir: &Path) {
    let (file, ip) = (dir.join("cluster.json"), loopback::private_ip().expect("randomness"));
    let text = fs::read_to_string(&file).expect("it is there");
    fs::write(file, text.replace("127.0.0.1:", &format!("{ip}:"))).expect("it is ours");
}

/// Changes the `cluster.json` in `dir`.
pub(crate) fn edit(dir: &Path, change: impl FnOnce(&mut Value)) {
    let path = dir.join("cluster.json");
    let mut file = serde_json::from_slice(&fs::read(&path).expect("it is there")).expect("JSON");
    change(&mut file);
    fs::write(path, file.to_string()).expect("it is ours");
}

/// Copies the sample of a cluster of three nodes, and gives them free addresses.
pub(crate) fn copy_of_cluster(sample: &Path) -> TempDir {
    let dir = copy_of(sample);
    edit(dir.path(), |file| {
        for (at, free) in loopback::free_addresses(3).expect("addresses").iter().enumerate() {
            file["nodes"][at]["address"] = free.to_string().into();
        }
    });
    dir
}

/// Copies a sample, and restores what git does not keep: private modes, and the zeros at the end of each log.
pub(crate) fn copy_of(sample: &Path) -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    copy(sample, dir.path());
    dir
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("it is ours");
    for entry in fs::read_dir(from).expect("a directory").map(|entry| entry.expect("an entry")) {
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy(&from, &to);
            continue;
        }
        fs::copy(&from, &to).expect("it is ours");
        fs::set_permissions(&to, Permissions::from_mode(0o600)).expect("it is ours");
    }
    let files = fs::read_dir(to).expect("it is ours").map(|entry| entry.expect("an entry"));
    let logs = files.filter(|entry| entry.file_name().to_string_lossy().starts_with("wal-"));
    if let Some(last) = logs.map(|entry| entry.path()).max() {
        let file = File::options().write(true).open(last).expect("it is ours");
        file.set_len(SEGMENT_BYTES).expect("zeros take no space");
    }
}

impl Process {
    /// Takes over a child whose output the test reads itself.
    pub(crate) fn of(child: Child) -> Process {
        Process { child, log: None }
    }

    /// Starts a program, and keeps its log.
    pub(crate) fn launch(command: &mut Command) -> Process {
        let log = NamedTempFile::new().expect("a file");
        command.stdin(Stdio::null()).stderr(log.reopen().expect("it is ours"));
        Process { child: command.spawn().expect("it runs"), log: Some(log) }
    }

    /// As [`Process::launch`], and waits until the node runs.
    pub(crate) fn start(command: &mut Command) -> Process {
        let mut node = Process::launch(command);
        node.await_line(" started ");
        node
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.log.as_ref().expect("it was launched")).expect("text")
    }

    /// Returns the first complete line of the log with these words. Panics if the process has ended without one.
    pub(crate) fn line(&mut self, words: &str) -> Option<String> {
        let has_ended = self.child.try_wait().expect("it is our child").is_some();
        let log = self.log();
        let line =
            log.split_inclusive('\n').find(|line| line.contains(words) && line.ends_with('\n'));
        assert!(line.is_some() || !has_ended, "it has ended without {words:?}");
        line.map(|line| line.trim_end().to_owned())
    }

    /// Waits for that line.
    pub(crate) fn await_line(&mut self, words: &str) -> String {
        let deadline = Instant::now() + Duration::from_secs(120);
        loop {
            if let Some(line) = self.line(words) {
                return line;
            }
            assert!(Instant::now() < deadline, "the log lacks {words:?}");
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it is our child");
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() && self.log.is_some() {
            eprintln!("{}", self.log());
        }
    }
}
