//! Delta debugging: finds the few items of many that something needs.

use std::ops::Range;

/// Removes items from `all` while `shows` is true for the rest. Returns the rest, from which no
/// single item can be removed. Tries halves first. Assumes that `shows` is true for `all`.
pub fn smallest<T: Clone + PartialEq, E>(
    all: Vec<T>,
    shows: &mut impl FnMut(&[T]) -> Result<bool, E>,
) -> Result<Vec<T>, E> {
    let mut left = all;
    let mut insufficient: Vec<Vec<T>> = Vec::new();
    let mut size = left.len().div_ceil(2);
    while !left.is_empty() {
        let before = left.len();
        let mut at = 0;
        while at < left.len() {
            let fewer = without(&left, at..at + size);
            if !insufficient.contains(&fewer) && shows(&fewer)? {
                left = fewer;
            } else {
                insufficient.push(fewer);
                at += size;
            }
        }
        match size {
            // An item that was needed before may no longer be needed after other items are gone.
            1 if left.len() == before => break,
            _ => size = (size / 2).max(1),
        }
    }
    Ok(left)
}

fn without<T: Clone>(all: &[T], dropped: Range<usize>) -> Vec<T> {
    let kept = all.iter().enumerate().filter(|(at, _)| !dropped.contains(at));
    kept.map(|(_, one)| one.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the smallest set for which `needed` is true, from all numbers below `count`, and the
    /// number of sets that were tried.
    fn left(count: u32, needed: &dyn Fn(&[u32]) -> bool) -> (Vec<u32>, usize) {
        let mut tried = 0;
        let left = smallest::<_, !>((0..count).collect(), &mut |fewer| {
            tried += 1;
            Ok(needed(fewer))
        });
        (left.expect("nothing can fail"), tried)
    }

    #[test]
    fn only_needed_items_are_left() {
        assert_eq!(left(0, &|_| true).0, Vec::<u32>::new());
        assert_eq!(left(9, &|_| true), (vec![], 2), "both halves are removed");
        for needed in [vec![0], vec![8], vec![3, 4], vec![0, 5, 8]] {
            let (left, tried) = left(9, &|fewer| needed.iter().all(|one| fewer.contains(one)));
            assert_eq!(left, needed);
            assert!(tried <= 9 * 4, "{tried} for {needed:?}");
        }
    }

    #[test]
    fn one_of_two_alternatives_is_left() {
        let (left, _) = left(6, &|fewer| fewer.contains(&1) || fewer.contains(&4));
        assert_eq!(left.len(), 1);
    }
}
