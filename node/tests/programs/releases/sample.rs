//! A copy of the cluster of a release, and the programs that run on it.

use node::backup;
use quorate_client::client::{Client, Cluster, Failure, Outcome};
use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// The size to which the releases extend a segment of the log.
const SEGMENT_BYTES: u64 = 64 << 20;

/// The files of a cluster, in a temporary directory and with free ports.
pub struct Sample(TempDir);

/// A node that is killed on drop.
pub struct Node(Child);

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn dir_of(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases").join(release)
}

/// Returns the content of a file in the directory of a release.
pub fn pinned(release: &str, name: &str) -> String {
    fs::read_to_string(dir_of(release).join(name)).expect("it is in the repository")
}

/// Returns all that a program printed.
pub fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

/// Copies a directory, and restores what git does not keep: private modes, and the zeros of logs.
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
        if to.extension().is_some_and(|extension| extension == "log") {
            let file = File::options().write(true).open(&to).expect("it is ours");
            file.set_len(SEGMENT_BYTES).expect("zeros take no space");
        }
    }
}

impl Sample {
    pub fn of(release: &str) -> Sample {
        let sample = Sample(tempfile::tempdir().expect("a directory"));
        copy(&dir_of(release).join("cluster"), sample.0.path());
        let mut file = pinned(release, "cluster/cluster.json");
        for (id, free) in (1..).zip(quorate_client::loopback::free_addresses(3).expect("addresses"))
        {
            file = file.replace(&format!("127.0.0.1:2710{id}"), &free.to_string());
        }
        fs::write(sample.path("cluster.json"), file).expect("it is ours");
        sample
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns the name, size and checksum of each file in a directory.
    pub fn files(&self, dir: &str) -> BTreeMap<PathBuf, (usize, u32)> {
        let entries = fs::read_dir(self.path(dir)).expect("a directory");
        let describe = |path: PathBuf| {
            let bytes = fs::read(&path).expect("a file");
            (path, (bytes.len(), crc32c::crc32c(&bytes)))
        };
        entries.map(|entry| describe(entry.expect("an entry").path())).collect()
    }

    /// Returns a command that runs in this directory. `words`: its arguments, separated by spaces.
    pub fn command(&self, program: impl AsRef<Path>, words: &str) -> Command {
        let mut command = Command::new(program.as_ref());
        command.args(words.split(' ')).current_dir(self.0.path()).stdin(Stdio::null());
        command
    }

    pub fn node(&self, words: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_quorate-node"), words)
    }

    pub fn kv(&self, words: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_kv"), &format!("--timeout-ms 60000 {words}"))
    }

    pub fn start(&self, id: u16) -> Node {
        self.spawn(self.node(&format!("--id {id} --cluster cluster.json --data n{id}")), id)
    }

    /// Starts a node, and waits until it runs. Its log is the file `nID.log`.
    pub fn spawn(&self, mut command: Command, id: u16) -> Node {
        let log = File::create(self.path(&format!("n{id}.log"))).expect("it is ours");
        let mut node = Node(command.stderr(log).spawn().expect("it runs"));
        while !self.log(id).contains(" started ") {
            assert!(node.0.try_wait().expect("it is our child").is_none(), "{}", self.log(id));
            std::thread::sleep(Duration::from_millis(10));
        }
        node
    }

    /// Returns the log of a node since its latest start.
    pub fn log(&self, id: u16) -> String {
        fs::read_to_string(self.path(&format!("n{id}.log"))).expect("it was started")
    }

    /// Waits until the log of a node contains `words`.
    pub fn await_log(&self, id: u16, words: &str) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !self.log(id).contains(words) {
            assert!(Instant::now() < deadline, "no {words:?} in: {}", self.log(id));
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Salvages these directories into the backup `saved`.
    pub fn salvage(&self, dirs: &[&str]) -> Output {
        fs::write(self.path("typed"), "fixture\n").expect("it is ours");
        let mut salvage =
            self.node(&format!("salvage --to saved --data {}", dirs.join(" --data ")));
        salvage.stdin(File::open(self.path("typed")).expect("a file")).output().expect("it runs")
    }

    fn pairs(&self) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let text = fs::read_to_string(self.path("keys.tsv")).expect("it was copied");
        let pairs = text.lines().map(|line| line.split_once('\t').expect("a key and a value"));
        let pairs: BTreeMap<_, _> = pairs.map(|(key, value)| (key.into(), value.into())).collect();
        assert_eq!(pairs.len(), 200);
        pairs
    }

    /// Checks that the running nodes have the keys of the release, and accept a write.
    pub fn assert_serves_all_keys(&self) {
        let (cluster, secret) = Cluster::load(&self.path("cluster.json")).expect("it is valid");
        let client = Client::connect(&cluster, secret.as_ref(), Duration::from_secs(60));
        let mut client = client.expect("a socket");
        for (key, value) in self.pairs() {
            assert_eq!(client.get(&key), Outcome::Ok(value.into()), "{}", key.escape_ascii());
        }
        for key in ["deleted-early", "deleted-late"] {
            assert_eq!(client.get(key.as_bytes()), Outcome::Fail(Failure::Missing), "{key}");
        }
        assert_eq!(client.delete(b"deleted-late"), Outcome::Ok(()));
    }

    /// Checks that a backup has exactly the keys of the release.
    pub fn assert_backup_has_all_keys(&self, name: &str) {
        let mut found = BTreeMap::new();
        let add = |key: &[u8], value: &[u8]| _ = found.insert(key.to_vec(), value.to_vec());
        backup::Reader::verify(&self.path(name), add).expect("it is complete");
        assert_eq!(found, self.pairs());
    }
}
