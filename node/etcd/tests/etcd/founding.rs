//! Starts with etcd's flags, variables and file.

use std::fs;
use std::net::TcpStream;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use rcgen::{CertificateParams, KeyPair};

use crate::client::http;
use crate::cluster::{self, ANY_PORT, Node, eventually};
use crate::proto::*;
use crate::tls::authority;

/// The files of [`Founders::certify`] for the name `peer`.
pub(crate) const PEER_TLS: [&str; 3] =
    ["--peer-cert-file=peer.crt", "--peer-key-file=peer.key", "--peer-trusted-ca-file=peer.ca"];

/// The flags of three members, at an address that no other test has.
pub(crate) struct Founders {
    pub dir: tempfile::TempDir,
    pub ip: String,
    pub members: String,
}

impl Founders {
    pub(crate) fn new(scheme: &str) -> Founders {
        let ip = quorate_client::loopback::private_ip().unwrap().to_string();
        let members = [("b", 2381), ("a", 2380), ("c", 2382)];
        let members =
            members.map(|(name, port)| format!("{name}={scheme}://{ip}:{port}")).join(",");
        Founders { dir: tempfile::tempdir().unwrap(), ip, members }
    }

    pub(crate) fn launch(&self, name: &str, more: &[&str]) -> Node {
        let own = ["--name", name, "--initial-cluster", &self.members];
        Node::launch(self.dir.path(), &[&own[..], &ANY_PORT, more].concat())
    }

    pub(crate) async fn start_all(&self, more: &[&str]) -> Vec<Node> {
        join_all(["a", "b", "c"].map(|name| self.launch(name, more).serving())).await
    }

    /// Writes `NAME.crt` and `NAME.key`, and the certificate of their own authority as `NAME.ca`.
    pub(crate) fn certify(&self, name: &str) {
        let (issuer, key) = (authority(name), KeyPair::generate().unwrap());
        let own =
            CertificateParams::new([self.ip.clone()]).unwrap().signed_by(&key, &issuer).unwrap();
        for (suffix, pem) in
            [("crt", own.pem()), ("key", key.serialize_pem()), ("ca", issuer.pem())]
        {
            fs::write(self.dir.path().join(format!("{name}.{suffix}")), pem).unwrap();
        }
    }
}

