//! The keys that mark a restore which has not finished. Only a restore may set them.

use crate::wire::Operation;

/// The start of each key. Two bytes follow, which place it in its group.
pub const PREFIX: &[u8] = b"\0\xffrestore";

/// The cause and the remedy, for a client that writes such a key.
pub const REFUSAL: &str =
    r"keys of 11 bytes that start with \0\xffrestore are reserved for kv restore; use another key";

/// The upper 40 bits of the number of a client that restores. The numbers of other clients are random.
const RESTORER_TAG: u64 = 0x52_53_54_4f_52;
const RANDOM_BITS: u32 = 24;

/// Returns the number of a client that restores.
pub fn restorer_number(random: u64) -> u64 {
    (RESTORER_TAG << RANDOM_BITS) | (random % (1 << RANDOM_BITS))
}

/// Whether a client may write keys only while it owns the mark.
pub fn is_restorer(client: u64) -> bool {
    client >> RANDOM_BITS == RESTORER_TAG
}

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_of_a_restorer_has_the_released_form() {
        assert_eq!(restorer_number(0x0123_4567_89ab_cdef), 0x5253_544f_52ab_cdef);
        assert!(is_restorer(0x5253_544f_5200_0000));
        assert!(!is_restorer(0x5253_544f_5300_0000));
    }
}
