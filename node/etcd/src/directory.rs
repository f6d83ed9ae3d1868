//! The directory of `--data-dir`, whose files the first start creates.
//!
//! | file | contents |
//! |---|---|
//! | `cluster.json`, `cluster.secret`, `client.secret` | as from `quorate-node init`; see [`cluster_file`] |
//! | `data` | the data directory of the node |
//! | `members.json` | only with a peer URL: a [`Founder`] |
//! | `formed` | all founders have had the secret, so the flags no longer give it |
//! | `unfinished` | exists while the directory has never served, so a start after a crash can repeat the creation |

mod cluster_file;
mod founder;
mod survivors;

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{fs, io};

use node::advice::WITHOUT_MAJORITY;
use node::command_line::Member;
use node::config::Init;
use node::server;
use node::storage::{Disk, Storage};
use quorate_client::config::{CLIENT_SECRET_FILE, CLUSTER_FILE, SECRET_FILE};
use quorate_core::protocol::NodeId;

use crate::cli::{Founding, Plan, Url};
use crate::front::Names;
use crate::sharing::{Arrival, Port, Sharing};
use crate::start::Failure;
pub(crate) use cluster_file::keep_addresses;
use cluster_file::set_timing;
use founder::Founder;
use survivors::Survivors;

/// A node on an empty directory may found a cluster and serve it, so clients would see no keys.
const OTHER_DIRECTORY: &str =
    "Choose an empty --data-dir only for a new node: it has none of the earlier keys";

const DEFAULT: &str = "default.quorate";
const DATA: &str = "data";
const UNFINISHED: &str = "unfinished";
const FORMED: &str = "formed";
const FILES: [&str; 5] = [CLUSTER_FILE, SECRET_FILE, CLIENT_SECRET_FILE, founder::FILE, FORMED];

/// A node whose files exist.
pub(crate) struct Opened {
    pub member: Member,
    pub names: Names,
    /// The port for peers, and whether it is open. Without one, datagrams have the address in the cluster file.
    pub port: Option<(Port, Option<Sharing>)>,
}

/// Returns the node in the directory. If that is missing or empty, creates it first.
pub(crate) fn open(plan: &Plan) -> Result<Opened, Failure> {
    let founding = &plan.founding;
    let names = Names { own: founding.name.clone(), ..Names::default() };
    if let Some(member) = plan.member.clone() {
        return Ok(Opened { member, names, port: None });
    }
    let dir = &chosen(plan)?;
    let is_first_start = !is_complete(dir);
    if is_first_start {
        create(plan, dir)?;
    } else if dir.join("member").exists() {
        return Err(Failure::arguments(format!(
            "{}: has a directory member of etcd beside the data of this node, which would be \
             served instead; move only member away, or restore the snapshot into a new cluster \
             with kv restore",
            dir.display()
        )));
    }
    let mut founder = Founder::read(dir)?;
    let member = member(dir, founder.as_ref());
    if founder.is_none() && founding.several().is_some() {
        return Err(would_run_alone(dir));
    } else if !member.data.try_exists().map_err(failed(dir))? {
        return Err(Failure::arguments(format!(
            "{}: has {CLUSTER_FILE}, but no directory data; check that its disk is mounted, or \
             start a node of that cluster with --id, --cluster and --data. {OTHER_DIRECTORY}",
            dir.display()
        )));
    }
    if founder.is_none() && !is_first_start {
        founder = Founder::adopt(plan, dir)?;
    }
    let port = founder.as_ref().map(|founder| founder.port(plan, dir)).transpose()?;
    make_secrets_private(dir);
    if founding.sets_timing() {
        set_timing(dir, founding.timing()).map_err(failed(dir))?;
    }
    let Some((founder, port)) = founder.zip(port) else {
        return Ok(Opened { member, names: Names { stays_alone: true, ..names }, port: None });
    };
    let sharing = (!founder.has_formed(dir)).then(|| port.open()).transpose()?;
    Ok(Opened { member, names: founder.names(), port: Some((port, sharing)) })
}

/// Kubernetes gives the group of a volume all rights at each mount. A file that cannot be changed is reported when
/// it is read. The secret of the clients may be readable by its group.
fn make_secrets_private(dir: &Path) {
    for (name, forbidden) in [(SECRET_FILE, 0o077), (CLIENT_SECRET_FILE, 0o037)] {
        let path = dir.join(name);
        let is_open =
            |file: fs::Metadata| file.is_file() && file.permissions().mode() & forbidden != 0;
        if fs::symlink_metadata(&path).is_ok_and(is_open) {
            let _ = fs::set_permissions(&path, fs::Permissions::from_mode(0o600));
        }
    }
}

