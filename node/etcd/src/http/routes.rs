//! The table of paths.
//!
//! Unusual requests get other replies than from etcd 3.5:
//!
//! | request | etcd 3.5 | here |
//! |---|---|---|
//! | malformed JSON | its parser's messages | other messages; a stream ends with an error |
//! | text after a JSON request; integers such as `1.0` | accepted | `INVALID_ARGUMENT` |
//! | a write of more than 2 MiB as JSON | `RESOURCE_EXHAUSTED` | "request is too large" |
//! | an unknown path below `/v3/` | HTTP status 404 | 501 |
//! | `FAILED_PRECONDITION` as JSON | HTTP status 400 | 412, as in etcd 3.4 |
//! | `/debug/vars` | served | HTTP status 404 |
//! | `/readyz?verbose` | lists its checks | `ok` |
//! | a WebSocket for JSON calls | served | HTTP status 405 |
//! | compressed gRPC | gzip is accepted | `UNIMPLEMENTED`, as in etcd 3.4 |

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{StatusCode, header};

use super::call::{Call, failure};
use super::connections::Connection;
use super::listener::Port;
use super::meter::Meter;
use super::pieces::Encoding;
use super::{Request, Response, Scope, grpc, health, json};
use crate::api::{auth, cluster, election, kv, lease, lock, maintenance, snapshot, watch};
use crate::error::Error;

/// A method of the API.
struct Route {
    /// Its path for gRPC.
    grpc: &'static str,
    /// Its paths for JSON, after the version.
    json: &'static [&'static str],
    serve: fn(Call) -> BoxFuture<'static, Response>,
    meter: Meter,
}

const fn route(
    grpc: &'static str,
    json: &'static [&'static str],
    serve: fn(Call) -> BoxFuture<'static, Response>,
) -> Route {
    Route { grpc, json, serve, meter: Meter::new() }
}

#[rustfmt::skip]
static ROUTES: [Route; 48] = [
    route("/etcdserverpb.KV/Range", &["kv/range"], |call| call.unary(kv::range)),
    route("/etcdserverpb.KV/Put", &["kv/put"], |call| call.unary(kv::put)),
    route("/etcdserverpb.KV/Txn", &["kv/txn"], |call| call.unary(kv::txn)),
    route("/etcdserverpb.KV/DeleteRange", &["kv/deleterange"], |call| call.unary(kv::delete_range)),
    route("/etcdserverpb.KV/Compact", &["kv/compaction"], |call| call.unary(kv::compact)),
    route("/etcdserverpb.Watch/Watch", &["watch"], |call| call.streaming(watch::watch)),
    route("/etcdserverpb.Lease/LeaseGrant", &["lease/grant"], |call| call.unary(lease::grant)),
    route("/etcdserverpb.Lease/LeaseRevoke", &["lease/revoke", "kv/lease/revoke"], |call| call.unary(lease::revoke)),
    route("/etcdserverpb.Lease/LeaseKeepAlive", &["lease/keepalive"], |call| call.streaming(lease::keep_alive)),
    route("/etcdserverpb.Lease/LeaseTimeToLive", &["lease/timetolive", "kv/lease/timetolive"], |call| call.unary(lease::time_to_live)),
    route("/etcdserverpb.Lease/LeaseLeases", &["lease/leases", "kv/lease/leases"], |call| call.unary(lease::list)),
    route("/etcdserverpb.Cluster/MemberList", &["cluster/member/list"], |call| call.unary(cluster::list)),
    route("/etcdserverpb.Cluster/MemberAdd", &["cluster/member/add"], |call| call.unary(cluster::add)),
    route("/etcdserverpb.Cluster/MemberRemove", &["cluster/member/remove"], |call| call.unary(cluster::remove)),
    route("/etcdserverpb.Cluster/MemberUpdate", &["cluster/member/update"], |call| call.unary(cluster::update)),
    route("/etcdserverpb.Cluster/MemberPromote", &["cluster/member/promote"], |call| call.unary(cluster::promote)),
    route("/etcdserverpb.Maintenance/Status", &["maintenance/status"], |call| call.unary(maintenance::status)),
    route("/etcdserverpb.Maintenance/Alarm", &["maintenance/alarm"], |call| call.unary(maintenance::alarm)),
    route("/etcdserverpb.Maintenance/Defragment", &["maintenance/defragment"], |call| call.unary(maintenance::defragment)),
    route("/etcdserverpb.Maintenance/Hash", &["maintenance/hash"], |call| call.unary(maintenance::hash)),
    route("/etcdserverpb.Maintenance/HashKV", &["maintenance/hashkv"], |call| call.unary(maintenance::hash_keys)),
    route("/etcdserverpb.Maintenance/MoveLeader", &["maintenance/transfer-leadership"], |call| call.unary(cluster::move_leader)),
    route("/etcdserverpb.Maintenance/Snapshot", &["maintenance/snapshot"], |call| call.streaming(snapshot::snapshot)),
    route("/etcdserverpb.Auth/Authenticate", &["auth/authenticate"], |call| call.unary(auth::authenticate)),
    route("/etcdserverpb.Auth/AuthEnable", &["auth/enable"], |call| call.unary(auth::enable)),
    route("/etcdserverpb.Auth/AuthDisable", &["auth/disable"], |call| call.unary(auth::disable)),
    route("/etcdserverpb.Auth/AuthStatus", &["auth/status"], |call| call.unary(auth::status)),
    route("/etcdserverpb.Auth/UserAdd", &["auth/user/add"], |call| call.unary(auth::add_user)),
    route("/etcdserverpb.Auth/UserGet", &["auth/user/get"], |call| call.unary(auth::get_user)),
    route("/etcdserverpb.Auth/UserList", &["auth/user/list"], |call| call.unary(auth::list_users)),
    route("/etcdserverpb.Auth/UserDelete", &["auth/user/delete"], |call| call.unary(auth::delete_user)),
    route("/etcdserverpb.Auth/UserChangePassword", &["auth/user/changepw"], |call| call.unary(auth::change_password)),
    route("/etcdserverpb.Auth/UserGrantRole", &["auth/user/grant"], |call| call.unary(auth::grant_role)),
    route("/etcdserverpb.Auth/UserRevokeRole", &["auth/user/revoke"], |call| call.unary(auth::revoke_role)),
    route("/etcdserverpb.Auth/RoleAdd", &["auth/role/add"], |call| call.unary(auth::add_role)),
    route("/etcdserverpb.Auth/RoleGet", &["auth/role/get"], |call| call.unary(auth::get_role)),
    route("/etcdserverpb.Auth/RoleList", &["auth/role/list"], |call| call.unary(auth::list_roles)),
    route("/etcdserverpb.Auth/RoleDelete", &["auth/role/delete"], |call| call.unary(auth::delete_role)),
    route("/etcdserverpb.Auth/RoleGrantPermission", &["auth/role/grant"], |call| call.unary(auth::grant_permission)),
    route("/etcdserverpb.Auth/RoleRevokePermission", &["auth/role/revoke"], |call| call.unary(auth::revoke_permission)),
    route("/grpc.health.v1.Health/Check", &[], |call| call.unary(maintenance::health)),
    route("/v3lockpb.Lock/Lock", &["lock/lock"], |call| call.waiting(lock::lock)),
    route("/v3lockpb.Lock/Unlock", &["lock/unlock"], |call| call.unary(lock::unlock)),
    route("/v3electionpb.Election/Campaign", &["election/campaign"], |call| call.waiting(election::campaign)),
    route("/v3electionpb.Election/Proclaim", &["election/proclaim"], |call| call.unary(election::proclaim)),
    route("/v3electionpb.Election/Leader", &["election/leader"], |call| call.unary(election::leader)),
    route("/v3electionpb.Election/Observe", &["election/observe"], |call| call.streaming(election::observe)),
    route("/v3electionpb.Election/Resign", &["election/resign"], |call| call.unary(election::resign)),
];

