//! Short hashes, which a table stores beside its entries so that it can grow without reading them.

/// Extends `hash` to 64 bits whose highest and lowest bits both vary, as a table requires.
pub(crate) fn spread(hash: u32) -> u64 {
    u64::from(hash) << 32 | u64::from(hash)
}
