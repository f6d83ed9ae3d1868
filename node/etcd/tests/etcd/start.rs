//! One node, an earlier release's cluster, and starts that are refused.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use quorate_client::client::{self, Outcome, Proposer};
use quorate_core::kv::mvcc::Upgrade;
use rustix::process::Signal;
use tonic::Code;

use crate::client::{Client, bytes, http};
use crate::cluster::{self, ANY_PORT, Cluster, Node, eventually, refused};
use crate::proto::*;

#[tokio::test]
async fn single_node_keeps_its_keys_and_its_newest_revision() {
    let (node, client, dir) = Node::single(&[]).await;
    assert_eq!([client.put("k", "1").await, client.put("k", "2").await], [2, 3]);
    drop(node);
    let mut node = Node::start(dir.path(), &ANY_PORT).await;
    let client = node.ready().await;
    let mut watch = client.watch(3).await;
    let event = watch.next::<WatchResponse>().await.unwrap().events.remove(0);
    assert_eq!(
        (event.kv.map(|kv| *kv), event.prev_kv.unwrap().value),
        (client.get("k").await, bytes("1"))
    );
    let members: MemberListResponse = client.call("Cluster/MemberList", Empty {}).await.unwrap();
    assert_eq!(members.members[0].client_ur_ls, [format!("http://127.0.0.1:{}", node.port)]);
    assert_eq!(
        ["/livez", "/readyz", "/health"].map(|path| http(
            node.port,
            &format!("GET {path}"),
            "",
            ""
        )
        .0),
        [200; 3]
    );
    assert_eq!(
        client.call("grpc.health.v1.Health/Check", Empty {}).await,
        Ok(HealthCheckResponse { status: 1 })
    );
    let (code, line) = refused(dir.path(), &ANY_PORT);
    assert!(code == 1 && line.contains("already running"), "{line}");

    node.signal(Signal::TERM);
    assert_eq!(
        watch.next::<WatchResponse>().await,
        Err((Code::Unavailable, "etcdserver: server stopped".into()))
    );
    assert_eq!(node.child.wait().unwrap().code(), Some(0));
}

#[tokio::test]
async fn advice_for_a_disk_that_is_not_mounted_keeps_the_keys() {
    let (node, client, dir) = Node::single(&[]).await;
    client.put("order", "paid").await;
    drop(node);
    let (mounted, disk) = (dir.path().join("default.quorate/data"), dir.path().join("disk"));
    fs::rename(&mounted, &disk).unwrap();

    let (_, message) = refused(dir.path(), &ANY_PORT);
    if message.contains("or choose an empty --data-dir") {
        fs::remove_dir_all(dir.path().join("default.quorate")).unwrap();
    } else if message.contains("check that its disk is mounted") {
        fs::rename(&disk, &mounted).unwrap();
    }
    let node = Node::start(dir.path(), &ANY_PORT).await;
    let found = node.ready().await.get("order").await;
    assert_eq!(found.map(|pair| pair.value), Some(bytes("paid")), "{message}");
}

#[tokio::test]
async fn first_start_that_was_interrupted_is_repeated() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir_all(dir.path().join("default.quorate/data")).unwrap();
    for file in ["unfinished", "cluster.json"] {
        fs::write(dir.path().join("default.quorate").join(file), "").unwrap();
    }
    assert_eq!(Node::start(dir.path(), &ANY_PORT).await.ready().await.put("k", "v").await, 2);
}

#[tokio::test]
async fn variables_of_a_single_etcd_are_taken_or_named() {
    let (node, _client, dir) = Node::single(&[
        "ETCD_DATA_DIR=own",
        "ETCD_NAME=a",
        "ETCD_INITIAL_CLUSTER=a=http://0.0.0.0:1,a=http://0.0.0.0:2",
        "ETCD_INITIAL_CLUSTER_STATE=new",
        "ETCD_PROXY=off",
        "ETCD_VERSION=3",
        "ETCD_AUTO_TLS=False",
        "ETCD_FORCE_NEW_CLUSTER=False",
        "--metrics=127.0.0.1:0",
        "--snapshot-count",
        "10000",
        "--feature-gates=InitialCorruptCheck=true",
        "--peer-client-cert-auth=true",
    ])
    .await;
    assert!(dir.path().join("own/cluster.json").exists());
    assert_eq!(fs::metadata(dir.path().join("own")).unwrap().permissions().mode() & 0o777, 0o700);
    let named = "here: --feature-gates, --snapshot-count, ETCD_FORCE_NEW_CLUSTER, ETCD_PROXY\n";
    assert!(node.log().contains(named), "{}", node.log());
}

