//! The data of each release of `quorate-etcd` opens.
//! `node/tests/releases/README.md` describes the samples.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::client::{Client, bytes};
use crate::cluster::{ANY_PORT, Cluster, Node, kv};
use crate::fixture;
use crate::proto::*;
use crate::users::text;

const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/releases/7925483");

fn pinned(name: &str) -> String {
    fs::read_to_string(Path::new(SAMPLES).join(name)).unwrap()
}

fn copy_of(sample: &str) -> TempDir {
    fixture::copy_of(&Path::new(SAMPLES).join(sample))
}

#[tokio::test]
#[ignore = "slow"]
async fn directories_of_7925483_keep_revisions_leases_and_the_compaction() {
    let cluster =
        Cluster::start(fixture::copy_of_cluster(&Path::new(SAMPLES).join("level-2/cluster")), &[])
            .await;
    let client = cluster.nodes[1].ready().await;
    let all = RangeRequest { key: bytes("\0"), range_end: bytes("\0"), ..Default::default() };
    let found: RangeResponse = client.call("KV/Range", all.clone()).await.unwrap();
    let line = |kv: &KeyValue| {
        let KeyValue { key, create_revision, mod_revision, version, lease, .. } = kv;
        let key = str::from_utf8(key).unwrap();
        format!("{key}\t{create_revision}\t{mod_revision}\t{version}\t{lease}\n")
    };
    assert_eq!(found.kvs.iter().map(line).collect::<String>(), pinned("level-2/stamps.tsv"));
    assert_eq!(found.header.unwrap().revision, 207);

    let request = LeaseTimeToLiveRequest { id: 7, keys: true };
    let lease: LeaseTimeToLiveResponse =
        client.call("Lease/LeaseTimeToLive", request).await.unwrap();
    assert_eq!((lease.granted_ttl, lease.keys), (1_000_000, vec![bytes("leased")]));
    let again = CompactionRequest { revision: 100, ..Default::default() };
    let refused = client.call::<HeaderResponse>("KV/Compact", again).await.unwrap_err();
    assert!(refused.1.contains("compacted"), "{refused:?}");
    let events = client.watch(207).await.next::<WatchResponse>().await.unwrap().events;
    assert_eq!(events[0].kv.as_ref().unwrap().key, "leased");
}

/// Copies the samples of 0.3, and gives its member a free port.
fn sample_of_0_3() -> TempDir {
    let dir = copy_of("../0.3");
    let (member, free) =
        (dir.path().join("member"), quorate_client::loopback::free_addresses(1).unwrap()[0]);
    for path in ["cluster.json", "members.json"].map(|name| member.join(name)) {
        let text = fs::read_to_string(&path).unwrap();
        fs::write(path, text.replace("127.0.0.1:27101", &free.to_string())).unwrap();
    }
    dir
}

async fn assert_keys_and_rights_of_0_3(anonymous: &Client, a: &Client) {
    assert_eq!(text(anonymous.try_get("a/1").await), "user name is empty");
    assert_eq!(text(a.try_get("secret").await), "permission denied");
    let KeyValue { value, create_revision, version, .. } = a.get("a/1").await.unwrap();
    assert_eq!((value, create_revision, version), (bytes("third"), 8, 3));
    assert_eq!(a.get("a/3").await.unwrap().value, "v");
}

#[tokio::test]
async fn directory_of_0_3_keeps_users_tokens_members_and_the_history() {
    let dir = sample_of_0_3();
    let flags = [&ANY_PORT[..], &["--data-dir=member", "--auth-token-ttl=4000000000"]].concat();
    let node = Node::start(dir.path(), &flags).await;
    let anonymous = Client::connect(node.port).await;
    let token = fs::read_to_string(dir.path().join("token.txt")).unwrap();
    let a = Client { token: Some(token.trim().into()), ..anonymous.clone() };
    crate::cluster::eventually("a read", async || a.try_get("a/1").await.ok()).await;
    assert_keys_and_rights_of_0_3(&anonymous, &a).await;

    let early = RangeRequest { key: bytes("a/1"), revision: 8, ..Default::default() };
    assert_eq!(a.call::<RangeResponse>("KV/Range", early).await.unwrap().kvs[0].value, "first");
    let list: MemberListResponse = a.call("Cluster/MemberList", Empty {}).await.unwrap();
    let members = list.members.iter().map(|it| (it.id, &*it.name, it.is_learner));
    assert_eq!(Vec::from_iter(members), [(1, "a", false), (2, "", true)]);
    assert_eq!(list.members[1].peer_ur_ls, ["http://127.0.0.1:27102"]);
}

