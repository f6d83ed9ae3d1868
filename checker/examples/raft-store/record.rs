//! Text with a checksum, for files and messages: `CHECKSUM TEXT`, and a newline.

pub(crate) fn seal(text: &str) -> String {
    format!("{} {text}\n", checksum(text))
}

/// Returns the text of a record, unless the record is incomplete or damaged.
pub(crate) fn unseal(record: &str) -> Option<&str> {
    let (sum, text) = record.strip_suffix('\n')?.split_once(' ')?;
    if sum.parse() == Ok(checksum(text)) { Some(text) } else { None }
}

/// Parses a number that this program has written. Panics if `word` is none.
pub(crate) fn number(word: &str) -> u64 {
    word.parse().expect("the checksum has shown that the record is ours")
}

/// The hash FNV-1a, with 32 bits.
fn checksum(text: &str) -> u32 {
    let mut sum: u32 = 2_166_136_261;
    for byte in text.bytes() {
        sum = (sum ^ u32::from(byte)).wrapping_mul(16_777_619);
    }
    sum
}