/// The calls of all methods that are not served.
static OTHERS: Meter = Meter::new();

/// A method that is served, and its calls.
pub(super) struct Method {
    pub service: &'static str,
    pub name: &'static str,
    pub meter: &'static Meter,
}

pub(super) fn methods() -> impl Iterator<Item = Method> {
    ROUTES.iter().map(|Route { grpc, meter, .. }| {
        let (service, name) = grpc[1..].split_once('/').expect("a path has both");
        Method { service, name, meter }
    })
}

/// Returns the name of each method, and its calls.
pub(super) fn meters() -> impl Iterator<Item = (&'static str, &'static Meter)> {
    methods().map(|method| (method.name, method.meter)).chain([("other", &OTHERS)])
}

pub(super) fn respond(
    port: &Port,
    request: Request,
    connection: Arc<Connection>,
) -> BoxFuture<'static, Response> {
    let ready = |response: Response| std::future::ready(response).boxed();
    // A web page in the user's browser can reach a port on the loopback address.
    if request.headers().contains_key(header::ORIGIN) {
        return ready(json::text(
            StatusCode::FORBIDDEN,
            "requests from web pages are refused; send no Origin header\n",
        ));
    }
    let (path, is_grpc) = (request.uri().path(), grpc::is_grpc(&request));
    let versioned =
        ["/v3/", "/v3beta/", "/v3alpha/"].into_iter().find_map(|prefix| path.strip_prefix(prefix));
    if port.scope == Scope::Metrics || !is_grpc && versioned.is_none() {
        return health::respond(port.clone(), request, connection).boxed();
    }
    let encoding = if is_grpc { Encoding::Grpc } else { Encoding::Json };
    let is_it = |route: &&Route| {
        if is_grpc {
            route.grpc == path
        } else {
            versioned.is_some_and(|it| route.json.contains(&it))
        }
    };
    match ROUTES.iter().find(is_it) {
        None => {
            let error = Error::Unsupported(path.to_owned());
            OTHERS.count(error.code());
            ready(failure(error, encoding))
        }
        Some(_) if request.method() != http::Method::POST => {
            ready(json::text(StatusCode::METHOD_NOT_ALLOWED, "use POST\n"))
        }
        Some(route) if grpc::is_compressed(&request) => {
            route.meter.count(Error::Compressed.code());
            ready(grpc::failure(Error::Compressed))
        }
        Some(route) => {
            let (front, meter) = (port.front.clone(), &route.meter);
            (route.serve)(Call { front, request, encoding, meter, connection })
        }
    }
}
