//! Histories with large deletions and many blocks, beside the model.

use super::*;
use crate::bytes::Reader;

const KEY_COUNT: u64 = 600;

fn key(random: &mut Random) -> &'static [u8] {
    numbered(random.below(KEY_COUNT))
}

/// Every third key is long.
fn numbered(number: u64) -> &'static [u8] {
    let padding = if number.is_multiple_of(3) { 30 } else { 0 };
    format!("{number:03}{:padding$}", "").into_bytes().leak()
}

fn span(random: &mut Random) -> Span<'static> {
    let start = random.below(KEY_COUNT);
    let end = numbered(start + random::pick(random, &[2, 20, 100, 399]));
    Span { key: numbered(start), end: random::pick(random, &[b"", b"\0", end, end, end]) }
}

fn write(random: &mut Random) -> Txn<'static> {
    let step = |random: &mut Random| {
        if random.below(150) == 0 {
            return Step::Delete(Delete { span: span(random), returns_old: random.below(2) == 0 });
        }
        let value = random::pick(random, &[&b""[..], b"1", &[2; 150]]);
        let lease = LeaseId(random.below(3) as i64);
        Step::Put(Put { key: key(random), value, lease, ..Put::default() })
    };
    let count = random::pick(random, &[1, 1, 5, 120]);
    Txn { success: (0..count).map(|_| step(random)).collect(), ..Txn::default() }
}

fn put_delete_and_put() -> Txn<'static> {
    let puts =
        || (500..600).map(|number| Step::Put(Put { key: numbered(number), ..Put::default() }));
    let delete = Step::Delete(Delete { span: Span { key: b"5", end: b"6" }, returns_old: true });
    Txn { success: puts().chain([delete]).chain(puts()).collect(), ..Txn::default() }
}

/// Returns a store and its model after random writes, each of which gets the reply of the model.
fn written(random: &mut Random, history_bytes: u64) -> (Client, Model) {
    let (mut client, mut model) = (Client::new(history_bytes), Model::new());
    for step in 0..300 {
        for lease in [LeaseId(1), LeaseId(2)] {
            if step % 60 == 59 {
                assert_eq!(
                    client.run(Operation::Revoke(lease)).result.map(drop),
                    model.revoke(lease)
                );
            }
            if model.leases.insert(lease, 5).is_none() {
                client.run(Operation::Grant { lease, ttl_s: 5 });
            }
        }
        let txn = if step < 299 { write(random) } else { put_delete_and_put() };
        let receipt = client.run(Operation::Txn(txn.clone()));
        assert_eq!(client.view().reply(&txn, &receipt, &mut |_| true), model.txn(&txn).ok());
    }
    (client, model)
}

fn assert_readers_agree(random: &mut Random, view: View<'_>, model: &mut Model) {
    let count = (view.revision() + 1 - view.oldest()) as u64;
    for _ in 0..60 {
        let from = view.oldest() + random.below(count) as Revision;
        let (span, limit) = (span(random), random::pick(random, &[0, 1, 70]));
        let only_counts = random.below(5) == 0;
        let range = Range { span, revision: from, limit, only_counts, ..Range::default() };
        let txn = Txn::of(Step::Range(range));
        assert_eq!(view.read(&txn, &mut |_| true), model.txn(&txn).map(Some), "{range:?}");

        let (mut watch, mut events) = (Watch::new(span, from), Vec::new());
        while !watch.has_reached(view.revision()) {
            events.extend(watch.events(&view, 1 + random.below(20_000) as usize).unwrap());
        }
        let changes = (from..=model.revision())
            .flat_map(|at| model.revisions[at as usize - 1].1.iter().map(move |it| (at, it)));
        let expected = changes.filter(|(_, change)| span.contains(change.key()));
        assert!(events.iter().map(|it| (it.revision, &it.change)).eq(expected), "{range:?}");
    }
}

#[test]
fn readers_of_an_indexed_history_agree_with_the_model() {
    let mut random = Random::seeded();
    for history_bytes in [700_000, HISTORY_BYTES] {
        let (client, mut model) = written(&mut random, history_bytes);
        let view = client.view();
        let mut revisions = (view.oldest()..=view.revision()).filter_map(|it| view.changes(it));
        assert!(revisions.any(Changes::has_large_deletion));
        assert_readers_agree(&mut random, view, &mut model);
    }
}

#[test]
fn watch_stops_before_exactly_the_revisions_with_too_many_events() {
    let mut random = Random::seeded();
    let (client, model) = written(&mut random, HISTORY_BYTES);
    let view = client.view();
    let mut stop_count = 0;
    for _ in 0..40 {
        let span = span(&mut random);
        let count_max = 1 + random.below(300) as usize;
        let count = |at: Revision| {
            model.revisions[at as usize - 1].1.iter().filter(|it| span.contains(it.key())).count()
        };
        let mut watch = Watch::new(span, 1);
        let mut stops = Vec::new();
        let mut event_count = 0;
        while !watch.has_reached(view.revision()) {
            if watch.next_exceeds(&view, count_max) {
                stops.push(watch.next());
                event_count += watch.events(&view, 1).unwrap().len();
            } else {
                watch.visit_events(&view, usize::MAX, count_max, |_| event_count += 1).unwrap();
            }
        }
        let revisions = 1..=model.revision();
        assert_eq!(stops, Vec::from_iter(revisions.clone().filter(|at| count(*at) > count_max)));
        assert_eq!(event_count, revisions.map(count).sum::<usize>());
        stop_count += stops.len();
    }
    assert!(stop_count > 0);
}

#[test]
fn history_is_rebuilt_although_the_image_lacks_its_large_newest_revision() {
    let mut random = Random::seeded();
    let (mut client, mut model) = written(&mut random, HISTORY_BYTES);
    let put = Step::Put(Put { key: b"large", value: &vec![0; 5 << 20], ..Put::default() });
    for txn in [Txn::of(put), Txn::of(Step::Delete(Delete { span: ALL, returns_old: false }))] {
        client.run(Operation::Txn(txn.clone()));
        model.txn(&txn).unwrap();
    }
    let (view, mut restarted) = (client.view(), client.restarted());
    assert!(client.image().len() < 100_000 && restarted.view().oldest() > view.revision());

    let mut earlier = Earlier::of(&mut restarted.store).unwrap();
    for revision in view.earlier_revisions().rev() {
        let mut bytes = Vec::new();
        Earlier::encode(view.changes(revision).unwrap(), &mut |piece| bytes.extend(piece));
        let has_room = earlier.add(revision, &mut Reader(&bytes));
        assert_eq!(has_room, Ok(true));
    }
    drop(earlier);
    assert_eq!(restarted.view().oldest(), view.oldest());
    assert!(restarted.view().changes(view.revision()).unwrap().has_large_deletion());
    assert_readers_agree(&mut random, restarted.view(), &mut model);
}

#[test]
fn read_of_few_keys_is_quick_however_much_has_changed_elsewhere() {
    let mut client = Client::new(HISTORY_BYTES);
    let revision = client.put(b"a", b"1", 0).after;
    (0..6_000u32).for_each(|_| _ = client.put(b"hot", b"", 0));
    let view = client.view();
    let is_quick = |span| {
        let txn = Txn::of(Step::Range(Range { span, revision, ..Range::default() }));
        view.is_quick(&txn, view.revision(), 100)
    };
    let spans = [Span::of(b"a"), Span::of(b"hot"), Span { key: b"a", end: b"b" }, ALL];
    assert_eq!(spans.map(is_quick), [true, true, true, false]);
}
