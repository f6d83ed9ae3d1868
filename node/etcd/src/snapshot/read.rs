//! Reads the current keys, the leases and the users of a snapshot, or of the file `member/snap/db` of a stopped etcd.

use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::ops::ControlFlow::{Break, Continue};

use node::backup::Head;
use prost::Message;
use quorate_core::bytes::put_bytes;
use quorate_core::kv::mvcc::{GUARD, LeaseId, Revision};
use ring::digest::{Context, SHA256};

use super::bolt::Reader;
use super::{
    AUTH, AUTH_REVISION, COMPACTIONS, DELETION, ENABLED, HASH_BYTES, KEYS, KINDS, LEASES, META,
    POSITION_BYTES, StoredLease,
};
use crate::proto::KeyValue;
use crate::users::{REVISION, item};

/// A file of bbolt has a multiple of this size.
const SECTOR_BYTES: u64 = 512;

/// A file whose size and hash are right. An error of the kind `InvalidData` has the reason why one is not.
pub(crate) struct Snapshot {
    reader: Reader,
    /// The database of a stopped etcd has none.
    pub has_hash: bool,
}

impl Snapshot {
    /// `file`: at its start.
    pub(crate) fn open(mut file: File) -> io::Result<Snapshot> {
        if file.try_lock_shared().is_err_and(|it| matches!(it, std::fs::TryLockError::WouldBlock)) {
            return Err(invalid("a running etcd writes to it"));
        }
        let reader =
            Reader::open(file.try_clone()?).ok_or_else(|| invalid("it has no valid header"))?;
        let (size_bytes, least_bytes) = (file.metadata()?.len(), reader.size_bytes());
        if size_bytes < least_bytes || ![0, HASH_BYTES].contains(&(size_bytes % SECTOR_BYTES)) {
            return Err(invalid(&format!("it is cut off after {size_bytes} bytes")));
        }
        let has_hash = size_bytes % SECTOR_BYTES == HASH_BYTES;
        if has_hash {
            check_hash(&mut file, size_bytes - HASH_BYTES)?;
        }
        Ok(Snapshot { reader, has_hash })
    }

    pub(crate) fn head(&self) -> io::Result<Head> {
        let (mut revision, mut leases) = (1, Vec::new());
        let has_keys = self.reader.visit(KEYS, &mut |position, _| {
            revision = revision.max(revision_in(position)?);
            Ok(Break(()))
        })?;
        let has_meta = self.reader.visit(META, &mut |name, position| {
            if COMPACTIONS.iter().any(|known| known.as_bytes() == name) {
                revision = revision.max(revision_in(position)?);
            }
            Ok(Continue(()))
        })?;
        if !has_keys || !has_meta {
            return Err(invalid("it is the database of another program"));
        }
        self.reader.visit(LEASES, &mut |_, stored| {
            let StoredLease { id, ttl_s } = StoredLease::decode(stored)?;
            leases.push((LeaseId(id), ttl_s.max(1) as u64));
            Ok(Continue(()))
        })?;
        Ok(Head { revision, leases, users: self.users()? })
    }

    /// Returns the users and roles as the [`Head`] has them; nothing if there are none.
    pub(crate) fn users(&self) -> io::Result<Vec<u8>> {
        let (mut items, mut block) = (BTreeMap::new(), Vec::new());
        for (bucket, kind) in KINDS {
            self.reader.visit(bucket, &mut |name, stored| {
                items.insert(item(kind, name), stored.to_vec());
                Ok(Continue(()))
            })?;
        }
        let has_any = !items.is_empty();
        self.reader.visit(AUTH, &mut |name, value| {
            match (name, value) {
                (ENABLED, [1]) => _ = items.insert(GUARD.into(), Vec::new()),
                (AUTH_REVISION, _) if has_any => _ = items.insert(REVISION.into(), value.into()),
                _ => {}
            }
            Ok(Continue(()))
        })?;
        items.into_iter().flat_map(<[_; 2]>::from).for_each(|field| put_bytes(&mut block, &field));
        Ok(block)
    }

    /// Passes the newest version of each key to `take`. Keeps the names of the keys in memory, but no values.
    pub(crate) fn pairs(&self, mut take: impl FnMut(KeyValue) -> io::Result<()>) -> io::Result<()> {
        let mut seen = HashSet::new();
        let visited = self.reader.visit(KEYS, &mut |position, stored| {
            let pair = KeyValue::decode(stored)?;
            let is_put = position.get(POSITION_BYTES) != Some(&DELETION);
            if seen.insert(Box::<[u8]>::from(&pair.key[..])) && is_put {
                take(pair)?;
            }
            Ok(Continue(()))
        });
        visited.map(drop)
    }
}

fn check_hash(file: &mut File, size_bytes: u64) -> io::Result<()> {
    let (mut hash, mut buffer) = (Context::new(&SHA256), vec![0; 1 << 16]);
    let mut hashed = file.take(size_bytes);
    while let read_bytes @ 1.. = hashed.read(&mut buffer)? {
        hash.update(&buffer[..read_bytes]);
    }
    let mut stored = [0; HASH_BYTES as usize];
    file.read_exact(&mut stored)?;
    (hash.finish().as_ref() == stored).then_some(()).ok_or_else(|| invalid("its hash is wrong"))
}

fn revision_in(position: &[u8]) -> io::Result<Revision> {
    let bytes = position.first_chunk().filter(|_| position.len() >= POSITION_BYTES);
    bytes
        .map(|bytes| Revision::from_be_bytes(*bytes))
        .ok_or_else(|| invalid("a revision is malformed"))
}

fn invalid(why: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::mutation::check_damaged;

    const OF_ETCD: &[u8] = include_bytes!("../../tests/etcd/etcd-3.5.16.snapshot");

    /// Reads all parts, and returns the number of keys.
    fn read(file: &Path, bytes: &[u8]) -> io::Result<usize> {
        fs::write(file, bytes)?;
        let snapshot = Snapshot::open(File::open(file)?)?;
        snapshot.head()?;
        snapshot.users()?;
        let mut count = 0;
        snapshot.pairs(|_| {
            count += 1;
            Ok(())
        })?;
        Ok(count)
    }

    #[test]
    #[ignore = "slow"]
    fn damaged_snapshot_never_panics_and_with_a_hash_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("snapshot");
        let (database, hash) = OF_ETCD.split_at(OF_ETCD.len() - HASH_BYTES as usize);
        assert_eq!(read(&file, OF_ETCD).unwrap(), 103);

        let mut refused = 0;
        check_damaged(&[database], 2_000, |bytes| {
            refused += usize::from(read(&file, bytes).is_err());
            let hashed = [bytes, hash].concat();
            // At a multiple of the sector size, the file counts as one without a hash.
            let has_hash = !(hashed.len() as u64).is_multiple_of(SECTOR_BYTES);
            assert_eq!(has_hash && read(&file, &hashed).is_ok(), bytes == database);
        });
        assert!((100..1_900).contains(&refused), "{refused}");
    }
}