#[tokio::test]
async fn urls_for_http_are_served_and_equal_urls_once() {
    let (dir, ip) = (tempfile::tempdir().unwrap(), quorate_client::loopback::private_ip().unwrap());
    let flags = [
        format!("--listen-client-urls=http://{ip}:2379,http://{ip}:2379"),
        String::from("--listen-client-http-urls=http://127.0.0.1:0"),
    ];
    let node = Node::start(dir.path(), &flags.each_ref().map(String::as_str)).await;
    let port = async || {
        let log = node.log();
        log.split_once("url=http://127.0.0.1:")?.1.split_once('\n')?.0.parse().ok()
    };
    assert_eq!(http(eventually("it serves HTTP", port).await, "GET /version", "", "").0, 200);
}

#[tokio::test]
#[ignore = "slow"]
async fn later_size_of_the_history_holds_for_that_start() {
    let (node, client, dir) = Node::single(&["--history-bytes=200000"]).await;
    drop((node, client));
    for (flags, size_bytes) in
        [(&["--history-bytes=300000"][..], 300_000), (&["--history-bytes=100000"], 100_000)]
    {
        let node = Node::start(dir.path(), &[&ANY_PORT[..], flags].concat()).await;
        let line = format!("\nquorate_etcd_history_max_bytes {size_bytes}\n");
        let page = || crate::client::http(node.port, "GET /metrics", "", "").1;
        node.ready().await;
        cluster::eventually("the size is applied", async || page().find(&line)).await;
    }
}

#[test]
fn bad_start_gets_one_line_and_changes_no_file() {
    let (dir, taken) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
    let taken = format!("http://{}", taken.local_addr().unwrap());
    crate::fixture::init(&dir.path().join("groups"), 3, 4);
    fs::create_dir_all(dir.path().join("old.etcd/member")).unwrap();
    let [listen, any] = ANY_PORT;
    let peers = "--listen-peer-urls=http://0.0.0.0:1";
    let cases: [(&[&str], i32, &str); _] = [
        (&[listen, "127.0.0.1:0"], 254, "expected http://HOST:PORT"),
        (&[listen, "http://0.0.0.0:0"], 254, "--insecure"),
        (
            &[listen, "http://0.0.0.0:0", "--initial-cluster=default=http://127.0.0.1:1"],
            254,
            "all keys; use https with --cert-file",
        ),
        (
            &[listen, any, "--initial-cluster=default=http://127.0.0.1:1,b=http://b:1", peers],
            254,
            "could get the secret",
        ),
        (
            &[listen, any, "--initial-advertise-peer-urls=http://127.0.0.1:1", peers],
            254,
            "could get the secret",
        ),
        (&[listen, "https://127.0.0.1:0"], 254, "needs --cert-file"),
        (
            &[listen, "https://127.0.0.1:0", "--cert-file=none", "--key-file=none"],
            254,
            "none: cannot be read",
        ),
        (&[listen, "unix://etcd.sock:0"], 254, "Unix sockets"),
        (&[listen, "http://127.0.0.1:1,https://127.0.0.1:1"], 254, "its own port"),
        (&[listen, &taken], 1, "choose another port"),
        (&[listen, any, "--client-cert-auth"], 254, "--trusted-ca-file"),
        (&[listen, any, "--id=1"], 254, "--cluster"),
        (&[listen, any, "ETCD_INITIAL_CLUSTER=a=http://a:1,b=http://b:1"], 254, "lacks the --name"),
        (&[listen, any, "ETCD_INITIAL_CLUSTER_STATE=existing"], 254, "would run alone"),
        (&[listen, any, "ETCD_DISCOVERY_SRV=example.org"], 254, "not supported"),
        (&[listen, any, "ETCD_CLIENT_CRL_FILE=revoked.pem"], 254, "not supported"),
        (
            &[listen, any, "ETCD_CLIENT_CERT_AUTH=1"],
            254,
            "needs --trusted-ca-file; --client-cert-auth comes from ETCD_",
        ),
        (&["--id=1", "--cluster=c", "--data=n1", "--data-dir=d"], 254, "cannot be used with"),
        (&[listen, any, "ETCD_HOST_WHITELIST=a.example"], 254, "not supported"),
        (&[listen, any, "ETCD_ROOT_PASSWORD=0"], 254, "not supported"),
        (&[listen, any, "ETCD_CERT_FILE=a.crt"], 254, "comes from ETCD_CERT_FILE"),
        (&["--config-file", "etcd.yml"], 254, "give a YAML file"),
        (
            &["--force-new-cluster", "--proxy", "on", "--pre-vote"],
            254,
            ": --force-new-cluster, --proxy;",
        ),
        (&["--auto-tls", "--trusted-ca-file=ca"], 254, "--cert-file"),
        (
            &["--initial-cluster=a=https://a:1,b=https://b:1", "--peer-crl-file=a"],
            254,
            "not supported",
        ),
        (&[listen, any, "ETCD_MAX_REQUEST_BYTES=99000000"], 254, "comes from ETCD_MAX_REQUEST"),
        (&[listen, any, "--data-dir=groups"], 254, "no directory data"),
        (&[listen, any, "--name=old"], 254, "old.etcd: has the data of etcd"),
        (&[listen, "http://0.0.0.0:0", "QUORATE_INSECURE="], 254, "allow it with --insecure"),
        (&[listen, any, "--data-dir=old.etcd"], 254, "kv restore --from-etcd"),
        (
            &[listen, any, "--id=1", "--cluster=groups/cluster.json", "--data=n1"],
            254,
            "has 4 groups",
        ),
    ];
    for (flags, expected, cause) in cases {
        let (code, line) = refused(dir.path(), flags);
        assert!(code == expected && line.contains(cause), "{flags:?}: {code}, {line}");
    }
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 2);
}

