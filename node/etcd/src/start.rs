//! Starts the node and its front, and stops both.

use std::sync::Arc;
use std::time::Duration;
use std::{io, panic, process, thread};

use futures_util::FutureExt;
use node::command_line::{Member, Run};
use node::driver::History;
use node::server::{self, Server, memory};
use quorate_client::config::Cluster;
use quorate_terminal::BAD_ARGUMENTS;
use rustix::process::{Resource, getrlimit};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tracing::{info, warn};

use crate::cli::{INSECURE, Plan, Url};
use crate::directory::{self, Opened};
use crate::front::{Front, Mailbox, Members};
use crate::http::{Connections, Listener, Scope, Tls};
use crate::limits::{FILES_MIN, Limits, METRICS_CONNECTIONS};
use crate::systemd;
use crate::users::{passwords, tokens::Tokens};

/// How long calls may still run after the node has stopped.
const GRACE: Duration = Duration::from_secs(1);
/// The threads beside those for long reads: for the metrics, for small files and names, and for passwords.
const OTHER_THREADS: usize = 3 + passwords::THREADS;

/// Why the program ends, and its exit code.
pub(crate) struct Failure {
    pub message: String,
    pub code: u8,
}

impl Failure {
    pub(crate) fn arguments(message: String) -> Failure {
        Failure { message, code: BAD_ARGUMENTS }
    }

    pub(crate) fn machine(message: String) -> Failure {
        Failure { message, code: 1 }
    }
}

impl From<server::Failure> for Failure {
    fn from(failure: server::Failure) -> Failure {
        Failure { message: failure.to_string(), code: failure.code() }
    }
}

/// Runs until SIGTERM or SIGINT.
pub(crate) fn run(plan: &Plan) -> Result<(), Failure> {
    // All that can be wrong on the command line comes before the first change of a file.
    let tls = Tls::load(&plan.tls).map_err(Failure::arguments)?.map(Arc::new);
    let limits = limits(plan)?;
    crate::allocator::choose(limits.memory_bytes);
    let listeners = bind(plan, tls.as_ref())?;
    let Opened { member, names, port } = directory::open(plan)?;
    let secret = check_cluster(&member)?;
    let of_node = |failure: server::Failure| Failure {
        message: format!("{failure}{}", failure.remedy(member.id)),
        code: failure.code(),
    };
    let listen = port.as_ref().map(|(port, _)| port.address);
    let run = Run { listen: plan.run.listen.or(listen), ..plan.run.clone() };
    let history = Some(History { size_bytes: plan.history_bytes });
    let mut server = Server::open_with(&member, &run, history).map_err(of_node)?;
    let urls = advertised(plan, &listeners, server.cluster(), &member);
    info!(
        memory_bytes = limits.memory_bytes,
        quota_bytes = limits.quota_bytes,
        connections = limits.connections,
        "limits"
    );

    if !plan.ignored_settings.is_empty() {
        warn!(
            "ignores settings of etcd that have no effect here: {}",
            plan.ignored_settings.join(", ")
        );
    }

    end_at_a_panic();
    let machine = |error: io::Error| Failure::machine(format!("cannot serve clients: {error}"));
    let runtime = runtime(&limits).map_err(machine)?;
    let (mailbox, entered) = (Mailbox::new(server.waker()), runtime.enter());
    let probe = server.probe();
    let members = Members::new(server.cluster(), member.id, &member.data, urls, limits.quota_bytes);
    let members = members.named(names, &plan.etcd_version);
    let tokens = Tokens::open(&member.data, plan.token_ttl());
    let front = Front::start(
        server.cluster(),
        secret,
        (member.id, server.bound()),
        (members, tokens),
        limits,
        mailbox,
        probe,
    )
    .map_err(machine)?;
    server.embed(front.clone());
    front.upgrade_if_new(plan.history_bytes);
    let connections = [limits.connections, METRICS_CONNECTIONS].map(Connections::new);
    for listener in listeners {
        info!(url = %listener.url, "serves {}", listener.scope);
        listener.serve(front.clone(), connections.clone()).map_err(machine)?;
    }
    runtime.spawn(systemd::notify_when_ready(front.clone()));
    if let Some((port, sharing)) = port {
        runtime.spawn(port.tend(sharing, front.clone()));
        runtime.spawn(directory::keep_addresses(member.cluster.with_file_name(""), front.clone()));
    }
    runtime.spawn(crate::allocator::release_free_memory());
    drop(entered);

    let (runs, has_stopped) = oneshot::channel::<()>();
    let serving = thread::Builder::new().name("front".into()).spawn(move || {
        runtime.block_on(has_stopped.then(|_| front.stop(GRACE)));
        runtime.shutdown_background();
    });
    let serving = serving.map_err(machine)?;
    let stopped = server.run();
    drop(runs);
    serving.join().expect("a panic ends the program");
    stopped.map_err(of_node)
}

