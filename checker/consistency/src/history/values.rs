//! Assigns numbers to the values of a history.

use std::borrow::Cow;
use std::fmt::{self, Write};
use std::hash::BuildHasher;

use hashbrown::{DefaultHashBuilder, HashTable};

use super::Value;
use super::clients::{Clients, Who};
use crate::hash::spread;
use quorate_terminal::printable::printable;
use quorate_terminal::shortened;

/// The bytes of all values of a history, by number. Equal values have equal numbers.
///
/// A value is a string of bytes. A recorded value that is not a string, such as the number 4, is
/// stored as its spelling after a byte that UTF-8 never contains, so that it differs from `"4"`.
#[derive(Clone, Debug)]
pub struct Values {
    hasher: DefaultHashBuilder,
    /// Each value with half of its hash, so that the table can grow without hashing all values
    /// again.
    numbers: HashTable<(u32, Value)>,
    /// The bytes of all values in a row: one allocation instead of a million.
    bytes: Vec<u8>,
    /// The end of each value in `bytes`, by number. The first end, 0, is that of the missing value.
    ends: Vec<usize>,
    /// The names of the clients, for the sentences of checks that get only the values.
    pub(super) clients: Clients,
}

/// The first byte of a stored value that is not a string. UTF-8 never contains this byte.
pub(super) const NO_STRING: u8 = 0xff;

impl Values {
    /// Creates a table that contains only the missing value.
    pub fn new() -> Values {
        Values {
            hasher: DefaultHashBuilder::default(),
            numbers: HashTable::new(),
            bytes: Vec::new(),
            ends: vec![0],
            clients: Clients::default(),
        }
    }

    /// The client with this number, in a sentence.
    pub(crate) fn who(&self, process: u64) -> Who<'_> {
        self.clients.who(process)
    }

    /// Returns the number of the value that consists of `bytes`. Adds the value if it is new.
    pub fn intern(&mut self, bytes: &[u8]) -> Value {
        let hash = self.hasher.hash_one(bytes) as u32;
        let known = self.numbers.find(spread(hash), |&(other, value)| {
            other == hash && slice(&self.bytes, &self.ends, value) == bytes
        });
        if let Some((_, value)) = known {
            return *value;
        }
        let value = Value(u32::try_from(self.ends.len()).expect("fewer than 2^32 values"));
        self.bytes.extend_from_slice(bytes);
        self.ends.push(self.bytes.len());
        self.numbers.insert_unique(spread(hash), (hash, value), |&(hash, _)| spread(hash));
        value
    }

    /// Number of values, not counting the missing value.
    pub fn len(&self) -> usize {
        self.ends.len() - 1
    }

    /// Whether there is no value except the missing one.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes of `value`. `None` for [`Value::MISSING`]. Panics if `value` is not from `self`.
    pub fn bytes(&self, value: Value) -> Option<&[u8]> {
        (value != Value::MISSING).then(|| slice(&self.bytes, &self.ends, value))
    }

    /// The integer that `value` stands for. `None` if it is anything else, even a string of digits.
    pub fn integer(&self, value: Value) -> Option<i64> {
        let spelling = self.bytes(value)?.strip_prefix(&[NO_STRING])?;
        std::str::from_utf8(spelling).ok()?.parse().ok()
    }

    /// The text of `value` as a key of a map; see [`Datum::map_key`](super::event::Datum::map_key).
    pub(crate) fn map_key(&self, value: Value) -> String {
        super::spelled::datum(&super::event::Arena::new(), self, value).map_key().into_owned()
    }

    /// Returns `value` in a form that can be printed. Panics if `value` is not from `self`.
    pub fn shown(&self, value: Value) -> Shown<'_> {
        Shown(self.bytes(value))
    }
}

fn slice<'a>(bytes: &'a [u8], ends: &[usize], value: Value) -> &'a [u8] {
    let number = value.0 as usize;
    &bytes[ends[number - 1]..ends[number]]
}

impl Default for Values {
    fn default() -> Values {
        Values::new()
    }
}

/// A value or the name of a key for output: `nil`, a plain word, a string in quotes, or EDN.
/// Contains the same bytes as [`Values::bytes()`] returns.
#[derive(Clone, Copy)]
pub struct Shown<'a>(pub Option<&'a [u8]>);

impl Shown<'_> {
    /// Maximum number of characters that are printed. Longer values are cut.
    const CHARS_MAX: usize = 40;

    /// The whole value as JSON. If JSON cannot express it, its spelling as a string.
    pub fn json(&self) -> serde_json::Value {
        let string = |bytes| serde_json::Value::from(String::from_utf8_lossy(bytes));
        match self.0 {
            None => serde_json::Value::Null,
            Some([NO_STRING, spelling @ ..]) => {
                let json = serde_json::from_slice(spelling).ok();
                // serde_json may have rounded a number.
                let json =
                    json.filter(|json: &serde_json::Value| json.to_string().as_bytes() == spelling);
                json.unwrap_or_else(|| string(spelling))
            }
            Some(bytes) => string(bytes),
        }
    }
}

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(bytes) = self.0 else { return f.write_str("nil") };
        if let [NO_STRING, spelling @ ..] = bytes {
            return write_cut(f, &String::from_utf8_lossy(spelling));
        }
        let text = String::from_utf8_lossy(bytes);
        let is_plain = |c: char| c.is_alphanumeric() || "-_./:".contains(c);
        let is_word = text.starts_with(char::is_alphabetic) && text.chars().all(is_plain);
        // Quotes distinguish these strings from the values that they spell.
        if is_word && !matches!(&*text, "nil" | "true" | "false") {
            return write_cut(f, &text);
        }
        f.write_char('"')?;
        write_cut(f, &text.escape_debug().to_string())?;
        f.write_char('"')
    }
}

fn write_cut(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    match shortened(text, Shown::CHARS_MAX) {
        Cow::Owned(start) => write!(f, "{}({} bytes)", printable(&start), text.len()),
        Cow::Borrowed(whole) => f.write_str(&printable(whole)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_equal_numbers_and_keep_their_bytes() {
        let mut values = Values::new();
        let all: Vec<Vec<u8>> = (0..1000).map(|n: u32| n.to_string().into_bytes()).collect();
        let numbers: Vec<Value> = all.iter().map(|bytes| values.intern(bytes)).collect();
        for (bytes, number) in all.iter().zip(numbers) {
            assert_eq!(values.intern(bytes), number);
            assert_eq!(values.bytes(number), Some(&bytes[..]));
        }
        assert_eq!(values.bytes(Value::MISSING), None);
        let empty = values.intern(b"");
        assert_ne!(empty, Value::MISSING);
        assert_eq!(values.bytes(empty), Some(&b""[..]));
    }

    #[test]
    fn different_values_look_different() {
        let shown = |bytes: &[u8]| Shown(Some(bytes)).to_string();
        assert_eq!(Shown(None).to_string(), "nil");
        assert_eq!(shown(b"nil"), "\"nil\"");
        assert_eq!(shown(b"4"), "\"4\"");
        assert_eq!(shown(b"\xff4"), "4");
        assert_eq!(shown(b"a17"), "a17");
        assert_eq!(shown(b"x 0 0 y"), "\"x 0 0 y\"");
        assert_eq!(shown(&[b'a'; 100]), format!("{}…(100 bytes)", "a".repeat(40)));
    }
}
