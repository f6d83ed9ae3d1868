//! Lists as text, in which each element ends with a line break. So a list is a prefix of another
//! one if its text is a prefix of the other text.

use super::{Access, Key, Lists, Step};
use crate::history::event::Datum;
use crate::history::values::NO_STRING;
use crate::history::{Value, Values};

/// The longest lists that were read of each key, as text.
#[derive(Default)]
pub(super) struct Spellings {
    keys: Vec<Vec<Vec<u8>>>,
    text: Vec<u8>,
}

impl Spellings {
    /// Adds a `list` that was read of `key`. The returned access has a length in bytes until
    /// [`Self::into_lists`] is called.
    pub(super) fn add(&mut self, key: Key, list: &Datum<'_>) -> Access {
        if let Datum::Numbers(numbers) = list
            && let Some(length) = self.is_known(key, numbers)
        {
            return Access::ReadList { branch: 0, length };
        }
        list.spell_parts(&mut self.text);
        let key = key.0 as usize;
        if self.keys.len() <= key {
            self.keys.resize_with(key + 1, Vec::new);
        }
        let (text, branches) = (&self.text[..], &mut self.keys[key]);
        let length = text.len() as u32;
        for (branch, known) in branches.iter_mut().enumerate() {
            let common = known.len().min(text.len());
            if known[..common] == text[..common] {
                known.extend_from_slice(&text[common..]);
                return Access::ReadList { branch: branch as u32, length };
            }
        }
        branches.push(text.to_vec());
        Access::ReadList { branch: branches.len() as u32 - 1, length }
    }

    /// The length in bytes of the list `numbers`, if it is a prefix of the first list that was read
    /// of `key`. Nearly all are, so this saves the copy.
    fn is_known(&self, key: Key, numbers: &str) -> Option<u32> {
        let known = self.keys.get(key.0 as usize)?.first()?.get(..=numbers.len())?;
        let is_equal =
            |(&known, read): (&u8, u8)| (known == read) | ((known == b'\n') & (read < b'0'));
        let is_prefix =
            known.iter().zip(numbers.bytes()).fold(true, |all, two| all & is_equal(two));
        (is_prefix && !numbers.is_empty() && known[numbers.len()] == b'\n')
            .then_some(known.len() as u32)
    }

    /// Parses the longest lists that were read of each key. Other reads are prefixes of these: their
    /// lengths in `steps` are converted from bytes to elements.
    /// `keys`: the number of keys.
    pub(super) fn into_lists(
        mut self,
        keys: usize,
        steps: &mut [Step],
        values: &mut Values,
    ) -> Vec<Lists> {
        self.keys.resize_with(keys, Vec::new);
        let keys: Vec<Parsed> = self.keys.iter().map(|key| Parsed::new(key, values)).collect();
        for step in steps {
            match &mut step.access {
                Access::ReadList { branch, length } => {
                    keys[step.key.0 as usize].locate(branch, length);
                }
                access @ Access::Read(_) => *access = Access::ReadList { branch: 0, length: 0 },
                Access::Write(_) | Access::ReadOther(_) => {}
            }
        }
        keys.into_iter().map(|key| Lists { branches: key.branches }).collect()
    }
}

/// The parsed lists of one key.
struct Parsed {
    /// The lists, the longest first.
    branches: Vec<Vec<Value>>,
    /// For each list in the order of reading, the end of each element in its text.
    ends: Vec<Vec<u32>>,
    /// For each list in the order of reading, its position in `branches`.
    places: Vec<u32>,
    /// For each list, the number of elements at its start that it shares with the longest one.
    shared: Vec<u32>,
}

impl Parsed {
    fn new(texts: &[Vec<u8>], values: &mut Values) -> Parsed {
        let ends = texts.iter().map(|text| {
            memchr::memchr_iter(b'\n', text).map(|end| end as u32 + 1).collect::<Vec<u32>>()
        });
        let ends: Vec<Vec<u32>> = ends.collect();
        let mut branches: Vec<Vec<Value>> = Vec::with_capacity(texts.len());
        // The same bytes as those of `Datum::spell`.
        let mut spelling = vec![NO_STRING];
        for (text, ends) in texts.iter().zip(&ends) {
            let mut start = 0;
            let elements = ends.iter().map(|&end| {
                spelling.truncate(1);
                spelling.extend_from_slice(&text[start..end as usize - 1]);
                start = end as usize;
                values.intern(&spelling)
            });
            branches.push(elements.collect());
        }
        let longest = (0..branches.len()).rev().max_by_key(|&list| branches[list].len());
        let mut places: Vec<u32> = (0..branches.len() as u32).collect();
        if let Some(longest) = longest {
            places.swap(0, longest);
            branches.swap(0, longest);
        }
        let shared = places.iter().map(|&place| {
            let pairs = branches[0].iter().zip(&branches[place as usize]);
            pairs.take_while(|(one, other)| one == other).count() as u32
        });
        let shared = shared.collect();
        Parsed { branches, ends, places, shared }
    }

    /// Converts `branch` from the order of reading to a position in `branches`, and `length` from
    /// bytes to elements.
    fn locate(&self, branch: &mut u32, length: &mut u32) {
        let list = *branch as usize;
        *length = self.ends[list].partition_point(|end| end <= length) as u32;
        *branch = if *length <= self.shared[list] { 0 } else { self.places[list] };
    }
}
