//! Snapshot: streams the store as a file that etcd's tools restore.
//!
//! A node streams from memory, at most two snapshots at a time, and aborts one if its client reads
//! nothing for 30 s. A node that has lost contact with the leader still sends the data that it has;
//! if authentication is on, only to a client that is already logged in. A node that has had no
//! leader since its start refuses. The file lacks earlier revisions, and the key whose name is
//! empty, which `kv` can write but etcd does not allow.

use std::io::{self, BufWriter, ErrorKind, Write};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{FutureExt, StreamExt, TryFutureExt, stream};
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::{Client, Messages};
use crate::error::{Error, Result};
use crate::proto::{Empty, ResponseHeader, SnapshotResponse};
use crate::snapshot::Layout;

/// Each snapshot has a thread, and keeps the values that are replaced meanwhile.
static RUNNING: Semaphore = Semaphore::const_new(2);
/// A snapshot ends if its client reads nothing for this long.
const STALL_MAX: Duration = Duration::from_secs(30);
const BLOB_BYTES: usize = 256 << 10;

/// Turns bytes into responses.
struct Blobs {
    responses: mpsc::Sender<SnapshotResponse>,
    runtime: Handle,
    header: Option<ResponseHeader>,
    remaining_bytes: u64,
}

pub(crate) fn snapshot(client: Client, requests: Messages<Empty>) -> Messages<SnapshotResponse> {
    // If a connection is closed with an unread request, the kernel resets it, and drops the end of the response.
    requests.into_future().then(|_| start(client)).try_flatten_stream().boxed()
}

async fn start(client: Client) -> Result<Messages<SnapshotResponse>> {
    let front = &client.front;
    drop(client.as_root().await?);
    let permit = RUNNING.acquire().await.map_err(|_| Error::Stopped)?;
    // As in etcd, a member without a quorum saves what it has: that is how a lost cluster is rescued.
    let state = match front.state().leader {
        Some(_) => client.confirmed(|rights| rights.root()).await?,
        None => client.as_root().await?,
    };
    let ((responses, mut received), (end, ended)) = (mpsc::channel(2), oneshot::channel());
    let (runtime, header) = (Handle::current(), front.header(&state, state.revision()));
    let write = move || {
        let (_permit, layout) = (permit, Layout::of(state.view()));
        let blobs = Blobs { responses, runtime, header, remaining_bytes: layout.size_bytes() };
        let _ = end.send(layout.write(BufWriter::with_capacity(BLOB_BYTES, blobs)).is_ok());
    };
    std::thread::Builder::new().name("snapshot".into()).spawn(write).map_err(|_| Error::Busy)?;
    let failure = ended.map(|is_whole| (is_whole != Ok(true)).then_some(Err(Error::TimedOut)));
    let blobs = stream::poll_fn(move |context| received.poll_recv(context)).map(Ok);
    Ok(blobs.chain(failure.map(stream::iter).flatten_stream()).boxed())
}

impl Write for Blobs {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let blob = Bytes::copy_from_slice(&bytes[..bytes.len().min(BLOB_BYTES)]);
        let size_bytes = blob.len();
        let remaining_bytes = self.remaining_bytes - size_bytes as u64;
        let response = SnapshotResponse { header: self.header, remaining_bytes, blob };
        let sent = self.runtime.block_on(self.responses.send_timeout(response, STALL_MAX));
        sent.map_err(|_| ErrorKind::BrokenPipe)?;
        self.remaining_bytes = remaining_bytes;
        Ok(size_bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
