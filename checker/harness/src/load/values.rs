//! Large values. Clients get each value with a padding, which is checked and removed before the history.
//! So `3.1` may be stored as `3.1_kqzvb…`.
//!
//! The workloads `counter`, `bank`, `lock` and `watch` never use large values.

use std::collections::HashMap;
use std::io;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};

use fastrand::Rng;
use quorate_client::wire::NodeId;
use serde_json::Value as Json;

use crate::client::Client;
use crate::lock::lock;
use crate::workloads::{Completion, Found, Operation};

const SEPARATOR: char = '_';

/// After this many failures of values that are larger than any that succeeded, the size is the likely cause.
const REFUSALS_MIN: u64 = 5;

/// Removes the padding of a value, and does not check it.
pub fn without_padding(value: &str) -> &str {
    value.split_once(SEPARATOR).map_or(value, |(value, _)| value)
}

/// The sizes of the padded values of a run.
#[derive(Default)]
pub struct Sizes(Mutex<Known>);

#[derive(Default)]
struct Known {
    bytes: HashMap<String, usize>,
    /// The size of the largest value that was written.
    written_bytes: usize,
    /// The sum of the sizes of the values that were written.
    total_bytes: u64,
    /// See [`Sizes::moved_bytes`].
    moved_bytes: u64,
    /// The size of the largest value that was sent for each key.
    largest_of_key: HashMap<usize, usize>,
    /// The size and the error of each larger one that failed.
    refused: Vec<(usize, String)>,
}

/// A client that pads values.
pub struct Padded {
    client: Box<dyn Client>,
    sizes: Arc<Sizes>,
    /// The sizes of its new values. `None`: it only passes on those of other clients.
    bytes: Option<RangeInclusive<usize>>,
}

impl Sizes {
    /// Sets the size of a value that is not written yet.
    pub(super) fn set(&self, value: &str, size_bytes: usize) {
        lock(&self.0).bytes.insert(value.to_string(), size_bytes);
    }

    /// The sum of the sizes of the padded values that were written.
    pub fn total_bytes(&self) -> u64 {
        lock(&self.0).total_bytes
    }

    /// The size of the padded values that operations have sent or may have read, whatever their outcomes. One
    /// that writes nothing counts as a read of the largest value of its key.
    pub fn moved_bytes(&self) -> u64 {
        lock(&self.0).moved_bytes
    }

    fn count_operation(&self, key: usize, largest_bytes: usize, sent_bytes: u64) {
        let mut known = lock(&self.0);
        if largest_bytes > 0 {
            let of_key = known.largest_of_key.entry(key).or_default();
            *of_key = largest_bytes.max(*of_key);
            known.moved_bytes += sent_bytes;
        } else {
            known.moved_bytes += known.largest_of_key.get(&key).copied().unwrap_or(0) as u64;
        }
    }

    /// If the system seems to refuse values for their size: the smallest of them, and its error.
    pub fn refusal(&self) -> Option<(usize, String)> {
        let known = lock(&self.0);
        // Any value can fail during a fault, so only those count that are far larger than all successful ones.
        let refused = known.refused.iter().filter(|(size, _)| *size > 2 * known.written_bytes);
        (refused.clone().count() as u64 >= REFUSALS_MIN).then(|| refused.min().cloned())?
    }

    fn padded(&self, value: &str) -> Option<String> {
        let size_bytes = *lock(&self.0).bytes.get(value)?;
        let count = size_bytes.checked_sub(value.len() + 1)?;
        // Letters and digits, which every client can pass on, and which no compression removes.
        const LETTERS: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
        let mut padding = vec![0; count];
        Rng::with_seed(hash(value)).fill(&mut padding);
        padding.iter_mut().for_each(|byte| *byte = LETTERS[usize::from(*byte % 32)]);
        Some(format!("{value}{SEPARATOR}{}", str::from_utf8(&padding).ok()?))
    }

    /// Removes the padding. A value with a wrong one becomes a value that no client wrote.
    fn strip(&self, text: &mut String) {
        let value = without_padding(text);
        let Some(padded) = self.padded(value) else { return };
        let same = padded.bytes().zip(text.bytes()).take_while(|(a, b)| a == b).count();
        *text = match padded == *text {
            true => value.to_string(),
            false => format!("{value}, wrong from byte {same} of {}", padded.len()),
        };
    }
}

/// Draws a size. Each order of magnitude is as likely as any other.
pub(super) fn draw_size(random: &mut Rng, bytes: &RangeInclusive<usize>) -> usize {
    let (least, most) = ((*bytes.start()).max(1) as f64, *bytes.end() as f64);
    ((least * (most / least).powf(random.f64())).round() as usize)
        .clamp(*bytes.start(), *bytes.end())
}

