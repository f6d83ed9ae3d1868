//! Shows the bytes of a message or a write as one line of plain ASCII, without knowledge of their protocol.

use std::fmt::Write;

/// In binary data, a shorter sequence of printable bytes is more likely a number than a text.
const TEXT_BYTES_MIN: usize = 4;

/// A longer sequence of zeros is abbreviated.
const ZEROS_MAX: usize = 8;

/// Whether the start of `bytes` is mostly text.
pub(super) fn is_text(bytes: &[u8]) -> bool {
    let start = &bytes[..bytes.len().min(64)];
    let count =
        start.iter().filter(|byte| is_printable(**byte) || byte.is_ascii_whitespace()).count();
    10 * count >= 8 * start.len() && !start.contains(&0)
}

/// Returns about `chars_max` characters. If the byte at `wanted` is beyond them, half of them are from
/// around it.
pub(super) fn preview(bytes: &[u8], wanted: Option<usize>, chars_max: usize) -> String {
    let is_text = is_text(bytes);
    let (start, shown) = show(bytes, is_text, chars_max);
    let Some(wanted) =
        wanted.filter(|wanted| shown < bytes.len() && wanted + chars_max / 16 > shown)
    else {
        return start;
    };
    let (start, shown) = show(bytes, is_text, chars_max / 2);
    let before_bytes = if is_text { chars_max / 4 } else { chars_max / 10 };
    let from = wanted.saturating_sub(before_bytes).max(shown);
    start + &show(&bytes[from..], is_text, chars_max / 2).0
}

/// Returns the text of the first bytes, and their number.
fn show(bytes: &[u8], is_text: bool, chars_max: usize) -> (String, usize) {
    let mut text = String::new();
    let mut at = 0;
    while at < bytes.len() && text.len() < chars_max {
        let rest = &bytes[at..];
        let printable = rest
            .iter()
            .take(chars_max - text.len())
            .take_while(|byte| is_printable(**byte))
            .count();
        let zeros = rest.iter().take_while(|byte| **byte == 0).count();
        // Writing to memory cannot fail.
        let _ = if is_text {
            let count = printable.max(1);
            at += count;
            match printable {
                0 => write!(text, "{}", rest[..1].escape_ascii()),
                _ => write!(text, "{}", String::from_utf8_lossy(&rest[..count])),
            }
        } else if printable >= TEXT_BYTES_MIN || is_short_value(rest) {
            at += printable;
            write!(text, " '{}' ", String::from_utf8_lossy(&rest[..printable]))
        } else if zeros > ZEROS_MAX {
            at += zeros;
            write!(text, " 00*{zeros} ")
        } else {
            at += 1;
            write!(text, "{:02x}{}", rest[0], if at % 4 == 0 { " " } else { "" })
        };
    }
    if at < bytes.len() {
        text.push_str("...");
    }
    (if is_text { text } else { Vec::from_iter(text.split_whitespace()).join(" ") }, at)
}

/// Whether `bytes` start with one of the shortest values that clients write, such as `2.3`.
fn is_short_value(bytes: &[u8]) -> bool {
    matches!(bytes, [b'0'..=b'9', b'.', b'0'..=b'9', ..])
}

fn is_printable(byte: u8) -> bool {
    byte.is_ascii_graphic() || byte == b' '
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_stays_text_and_other_bytes_become_digits() {
        let text = b"SET k1 <b>8.17</b>\r\n\x1b[2J";
        assert_eq!(preview(text, None, 80), r"SET k1 <b>8.17</b>\r\n\x1b[2J");
        let binary = [&[0, 0, 1, 0xff, 4][..], b"8.17", &[0; 20], &[0x1b]].concat();
        assert_eq!(preview(&binary, None, 80), "000001ff 04 '8.17' 00*20 1b");
        assert_eq!(preview(b"a long name\x002.3\0", None, 80), "'a long name' 00 '2.3' 00");
        let all = Vec::from_iter(0..=255);
        assert!(preview(&all, None, 900).bytes().all(is_printable));
    }

    #[test]
    fn wanted_bytes_are_shown_however_late_they_come() {
        for filler in [b'x', 0xfe] {
            for at in 0..600 {
                let bytes = [vec![filler; at], b"8.17".to_vec(), vec![filler; 600]].concat();
                let shown = preview(&bytes, Some(at), 200);
                assert!(shown.contains("8.17") && shown.len() < 230, "{at}: {shown}");
            }
        }
    }
}
