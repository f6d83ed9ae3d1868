//! Changes of members through etcd's calls, and the hashes that compare them.

use std::fs;
use std::path::Path;

use crate::client::{Client, Failure, put};
use crate::cluster::{Cluster, Node, eventually, leader};
use crate::founding::{Founders, PEER_TLS, logs};
use crate::proto::*;
use crate::users::text;

impl Client {
    pub(crate) async fn members(&self) -> Vec<Member> {
        let list = async || {
            self.call::<MemberListResponse>(
                "Cluster/MemberList",
                MemberListRequest { linearizable: true },
            )
            .await
            .ok()
        };
        eventually("a list", list).await.members
    }

    pub(crate) async fn add(&self, url: &str, is_learner: bool) -> Result<u64, Failure> {
        let request = MemberAddRequest { peer_ur_ls: vec![url.into()], is_learner };
        Ok(self.call::<MemberAddResponse>("Cluster/MemberAdd", request).await?.member.unwrap().id)
    }

    /// Repeats a change until it is done, or is refused with `done`.
    pub(crate) async fn change(&self, method: &str, id: u64, done: &str) {
        let attempt = async || {
            ["ok", done].contains(&&*text(self.run(method, MemberId { id }).await)).then_some(())
        };
        eventually(method, attempt).await;
    }