fn hash(value: &str) -> u64 {
    value.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

fn for_texts(json: &mut Json, change: &mut impl FnMut(&mut String)) {
    match json {
        Json::String(text) => change(text),
        Json::Array(parts) => parts.iter_mut().for_each(|part| for_texts(part, change)),
        _ => {}
    }
}

impl Padded {
    /// Wraps a client. `bytes`: the sizes of the values that it writes.
    pub fn new(
        client: Box<dyn Client>,
        sizes: Arc<Sizes>,
        bytes: Option<RangeInclusive<usize>>,
    ) -> Padded {
        Padded { client, sizes, bytes }
    }
}

impl Client for Padded {
    fn prepare(&mut self) {
        self.client.prepare();
    }

    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let (sizes, mut padded) = (&self.sizes, operation.clone());
        let mut largest = 0;
        let mut sum = 0;
        for value in operation.new_values() {
            let mut known = lock(&sizes.0);
            if let Some(bytes) = &self.bytes {
                let size_bytes = draw_size(&mut Rng::with_seed(hash(value)), bytes);
                known.bytes.entry(value.to_string()).or_insert(size_bytes);
            }
            let size_bytes = known.bytes.get(value).copied().unwrap_or(0);
            largest = largest.max(size_bytes);
            sum += size_bytes as u64;
        }
        sizes.count_operation(operation.key, largest, sum);
        for_texts(&mut padded.argument, &mut |text| {
            sizes.padded(text).into_iter().for_each(|it| *text = it)
        });
        let mut completion = self.client.perform(process, &padded);
        match &mut completion {
            Completion::Ok(result) => {
                for_texts(result, &mut |text| sizes.strip(text));
                let mut known = lock(&sizes.0);
                known.written_bytes = known.written_bytes.max(largest);
                known.total_bytes += sum;
            }
            Completion::Mismatch(Found::Value(text)) => sizes.strip(text),
            Completion::Mismatch(_) => {}
            Completion::NotExecuted(why) | Completion::Indeterminate(why) => {
                let mut known = lock(&sizes.0);
                if largest > 2 * known.written_bytes && !operation.function.may_be_refused {
                    known.refused.push((largest, why.clone()));
                }
            }
        }
        completion
    }

    fn reconnect(&mut self) -> io::Result<()> {
        self.client.reconnect()
    }

    fn current_node(&self) -> Option<NodeId> {
        self.client.current_node()
    }

    fn was_redirected(&self) -> bool {
        self.client.was_redirected()
    }

    fn served_by(&self) -> Option<NodeId> {
        self.client.served_by()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::register::{cas, read, swap, write};

    /// One register that takes up to 1,000 bytes.
    struct Register(Arc<Mutex<String>>);

    impl Client for Register {
        fn perform(&mut self, _: u64, operation: &Operation) -> Completion {
            let mut value = lock(&self.0);
            match operation.function.name {
                "read" => return Completion::ok(value.clone()),
                "write" if operation.text().len() > 1_000 => {
                    return Completion::NotExecuted("large".into());
                }
                "write" => *value = operation.text().into(),
                _ if swap(operation).0 == Some(&value) => *value = swap(operation).1.into(),
                _ => return Completion::mismatch(Some(value.clone())),
            }
            Completion::DONE
        }

        fn reconnect(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn reads_and_failed_writes_count_as_moved_bytes() {
        let sizes = Arc::<Sizes>::default();
        let mut client =
            Padded::new(Box::new(Register(Arc::default())), sizes.clone(), Some(2_000..=2_000));
        client.perform(0, &read(0));
        assert_eq!(sizes.moved_bytes(), 0);
        client.perform(0, &write(0, "0.1".into()));
        client.perform(0, &read(0));
        client.perform(0, &read(1));
        assert_eq!((sizes.moved_bytes(), sizes.total_bytes()), (4_000, 0));
    }

    #[test]
    fn store_sees_the_padding_and_the_history_only_its_damage() {
        let (stored, sizes) = (Arc::<Mutex<String>>::default(), Arc::<Sizes>::default());
        let client =
            |bytes| Padded::new(Box::new(Register(stored.clone())), sizes.clone(), Some(bytes));
        let mut small = client(100..=900);
        small.perform(0, &write(0, "0.1".into()));
        assert!((100..=900).contains(&lock(&stored).len()));
        assert_eq!(small.perform(0, &cas(0, Some("0.1"), "0.2")), Completion::DONE);
        let mismatch = Completion::mismatch(Some("0.2".into()));
        assert_eq!(small.perform(0, &cas(0, Some("0.1"), "0.3")), mismatch);
        assert_eq!(small.perform(0, &read(0)), Completion::ok("0.2"));
        lock(&stored).truncate(50);
        assert!(small.perform(0, &read(0)).to_string().contains("0.2, wrong from byte 50 of"));

        assert_eq!(sizes.refusal(), None);
        (0..5).for_each(|number| {
            drop(client(5_000..=5_000).perform(0, &write(0, format!("1.{number}"))))
        });
        assert_eq!(sizes.refusal(), Some((5_000, "large".into())));
    }
}
