//! The memory that this process uses, and may use.

pub(crate) fn held_bytes() -> u64 {
    kib("/proc/self/status", "VmRSS:")
}

pub(crate) fn peak_bytes() -> u64 {
    kib("/proc/self/status", "VmHWM:")
}

/// Returns `requested_bytes`, but at most the memory that this process has plus 90% of the memory
/// that is still available.
pub(crate) fn available_bytes(requested_bytes: u64) -> u64 {
    match kib("/proc/meminfo", "MemAvailable:") {
        0 => requested_bytes,
        available => requested_bytes.min(held_bytes() + available / 10 * 9),
    }
}

/// Reads a field of a file in `/proc`, in bytes. Returns zero if it is missing.
fn kib(file: &str, field: &str) -> u64 {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix(field));
    let kib = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<u64>().ok());
    kib.unwrap_or(0) << 10
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_memory_is_positive_and_below_its_peak() {
        assert!(held_bytes() > 0 && held_bytes() <= peak_bytes());
        assert_eq!(available_bytes(1 << 20), 1 << 20);
    }
}
