//! A copy of the cluster of a release, and the programs that run on it.

use crate::fixture::{self, Process};
use node::backup;
use quorate_client::client::{Client, Cluster, Failure, Outcome};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use tempfile::TempDir;

/// The files of a cluster, in a temporary directory and with free ports.
pub(crate) struct Sample(TempDir);

fn dir_of(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/releases").join(release)
}

/// Returns the content of a file in the directory of a release.
pub(crate) fn pinned(release: &str, name: &str) -> String {
    fs::read_to_string(dir_of(release).join(name)).expect("it is in the repository")
}

/// Returns all that a program printed.
pub(crate) fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr].concat()).into_owned()
}

impl Sample {
    pub(crate) fn of(release: &str) -> Sample {
        Sample(fixture::copy_of_cluster(&dir_of(release).join("cluster")))
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns the name, size and checksum of each file in a directory.
    pub(crate) fn files(&self, dir: &str) -> BTreeMap<PathBuf, (usize, u32)> {
        let entries = fs::read_dir(self.path(dir)).expect("a directory");
        let describe = |path: PathBuf| {
            let bytes = fs::read(&path).expect("a file");
            (path, (bytes.len(), crc32c::crc32c(&bytes)))
        };
        entries.map(|entry| describe(entry.expect("an entry").path())).collect()
    }

    /// Returns a command that runs in this directory. `words`: its arguments, separated by spaces.
    pub(crate) fn command(&self, program: impl AsRef<Path>, words: &str) -> Command {
        let mut command = Command::new(program.as_ref());
        command.args(words.split(' ')).current_dir(self.0.path()).stdin(Stdio::null());
        command
    }

    pub(crate) fn node(&self, words: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_quorate-node"), words)
    }

    pub(crate) fn kv(&self, words: &str) -> Command {
        self.command(env!("CARGO_BIN_EXE_kv"), &format!("--timeout-ms 60000 {words}"))
    }

    pub(crate) fn start(&self, id: u16) -> Process {
        Process::start(&mut self.node(&format!("--id {id} --cluster cluster.json --data n{id}")))
    }

    /// Salvages these directories into the backup `saved`.
    pub(crate) fn salvage(&self, dirs: &[&str]) -> Output {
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
    pub(crate) fn assert_serves_all_keys(&self) {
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
    pub(crate) fn assert_backup_has_all_keys(&self, name: &str) {
        let mut found = BTreeMap::new();
        let add = |key: &[u8], value: &[u8]| _ = found.insert(key.to_vec(), value.to_vec());
        backup::Reader::verify(&self.path(name), add).expect("it is complete");
        assert_eq!(found, self.pairs());
    }
}
