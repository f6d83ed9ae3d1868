//! What a member keeps from its first start, and what follows its present flags. `scripts/deployment.sh` also
//! changes the addresses of whole machines.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use crate::cluster::{self, ANY_PORT, Node, eventually};
use crate::founding::{Founders, PEER_TLS, logs};
use crate::proto::*;

const JOINS: &str = "--initial-cluster-state=existing";
const FAST: &str = "--election-timeout=300";

/// Starts `a` alone, and adds `b`. Afterwards, `founders` lists both.
async fn grown(founders: &mut Founders, scheme: &str, flags: &[&str]) -> [Node; 2] {
    let [a, b] = [2380, 2381].map(|port| format!("{scheme}://{}:{port}", founders.ip));
    founders.members = format!("a={a}");
    let first = founders.launch("a", &[flags, &["--data-dir=a.quorate"]].concat()).serving().await;
    let client = first.ready().await;
    client.put("k", "v").await;
    let id = client.add(&b, false).await.unwrap();
    founders.members += &format!(",b={b}");
    let second = founders.launch("b", &[flags, &[JOINS]].concat()).serving().await;
    assert_eq!(second.ready().await.votes_as().await, id);
    [first, second]
}

/// Stops `a`, deletes its directory, and returns to the flags of its first start.
fn lose_first_disk(founders: &mut Founders, first: Node) {
    drop(first);
    fs::remove_dir_all(founders.dir.path().join("a.quorate")).unwrap();
    founders.members.truncate(founders.members.find(',').unwrap());
}

#[tokio::test]
#[ignore = "slow"]
async fn first_member_with_a_lost_disk_founds_no_second_cluster() {
    let mut founders = Founders::new("http");
    let [first, _second] = grown(&mut founders, "http", &[FAST]).await;
    lose_first_disk(&mut founders, first);
    // It listens for five heartbeats, so a busy machine needs long ones.
    let flags = ["--initial-cluster", &founders.members, "--heartbeat-interval=1000"];
    let slow = ["--election-timeout=5000", "--data-dir=a.quorate"];
    // With the last two, no member could join it.
    for own in [&["--name=a"][..], &[], &["--name=a", "--peer-cert-allowed-cn=x"]] {
        let (code, said) =
            cluster::refused(founders.dir.path(), &[own, &flags, &slow, &ANY_PORT].concat());
        assert!(
            code == 254 && said.contains(&format!("members at {}:2381", founders.ip)),
            "{said}"
        );
        assert_eq!(fs::read_dir(founders.dir.path().join("a.quorate")).unwrap().count(), 0);
    }
}

#[tokio::test]
async fn member_with_a_peer_port_refuses_a_later_restriction_of_peers() {
    let founders = Founders::new("http");
    let url = format!("--initial-advertise-peer-urls=http://{}:2380", founders.ip);
    let flags = ["--name=a", &url, ANY_PORT[0], ANY_PORT[1], FAST];
    Node::start(founders.dir.path(), &flags).await.ready().await;
    let (code, said) =
        cluster::refused(founders.dir.path(), &[&flags[..], &["--peer-crl-file=a"]].concat());
    assert!(code == 254 && said.contains("--peer-crl-file is not supported"), "{said}");
}

#[tokio::test]
#[ignore = "slow"]
async fn member_adopts_a_peer_url_at_a_later_start_and_grows() {
    let mut founders = Founders::new("http");
    let own = ["--name=a", "--data-dir=a", ANY_PORT[0], ANY_PORT[1], FAST];
    let alone = Node::start(founders.dir.path(), &own).await;
    alone.ready().await.put("k", "v").await;
    drop(alone);

    let [a, b] = [2380, 2381].map(|port| format!("http://{}:{port}", founders.ip));
    let flags = [&own[..], &["--initial-advertise-peer-urls", &a]].concat();
    let first = Node::start(founders.dir.path(), &flags).await;
    first.ready().await.add(&b, false).await.unwrap();
    founders.members = format!("a={a},b={b}");
    let second = founders.launch("b", &[JOINS]).serving().await;
    assert_eq!(second.ready().await.get("k").await.unwrap().value, "v");
}

