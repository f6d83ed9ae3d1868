//! Remembers the numbers of short values that have appeared recently. Most events repeat such a value, and
//! a search among all values of a long history waits for the memory several times.

use super::Value;
use super::event::Datum;

/// The number of bits of a place. The table then fits into the second cache of a processor.
const PLACE_BITS: u32 = 13;

/// Recent values with their numbers. A new one replaces the value that has its place.
pub(super) struct Recent(Vec<Entry>);

/// Two words with the contents of a value, its form, and its number. Form 0 marks a free place.
type Entry = (u64, u64, u32, u32);

impl Recent {
    pub(super) fn new() -> Recent {
        Recent(vec![(0, 0, 0, 0); 1 << PLACE_BITS])
    }

    /// Returns the number of `datum`. `number`: finds it, unless it is remembered.
    #[inline(always)]
    pub(super) fn number(&mut self, datum: &Datum<'_>, number: impl FnOnce() -> Value) -> Value {
        let Some((first, last, form)) = contents(datum) else { return number() };
        let hash = (first ^ last.rotate_left(29) ^ u64::from(form) << 20)
            .wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let entry = &mut self.0[(hash >> (u64::BITS - PLACE_BITS)) as usize];
        if (entry.0, entry.1, entry.2) != (first, last, form) {
            *entry = (first, last, form, number().0);
        }
        Value(entry.3)
    }
}

/// Returns words that differ for different values. `None` unless `datum` is an integer, or a text of at most
/// 16 bytes.
#[inline(always)]
fn contents(datum: &Datum<'_>) -> Option<(u64, u64, u32)> {
    let (bytes, form) = match *datum {
        Datum::Int(number) => return Some((number as u64, 0, 1)),
        Datum::String(text) => (text.as_bytes(), 32),
        Datum::Symbol(text) => (text.as_bytes(), 64),
        _ => return None,
    };
    // The first and the last bytes overlap, and so cover all.
    let (first, last) = match bytes.len() {
        0 | 17.. => return None,
        8.. => {
            (u64::from_le_bytes(*bytes.first_chunk()?), u64::from_le_bytes(*bytes.last_chunk()?))
        }
        4.. => {
            let [first, last] = [bytes.first_chunk()?, bytes.last_chunk()?];
            (u32::from_le_bytes(*first).into(), u32::from_le_bytes(*last).into())
        }
        length => {
            (u64::from(bytes[0]) << 8 | u64::from(bytes[length / 2]), bytes[length - 1].into())
        }
    };
    Some((first, last, form + bytes.len() as u32))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Values;

    #[test]
    fn numbers_are_those_of_all_values() {
        let mut random = fastrand::Rng::with_seed(1);
        let (mut recent, mut values, mut scratch) = (Recent::new(), Values::new(), Vec::new());
        let mut searches = 0;
        for _ in 0..100_000 {
            let letter = |_| if random.u8(..8) == 0 { '\0' } else { 'a' };
            let text: String = (0..18).map(letter).collect();
            let text = &text[..random.usize(..=18)];
            let data = [Datum::String(text), Datum::Symbol(text), Datum::Int(random.i64(-99..99))];
            let datum = data[random.usize(..3)];
            let number = values.intern(datum.bytes(&mut scratch).expect("it is not nil"));
            let search = || {
                searches += 1;
                number
            };
            assert_eq!(recent.number(&datum, search), number, "{datum}");
        }
        assert!(searches < 50_000, "{searches}");
    }
}
