//! Hashes of 32 bits. A hash table stores one beside each entry, so that growing reads no entry.

/// Extends `hash` to 64 bits whose highest and lowest bits both vary, as a table requires.
pub(crate) fn spread(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}
