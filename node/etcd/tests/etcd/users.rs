//! Users, roles and tokens.

use std::time::Duration;

use prost::Message;
use tonic::Code;

use crate::client::{Client, Failure, bytes, http, put, txn};
use crate::cluster::{ANY_PORT, Cluster, Node, eventually, kv};
use crate::proto::permission::Type;
use crate::proto::request_op::Request;
use crate::proto::watch_request::RequestUnion;
use crate::proto::*;

pub(crate) const CHEAP: &str = "--bcrypt-cost=4";

impl Client {
    pub(crate) async fn run(&self, method: &str, request: impl Message) -> Result<(), Failure> {
        self.call::<Empty>(method, request).await.map(drop)
    }

    pub(crate) async fn login(&self, name: &str, password: &str) -> Result<Client, Failure> {
        let request = AuthenticateRequest { name: name.into(), password: password.into() };
        let AuthenticateResponse { token, .. } = self.call("Auth/Authenticate", request).await?;
        Ok(Client { token: Some(token), ..self.clone() })
    }

    fn with_token_of(&self, other: &Client) -> Client {
        Client { token: other.token.clone(), ..self.clone() }
    }

    /// Adds root, and the user `a` whose role `a` may read and write `a/`. Each password is `pw`.
    pub(crate) async fn enable_users(&self) {
        self.run("Auth/RoleAdd", AuthName { name: "a".into() }).await.unwrap();
        self.permit(Type::Readwrite, "a/", "a0").await;
        for name in ["root", "a"] {
            let user =
                AuthUserAddRequest { name: name.into(), password: "pw".into(), options: None };
            self.run("Auth/UserAdd", user).await.unwrap();
            let role = AuthUserGrantRoleRequest { user: name.into(), role: name.into() };
            self.run("Auth/UserGrantRole", role).await.unwrap();
        }
        self.run("Auth/AuthEnable", Empty {}).await.unwrap();
    }

    async fn permit(&self, kind: Type, key: &str, end: &str) {
        let perm = Permission { perm_type: kind.into(), key: bytes(key), range_end: bytes(end) };
        let request = AuthRoleGrantPermissionRequest { name: "a".into(), perm: Some(perm) };
        self.run("Auth/RoleGrantPermission", request).await.unwrap();
    }

    async fn try_watch(&self, key: &str, end: &str) -> (crate::client::Call, WatchResponse) {
        let mut call = self.open("Watch/Watch").await.unwrap();
        let create =
            WatchCreateRequest { key: bytes(key), range_end: bytes(end), ..Default::default() };
        call.send(WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) }, false);
        let created = call.next().await.unwrap();
        (call, created)
    }
}

pub(crate) fn text<T>(result: Result<T, Failure>) -> String {
    result.map_or_else(|(_, text)| text.replace("etcdserver: ", ""), |_| "ok".into())
}

