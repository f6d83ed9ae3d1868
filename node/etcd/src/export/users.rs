//! Copies the users of a running etcd. Only its snapshot has the hashes of their passwords.

use std::io::{self, Seek, Write};

use tonic::{Code, Status};

use super::source::Source;
use crate::proto::{AuthRolesResponse, AuthUserListResponse, Empty, SnapshotResponse};
use crate::snapshot::Snapshot;
use crate::start::Failure;

/// Returns the users as a backup has them; none if this client may not read them.
pub(super) async fn copy(etcd: &Source<'_>) -> Result<Option<Vec<u8>>, Failure> {
    let has_any = async {
        let AuthUserListResponse { users, .. } = etcd.read("Auth/UserList", &Empty {}).await?;
        let AuthRolesResponse { roles, .. } = etcd.read("Auth/RoleList", &Empty {}).await?;
        Ok::<_, Status>(!users.is_empty() || !roles.is_empty())
    };
    match has_any.await {
        Ok(true) => {}
        Err(status) if status.code() == Code::PermissionDenied => return Ok(None),
        Err(status) if status.code() != Code::Unimplemented => return Err(etcd.failure(&status)),
        _ => return Ok(Some(Vec::new())),
    }
    let dir = std::env::temp_dir();
    let failed = |error: io::Error| {
        Failure::machine(format!(
            "cannot read the users from a snapshot in {}: {error}; set TMPDIR to another directory, or restore a \
             file of etcdctl snapshot save",
            dir.display()
        ))
    };
    let (mut file, mut written) = (node::backup::scratch(&dir).map_err(failed)?, Ok(()));
    let mut write = |SnapshotResponse { blob, .. }| {
        written = file.write_all(&blob);
        written.is_ok()
    };
    let received = etcd.connection().stream("Maintenance/Snapshot", &Empty {}, &mut write).await;
    written.map_err(failed)?;
    received.map_err(|status| etcd.failure(&status))?;
    file.rewind().and_then(|()| Snapshot::open(file)?.users()).map(Some).map_err(failed)
}

/// The failure for a client that may not read the users.
pub(super) fn refusal() -> Failure {
    Failure::machine(String::from(
        "this etcd has authentication on, but this user may not copy its users, so every client \
         could read and write all keys of the copy; give --user with the role root, or accept that \
         with --without-users",
    ))
}