fn is_complete(dir: &Path) -> bool {
    dir.join(CLUSTER_FILE).exists() && !dir.join(UNFINISHED).exists()
}

fn member(dir: &Path, founder: Option<&Founder>) -> Member {
    let id = founder.map_or(NodeId(1), Founder::id);
    Member { id, cluster: dir.join(CLUSTER_FILE), data: dir.join(DATA) }
}

fn would_run_alone(dir: &Path) -> Failure {
    Failure::arguments(format!(
        "{}: the settings name a cluster, but this node would run alone; name all members in \
         --initial-cluster, and choose an empty --data-dir. The new cluster has none of the keys \
         of this node: to keep them, start it with its earlier settings, and add members to it",
        dir.display()
    ))
}

/// Without `--data-dir`, members of a cluster that run in one directory differ by their names.
fn chosen(plan: &Plan) -> Result<PathBuf, Failure> {
    if let Some(dir) = &plan.data_dir {
        return Ok(dir.clone());
    }
    let name = plan.founding.name();
    let named = PathBuf::from(format!("{name}.quorate"));
    // Later starts need not have --initial-cluster.
    let is_named = plan.founding.several().is_some() || named.join(founder::FILE).exists();
    let own = if is_named { named } else { DEFAULT.into() };
    let of_etcd = PathBuf::from(format!("{name}.etcd"));
    let replaces_etcd = plan.is_as_etcd || plan.founding.name.is_some();
    match !own.exists() && replaces_etcd && of_etcd.join("member").exists() {
        true => Err(has_data_of_etcd(&of_etcd)),
        false => Ok(own),
    }
}

fn create(plan: &Plan, dir: &Path) -> Result<(), Failure> {
    let founding = &plan.founding;
    founding.check_own_entry().map_err(Failure::arguments)?;
    let mut founder = match founding.several() {
        Some(members) => Some(Founder::of(founding, members)?),
        // Without its peer port, this member could not tell whether others wait for it.
        None if founding.is_new() => Founder::of_only(plan, dir)?,
        None => return Err(would_run_alone(dir)),
    };
    let port = founder.as_ref().map(|founder| founder.port(plan, dir)).transpose()?;
    let sharing = port.as_ref().map(Port::open).transpose()?;
    create_private(dir).map_err(failed(dir))?;
    let lock = fs::File::open(dir).map_err(failed(dir))?;
    lock.lock().map_err(failed(dir))?;
    if is_complete(dir) {
        return Ok(());
    }
    // An operator gives it to a member that has lost its disk.
    let copied =
        founder.as_ref().and_then(|_| quorate_terminal::text::read(&dir.join(SECRET_FILE)).ok());
    let copied = copied.filter(|_| !dir.join(UNFINISHED).exists());
    if !dir.join(UNFINISHED).exists() {
        let mut names = Disk.list(dir).map_err(failed(dir))?;
        names.retain(|name| name != "lost+found" && (name != SECRET_FILE || copied.is_none()));
        refuse_other_files(dir, &names)?;
    }
    // The flags of a member that joins name neither the founders nor its id, so it needs an invitation.
    let copied = copied.filter(|_| founding.is_new());
    let mut is_new = founding.is_new();
    let mut secret = copied;
    if let (Some(founder), Some(port), Some(sharing)) = (&mut founder, &port, &sharing) {
        let survivors = find_survivors(plan, founder, port)?;
        is_new &= survivors.is_empty();
        if secret.is_none() {
            secret = if survivors.is_empty() {
                founder.fetch(sharing, is_new).map_err(failed(dir))?
            } else if port.checks_peers() {
                let others = Vec::from_iter(survivors.iter().map(as_member));
                founder.fetch_from(sharing, &others, Arrival::Joins).map_err(failed(dir))?
            } else {
                // Anyone could have sent the datagrams, and would then choose the secret.
                return Err(is_not_new(dir, &survivors));
            };
        }
    } else {
        check_nobody_waits(founding, dir)?;
        founder::warn_of_unusable_url(founding);
    }
    // This port would offer the secret before it is known whether the cluster has formed.
    drop(sharing);
    fs::write(dir.join(UNFINISHED), "").and_then(|()| sync(dir)).map_err(failed(dir))?;
    remove_own(dir).map_err(failed(dir))?;
    let member = member(dir, founder.as_ref());
    match founder {
        Some(founder) => founder.create(dir, &member, secret, founding.timing(), is_new)?,
        None => create_single(dir, &member, plan.listen_client_urls[0].port)?,
    }
    finish(dir).map_err(failed(dir))
}