    pub(crate) async fn votes_as(&self) -> u64 {
        let status = async || {
            self.call::<StatusResponse>("Maintenance/Status", Empty {})
                .await
                .ok()
                .filter(|it| !it.is_learner)
        };
        eventually("it votes", status).await.header.unwrap().member_id
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn one_member_grows_to_three_and_leaves() {
    let mut founders = Founders::new("https");
    founders.certify("peer");
    let [a, b, c] = [2380, 2381, 2382].map(|port| format!("https://{}:{port}", founders.ip));
    founders.members = format!("z={a}");
    let first = founders.launch("z", &PEER_TLS).serving().await;
    let client = first.ready().await;
    client.put("k", "v").await;
    assert_eq!(
        text(client.run("Cluster/MemberRemove", MemberId { id: 1 }).await),
        "re-configuration failed due to not enough started members"
    );
    assert_eq!(text(client.add(&a, false).await), "Peer URLs already exists");
    assert_eq!(text(client.add("10.0.0.1", false).await), "given member URLs are invalid");

    let (mut nodes, joining) =
        (Vec::new(), [&PEER_TLS[..], &["--initial-cluster-state=existing"]].concat());
    for (name, url, is_learner) in [("b", &b, true), ("c", &c, false)] {
        let id = client.add(url, is_learner).await.unwrap();
        let unstarted =
            Member { id, peer_ur_ls: vec![url.clone()], is_learner, ..Default::default() };
        assert_eq!(client.members().await.last(), Some(&unstarted));
        assert!(
            text(client.run("Cluster/MemberPromote", MemberId { id }).await)
                .starts_with("can only promote")
        );
        founders.members += &format!(",{name}={url}");
        nodes.push(founders.launch(name, &joining).serving().await);
        let own = nodes.last().unwrap().ready().await;
        if is_learner {
            assert!(client.members().await[1].is_learner);
            client.change("Cluster/MemberPromote", id, "can only promote a learner member").await;
        }
        assert_eq!(own.votes_as().await, id);
    }
    client
        .change(
            "Cluster/MemberRemove",
            1,
            "this node is not a member of the cluster; use another one, and see: kv member list",
        )
        .await;
    drop(first);
    nodes.remove(0);
    nodes.push(founders.launch("b", &joining).serving().await);
    let client = nodes[1].ready().await;
    assert_eq!(client.get("k").await.unwrap().value, "v");
    let listed = client.members().await.into_iter().map(|it| (it.name, it.peer_ur_ls));
    assert_eq!(Vec::from_iter(listed), [("b".into(), vec![b]), ("c".into(), vec![c])]);
    let found = async || (kv(&founders.dir.path().join("c.quorate"), "health") == 0).then_some(());
    eventually("kv finds the cluster without its founder", found).await;
}

fn kv(dir: &Path, command: &str) -> i32 {
    crate::cluster::kv(
        dir,
        &[&["--cluster=cluster.json"], &Vec::from_iter(command.split(' '))[..]].concat(),
    )
    .0
}

#[tokio::test]
#[ignore = "slow"]
async fn added_member_with_a_lost_disk_gets_its_id_again_but_no_vote() {
    let mut founders = Founders::new("https");
    founders.certify("peer");
    let nodes = founders.start_all(&PEER_TLS).await;
    let (client, url) = (nodes[0].ready().await, format!("https://{}:2383", founders.ip));
    let mut id = eventually("it is added", async || client.add(&url, false).await.ok()).await;
    // By its name, it would be the first.
    founders.members += &format!(",0={url}");
    let joining = [&PEER_TLS[..], &["--initial-cluster-state=existing"]].concat();
    let mut added = founders.launch("0", &joining).serving().await;
    for replaces in [true, false] {
        assert_eq!(added.ready().await.votes_as().await, id);
        drop(added);
        fs::remove_dir_all(founders.dir.path().join("0.quorate")).unwrap();
        added = founders.launch("0", &joining).serving().await;
        logs(&added, "this node has no vote").await;
        if replaces {
            assert_eq!(kv(&founders.dir.path().join("a.quorate"), "member replace 4"), 0);
        } else {
            client.change("Cluster/MemberRemove", id, "member not found").await;
            id = eventually("it is added", async || client.add(&url, false).await.ok()).await;
        }
    }
    assert_eq!(added.ready().await.votes_as().await, id);
}

#[tokio::test]
#[ignore = "slow"]
async fn member_with_a_lost_disk_is_removed_and_added_and_another_moves() {
    let mut founders = Founders::new("http");
    let mut nodes = founders.start_all(&[]).await;
    let client = nodes[0].ready().await;
    let url = client.members().await[2].peer_ur_ls[0].clone();
    drop(nodes.pop());
    assert_eq!(
        text(client.run("Cluster/MemberRemove", MemberId { id: 2 }).await),
        "unhealthy cluster"
    );
    client.change("Cluster/MemberRemove", 3, "member not found").await;
    let id = eventually("it is added", async || client.add(&url, false).await.ok()).await;
    assert_eq!(
        text(client.run("Cluster/MemberRemove", MemberId { id: 3 }).await),
        "member not found"
    );

    let old = founders.launch("c", &[]);
    logs(&nodes[0], "runs on the data of an earlier member").await;
    drop(old);
    let [own, other] = ["c.quorate", "a.quorate"].map(|name| founders.dir.path().join(name));
    fs::remove_dir_all(&own).and_then(|()| fs::create_dir(&own)).unwrap();
    // With the copy alone, another name would give it the id of another member.
    fs::copy(other.join("cluster.secret"), own.join("cluster.secret")).unwrap();
    let members = founders.members.clone();
    founders.members = members.replace("b=", "d=");
    nodes.push(founders.launch("c", &["--initial-cluster-state=existing"]).serving().await);
    assert_eq!(nodes[2].ready().await.votes_as().await, id);
    founders.members = members;

    let moved = format!("http://{}:2390", founders.ip);
    let update = MemberUpdateRequest { id: 2, peer_ur_ls: vec![moved.clone()] };
    eventually("it is moved", async || {
        client.run("Cluster/MemberUpdate", update.clone()).await.ok()
    })
    .await;
    nodes.remove(1);
    nodes.push(founders.launch("b", &["--listen-peer-urls", &moved]).serving().await);
    nodes.remove(0);
    let client = nodes[1].ready().await;
    assert_eq!(client.members().await[1].peer_ur_ls, [moved]);
    eventually("the two decide", async || client.run("KV/Put", put("k", "v")).await.ok()).await;
}

#[tokio::test]
async fn member_without_a_peer_url_refuses_others() {
    let (_node, client, _dir) = Node::single(&[]).await;
    let refusal = client.add("http://127.0.0.1:2380", false).await.unwrap_err().1;
    assert!(refusal.contains("no usable peer URL"), "{refusal}");
    assert_eq!(client.members().await.len(), 1);
}

#[tokio::test]
async fn leader_moves_and_members_have_one_hash_for_each_revision() {
    let (_cluster, clients) = Cluster::new(&[]).await;
    eventually("n3 leads", async || {
        let request = MoveLeaderRequest { target_id: 3 };
        clients[leader(&clients[0]).await].run("Maintenance/MoveLeader", request).await.ok()
    })
    .await;
    assert_eq!(leader(&clients[2]).await, 2);
    let hash = async |at: usize, revision| {
        clients[at]
            .call::<HashResponse>("Maintenance/HashKV", HashRequest { revision })
            .await
            .map(|it| it.hash)
    };
    let (revision, before) = (clients[0].put("k", "1").await, hash(0, 0).await.unwrap());
    clients[1].put("k", "1").await;
    assert_eq!([hash(1, revision).await, hash(2, revision).await], [Ok(before), Ok(before)]);
    assert!(hash(0, 0).await == hash(2, 0).await && hash(0, 0).await != Ok(before));
    assert_eq!(text(hash(0, 99).await), "mvcc: required revision is a future revision");
}