#[tokio::test]
async fn single_member_serves_although_nothing_answers_at_its_peer_url() {
    let ip = quorate_client::loopback::private_ip().unwrap();
    let advertised = format!("--initial-advertise-peer-urls=http://{ip}:2390");
    let listened = format!("--listen-peer-urls=http://{ip}:2380");
    let (_node, client, _dir) = Node::single(&[&advertised, &listened, FAST]).await;
    assert_eq!(client.put("k", "v").await, 2);
}

#[tokio::test]
#[ignore = "slow"]
async fn peer_port_follows_a_change_to_https() {
    let mut founders = Founders::new("http");
    founders.certify("peer");
    let nodes = grown(&mut founders, "http", &[FAST]).await;
    drop(nodes);
    let plain = founders.members.clone();
    founders.members = plain.replace("http:", "https:");
    let nodes = ["a", "b"].map(|name| founders.launch(name, &PEER_TLS));
    let nodes = futures_util::future::join_all(nodes.map(Node::serving)).await;
    let client = nodes[0].ready().await;
    let url = format!("{}:2382", founders.ip);
    eventually("it is added", async || client.add(&format!("https://{url}"), false).await.ok())
        .await;

    let secure = std::mem::replace(&mut founders.members, format!("{plain},c=http://{url}"));
    logs(&founders.launch("c", &[JOINS]), "waits for the secret").await;
    assert!(!founders.dir.path().join("c.quorate/cluster.secret").exists());
    founders.members = format!("{secure},c=https://{url}");
    let added = founders.launch("c", &[&PEER_TLS[..], &[JOINS]].concat()).serving().await;
    assert_eq!(added.ready().await.get("k").await.unwrap().value, "v");
}

#[tokio::test]
#[ignore = "slow"]
async fn machine_at_another_address_is_told_why_it_gets_no_secret() {
    for (scheme, tls, cause) in
        [("http", &[][..], "which is not the address of"), ("https", &PEER_TLS, "is not for")]
    {
        let mut founders = Founders::new(scheme);
        founders.certify("peer");
        let [a, b] = [2380, 2381].map(|port| format!("{scheme}://{}:{port}", founders.ip));
        founders.members = format!("a={a}");
        let first = founders.launch("a", &[tls, &[FAST]].concat()).serving().await;
        first.ready().await.add(&b, true).await.unwrap();

        founders.members += &format!(",b={b}");
        let elsewhere = quorate_client::loopback::private_ip().unwrap();
        let listened = format!("--listen-peer-urls={scheme}://{elsewhere}:2381");
        logs(&founders.launch("b", &[tls, &[JOINS, &listened]].concat()), cause).await;
        assert!(!founders.dir.path().join("b.quorate/cluster.secret").exists());
    }
}

#[tokio::test]
async fn flag_of_etcd_lets_members_connect_from_other_addresses() {
    let mut founders = Founders::new("https");
    founders.certify("peer");
    let [a, b] = [2380, 2381].map(|port| format!("https://{}:{port}", founders.ip));
    let flags =
        [&PEER_TLS[..], &[FAST, "--experimental-peer-skip-client-san-verification"]].concat();
    founders.members = format!("a={a}");
    let first =
        founders.launch("a", &[&flags[..], &["--data-dir=a.quorate"]].concat()).serving().await;
    first.ready().await.add(&b, true).await.unwrap();

    founders.members += &format!(",b={b}");
    let elsewhere = quorate_client::loopback::private_ip().unwrap();
    let listened = format!("--listen-peer-urls=https://{elsewhere}:2381");
    let _second = founders.launch("b", &[&flags[..], &[JOINS, &listened]].concat()).serving().await;
    let file = |name: &str| founders.dir.path().join(name);
    let secret = |name| fs::read_to_string(file(name)).unwrap().trim().to_owned();
    assert_eq!(secret("a.quorate/cluster.secret"), secret("b.quorate/cluster.secret"));
    assert!(file("b.quorate/formed").exists());
}

