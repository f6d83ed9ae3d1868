//! `kv restore --from-etcd`, with one `quorate-etcd` as the source and another as the target.

use std::fs;
use std::io::Read;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Output, Stdio};

use rcgen::{CertificateParams, KeyPair};
use tonic::Code;

use crate::client::{Client, bytes, put, txn};
use crate::cluster::{self, Node, eventually, program};
use crate::proto::request_op::Request;
use crate::proto::*;
use crate::tls::{authority, issue};

/// Above the clock, so that the revision after a restore is known.
const REVISION_MIN: &str = "--revision-min=9000000000000000";

/// Runs kv for the single node in `dir`.
pub(crate) fn kv(dir: &Path, words: &[&str]) -> (i32, String) {
    cluster::kv(dir, &[&["--cluster=default.quorate/cluster.json"], words].concat())
}

fn url(node: &Node) -> String {
    format!("http://127.0.0.1:{}", node.port)
}

/// Writes up to revision 4: a large value, and after it so many keys that a copy takes several pages.
pub(crate) async fn fill(client: &Client) {
    client.put("a", &"v".repeat(1_400_000)).await;
    for (from, value) in [(0, "first"), (50, "second")] {
        let puts = (from..100).map(|number| Request::RequestPut(put(&format!("k{number}"), value)));
        client.call::<TxnResponse>("KV/Txn", txn(puts)).await.unwrap();
    }
}

pub(crate) async fn all(client: &Client, revision: i64) -> Result<Vec<KeyValue>, Code> {
    let (key, range_end) = (bytes("\0"), bytes("\0"));
    let read =
        client.call("KV/Range", RangeRequest { key, range_end, revision, ..Default::default() });
    read.await.map(|found: RangeResponse| found.kvs).map_err(|(code, _)| code)
}

#[tokio::test]
#[ignore = "slow"]
async fn keys_keep_their_revisions_and_leases() {
    let ((source, from, _kept), (_target, to, dir)) =
        tokio::join!(Node::single(&[]), Node::single(&[]));
    fill(&from).await;
    let id = from.grant(600).await;
    from.call::<PutResponse>("KV/Put", PutRequest { lease: id, ..put("lock", "mine") })
        .await
        .unwrap();

    let restore = ["restore", "--from-etcd", &url(&source), "--user", "ignored:without users"];
    let done = "102 keys and 1 lease restored; the revision is 9000000000000004\n";
    assert_eq!(kv(dir.path(), &[&restore[..], &[REVISION_MIN]].concat()), (0, done.into()));
    assert!(all(&to, 0).await.unwrap() == all(&from, 0).await.unwrap());
    assert_eq!(all(&to, 9_000_000_000_000_003).await, Err(Code::OutOfRange));
    let renewed = to.call::<LeaseResponse>("Lease/LeaseKeepAlive", LeaseId { id }).await;
    assert_eq!(renewed.unwrap().ttl, 600);
    assert_eq!(to.put("later", "").await, 9_000_000_000_000_005);

    let (code, error) = kv(dir.path(), &restore);
    assert!(code == 1 && error.contains("the cluster holds 103 keys"), "{error}");
}

#[tokio::test]
#[ignore = "slow"]
async fn copy_is_of_one_revision_or_fails_if_that_is_compacted() {
    let (source, client, dir) = Node::single(&[]).await;
    fill(&client).await;
    // After its first bytes, an export waits with the large value until the pipe is read.
    let [intact, compacted] = [(); 2].map(|()| {
        let mut export = program(dir.path());
        export.args(["export", "--timeout-ms=60000", &url(&source)]);
        let mut export = export.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        export.stdout.as_mut().unwrap().read_exact(&mut [0; 8]).unwrap();
        export
    });
    let revision = client.put("written later", "").await;
    let intact = intact.wait_with_output().unwrap();
    let has = |text: &[u8]| intact.stdout.windows(text.len()).any(|bytes| bytes == text);
    assert!(intact.status.success() && has(b"k99") && !has(b"written later"));

    let compaction = CompactionRequest { revision, physical: false };
    client.call::<HeaderResponse>("KV/Compact", compaction).await.unwrap();
    let Output { status, stderr, .. } = compacted.wait_with_output().unwrap();
    let error = String::from_utf8(stderr).unwrap();
    assert_eq!(status.code(), Some(1));
    assert!(error.contains("revision 4 was compacted during the copy"), "{error}");
}

#[tokio::test]
async fn source_with_tls_needs_the_right_certificates() {
    let (_target, _, dir) = Node::single(&[]).await;
    let (dir, trusted) = (dir.path(), authority("trusted"));
    let write = |name: &str, pem: String| fs::write(dir.join(name), pem).unwrap();
    let (key, (own, own_key)) = (KeyPair::generate().unwrap(), issue(&trusted));
    let parameters = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    write("node.pem", parameters.signed_by(&key, &trusted).unwrap().pem());
    write("node.key", key.serialize_pem());
    write("own.pem", own.pem());
    write("own.key", own_key.serialize_pem());
    write("ca.pem", trusted.pem());
    write("other.pem", authority("other").pem());
    let flags = "--data-dir=source --listen-client-urls=https://127.0.0.1:0 --cert-file=node.pem \
                 --key-file=node.key --trusted-ca-file=ca.pem";
    let source = Node::start(dir, &flags.split(' ').collect::<Vec<_>>()).await;
    let from = format!("--from-etcd=https://127.0.0.1:{}", source.port);
    let restore = |flags: &[&str]| kv(dir, &[&["restore", &from], flags].concat());
    let (code, error) = restore(&["--cacert=other.pem", "--cert=own.pem", "--key=own.key"]);
    assert!(code == 1 && error.contains("invalid peer certificate"), "{error}");
    let (code, error) = restore(&["--cacert=ca.pem"]);
    assert!(code == 1 && error.contains("check --cacert, --cert and --key"), "{error}");
    eventually("the source is at level 2", async || {
        source.log().contains("to level 2").then_some(())
    })
    .await;
    let done = "0 keys restored; the revision is 9000000000000004\n";
    let flags = ["--cacert=ca.pem", "--cert=own.pem", "--key=own.key", REVISION_MIN];
    assert_eq!(restore(&flags), (0, done.into()));
}

#[tokio::test]
async fn bad_source_gets_one_line_and_changes_nothing() {
    let (_target, client, dir) = Node::single(&[]).await;
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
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
        let (code, error) = kv(dir.path(), &[&["restore", "--from-etcd"], words].concat());
        assert!(code == expected_code && error.contains(expected), "{error}");
        assert_eq!(error.lines().count(), 1, "{error}");
    }
    assert_eq!(client.put("first", "").await, 2);
}
