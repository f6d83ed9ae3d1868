//! `quorate-etcd export`: writes the keys, leases and users of a running etcd, or of its snapshot, as a backup.
//!
//! `kv restore --from-etcd` stores the whole output in `TMPDIR` before it writes, so a failed
//! download leaves the new cluster empty. Leases keep their ids. Only a user with the role `root`
//! can copy the users.

mod connection;
mod pages;
mod source;
mod tls;
mod users;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use futures_util::{StreamExt, TryStreamExt, stream};
use node::backup::{Head, Writer};
use quorate_core::kv::mvcc::{LeaseId, Refusal, Revision, Stamp};
use quorate_terminal::duration::{self, Unit};
use quorate_terminal::{Stop, usage};
use tonic::{Code, Status};

use crate::cli::Url;
use crate::error::Error;
use crate::proto::{
    Empty, KeyValue, LeaseLeasesResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
    RangeResponse,
};
use crate::snapshot::Snapshot;
use crate::start::Failure;
use pages::Pages;
use source::Source;

/// The word that selects this command.
pub(crate) const NAME: &str = "export";

/// The most requests about leases in flight.
const LEASES_IN_FLIGHT: usize = 32;

const AFTER_HELP: &str = "\
Examples:
  quorate-etcd export http://127.0.0.1:2379 > etcd.backup
  quorate-etcd export --snapshot snapshot.db > etcd.backup

Exit codes:
  0    the backup is complete
  1    it is not: etcd does not reply, refuses, or has compacted the revision; or the snapshot is damaged
  254  bad arguments or certificates";

/// Write the keys of a running etcd, at one revision, with its leases and users to standard output
///
/// The output is a backup for `kv restore`. That runs this command for --from-etcd, and for a snapshot.
#[derive(Debug, Parser)]
#[command(name = "quorate-etcd export", bin_name = "quorate-etcd export", after_help = AFTER_HELP)]
struct Plan {
    /// A member of the etcd cluster, as http://HOST:PORT or https://HOST:PORT
    #[arg(value_parser = Url::parse, required_unless_present = "snapshot")]
    url: Option<Url>,
    /// Read this file of `etcdctl snapshot save` instead
    #[arg(long, value_name = "FILE", conflicts_with_all = ["url", "cacert", "cert", "user"])]
    snapshot: Option<PathBuf>,
    /// Accept a file without a hash, such as member/snap/db, which may lack acknowledged writes
    #[arg(long, conflicts_with = "url")]
    skip_hash_check: bool,
    /// Copy only the keys if --user may not read the users; authentication is then off
    #[arg(long, conflicts_with = "snapshot")]
    without_users: bool,
    /// The authorities that have signed the certificate of etcd, as PEM
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// The certificate of this client, as PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// The private key of that certificate, as PEM
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// A user with the role root [default: the variable ETCDCTL_USER]
    #[arg(long, value_name = "NAME:PASSWORD")]
    user: Option<String>,
    /// The longest wait for the connection, and for the next bytes of a reply
    #[arg(long, value_name = "N", default_value_t = 5000)]
    #[arg(value_parser = duration::whole(Unit::Milliseconds, 1..=600_000))]
    timeout_ms: u64,
}

impl Plan {
    fn url(&self) -> &Url {
        self.url.as_ref().expect("clap requires it without a snapshot")
    }
}

/// Runs the command. `arguments`: the command line from [`NAME`] on.
pub(crate) fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let plan = match usage::parse::<Plan>(&Vec::from_iter(arguments), &[]) {
        Ok(plan) => plan,
        Err(error) => return Stop::from(error).report(),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let exported = runtime.map_err(unwritten).and_then(|runtime| {
        let exported = runtime.block_on(export(&plan));
        // The lookup of a name may still hang.
        runtime.shutdown_background();
        exported
    });
    let Err(Failure { message, code }) = exported else { return ExitCode::SUCCESS };
    if !message.is_empty() {
        let _ = writeln!(io::stderr(), "{message}");
    }
    ExitCode::from(code)
}

