//! The keys and the values that all clients of a run draw from. Values count up, so they are short and unique.

/// The limits of transactions and logs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shape {
    /// The most steps of a transaction; at least 1.
    pub steps_max: usize,
    /// Number of writes after which a new key replaces a key; at least 1.
    pub writes_max: u64,
}

impl Default for Shape {
    fn default() -> Shape {
        Shape { steps_max: 4, writes_max: 16 }
    }
}

pub(in crate::workloads) struct Numbers {
    pub shape: Shape,
    /// The keys in use, each with the number of its writes.
    places: Vec<(usize, u64)>,
    next_key: usize,
    values: u64,
}

impl Numbers {
    pub(crate) fn new(keys: usize, shape: Shape) -> Numbers {
        Numbers {
            shape,
            places: (0..keys).map(|key| (key, 0)).collect(),
            next_key: keys,
            values: 0,
        }
    }

    /// A value that is unique in the run, from 0.
    pub(crate) fn next_value(&mut self) -> u64 {
        self.values += 1;
        self.values - 1
    }

    /// The key that is in use at a place.
    pub(crate) fn key(&self, place: usize) -> usize {
        self.places[place].0
    }

    /// Returns the key for the next write at a place, and a value that is unique for that key, from 1.
    pub(crate) fn write(&mut self, place: usize) -> (usize, u64) {
        if self.places[place].1 == self.shape.writes_max {
            self.places[place] = (self.next_key, 0);
            self.next_key += 1;
        }
        self.places[place].1 += 1;
        self.places[place]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_key_is_replaced_by_an_unused_one() {
        let mut numbers = Numbers::new(2, Shape { steps_max: 1, writes_max: 2 });
        let writes = [0, 0, 1, 0, 0, 0].map(|place| numbers.write(place));
        assert_eq!(writes, [(0, 1), (0, 2), (1, 1), (2, 1), (2, 2), (3, 1)]);
    }
}