#[tokio::test]
async fn each_call_needs_its_rights() {
    let (node, anonymous, _dir) = Node::single(&[CHEAP]).await;
    anonymous.enable_users().await;
    assert_eq!(anonymous.login("a", "wrong").await.err().unwrap().0, Code::InvalidArgument);
    let (root, a) =
        (anonymous.login("root", "pw").await.unwrap(), anonymous.login("a", "pw").await.unwrap());
    root.permit(Type::Write, "drop", "").await;
    let lease = root.grant(600).await;
    root.run("KV/Put", PutRequest { lease, ..put("secret", "s") }).await.unwrap();
    a.put("a/1", "v").await;
    a.put("drop", "v").await;

    let read = Request::RequestRange(RangeRequest { key: bytes("secret"), ..Default::default() });
    let peek = PutRequest { prev_kv: true, ..put("drop", "") };
    let compare = vec![Compare { key: bytes("secret"), ..Default::default() }];
    let beyond = RangeRequest {
        key: bytes("a/"),
        range_end: bytes("\0"),
        serializable: true,
        ..Default::default()
    };
    let url = vec!["http://127.0.0.1:1".into()];
    let alarm = AlarmRequest { action: 1, member_id: 1, alarm: 1 };
    let forbidden = [
        ("KV/Range", beyond.encode_to_vec()),
        ("KV/Put", put("b", "").encode_to_vec()),
        ("KV/Put", PutRequest { lease, ..put("a/2", "") }.encode_to_vec()),
        (
            "KV/DeleteRange",
            DeleteRangeRequest { key: bytes("a/"), range_end: bytes("b"), prev_kv: false }
                .encode_to_vec(),
        ),
        ("KV/Txn", TxnRequest { compare, ..Default::default() }.encode_to_vec()),
        ("KV/Txn", txn([Request::RequestTxn(txn([read]))]).encode_to_vec()),
        ("KV/Txn", txn([Request::RequestPut(peek)]).encode_to_vec()),
        ("Lease/LeaseRevoke", LeaseId { id: lease }.encode_to_vec()),
        ("Lease/LeaseTimeToLive", LeaseTimeToLiveRequest { id: lease, keys: true }.encode_to_vec()),
        ("v3lockpb.Lock/Lock", LockRequest { name: bytes("b"), lease }.encode_to_vec()),
        ("v3lockpb.Lock/Unlock", UnlockRequest { key: bytes("secret") }.encode_to_vec()),
        ("v3electionpb.Election/Observe", LeaderRequest { name: bytes("b") }.encode_to_vec()),
        (
            "Cluster/MemberAdd",
            MemberAddRequest { peer_ur_ls: url, is_learner: false }.encode_to_vec(),
        ),
        ("Cluster/MemberRemove", MemberId { id: 1 }.encode_to_vec()),
        ("Maintenance/Alarm", alarm.encode_to_vec()),
        ("Auth/UserGet", AuthName { name: "root".into() }.encode_to_vec()),
    ];
    let plain = "Cluster/MemberPromote Cluster/MemberUpdate Maintenance/Snapshot Maintenance/HashKV \
                 Maintenance/Defragment Maintenance/MoveLeader Auth/AuthDisable Auth/UserAdd Auth/RoleList";
    let forged =
        Client { token: a.token.as_ref().map(|it| it.replace(".YQ", ".cm9vdA")), ..a.clone() };
    for (method, encoded) in
        forbidden.into_iter().chain(plain.split(' ').map(|it| (it, Vec::new())))
    {
        for (client, expected) in [
            (&a, "permission denied"),
            (&anonymous, "user name is empty"),
            (&forged, "invalid auth token"),
        ] {
            let mut call = client.open(method).await.unwrap();
            let framed = [&[0][..], &(encoded.len() as u32).to_be_bytes(), &encoded].concat();
            let _ = call.requests.send_data(framed.into(), true);
            assert_eq!(text(call.next::<Empty>().await), expected, "{method}");
        }
    }
    assert_eq!(
        text(anonymous.run("KV/Compact", CompactionRequest::default()).await),
        "user name is empty"
    );
    let (_, refused) = a.try_watch("a/", "\0").await;
    assert!(
        refused.canceled && refused.cancel_reason.ends_with("permission denied"),
        "{refused:?}"
    );
    assert_eq!(root.get("secret").await.unwrap().value, "s");

    let header = format!("Authorization: {}\r\n", a.token.unwrap());
    let status =
        |key| http(node.port, "POST /v3/kv/range", &header, &format!(r#"{{"key": "{key}"}}"#)).0;
    assert_eq!(["YS8x", "Yg=="].map(status), [200, 403]);
}

/// The results for a client without a user, and for `a`, of the calls that release 0.3 left open.
async fn results_of_newly_guarded_calls(flags: &[&str]) -> Vec<(&'static str, [String; 2])> {
    let (_node, anonymous, _dir) = Node::single(flags).await;
    anonymous.enable_users().await;
    let root = anonymous.login("root", "pw").await.unwrap();
    let a = anonymous.login("a", "pw").await.unwrap();
    let lease = root.grant(600).await;
    root.run("KV/Put", PutRequest { lease, ..put("secret", "s") }).await.unwrap();

    let attachment = txn([Request::RequestPut(PutRequest { lease, ..put("a/1", "") })]);
    let mut results = Vec::new();
    for (method, encoded) in [
        ("Lease/LeaseGrant", LeaseGrantRequest { ttl: 600, id: 0 }.encode_to_vec()),
        ("Lease/LeaseKeepAlive", LeaseId { id: lease }.encode_to_vec()),
        (
            "Lease/LeaseTimeToLive",
            LeaseTimeToLiveRequest { id: lease, keys: false }.encode_to_vec(),
        ),
        ("Lease/LeaseLeases", Vec::new()),
        ("Maintenance/Status", Vec::new()),
        ("Maintenance/Alarm", Vec::new()),
        ("Cluster/MemberList", Vec::new()),
        ("KV/Txn", attachment.encode_to_vec()),
        ("KV/Compact", CompactionRequest { revision: 2, physical: false }.encode_to_vec()),
    ] {
        let result = async |client: &Client| {
            let mut call = client.open(method).await.unwrap();
            let framed = [&[0][..], &(encoded.len() as u32).to_be_bytes(), &encoded].concat();
            let _ = call.requests.send_data(framed.into(), true);
            text(call.next::<Empty>().await)
        };
        results.push((method, [result(&anonymous).await, result(&a).await]));
    }
    results
}

#[tokio::test]
async fn leases_compactions_and_the_status_need_rights() {
    for (method, [without_user, of_user]) in results_of_newly_guarded_calls(&[CHEAP]).await {
        let is_denied =
            ["KeepAlive", "Leases", "Txn", "Compact"].iter().any(|end| method.ends_with(end));
        let refusal = if method.ends_with("MemberList") { "ok" } else { "user name is empty" };
        assert_eq!(without_user, refusal, "{method}");
        assert_eq!(of_user, if is_denied { "permission denied" } else { "ok" }, "{method}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn client_without_a_user_learns_only_the_urls_that_it_has_reached() {
    let (_cluster, clients) = Cluster::new(&[CHEAP]).await;
    let all: MemberListResponse = clients[1].call("Cluster/MemberList", Empty {}).await.unwrap();
    let own = all.members.iter().find(|member| member.id == all.header.unwrap().member_id).unwrap();
    clients[1].enable_users().await;
    let shown: MemberListResponse = clients[1].call("Cluster/MemberList", Empty {}).await.unwrap();
    let expected = Member { client_ur_ls: own.client_ur_ls.clone(), ..Member::default() };
    assert!(all.members.len() == 3 && !own.client_ur_ls.is_empty());
    assert_eq!((shown.header, shown.members), (Some(ResponseHeader::default()), vec![expected]));
}

#[tokio::test]
async fn legacy_access_restores_the_rights_of_0_3() {
    let results = results_of_newly_guarded_calls(&[CHEAP, "--legacy-access"]).await;
    for (method, [without_user, of_user]) in results {
        let expected = if method.starts_with("KV/") { "user name is empty" } else { "ok" };
        assert_eq!([without_user, of_user], [expected, "ok"], "{method}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn tokens_and_changes_of_rights_hold_at_all_nodes_at_once() {
    let (mut cluster, clients) = Cluster::new(&[CHEAP]).await;
    let mut early = clients[2].watch(0).await;
    clients[0].enable_users().await;
    assert_eq!(text(clients[1].run("KV/Put", put("a/1", "")).await), "user name is empty");
    assert!(early.next::<WatchResponse>().await.unwrap().canceled);
    let root = clients[0].login("root", "pw").await.unwrap();
    let a = clients[1].with_token_of(&clients[0].login("a", "pw").await.unwrap());
    let (mut lasting, _) = a.try_watch("a/", "a0").await;
    for round in 0..10 {
        root.permit(Type::Readwrite, "b", "").await;
        let (mut watch, created) = a.try_watch("b", "").await;
        assert!(!created.canceled && a.run("KV/Put", put("b", "own")).await.is_ok(), "{round}");
        assert_eq!(watch.next::<WatchResponse>().await.unwrap().events.len(), 1);
        let revoke = AuthRoleRevokePermissionRequest {
            role: "a".into(),
            key: bytes("b"),
            ..Default::default()
        };
        root.run("Auth/RoleRevokePermission", revoke).await.unwrap();
        assert_eq!(text(a.run("KV/Put", put("b", "late")).await), "permission denied");
        root.put("b", "secret").await;
        let end: WatchResponse = watch.next().await.unwrap();
        assert!(end.canceled && end.events.is_empty(), "{end:?}");
    }
    a.put("a/1", "v").await;
    assert_eq!(lasting.next::<WatchResponse>().await.unwrap().events.len(), 1);

    cluster.restart(1).await;
    let a = Client::connect(cluster.nodes[1].port).await.with_token_of(&a);
    eventually("the token holds", async || a.try_get("a/1").await.ok()).await;
    let change = AuthUserChangePasswordRequest {
        name: "a".into(),
        password: "new".into(),
        ..Default::default()
    };
    root.run("Auth/UserChangePassword", change).await.unwrap();
    assert_eq!(text(a.try_get("a/1").await), "invalid auth token");
    assert_eq!(kv(cluster.dir.path(), &["get", "b"]), (0, "secret\n".into()));
}

#[tokio::test]
async fn unused_token_expires() {
    let (_node, client, _dir) = Node::single(&[CHEAP, "--auth-token-ttl=1"]).await;
    client.enable_users().await;
    let a = client.login("a", "pw").await.unwrap();
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    assert_eq!(
        a.try_get("a/1").await,
        Err((Code::Unauthenticated, "etcdserver: invalid auth token".into()))
    );
}

#[tokio::test]
#[ignore = "slow"]
async fn users_need_all_members() {
    let (mut cluster, clients) = Cluster::new(&[CHEAP]).await;
    drop(cluster.nodes.pop());
    eventually("the call is refused", async || {
        let refusal = text(clients[0].run("Auth/RoleAdd", AuthName { name: "a".into() }).await);
        assert_ne!(refusal, "ok");
        refusal.find(r#""n3" does not reply"#)
    })
    .await;
    assert!(kv(cluster.dir.path(), &["status"]).1.contains("level 2"));
}

#[tokio::test]
async fn backup_with_roles_does_not_switch_authentication_off() {
    let ((_source, from, source), (_target, to, dir)) =
        tokio::join!(Node::single(&[]), Node::single(&[CHEAP]));
    from.put("secret", "s").await;
    from.run("Auth/RoleAdd", AuthName { name: "r".into() }).await.unwrap();
    to.enable_users().await;
    let (cluster, backup) = ("--cluster=default.quorate/cluster.json", dir.path().join("backup"));
    assert_eq!(kv(source.path(), &[cluster, "backup", backup.to_str().unwrap()]).0, 0);

    let (code, said) = kv(dir.path(), &[cluster, "restore", "backup"]);
    assert!(code == 1 && said.contains("auth disable") && said.lines().count() == 1, "{said}");
    assert_eq!(text(to.try_get("secret").await), "user name is empty");
}

#[tokio::test]
async fn copy_without_the_users_needs_a_flag() {
    let ((source, from, _kept), (_target, to, dir)) =
        tokio::join!(Node::single(&[CHEAP]), Node::single(&[]));
    from.put("secret", "s").await;
    from.enable_users().await;
    from.login("root", "pw").await.unwrap().permit(Type::Read, "\0", "\0").await;
    let url = format!("http://127.0.0.1:{}", source.port);
    let copy = [
        "--cluster=default.quorate/cluster.json",
        "restore",
        "--from-etcd",
        &url,
        "--user",
        "a:pw",
    ];

    let (code, said) = kv(dir.path(), &copy);
    assert!(code == 1 && said.contains("--without-users") && said.lines().count() == 1, "{said}");
    assert!(to.get("secret").await.is_none());
    assert_eq!(kv(dir.path(), &[&copy[..], &["--without-users"]].concat()).0, 0);
    assert_eq!(to.get("secret").await.unwrap().value, "s");
}

#[tokio::test]
#[ignore = "slow"]
async fn users_move_with_a_backup_a_snapshot_and_a_copy() {
    let (source, client, dir) = Node::single(&[CHEAP]).await;
    client.put("secret", "s").await;
    client.enable_users().await;
    let root = client.login("root", "pw").await.unwrap();
    assert_eq!(
        kv(dir.path(), &["--cluster", "default.quorate/cluster.json", "backup", "backup"]).0,
        0
    );
    let (mut call, mut snapshot) = (root.open("Maintenance/Snapshot").await.unwrap(), Vec::new());
    call.send(Empty {}, true);
    while let Ok(SnapshotResponse { blob, .. }) = call.next().await {
        snapshot.extend(blob);
    }
    std::fs::write(dir.path().join("snapshot"), snapshot).unwrap();
    let url = format!("http://127.0.0.1:{}", source.port);
    for (at, words) in [&["backup"][..], &["snapshot"], &["--from-etcd", &url, "--user", "root:pw"]]
        .iter()
        .enumerate()
    {
        let node =
            Node::start(dir.path(), &[&ANY_PORT[..], &["--data-dir", &at.to_string()]].concat())
                .await;
        let client = node.ready().await;
        client.run("Auth/RoleAdd", AuthName { name: "replaced".into() }).await.unwrap();
        let (code, said) = kv(
            dir.path(),
            &[&["--cluster", &format!("{at}/cluster.json"), "restore"], *words].concat(),
        );
        assert!(code == 0 && said.contains("users and roles are those of the backup"), "{said}");
        assert_eq!(text(client.with_token_of(&root).try_get("secret").await), "invalid auth token");
        assert_eq!(
            text(client.login("a", "pw").await.unwrap().try_get("secret").await),
            "permission denied"
        );
        let own = client.login("root", "pw").await.unwrap();
        assert_eq!(own.get("secret").await.unwrap().value, "s");
        assert_eq!(
            own.call::<AuthRolesResponse>("Auth/RoleList", Empty {}).await.unwrap().roles,
            ["a"]
        );
    }
}
