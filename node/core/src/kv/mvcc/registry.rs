//! The registry: what level 3 knows about the cluster itself, such as its users. Its items have no revisions,
//! and no read or watch of keys shows them. The store reads only the item [`GUARD`].
//!
//! A front checks the rights of a write on a state that may be old. So the write carries a [`Check`], and
//! runs only if the registry is still the one that the front has seen.

use alloc::sync::Arc;
use alloc::vec::Vec;

use imbl::OrdMap;

use super::super::key::Key;
use super::Revision;
use crate::bytes::{Reader, put_bytes, put_count};
use crate::digest::{Digest, Fingerprint};
use crate::protocol::Malformed;

/// The names of the items for users and roles start with this. Only these belong in a backup.
pub const USERS: &[u8] = b"users/";
/// While this item exists, a transaction or a revocation runs only with a [`Check`].
pub const GUARD: &[u8] = b"users/enabled";

/// The name of an item, and its new value; none to remove it.
pub type Edit<'a> = (&'a [u8], Option<&'a [u8]>);

/// The state on which a front has checked the rights of a write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Check {
    /// The [version](Registry::version) of the registry.
    pub version: u64,
    /// A lease is not revoked if one of its keys was put after this revision.
    pub revision: Revision,
}

/// Invariant: `digest` and `size_bytes` are those of `items`; without a version, there are none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Registry {
    version: u64,
    items: OrdMap<Key, Arc<[u8]>>,
    digest: Digest,
    size_bytes: u64,
}

impl Registry {
    /// The number of operations that have edited it; zero at level 2.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The size of all items.
    pub fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    pub fn get(&self, name: &[u8]) -> Option<&[u8]> {
        let is_used = self.version > 0;
        is_used.then(|| self.items.get(&Key::from(name))).flatten().map(|value| &value[..])
    }

    /// Returns the items whose names start with `prefix`, in order.
    pub fn starting_with<'a>(
        &'a self,
        prefix: &'a [u8],
    ) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        let items = self.items.range(Key::from(prefix)..).map(|(name, it)| (&name[..], &it[..]));
        items.take_while(move |(name, _)| name.starts_with(prefix))
    }

    pub fn is_guarded(&self) -> bool {
        self.get(GUARD).is_some()
    }

    pub(super) fn edit(&mut self, edits: &[Edit<'_>]) {
        self.version += 1;
        edits.iter().for_each(|(name, value)| self.set(name, *value));
    }

    /// At level 2, the digest of a store is that of the releases without a registry.
    pub(super) fn digest(&self) -> Digest {
        let mut digest = self.digest;
        if self.version > 0 {
            digest.add(Fingerprint::named("registry").number(self.version));
        }
        digest
    }

    /// Appends the version, the count, and each name and value; nothing at level 2.
    pub(super) fn encode(&self, image: &mut Vec<u8>) {
        if self.version > 0 {
            image.extend_from_slice(&self.version.to_le_bytes());
            put_count(image, self.items.len());
            for (name, value) in &self.items {
                put_bytes(image, name);
                put_bytes(image, value);
            }
        }
    }

    pub(super) fn image_bytes(&self) -> u64 {
        if self.version > 0 { 8 + 4 + self.size_bytes } else { 0 }
    }

    /// Decodes what `encode` wrote at level 3.
    pub(super) fn decode(from: &mut Reader<'_>) -> Result<Registry, Malformed> {
        let (mut registry, mut last) =
            (Registry { version: from.u64()?, ..Registry::default() }, None);
        for _ in 0..from.u32()? {
            let (name, value) = (from.bytes()?, from.bytes()?);
            if last.replace(name) >= Some(name) {
                return Err(Malformed);
            }
            registry.set(name, Some(value));
        }
        (1..u64::MAX / 2).contains(&registry.version).then_some(registry).ok_or(Malformed)
    }

    fn set(&mut self, name: &[u8], value: Option<&[u8]>) {
        let fingerprint = |value: &[u8]| Fingerprint::named("item").bytes(name).bytes(value);
        let size_bytes = |value: &[u8]| (4 + name.len() + 4 + value.len()) as u64;
        if let Some(old) = self.items.remove(&Key::from(name)) {
            self.digest.remove(fingerprint(&old));
            self.size_bytes -= size_bytes(&old);
        }
        if let Some(value) = value {
            self.digest.add(fingerprint(value));
            self.size_bytes += size_bytes(value);
            self.items.insert(name.into(), value.into());
        }
    }
}
