//! Chooses the ranges in which the keys of etcd are read.
//!
//! etcd builds a whole reply before it sends a byte, and has no limit in bytes. Any key may have 1.5 MiB, so a
//! page has few keys. But for each page, etcd also counts all later keys of the range. So a range with many keys
//! is narrowed to a prefix, one byte at a time.

use bytes::Bytes;

use crate::proto::{RangeRequest, RangeResponse};

/// The keys of a page.
const KEYS: i64 = 32;
/// A range with more keys is narrowed.
const COUNTED_MAX: i64 = 1_024;

/// The keys that are still to be read.
pub(super) struct Pages {
    from: Vec<u8>,
    /// The ends of ranges, each within the one before. After the last one, there is no end.
    ends: Vec<Vec<u8>>,
}

impl Pages {
    pub(super) fn new() -> Pages {
        Pages { from: vec![0], ends: Vec::new() }
    }

    /// Returns the request for the next page. `revision`: zero for the first one. The member has that revision
    /// from then on, so it needs no leader.
    pub(super) fn request(&self, revision: i64) -> RangeRequest {
        let range_end = Bytes::from(self.ends.last().cloned().unwrap_or(vec![0]));
        let (key, serializable) = (self.from.clone().into(), revision > 0);
        RangeRequest { key, range_end, revision, serializable, limit: KEYS, ..Default::default() }
    }

    /// Takes the reply to the last request. Returns whether there is another page.
    pub(super) fn advance(&mut self, page: &RangeResponse) -> bool {
        let Some(last) = page.kvs.last().filter(|_| page.more) else {
            return self.ends.pop().map(|end| self.from = end).is_some();
        };
        self.from = node::backup::successor(&last.key);
        if page.count > COUNTED_MAX {
            let mut ends =
                (1..=last.key.len()).filter_map(|length| end_of_prefix(&last.key[..length]));
            let narrower = ends.find(|end| self.ends.last().is_none_or(|outer| end < outer));
            self.ends.extend(narrower);
        }
        true
    }
}

/// Returns the first key after all with this prefix; none if its last byte cannot be raised.
fn end_of_prefix(prefix: &[u8]) -> Option<Vec<u8>> {
    let (last, rest) = prefix.split_last()?;
    Some([rest, &[last.checked_add(1)?]].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::KeyValue;

    #[test]
    fn each_key_is_read_once_and_few_are_counted() {
        let named = (0..50_000).map(|at| format!("/registry/pods/{}/{at}", at % 7).into_bytes());
        let odd = (0..20_000u32)
            .map(|at| [&[255, 255][..], &at.wrapping_mul(2_654_435_761).to_be_bytes()].concat());
        let mut keys: Vec<Vec<u8>> = named.chain(odd).chain([vec![0], vec![255]]).collect();
        keys.sort();
        let (mut pages, mut read, mut counted) = (Pages::new(), Vec::new(), 0);
        loop {
            let RangeRequest { key, range_end, limit, .. } = pages.request(1);
            let end = keys.partition_point(|it| *range_end == [0] || **it < *range_end);
            let found = &keys[keys.partition_point(|it| **it < *key)..end];
            let page = found.iter().take(limit as usize);
            let kvs = page
                .clone()
                .map(|it| KeyValue { key: it.clone().into(), ..Default::default() })
                .collect();
            read.extend(page.cloned());
            counted += found.len();
            let (count, more) = (found.len() as i64, found.len() as i64 > limit);
            if !pages.advance(&RangeResponse { header: None, kvs, more, count }) {
                break;
            }
        }
        assert!(read == keys);
        // Without ends, it would be 1,094 times each key.
        assert!(counted < 100 * keys.len(), "{counted}");
    }
}