fn limits(plan: &Plan) -> Result<Limits, Failure> {
    // The node raises its limit to this one.
    let files = getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
    if files < FILES_MIN {
        return Err(Failure::machine(format!(
            "the process may open only {files} files, but needs {FILES_MIN}; raise ulimit -n, or LimitNOFILE in its unit"
        )));
    }
    let limits = Limits::of(memory::limit_bytes(), files);
    let quota_bytes = match plan.quota_backend_bytes {
        ..0 => u64::MAX,
        0 => limits.quota_bytes,
        given => given as u64,
    };
    if quota_bytes > limits.quota_bytes {
        warn!(
            "this node has memory for {} bytes of keys, but --quota-backend-bytes allows more; it may run out of memory",
            limits.quota_bytes
        );
    }
    Ok(Limits {
        quota_bytes,
        sizes: plan.sizes(),
        bcrypt_cost: plan.bcrypt_cost(),
        legacy_access: plan.legacy_access,
        ..limits
    })
}

fn runtime(limits: &Limits) -> io::Result<Runtime> {
    // The node and its disk need processors, too.
    let workers = thread::available_parallelism().map_or(1, |count| (count.get() / 2).clamp(1, 8));
    let mut builder =
        if workers == 1 { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    builder
        .worker_threads(workers)
        .max_blocking_threads(limits.readers + OTHER_THREADS)
        .thread_name("front");
    builder.enable_all().build()
}

fn bind(plan: &Plan, tls: Option<&Arc<Tls>>) -> Result<Vec<Listener>, Failure> {
    let of_clients = plan.listen_client_urls.iter().map(|url| (url, Scope::Clients));
    let mut listeners = Vec::new();
    for (url, scope) in
        of_clients.chain(plan.listen_metrics_urls.iter().map(|url| (url, Scope::Metrics)))
    {
        let addresses = Listener::resolve(url).map_err(|error| {
            if quorate_client::config::is_passing(&error) {
                return Failure::machine(format!("{url}: {error}; start the node again"));
            }
            Failure::arguments(format!(
                "{url}: {error}; use an address of this machine, or 0.0.0.0"
            ))
        })?;
        let is_local = addresses.iter().all(|address| address.ip().to_canonical().is_loopback());
        let is_guarded = url.has_tls && plan.tls.trusted_ca_file.is_some();
        if scope == Scope::Clients && !is_local && !is_guarded && !plan.insecure {
            return Err(Failure::arguments(format!(
                "{url}: any machine that reaches this port could read and write all keys; use https with \
                 --cert-file, --key-file and --trusted-ca-file, or allow it with {INSECURE}"
            )));
        }
        let bound = Listener::bind(url, &addresses, scope, tls.filter(|_| url.has_tls).cloned());
        listeners.extend(bound.map_err(|error| {
            let remedy = match error.kind() {
                io::ErrorKind::AddrInUse => "stop the program that has it, or choose another port",
                _ => "use an address of this machine, or 0.0.0.0",
            };
            Failure::machine(format!(
                "{url}: cannot be bound: {error}; {remedy} in {}",
                scope.flag()
            ))
        })?);
    }
    Ok(listeners)
}

/// Refuses a cluster that cannot serve etcd's API. Returns the secret of its clients.
fn check_cluster(member: &Member) -> Result<Option<quorate_client::config::Secret>, Failure> {
    let (cluster, secret) =
        Cluster::load_for_node(&member.cluster).map_err(server::Failure::Config)?;
    if cluster.group_count > 1 {
        return Err(Failure::arguments(format!(
            "{}: the cluster has {} groups, which share no order of revisions; run quorate-node, or restore a \
             backup into a cluster with one group",
            member.cluster.display(),
            cluster.group_count
        )));
    }
    Ok(secret.map(|secret| secret.for_own_clients()))
}

/// Returns the URLs for the list of members. Instead of all addresses, they name the node's own.
fn advertised(
    plan: &Plan,
    listeners: &[Listener],
    cluster: &Cluster,
    member: &Member,
) -> Vec<String> {
    if !plan.advertise_client_urls.is_empty() {
        return plan.advertise_client_urls.iter().map(Url::to_string).collect();
    }
    let own = cluster.node(member.id).expect("the node has started").address.ip();
    let own = if own.is_ipv6() { format!("[{own}]") } else { own.to_string() };
    let of_clients = listeners.iter().filter(|listener| listener.scope == Scope::Clients);
    let named = of_clients.map(|Listener { url, .. }| match url.name() {
        "0.0.0.0" | "::" => Url { host: own.clone(), ..url.clone() }.to_string(),
        _ => url.to_string(),
    });
    let mut urls: Vec<String> = named.collect();
    urls.dedup();
    urls
}

/// A panic in a task would leave a node that votes, and serves no client.
fn end_at_a_panic() {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        report(panic);
        process::exit(101);
    }));
}
