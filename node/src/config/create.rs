//! Creates the files of a cluster.

use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::net::Ipv4Addr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::{Args, value_parser};
use quorate_client::config::{Holder, replication_default, *};

use crate::protocol::Members;

/// The parameters of a new cluster.
#[derive(Clone, PartialEq, Eq, Debug, Args)]
pub struct Init {
    /// The number of nodes; their ids start at 1
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=NODES_MAX as i64))]
    pub nodes: u16,
    /// The directory for cluster.json, cluster.secret and client.secret; created if it is missing
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The number of groups that the keys are divided among
    #[arg(long = "groups", value_name = "N", default_value_t = 1)]
    #[arg(value_parser = value_parser!(u32).range(1..=GROUPS_MAX.into()))]
    pub group_count: u32,
    /// The number of replicas of each group [default: all nodes for one group, otherwise 3]
    #[arg(long, value_name = "R")]
    #[arg(value_parser = value_parser!(u16).range(1..=Members::MAX as i64))]
    pub replication: Option<u16>,
    // While a node is down, another program may get its port if that was a free one. So the default
    // suits tests, but not production.
    /// The port of node 1; the others follow [default: free ports]
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..))]
    pub base_port: Option<u16>,
    /// The name of the cluster
    #[arg(long, value_name = "NAME", default_value = "local")]
    pub name: String,
}

/// Writes the files of a new cluster on the loopback address and returns the path of its cluster
/// file. Existing files are an error and stay as they are.
pub fn init(init: &Init) -> Result<PathBuf, Error> {
    let file = init.dir.join(CLUSTER_FILE);
    let failed = |path: &Path| {
        let path = path.to_owned();
        move |error: io::Error| match error.kind() {
            io::ErrorKind::AlreadyExists => {
                Error::new(&path, "", "exists", "choose another --dir; no cluster is overwritten")
            }
            _ => Error::new(&path, "", error, "check the directory, or choose another --dir"),
        }
    };
    let text = cluster_text(init, &ports(init).map_err(failed(&file))?);
    // The parser checks what `init` writes, so both follow the same rules.
    Cluster::parse(&file, text.as_bytes())?;
    let secret = Secret::fresh().map_err(|error| {
        Error::new(&file, "", error, "check the random generator of the system")
    })?;

    fs::create_dir_all(&init.dir).map_err(failed(&init.dir))?;
    let files = [
        (CLUSTER_FILE, 0o644, text),
        (SECRET_FILE, 0o600, secret.text()),
        (CLIENT_SECRET_FILE, 0o600, secret.for_clients().text()),
    ];
    for (at, (name, mode, text)) in files.iter().enumerate() {
        let path = init.dir.join(name);
        create(&path, *mode, text).map_err(|error| {
            // Remove the incomplete set, so that the next attempt can succeed.
            for (created, ..) in &files[..at] {
                let _ = fs::remove_file(init.dir.join(created));
            }
            failed(&path)(error)
        })?;
    }
    Ok(file)
}

/// Derives the secret of the clients of the cluster in `file`, and writes it to `to`, by default beside
/// the secret of the nodes. Returns its path. An existing file stays as it is: that is an error unless
/// it holds this secret.
pub fn write_client_secret(file: &Path, to: Option<&Path>) -> Result<PathBuf, Error> {
    let (of_nodes, secret) = secret_of_nodes(file, "clients of this cluster need no secret")?;
    let path = to.map_or_else(|| of_nodes.with_file_name(CLIENT_SECRET_FILE), Path::to_owned);
    let secret = secret.for_clients();
    let is_same = |found: Secret| found.bytes() == secret.bytes();
    match create(&path, 0o600, &secret.text()) {
        Ok(()) => Ok(path),
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(Error::new(&path, "", error, "choose another file with --to"))
        }
        Err(_) if Secret::read(&path, file, Holder::Clients).is_ok_and(is_same) => Ok(path),
        Err(_) => {
            let found = "exists, and is not a private file with this secret";
            Err(Error::new(&path, "", found, "choose another file with --to"))
        }
    }
}

/// Returns the secret of the nodes, and its file. `remedy`: for a cluster without one.
pub(super) fn secret_of_nodes(file: &Path, remedy: &str) -> Result<(PathBuf, Secret), Error> {
    let (cluster, secret) = Cluster::load_for_node(file)?;
    cluster
        .secret_file
        .zip(secret)
        .ok_or_else(|| Error::new(file, "secret_file", "missing", remedy))
}

/// Returns one port per node. Ports above 65535 are refused by [`Cluster::parse`].
fn ports(init: &Init) -> io::Result<Vec<u32>> {
    if let Some(base) = init.base_port {
        return Ok((0..init.nodes).map(|node| u32::from(base) + u32::from(node)).collect());
    }
    let free = quorate_client::loopback::free_ports(Ipv4Addr::LOCALHOST, init.nodes.into())?;
    Ok(free.iter().map(|address| address.port().into()).collect())
}

fn cluster_text(init: &Init, ports: &[u32]) -> String {
    let Init { name, group_count, .. } = init;
    let default = replication_default(init.nodes.into(), *group_count);
    let replication = init.replication.map_or(default, usize::from);
    let nodes: Vec<String> = (1..)
        .zip(ports)
        .map(|(id, port)| format!("    {{\"id\": {id}, \"address\": \"127.0.0.1:{port}\"}}"))
        .collect();
    let mut text = String::from("{\n");
    let name = serde_json::Value::from(name.as_str());
    let fields = [
        format!("\"cluster\": {name}"),
        format!("\"secret_file\": \"{SECRET_FILE}\""),
        format!("\"partitions\": {group_count}"),
        format!("\"replication\": {replication}"),
        String::from("\"encryption\": \"required\""),
    ];
    for field in fields {
        writeln!(text, "  {field},").expect("a string takes all");
    }
    write!(text, "  \"nodes\": [\n{}\n  ]\n}}\n", nodes.join(",\n")).expect("a string takes all");
    text
}

pub(super) fn create(file: &Path, mode: u32, text: &str) -> io::Result<()> {
    let mut open = OpenOptions::new().write(true).create_new(true).mode(mode).open(file)?;
    open.write_all(text.as_bytes()).inspect_err(|_| {
        // This file is new and incomplete, so it can be removed.
        let _ = fs::remove_file(file);
    })
}