#[tokio::test]
async fn name_of_an_added_member_is_stored_and_replaces_its_address() {
    let mut founders = Founders::new("http");
    let [first, _second] = grown(&mut founders, "http", &[FAST]).await;
    let file = founders.dir.path().join("a.quorate/cluster.json");
    let has = |text: &str| fs::read_to_string(&file).unwrap().find(text);
    eventually("the address is stored", async || has(&format!("{}:2381", founders.ip))).await;

    let client = first.ready().await;
    let update = MemberUpdateRequest { id: 2, peer_ur_ls: vec!["http://b.invalid:2381".into()] };
    eventually("it is updated", async || {
        client.run("Cluster/MemberUpdate", update.clone()).await.ok()
    })
    .await;
    eventually("the name is stored", async || has("b.invalid:2381")).await;
}

#[test]
fn first_member_founds_nothing_if_it_cannot_listen_for_others() {
    let mut founders = Founders::new("https");
    founders.members = format!("a=https://{}:2380", founders.ip);
    let refused = |founders: &Founders, more: &[&str]| {
        let own = ["--name=a", "--initial-cluster", &founders.members];
        let (_, said) =
            cluster::refused(founders.dir.path(), &[&own[..], &ANY_PORT, more].concat());
        assert!(!founders.dir.path().join("default.quorate").exists(), "{said}");
        said
    };
    assert!(refused(&founders, &[]).contains("needs --peer-cert-file"));
    assert!(refused(&founders, &PEER_TLS).contains("peer."));

    founders.certify("peer");
    let _taken = std::net::UdpSocket::bind((&*founders.ip, 2380)).unwrap();
    assert!(refused(&founders, &PEER_TLS).contains("cannot be bound"));

    founders.members = String::from("a=http://a.invalid:2380");
    assert!(refused(&founders, &[]).contains("give an address of this machine"));
}

#[tokio::test]
#[ignore = "slow"]
async fn member_with_a_cluster_of_its_own_adopts_no_url_at_which_others_wait() {
    let mut founders = Founders::new("http");
    let [first, _second] = grown(&mut founders, "http", &[FAST]).await;
    lose_first_disk(&mut founders, first);
    let own = [&["--name=a", "--data-dir=a.quorate"][..], &ANY_PORT].concat();
    drop(Node::start(founders.dir.path(), &own).await);
    let flags = [
        "--initial-cluster",
        &founders.members,
        "--heartbeat-interval=1000",
        "--election-timeout=5000",
    ];
    let (code, said) = cluster::refused(founders.dir.path(), &[&own[..], &flags].concat());
    assert!(code == 254 && said.contains(&format!("members at {}:2381", founders.ip)), "{said}");
}

#[tokio::test]
async fn directory_with_a_peer_url_starts_with_the_timing_of_etcd() {
    let url = format!("http://{}:2380", quorate_client::loopback::private_ip().unwrap());
    let (_node, _client, dir) = Node::single(&["--initial-advertise-peer-urls", &url]).await;
    let file = fs::read(dir.path().join("default.quorate/cluster.json")).unwrap();
    let timing = &serde_json::from_slice::<serde_json::Value>(&file).unwrap()["timing"];
    assert!(timing["heartbeat_ms"] == 100 && timing["election_ticks"] == 10, "{timing}");
}

#[tokio::test]
async fn secrets_that_a_volume_has_opened_become_private_and_data_of_etcd_is_refused() {
    let (node, client, dir) = Node::single(&[]).await;
    client.put("k", "v").await;
    drop(node);
    let data = dir.path().join("default.quorate");
    let secrets = ["cluster.secret", "client.secret"].map(|name| data.join(name));
    for secret in &secrets {
        fs::set_permissions(secret, fs::Permissions::from_mode(0o660)).unwrap();
    }

    fs::create_dir(data.join("member")).unwrap();
    let (code, said) = cluster::refused(dir.path(), &ANY_PORT);
    assert!(code == 254 && said.contains("directory member of etcd"), "{said}");
    fs::remove_dir(data.join("member")).unwrap();

    let node = Node::start(dir.path(), &ANY_PORT).await;
    assert_eq!(node.ready().await.get("k").await.unwrap().value, "v");
    for secret in secrets {
        assert_eq!(fs::metadata(secret).unwrap().permissions().mode() & 0o777, 0o600);
    }
}
