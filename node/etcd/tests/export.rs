//! `kv restore --from-etcd`, with one `quorate-etcd` as the source and another as the target.

use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use node::backup::{self, Head, Reader};
use node::client::{Cluster, Proposer};
use node::kv::mvcc::{LeaseId, Operation, Put, Receipt, Stamp, Step, Txn};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_quorate-etcd");
const PATIENCE: Duration = Duration::from_secs(60);
const LEASE: LeaseId = LeaseId(0x1234);

/// A cluster of one node at level 2, which ends with the test.
struct Single {
    node: Child,
    url: String,
    dir: TempDir,
}

impl Single {
    fn start() -> Single {
        let dir = tempfile::tempdir().expect("a directory");
        let mut command = Command::new(PROGRAM);
        command.args(["--listen-client-urls", "http://127.0.0.1:0", "--data-dir"]).arg(dir.path());
        let mut node = command.stderr(Stdio::piped()).spawn().expect("it runs");
        let log = BufReader::new(node.stderr.take().expect("it is piped"));
        let url = log.lines().map_while(Result::ok).find_map(|line| {
            Some(line[line.find("http://")?..].split_whitespace().next()?.to_owned())
        });
        let single = Single { node, url: url.expect("the log names the port"), dir };
        assert_eq!(single.kv(&["upgrade"]).0, Some(0));
        single
    }