/// The running members of a cluster that began with `founder` alone.
fn find_survivors(plan: &Plan, founder: &Founder, port: &Port) -> Result<Survivors, Failure> {
    if !founder.is_only() {
        return Ok(Survivors::new());
    }
    survivors::listen(port.address, founder.url(), plan.founding.timing())
}

/// Fails if members wait at the peer URL of a node whose present flags let it run only alone.
fn check_nobody_waits(founding: &Founding, dir: &Path) -> Result<(), Failure> {
    let Some(url) = founding.single_urls().find(founder::names_address) else { return Ok(()) };
    let survivors =
        survivors::listen(founder::bound_address(founding, &url)?, &url, founding.timing())?;
    if survivors.is_empty() { Ok(()) } else { Err(is_not_new(dir, &survivors)) }
}

/// The name and the URL of a member that is known only by its datagrams.
fn as_member(address: &SocketAddr) -> (String, Url) {
    let url = Url::parse(&format!("https://{address}")).expect("an address is a host and a port");
    (String::from("a member"), url)
}

fn is_not_new(dir: &Path, survivors: &Survivors) -> Failure {
    let survivors = survivors::listed(survivors);
    Failure::arguments(format!(
        "{}: is empty, but the members at {survivors} expect this one; check that its disk is \
         mounted. If they serve, run etcdctl member remove and member add there, and start with \
         the flags that it prints. If they do not, {WITHOUT_MAJORITY}. To found a new cluster, \
         which has none of their keys, stop them for good",
        dir.display()
    ))
}

/// As in etcd, only the owner can enter a new directory. One that exists keeps its mode.
fn create_private(dir: &Path) -> io::Result<()> {
    dir.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir)
}

/// Its datagrams get the number of `client_port`, which no other program will take while the node is down.
fn create_single(dir: &Path, member: &Member, client_port: u16) -> Result<(), Failure> {
    let is_free = client_port > 0 && UdpSocket::bind((Ipv4Addr::LOCALHOST, client_port)).is_ok();
    let (base_port, name) = (is_free.then_some(client_port), "default".to_owned());
    let init =
        Init { nodes: 1, dir: dir.to_owned(), group_count: 1, replication: None, base_port, name };
    node::config::init(&init).map_err(server::Failure::Config)?;
    Ok(server::format(member, false)?)
}

fn refuse_other_files(dir: &Path, names: &[String]) -> Result<(), Failure> {
    match names {
        [] => Ok(()),
        _ if names.iter().any(|name| name == "member") => Err(has_data_of_etcd(dir)),
        _ => Err(Failure::arguments(format!(
            "{}: has other files, but no {CLUSTER_FILE}; check the path, or start a node of a \
             cluster with --id, --cluster and --data. {OTHER_DIRECTORY}",
            dir.display()
        ))),
    }
}

fn has_data_of_etcd(dir: &Path) -> Failure {
    Failure::arguments(format!(
        "{}: has the data of etcd; keep it, and choose another --data-dir. That cluster starts \
         without keys, so keep clients out until you have copied them with kv restore SNAPSHOT or \
         kv restore --from-etcd",
        dir.display()
    ))
}

fn failed(dir: &Path) -> impl Fn(io::Error) -> Failure {
    move |error| {
        Failure::machine(format!(
            "{}: {error}; check the path, its rights and its disk. {OTHER_DIRECTORY}",
            dir.display()
        ))
    }
}

fn remove_own(dir: &Path) -> io::Result<()> {
    let files = FILES.map(|name| fs::remove_file(dir.join(name)));
    let mut errors =
        files.into_iter().chain([fs::remove_dir_all(dir.join(DATA))]).filter_map(Result::err);
    errors.find(|error| error.kind() != io::ErrorKind::NotFound).map_or(Ok(()), Err)
}

/// Makes all files durable, and then removes the file `unfinished`.
fn finish(dir: &Path) -> io::Result<()> {
    let paths = FILES.iter().chain(&[".", ".."]).map(|name| dir.join(name));
    paths.filter(|path| path.exists()).try_for_each(|path| sync(&path))?;
    fs::remove_file(dir.join(UNFINISHED))?;
    sync(dir)
}

fn sync(path: &Path) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}
