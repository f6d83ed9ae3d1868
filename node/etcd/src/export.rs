//! `quorate-etcd export`: writes the keys and leases of a running etcd as a backup of format 2.

mod connection;
mod tls;

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bytes::Bytes;
use clap::Parser;
use futures_util::{StreamExt, TryStreamExt, stream};
use node::backup::{Head, Writer};
use node::cli::Stop;
use node::kv::mvcc::{LeaseId, Refusal, Revision, Stamp};
use prost::Message;
use tonic::Code;

use crate::cli::Url;
use crate::error::Error;
use crate::proto::{
    Empty, KeyValue, LeaseLeasesResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse,
    RangeRequest, RangeResponse,
};
use crate::start::Failure;
use connection::Connection;

/// The word that selects this command.
pub const NAME: &str = "export";

/// The size that a page should have. etcd counts all later keys for each page, so few pages are faster.
const PAGE_BYTES: usize = 8 << 20;
/// The most keys of the first page, and of any page.
const FIRST_KEYS: usize = 8;
const KEYS_MAX: usize = 4_096;
/// The most requests about leases in flight.
const LEASES_IN_FLIGHT: usize = 32;

const AFTER_HELP: &str = "\
Examples:
  quorate-etcd export http://127.0.0.1:2379 > etcd.backup

Exit codes:
  0    the backup is complete
  1    it is not: etcd does not reply, refuses, or has compacted the revision
  254  bad arguments or certificates";

/// Write the keys of a running etcd, at one revision, and its leases to standard output
///
/// The output is a backup for `kv restore`. `kv restore --from-etcd` runs this command.
#[derive(Debug, Parser)]
#[command(name = "quorate-etcd export", bin_name = "quorate-etcd export", after_help = AFTER_HELP)]
struct Plan {
    /// A member of the etcd cluster, as http://HOST:PORT or https://HOST:PORT
    #[arg(value_parser = Url::parse)]
    url: Url,
    /// The authorities that have signed the certificate of etcd, as PEM
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// The certificate of this client, as PEM
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// The private key of that certificate, as PEM
    #[arg(long, value_name = "FILE", requires = "cert")]
    key: Option<PathBuf>,
    /// A user that may read all keys [default: the variable ETCDCTL_USER]
    #[arg(long, value_name = "NAME:PASSWORD")]
    user: Option<String>,
    /// The longest wait for the connection, and for the next bytes of a reply
    #[arg(long, value_name = "N", default_value_t = 5000)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=600_000))]
    timeout_ms: u64,
}

/// Runs the command. `arguments`: the command line from [`NAME`] on.
pub fn main(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    let plan = match Plan::try_parse_from(arguments) {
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
    let etcd = Connection::open(plan).await?;
    let (mut page, mut limit) = read(&etcd, Bytes::from_static(&[0]), 0, FIRST_KEYS).await?;
    let revision = page.header.map_or(0, |header| header.revision);
    // After the first page, so that only a lease that has ended since is missing.
    writer.set_head(&Head { revision, leases: leases(&etcd).await? });
    loop {
        for KeyValue { key, create_revision, mod_revision, version, value, lease } in &page.kvs {
            let (created, modified, lease) = (*create_revision, *mod_revision, LeaseId(*lease));
            let stamp = Stamp { created, modified, version: *version, lease };
            writer.pair(key, stamp, value).map_err(unwritten)?;
        }
        let Some(last) = page.kvs.last().filter(|_| page.more) else {
            return writer.finish().map(drop).map_err(unwritten);
        };
        let fitting = PAGE_BYTES * page.kvs.len() / page.encoded_len();
        let from = node::backup::successor(&last.key).into();
        (page, limit) =
            read(&etcd, from, revision, fitting.clamp(1, KEYS_MAX.min(4 * limit))).await?;
    }
}

/// Reads up to `limit` keys from `from` on, or fewer if the reply would be too large. Also returns the limit
/// that was used. `revision`: zero for the current one.
async fn read(
    etcd: &Connection,
    from: Bytes,
    revision: Revision,
    mut limit: usize,
) -> Result<(RangeResponse, usize), Failure> {
    loop {
        let (key, range_end) = (from.clone(), Bytes::from_static(&[0]));
        let request =
            RangeRequest { key, range_end, revision, limit: limit as i64, ..Default::default() };
        match etcd.call("KV/Range", &request).await {
            Ok(page) => return Ok((page, limit)),
            Err(status) if status.code() == Code::ResourceExhausted && limit > 1 => {
                limit = limit.div_ceil(16);
            }
            Err(status) if status.message() == Error::Refused(Refusal::Compacted).message() => {
                return Err(Failure::machine(format!(
                    "{}: revision {revision} was compacted during the copy; stop the clients that write or \
                     compact, and try again",
                    etcd.url
                )));
            }
            Err(status) => return Err(etcd.failure(&status)),
        }
    }
}

/// Returns the leases that have not ended, each with the seconds for which it was granted.
async fn leases(etcd: &Connection) -> Result<Vec<(LeaseId, u64)>, Failure> {
    let listed = etcd.call::<LeaseLeasesResponse>("Lease/LeaseLeases", &Empty {}).await;
    let listed = listed.map_err(|status| etcd.failure(&status))?;
    let times = stream::iter(listed.leases).map(|lease| async move {
        let request = LeaseTimeToLiveRequest { id: lease.id, keys: false };
        etcd.call::<LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", &request).await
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