#[tokio::test]
async fn backups_of_0_3_have_their_users() {
    for sample in ["0.3", "6e8fbaa/level-3"] {
        let (_node, client, dir) = Node::single(&[]).await;
        let backup = format!("{SAMPLES}/../{sample}/users.backup");
        let (code, said) =
            kv(dir.path(), &["--cluster", "default.quorate/cluster.json", "restore", &backup]);
        assert_eq!(code, 0, "{sample}: {said}");
        assert_keys_and_rights_of_0_3(&client, &client.login("a", "pw").await.unwrap()).await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn members_of_6e8fbaa_start_again_with_the_flags_of_etcd() {
    let free = quorate_client::loopback::free_addresses(3).unwrap();
    let members = format!("a=http://{},b=http://{},c=http://{}", free[0], free[1], free[2]);
    let mut dirs = Vec::new();
    let mut nodes = Vec::new();
    for name in ["a", "b", "c"] {
        let dir = copy_of(&format!("../6e8fbaa/level-3/{name}"));
        for path in ["cluster.json", "members.json"].map(|file| dir.path().join(file)) {
            let mut text = fs::read_to_string(&path).unwrap();
            for (id, address) in (1..).zip(&free) {
                text = text.replace(&format!("127.0.0.11:2710{id}"), &address.to_string());
            }
            fs::write(path, text).unwrap();
        }
        let flags = ["--name", name, "--data-dir", ".", "--initial-cluster", &members];
        nodes.push(Node::launch(dir.path(), &[&ANY_PORT[..], &flags].concat()).serving());
        dirs.push(dir);
    }

    for node in &futures_util::future::join_all(nodes).await {
        let anonymous = Client::connect(node.port).await;
        let a =
            crate::cluster::eventually("a login", async || anonymous.login("a", "pw").await.ok())
                .await;
        assert_keys_and_rights_of_0_3(&anonymous, &a).await;
    }
}

/// Starts the only member of a cluster on a copy of its directory, with a free port.
async fn start_member(sample: &str) -> (TempDir, Node) {
    let dir = copy_of(sample);
    let free = quorate_client::loopback::free_addresses(1).unwrap()[0].to_string();
    for path in ["cluster.json", "members.json"].map(|name| dir.path().join(name)) {
        let text = fs::read_to_string(&path).unwrap();
        fs::write(path, text.replace("127.0.0.1:27101", &free)).unwrap();
    }
    let flags = [&ANY_PORT[..], &["--name=a", "--data-dir=."]].concat();
    let node = Node::start(dir.path(), &flags).await;
    (dir, node)
}

#[tokio::test]
async fn member_of_0_4_with_a_later_peer_url_keeps_its_cluster() {
    let (_dir, node) = start_member("../0.4/member").await;
    assert_eq!(node.ready().await.get("k").await.unwrap().value, "v");
}

#[tokio::test]
async fn restore_that_07bcf0e_left_unfinished_refuses_clients_until_it_is_repeated() {
    assert_unfinished_restore_is_repeated("07bcf0e").await;
}

#[tokio::test]
async fn restore_that_2fa2947_left_unfinished_refuses_clients_until_it_is_repeated() {
    assert_unfinished_restore_is_repeated("2fa2947").await;
}

async fn assert_unfinished_restore_is_repeated(release: &str) {
    let (dir, node) = start_member(&format!("../{release}/restoring")).await;
    let client = Client::connect(node.port).await;
    crate::cluster::eventually("the mark refuses a read", async || {
        client.try_get("dash").await.unwrap_err().1.find("a restore has not finished")
    })
    .await;

    let backup = format!("{SAMPLES}/../{release}/cluster/keys.backup");
    let (code, said) = kv(dir.path(), &["restore", &backup]);
    assert!(code == 0 && said.starts_with("200 keys restored"), "{said}");
    for line in pinned(&format!("../{release}/cluster/keys.tsv")).lines() {
        let (key, value) = line.split_once('\t').unwrap();
        assert_eq!(client.get(key).await.unwrap().value, value, "{key}");
    }
}

#[tokio::test]
async fn restore_keeps_the_keys_of_a_store_that_a_user_of_07bcf0e_has_marked() {
    let (dir, node) = start_member("../07bcf0e/marked").await;
    let client = Client::connect(node.port).await;
    crate::cluster::eventually("the mark refuses a read", async || {
        client.try_get("k").await.err()?.1.find("a restore has not finished")
    })
    .await;

    let backup = format!("{SAMPLES}/../07bcf0e/cluster/keys.backup");
    let (code, said) = kv(dir.path(), &["restore", &backup]);
    assert!(code != 0 && said.contains("no restore was running"), "{said}");
    assert_eq!(client.get("k").await.unwrap().value, "v");
    assert!(client.get("dash").await.is_none());
}
