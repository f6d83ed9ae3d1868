//! The keys that mark a restore which has not finished. Only a restore may set them.

use crate::wire::Operation;

/// The start of each key. Two bytes follow, which place it in its group.
pub const PREFIX: &[u8] = b"\0\xffrestore";

/// The cause and the remedy, for a client that writes such a key.
pub const REFUSAL: &str =
    r"keys of 11 bytes that start with \0\xffrestore are reserved for kv restore; use another key";

/// Whether a key is reserved.
pub fn is_key(key: &[u8]) -> bool {
    key.len() == PREFIX.len() + 2 && key.starts_with(PREFIX)
}

/// The value of the mark that names a client as its owner.
pub fn value(client: u64) -> [u8; 8] {
    client.to_le_bytes()
}

/// Whether an operation sets a reserved key to anything but the mark of this client. The interface of the
/// library does not reveal a client's number, so only a restore knows that value.
pub fn forbids(operation: &Operation<'_>, client: u64) -> bool {
    match *operation {
        Operation::Put { key, value: written } => is_key(key) && written != value(client),
        Operation::Cas { key, .. } => is_key(key),
        _ => false,
    }
}
