//! Random transactions on a few keys. The simulator includes this file too.

use super::*;

const LONG: &[u8] = &[b'c'; 150];
const KEYS: [&[u8]; 7] = [b"a", b"a\0", b"ab", b"b", LONG, b"d", b"\xff"];
const VALUES: [&[u8]; 4] = [b"", b"1", b"2", LONG];

pub(crate) fn pick<T: Copy>(random: &mut Random, items: &[T]) -> T {
    items[random.below(items.len() as u64) as usize]
}

pub(crate) fn lease(random: &mut Random) -> LeaseId {
    LeaseId(pick(random, &[-1, 1, 2]))
}

/// Zero, or a revision near `now`.
pub(crate) fn revision(random: &mut Random, now: Revision) -> Revision {
    let near = (now + 1 - random.below(12) as Revision).max(0);
    pick(random, &[0, 0, near])
}

pub(crate) fn span(random: &mut Random) -> Span<'static> {
    let (key, end) = (pick(random, &KEYS), pick(random, &KEYS));
    Span { key, end: pick(random, &[b"", b"", b"\0", end, end]) }
}

pub(crate) fn put(random: &mut Random) -> Put<'static> {
    let (keeps_value, keeps_lease, lease) =
        (random.below(12) == 0, random.below(12) == 0, lease(random));
    Put {
        key: pick(random, &KEYS),
        value: if keeps_value { b"" } else { pick(random, &VALUES) },
        lease: if keeps_lease || random.below(4) > 0 { LeaseId::NONE } else { lease },
        keeps_value,
        keeps_lease,
        returns_old: random.below(3) == 0,
    }
}

pub(crate) fn txn(random: &mut Random, now: Revision) -> Txn<'static> {
    let compares = (0..random.below(3)).map(|_| compare(random, now)).collect();
    let mut branch = || (0..random.below(4)).map(|_| step(random, now)).collect();
    Txn { compares, success: branch(), failure: branch() }
}

fn compare(random: &mut Random, now: Revision) -> Compare<'static> {
    let (at, version) = (revision(random, now), random.below(3) as i64);
    let (value, lease) = (Target::Value(pick(random, &VALUES)), Target::Lease(lease(random)));
    Compare {
        span: span(random),
        relation: pick(
            random,
            &[Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual],
        ),
        target: pick(
            random,
            &[Target::Version(version), Target::Created(at), Target::Modified(at), value, lease],
        ),
    }
}

fn step(random: &mut Random, now: Revision) -> Step<'static> {
    use SortTarget::{Created, Key, Modified, Value, Version};
    match random.below(12) {
        0 => Step::Txn(txn(random, now)),
        1 => Step::Delete(Delete { span: span(random), returns_old: random.below(2) == 0 }),
        2..=7 => Step::Put(put(random)),
        _ => Step::Range(Range {
            span: span(random),
            revision: revision(random, now),
            limit: random.below(4) as i64,
            order: pick(random, &[SortOrder::None, SortOrder::Ascending, SortOrder::Descending]),
            target: pick(random, &[Key, Version, Created, Modified, Value]),
            only_counts: random.below(6) == 0,
            only_keys: random.below(4) == 0,
            modified: (revision(random, now), revision(random, now)),
            created: pick(random, &[(0, 0), (0, 0), (now - 9, 0), (0, now - 3)]),
        }),
    }
}