async fn export(plan: &Plan) -> Result<(), Failure> {
    if io::stdout().is_terminal() {
        let why = "a backup is not for a terminal; redirect the output to a file";
        return Err(Failure::arguments(why.into()));
    }
    let output = File::from(io::stdout().as_fd().try_clone_to_owned().map_err(unwritten)?);
    let mut writer = Writer::of_stream(output, Path::new("standard output"));
    if let Some(file) = &plan.snapshot {
        copy_snapshot(file, plan.skip_hash_check, &mut writer)?;
        return writer.finish().map(drop).map_err(unwritten);
    }
    let (etcd, mut pages) = (Source::open(plan).await?, Pages::new());
    // This may take long, and the revision of the keys must last.
    let users = users::copy(&etcd).await?;
    let mut page = read(&etcd, &pages, 0).await?;
    let users = users.or(plan.without_users.then(Vec::new)).ok_or_else(users::refusal)?;
    let revision = page.header.map_or(0, |header| header.revision);
    // After the first page, so that only a lease that has ended since is missing.
    writer.set_head(&Head { revision, leases: leases(&etcd).await?, users });
    loop {
        page.kvs.iter().try_for_each(|pair| put(&mut writer, pair)).map_err(unwritten)?;
        if !pages.advance(&page) {
            return writer.finish().map(drop).map_err(unwritten);
        }
        page = read(&etcd, &pages, revision).await?;
    }
}

fn copy_snapshot(file: &Path, skips_hash: bool, writer: &mut Writer) -> Result<(), Failure> {
    let unread = |error: io::Error| {
        let name = file.display();
        Failure::machine(match error.kind() {
            io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => format!(
                "{name} is not a complete snapshot of etcd: {error}; make another one with etcdctl snapshot save"
            ),
            _ => format!("{name}: cannot be read: {error}; check the path and its rights"),
        })
    };
    let snapshot = File::open(file).and_then(Snapshot::open).map_err(unread)?;
    let head = snapshot.head().map_err(unread)?;
    if !snapshot.has_hash && !skips_hash {
        return Err(Failure::machine(format!(
            "{} has no hash, so it may be damaged, or lack acknowledged writes as member/snap/db \
             does; start that etcd and run etcdctl snapshot save, or accept the loss with \
             --skip-hash-check",
            file.display()
        )));
    }
    writer.set_head(&head);
    let mut is_written = true;
    let copied = snapshot.pairs(|pair| put(writer, &pair).inspect_err(|_| is_written = false));
    copied.map_err(|error| if is_written { unread(error) } else { unwritten(error) })
}

fn put(writer: &mut Writer, pair: &KeyValue) -> io::Result<()> {
    let (created, modified, lease) = (pair.create_revision, pair.mod_revision, LeaseId(pair.lease));
    writer.pair(&pair.key, Stamp { created, modified, version: pair.version, lease }, &pair.value)
}

/// Reads the next page, with fewer keys if the reply would be too large. `revision`: zero for the current one.
async fn read(
    etcd: &Source<'_>,
    pages: &Pages,
    revision: Revision,
) -> Result<RangeResponse, Failure> {
    let mut request = pages.request(revision);
    loop {
        match etcd.read("KV/Range", &request).await {
            Ok(page) => return Ok(page),
            Err(status) if status.code() == Code::ResourceExhausted && request.limit > 1 => {
                request.limit = 1
            }
            Err(status) if status.message() == Error::Refused(Refusal::Compacted).message() => {
                let why = format!(
                    "revision {revision} was compacted during the copy; stop the clients that write or \
                     compact, and try again"
                );
                return Err(etcd.failure(&Status::out_of_range(why)));
            }
            Err(status) => return Err(etcd.failure(&status)),
        }
    }
}

/// Returns the leases that have not ended, each with the seconds for which it was granted.
async fn leases(etcd: &Source<'_>) -> Result<Vec<(LeaseId, u64)>, Failure> {
    let listed = etcd.read::<LeaseLeasesResponse>("Lease/LeaseLeases", &Empty {}).await;
    let listed = listed.map_err(|status| etcd.failure(&status))?;
    let times = stream::iter(listed.leases).map(|lease| async move {
        let request = LeaseTimeToLiveRequest { id: lease.id, keys: false };
        etcd.read::<LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", &request).await
    });
    let times = times.buffered(LEASES_IN_FLIGHT).try_collect::<Vec<_>>().await;
    let times = times.map_err(|status| etcd.failure(&status))?;
    let live = times.into_iter().filter(|it| it.granted_ttl > 0);
    Ok(live.map(|it| (LeaseId(it.id), it.granted_ttl as u64)).collect())
}

/// A reader that has closed the output reports its own reason.
fn unwritten(error: io::Error) -> Failure {
    let is_closed = error.kind() == io::ErrorKind::BrokenPipe;
    Failure::machine(if is_closed { String::new() } else { error.to_string() })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn command_line_is_defined_consistently() {
        Plan::command().debug_assert();
    }
}