#[tokio::test]
#[ignore = "slow"]
async fn cluster_of_e7f1d74_waits_for_its_upgrade_and_then_has_all_keys() {
    let dir = crate::fixture::copy_of_cluster(Path::new("../tests/releases/e7f1d74/cluster"));
    let file = dir.path().join("cluster.json");
    let nodes = Cluster::start(dir, &[]).await;
    let client = Client::connect(nodes.nodes[1].port).await;
    let refusal = eventually("a refusal", async || {
        client.try_get("k").await.err().filter(|it| it.0 != Code::Unavailable)
    });
    assert!(
        matches!(refusal.await, (Code::FailedPrecondition, text) if text.contains("kv upgrade"))
    );
    eventually("a warning", async || nodes.nodes[1].log().contains("kv upgrade").then_some(()))
        .await;

    let ((cluster, secret), timeout) =
        (client::Cluster::load(&file).unwrap(), Duration::from_secs(120));
    let mut proposer = Proposer::connect(&cluster, secret.as_ref(), timeout).unwrap();
    proposer.upgrade(0, Upgrade { history_bytes: 1 << 20 });
    assert!(proposer.poll(2 * timeout).unwrap().1.is_ok());
    let all = RangeRequest { key: bytes("\0"), range_end: bytes("\0"), ..Default::default() };
    let found: RangeResponse = client.call("KV/Range", all).await.unwrap();
    assert_eq!(
        found.count as usize,
        fs::read_to_string(nodes.dir.path().join("keys.tsv")).unwrap().lines().count()
    );
    let mut native = client::Client::connect(&cluster, secret.as_ref(), timeout).unwrap();
    for kv in found.kvs {
        assert_eq!(
            (kv.mod_revision, kv.version, native.get(&kv.key)),
            (1, 1, Outcome::Ok(kv.value[..].into()))
        );
    }
    assert_eq!(native.put(b"native", b"v"), Outcome::Ok(()));
    assert_eq!(client.get("native").await.unwrap().mod_revision, 2);
}

#[test]
fn variables_of_etcd_stand_for_missing_flags() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir_all(dir.path().join("old.etcd/member")).unwrap();
    let mut node = cluster::program(dir.path());
    node.args(ANY_PORT).env("ETCD_DATA_DIR", "old.etcd").env("ETCD_LISTEN_CLIENT_URLS", "no URL");
    let line = String::from_utf8(node.output().unwrap().stderr).unwrap();
    assert!(line.contains("old.etcd: has the data of etcd"), "{line}");
}
