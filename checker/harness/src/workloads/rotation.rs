//! Keys that are replaced after a few writes, as in Elle. A read of a register does not show the order
//! of earlier writes, and the search for it takes time in the square of their number.

use std::collections::BTreeMap;

/// Number of successful writes after which a key is replaced.
const WRITES_MAX: u32 = 32;

/// The keys in use. Each has one of a fixed number of places.
pub(super) struct Rotation {
    /// The key at each place.
    keys: Vec<usize>,
    /// The place of each key in use, and the number of its writes.
    uses: BTreeMap<usize, (usize, u32)>,
    unused: usize,
}

impl Rotation {
    /// Starts with the first keys, each at the place of its number.
    pub(super) fn new(places: usize) -> Rotation {
        let uses = (0..places).map(|place| (place, (place, 0))).collect();
        Rotation { keys: (0..places).collect(), uses, unused: places }
    }

    pub(super) fn key_at(&self, place: usize) -> usize {
        self.keys[place]
    }

    /// Counts a successful write of `key`, which may have been replaced already.
    pub(crate) fn count_write(&mut self, key: usize) {
        let Some((place, writes)) = self.uses.remove(&key) else { return };
        if writes + 1 < WRITES_MAX {
            self.uses.insert(key, (place, writes + 1));
        } else {
            self.keys[place] = self.unused;
            self.uses.insert(self.unused, (place, 0));
            self.unused += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_with_enough_writes_is_replaced_by_the_next_unused_one() {
        let mut rotation = Rotation::new(3);
        (1..WRITES_MAX).for_each(|_| rotation.count_write(1));
        assert_eq!(rotation.keys, [0, 1, 2]);
        (0..2 * WRITES_MAX).for_each(|_| rotation.count_write(1));
        assert_eq!(rotation.keys, [0, 3, 2]);
        (0..WRITES_MAX).for_each(|_| rotation.count_write(3));
        assert_eq!(rotation.keys, [0, 4, 2]);
    }
}