pub(crate) async fn logs(node: &Node, words: &str) {
    eventually(words, async || node.log().find(words)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn initial_cluster_forms_one_store_and_a_lost_disk_forms_no_other() {
    let founders = Founders::new("http");
    let mut nodes = founders.start_all(&["--election-timeout", "300"]).await;
    let client = nodes[2].ready().await;
    nodes[0].ready().await.put("k", "v").await;
    assert_eq!(client.get("k").await.unwrap().value, "v");
    let list: MemberListResponse = client.call("Cluster/MemberList", Empty {}).await.unwrap();
    assert_eq!(Vec::from_iter(list.members.iter().map(|it| it.name.as_str())), ["a", "b", "c"]);
    let file = |name| founders.dir.path().join(name);
    assert!(
        fs::read_to_string(file("c.quorate/cluster.json"))
            .unwrap()
            .contains(r#""election_ticks": 3"#)
    );
    for port in [2381, 2382] {
        eventually("the port closes", async || TcpStream::connect((&*founders.ip, port)).err())
            .await;
    }

    let sample = |series: &str| {
        let page = http(nodes[2].port, "GET /metrics", "", "").1;
        page.lines().find_map(|line| line.strip_prefix(series)?.trim().parse::<f64>().ok())
    };
    let count = |series: &str| sample(series).map(|value| value as u64);
    let failures = r#"etcd_network_peer_sent_failures_total{To="1"}"#;
    let round_trips = r#"etcd_network_peer_round_trip_time_seconds_count{To="1"}"#;
    eventually("a replies", async || count(round_trips).filter(|count| *count > 0)).await;
    eventually("a late reply is timed", async || {
        let total_s = || sample(r#"etcd_network_peer_round_trip_time_seconds_sum{To="1"}"#);
        let (before_s, before) = (total_s()?, count(failures)?);
        nodes[0].signal(rustix::process::Signal::STOP);
        eventually("a is missed", async || count(failures).filter(|it| *it > before + 3)).await;
        let timed = count(round_trips);
        nodes[0].signal(rustix::process::Signal::CONT);
        eventually("a replies", async || (count(round_trips) > timed).then_some(())).await;
        total_s().filter(|total_s| *total_s > before_s + 0.7)
    })
    .await;
    nodes[0].signal(rustix::process::Signal::KILL);
    let before = count(failures);
    eventually("a is missed", async || (count(failures) > before).then_some(())).await;

    drop(nodes.remove(0));
    fs::remove_dir_all(file("a.quorate")).unwrap();
    logs(&founders.launch("a", &[]), "copy cluster.secret").await;
    fs::copy(file("b.quorate/cluster.secret"), file("a.quorate/cluster.secret")).unwrap();
    let replaced = founders.launch("a", &[]);
    logs(&replaced, "this node has no vote").await;
    assert!(TcpStream::connect((&*founders.ip, 2380)).is_err(), "it offers the secret");

    drop(nodes.pop());
    let _taken =
        std::net::TcpListener::bind((&*founders.ip, 2382)).expect("a restart must not need it");
    for flag in ["--data-dir=c.quorate", "--name=c"] {
        let again = Node::start(founders.dir.path(), &[ANY_PORT[0], ANY_PORT[1], flag]).await;
        assert_eq!(again.ready().await.get("k").await.unwrap().value, "v", "{flag}");
    }
}

#[test]
fn first_start_is_refused_if_the_list_contradicts_the_member() {
    let Founders { dir, ip, members } = Founders::new("http");
    let (other, url) = (format!("a=http://{ip}:2380"), format!("http://{ip}:2390"));
    for (flags, part) in [
        (&["--initial-cluster", &other][..], "lacks the --name \"b\""),
        (
            &["--initial-cluster", &members, "--initial-advertise-peer-urls", &url],
            "make them equal",
        ),
        (&["--force-new-cluster"], "quorate-node salvage"),
    ] {
        let (code, said) =
            cluster::refused(dir.path(), &[&["--name=b"], &ANY_PORT[..], flags].concat());
        assert!(code == 254 && said.contains(part), "{said}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn only_a_holder_of_a_certificate_gets_the_secret() {
    let founders = Founders::new("https");
    ["peer", "stranger"].into_iter().for_each(|name| founders.certify(name));
    let mut nodes = founders.start_all(&PEER_TLS).await;
    nodes[2].ready().await.put("k", "v").await;

    drop(nodes.remove(0));
    let dir = founders.dir.path().join("a.quorate");
    fs::remove_dir_all(&dir).unwrap();
    let foreign = ["--peer-cert-file=stranger.crt", "--peer-key-file=stranger.key", PEER_TLS[2]];
    logs(&founders.launch("a", &foreign), "fails at TLS").await;
    logs(&founders.launch("a", &["--peer-auto-tls"]), "waits for the secret").await;
    assert!(!dir.join("cluster.secret").exists());
    logs(&founders.launch("a", &PEER_TLS), "this node has no vote").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn automatic_certificates_form_a_cluster_whose_peer_ports_then_close() {
    let founders = Founders::new("https");
    let (code, said) = cluster::refused(
        founders.dir.path(),
        &[
            &["--name=a", "--initial-cluster", &founders.members, "--peer-auto-tls"],
            &["--peer-trusted-ca-file=ca", ANY_PORT[0], ANY_PORT[1]][..],
        ]
        .concat(),
    );
    assert!(code == 254 && said.contains("needs --peer-cert-file"), "{said}");
    let nodes = founders.start_all(&["--peer-auto-tls"]).await;
    nodes[0].ready().await.put("k", "v").await;
    assert_eq!(nodes[2].ready().await.get("k").await.unwrap().value, "v");
    for port in 2380..=2382 {
        eventually("the port closes", async || TcpStream::connect((&*founders.ip, port)).err())
            .await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn member_with_other_flags_is_told_so() {
    let founders = Founders::new("http");
    let _other = founders.launch("b", &["--initial-cluster-token", "other"]);
    logs(&founders.launch("a", &[]), "has another --initial-cluster").await;
}

#[tokio::test]
async fn file_replaces_flags_and_the_node_reports_that_it_is_ready() {
    let dir = tempfile::tempdir().unwrap();
    let file = "\u{feff}name: cp1\r\ndata-dir: own\r\n\r\nsnapshot-count: 10000\r\nwal-dir:\r\n\
                listen-client-urls: http://127.0.0.1:0\r\nclient-transport-security:\r\n  auto-tls: No\r\n\
                log-level: INFO\r\nforce-new-cluster: no\r\n";
    fs::write(dir.path().join("etcd.yml"), file).unwrap();
    let manager = UnixDatagram::bind(dir.path().join("notify")).unwrap();
    manager.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
    let flags = [
        "-config-file",
        "etcd.yml",
        "ETCD_DATA_DIR=other",
        "--etcd-version=3.6.5",
        "NOTIFY_SOCKET=notify",
    ];
    let (node, mut message) = (Node::start(dir.path(), &flags).await, [0; 7]);
    manager.recv(&mut message).unwrap();
    assert_eq!(&message, b"READY=1");
    let ignored = "here: ETCD_DATA_DIR, force-new-cluster in --config-file, snapshot-count in --config-file\n";
    assert!(node.log().contains(ignored) && dir.path().join("own/data").exists(), "{}", node.log());
    assert!(http(node.port, "GET /version", "", "").1.contains(r#""etcdcluster":"3.6.0""#));
}

#[test]
fn link_named_etcd_prints_the_version_of_etcd() {
    let dir = tempfile::tempdir().unwrap();
    let (program, link) = (cluster::program(Path::new(".")), dir.path().join("etcd"));
    std::os::unix::fs::symlink(program.get_program(), &link).unwrap();
    let output = std::process::Command::new(link).arg("--version").output().unwrap();
    assert_eq!(output.stdout, b"etcd Version: 3.5.24\n");
}