    /// Returns the exit code, and the output of both kinds.
    fn kv(&self, words: &[&str]) -> (Option<i32>, String) {
        let mut kv = Command::new(kv());
        kv.args(["--timeout-ms", "60000"]).args(words).current_dir(self.dir.path());
        let output = kv.env_remove("ETCDCTL_USER").output().expect("it runs");
        (
            output.status.code(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into(),
        )
    }

    fn propose(&self, operation: &Operation<'_>) -> Receipt {
        let (cluster, secret) =
            Cluster::load(&self.dir.path().join("cluster.json")).expect("valid");
        let mut proposer =
            Proposer::connect(&cluster, secret.as_ref(), PATIENCE).expect("a socket");
        let mut encoded = Vec::new();
        operation.encode(&mut encoded);
        proposer.propose(0, encoded);
        let receipt = proposer.poll(2 * PATIENCE).expect("it ends").1.expect("the node runs");
        assert_eq!(receipt.result, Ok(true));
        receipt
    }

    fn put(&self, keys: &[Vec<u8>], value: &[u8], lease: LeaseId) -> Receipt {
        let puts = keys.iter().map(|key| Step::Put(Put { key, value, lease, ..Put::default() }));
        self.propose(&Operation::Txn(Txn { success: puts.collect(), ..Txn::default() }))
    }

    /// Writes a large value, and after it so many keys that a copy takes several pages.
    fn fill(&self) {
        self.put(&[b"a".into()], &vec![7; 1_400_000], LeaseId::NONE);
        let keys: Vec<Vec<u8>> = (0..100).map(|number| vec![b'k', number, 0xff]).collect();
        self.put(&keys, b"first", LeaseId::NONE);
        self.put(&keys[50..], b"second", LeaseId::NONE);
    }

    fn export(&self) -> Child {
        let mut export = Command::new(PROGRAM);
        export.args(["export", "--timeout-ms", "60000", &self.url]);
        export.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs")
    }

    /// Returns the revision, the leases and the keys, as clients of etcd see them.
    #[allow(clippy::type_complexity, reason = "it is only compared")]
    fn content(&self) -> (Head, Vec<(Vec<u8>, Stamp, Vec<u8>)>) {
        let mut export = self.export();
        let output = File::from(std::os::fd::OwnedFd::from(export.stdout.take().expect("piped")));
        let (mut reader, mut all) =
            (Reader::of_stream(output, Path::new("-")).expect("a backup"), Vec::new());
        while let Some(block) = reader.stored_block().expect("intact") {
            let pairs = backup::stamped(&block).flatten();
            all.extend(pairs.map(|(key, stamp, value)| (key.to_vec(), stamp, value.to_vec())));
        }
        assert!(export.wait().expect("it is our child").success());
        (reader.head().cloned().expect("format 2"), all)
    }
}

impl Drop for Single {
    fn drop(&mut self) {
        let _ = self.node.kill();
        let _ = self.node.wait();
    }
}

fn kv() -> PathBuf {
    let kv = Path::new(PROGRAM).with_file_name("kv");
    assert!(kv.exists(), "kv is missing; run: cargo build --workspace --bins");
    kv
}

#[test]
fn keys_keep_their_revisions_and_leases() {
    let (source, target) = (Single::start(), Single::start());
    source.fill();
    source.propose(&Operation::Grant { lease: LEASE, ttl_s: 600 });
    source.put(&[b"lock".into()], b"mine", LEASE);

    let restore = ["restore", "--from-etcd", &source.url, "--user", "ignored:without users"];
    let done = "102 keys and 1 lease restored; the revision is 1000000006\n";
    assert_eq!(target.kv(&restore), (Some(0), done.into()));
    let (head, pairs) = target.content();
    assert_eq!(head, Head { revision: 1_000_000_006, leases: vec![(LEASE, 600)] });
    let second = Stamp { created: 3, modified: 4, version: 2, lease: LeaseId::NONE };
    assert_eq!(pairs[100], (vec![b'k', 99, 0xff], second, b"second".into()));
    assert_eq!(pairs[101].1.lease, LEASE);
    assert!(pairs == source.content().1);

    let (code, error) = target.kv(&restore);
    assert!(code == Some(1) && error.contains("the cluster holds 102 keys"), "{error}");
}

#[test]
fn copy_is_of_one_revision_or_fails_if_that_is_compacted() {
    let source = Single::start();
    source.fill();
    // After its first bytes, an export waits with the large value until the pipe is read.
    let [intact, compacted] = [source.export(), source.export()].map(|mut export| {
        export.stdout.as_mut().expect("piped").read_exact(&mut [0; 8]).expect("it has started");
        export
    });
    let revision = source.put(&[b"written later".into()], b"", LeaseId::NONE).after;
    let intact = intact.wait_with_output().expect("it is our child");
    let has = |text: &[u8]| intact.stdout.windows(text.len()).any(|bytes| bytes == text);
    assert!(intact.status.success() && has(b"second") && !has(b"written later"));

    source.propose(&Operation::Compact(revision));
    // A linearizable read, after which the front has the compaction.
    source.content();
    let compacted = compacted.wait_with_output().expect("it is our child");
    let error = String::from_utf8_lossy(&compacted.stderr);
    assert_eq!(compacted.status.code(), Some(1));
    assert!(error.contains("revision 4 was compacted during the copy"), "{error}");
}

#[test]
fn bad_source_gets_one_line_and_changes_nothing() {
    let target = Single::start();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let [http, https] = ["http", "https"].map(|scheme| format!("{scheme}://{address}"));
    for (words, expected_code, expected) in [
        (&[http.as_str()][..], 1, "check that etcd serves clients at this URL"),
        (&["etcd"], 254, "expected http://HOST:PORT"),
        (&[&https], 254, "https needs --cacert"),
        (&[&https, "--cacert", "missing.pem"], 254, "missing.pem: cannot be read"),
        (&[&http, "--cacert", "missing.pem"], 254, "certificates need https"),
        (&[&http, "--user", "root"], 254, "write NAME:PASSWORD"),
    ] {
        let (code, error) = target.kv(&[&["restore", "--from-etcd"], words].concat());
        assert!(code == Some(expected_code) && error.contains(expected), "{error}");
        assert_eq!(error.lines().count(), 1, "{error}");
    }
    assert_eq!(target.content().0.revision, 1);
}
