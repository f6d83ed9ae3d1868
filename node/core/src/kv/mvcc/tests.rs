mod large;
mod level_3;
mod model;
mod random;

use std::vec::Vec;

use super::*;
use crate::command::{self, Reply, SessionId};
use crate::kv::Store;
use crate::protocol::{Index, StateMachine};
use crate::random::Random;
use model::Model;

/// A store with one session, and the number of its entries.
#[derive(Clone)]
struct Client {
    store: Store,
    applied: u64,
}

impl Client {
    fn at_level_1() -> Client {
        let mut client = Client { store: Store::default(), applied: 0 };
        client.native(command::Operation::Open);
        client
    }

    fn new(history_bytes: u64) -> Client {
        let mut client = Client::at_level_1();
        client.apply(&Upgrade { history_bytes }.encode());
        client
    }

    fn apply(&mut self, entry: &[u8]) -> Reply {
        self.applied += 1;
        self.store.apply(Index(self.applied - 1), entry)
    }

    fn native(&mut self, operation: command::Operation<'_>) -> Reply {
        let (mut entry, number) = (Vec::new(), self.applied + 1);
        command::Command { session: SessionId(1), number, acknowledged: self.applied, operation }
            .encode(&mut entry);
        self.apply(&entry)
    }

    fn entry(&self, operation: Operation<'_>) -> Vec<u8> {
        let (mut entry, number) = (Vec::new(), self.applied + 1);
        Command {
            session: SessionId(1),
            number,
            acknowledged: number.saturating_sub(4),
            operation,
        }
        .encode(&mut entry);
        entry
    }

    fn run(&mut self, operation: Operation<'_>) -> Receipt {
        Receipt::decode(self.apply(&self.entry(operation)).value()).unwrap()
    }

    fn put(&mut self, key: &[u8], value: &[u8], lease: i64) -> Receipt {
        self.run(Operation::Txn(Txn::of(Step::Put(Put {
            key,
            value,
            lease: LeaseId(lease),
            ..Put::default()
        }))))
    }

    fn view(&self) -> View<'_> {
        self.store.view().unwrap()
    }

    fn image(&self) -> Vec<u8> {
        let mut image = Vec::new();
        self.store.encode(&mut |bytes| image.extend_from_slice(bytes));
        image
    }

    fn restarted(&self) -> Client {
        Client { store: Store::decode(&self.image(), Index(self.applied)).unwrap(), ..*self }
    }
}

const ALL: Span<'static> = Span { key: b"\0", end: b"\0" };

/// Runs one random operation on both. Returns it with its receipt and reply, if it is a transaction that ran.
fn step(
    random: &mut Random,
    client: &mut Client,
    model: &mut Model,
) -> Option<(Txn<'static>, Receipt, TxnReply)> {
    let (lease, now) = (random::lease(random), model.revision());
    match random.below(16) {
        0 => {
            let is_new = model.leases.insert(lease, 5).is_none();
            assert_eq!(client.run(Operation::Grant { lease, ttl_s: 5 }).result.is_ok(), is_new);
        }
        1 => assert_eq!(
            client.run(Operation::Renew(lease)).count,
            model.leases.get(&lease).copied().unwrap_or(0)
        ),
        2 => assert_eq!(client.run(Operation::Revoke(lease)).result.map(drop), model.revoke(lease)),
        3 => {
            let revision = random::revision(random, now);
            let is_legal = (model.floor + 1..=now).contains(&revision);
            assert_eq!(client.run(Operation::Compact(revision)).result.is_ok(), is_legal);
            model.floor = if is_legal { revision } else { model.floor };
        }
        4 => {
            let Put { key, value, .. } = random::put(random);
            assert_eq!(client.native(command::Operation::Put { key, value }), Reply::Put);
            model.txn(&Txn::of(Step::Put(Put { key, value, ..Put::default() }))).unwrap();
            assert_eq!(client.store.query(key), Reply::Found(value.into()));
        }
        5 => {
            let key = random::span(random).key;
            assert_eq!(client.native(command::Operation::Delete { key }), Reply::Deleted);
            model
                .txn(&Txn::of(Step::Delete(Delete { span: Span::of(key), returns_old: false })))
                .unwrap();
        }
        _ => {
            let txn = random::txn(random, now);
            let (expected, entry) = (model.txn(&txn), client.entry(Operation::Txn(txn.clone())));
            let reply = client.apply(&entry);
            assert_eq!(client.apply(&entry), reply, "a retry has the same receipt");
            let receipt = Receipt::decode(reply.value()).unwrap();
            assert_eq!(
                receipt.result,
                expected.as_ref().map(|it| it.succeeded).map_err(|it| *it),
                "{txn:?}"
            );
            assert_eq!((receipt.before, receipt.after), (now, model.revision()));
            return Some((txn, receipt, expected.ok()?));
        }
    }
    None
}

#[test]
fn store_agrees_with_a_model_that_keeps_every_revision() {
    let mut random = Random::seeded();
    let (mut client, mut model, mut ran) = (Client::new(HISTORY_BYTES), Model::new(), Vec::new());
    for _ in 0..4_000 {
        ran.extend(step(&mut random, &mut client, &mut model));
        let view = client.view();
        assert!(view.pairs(ALL).eq(model.map().values().cloned()));
        for (id, lease) in view.leases_from(Index::ZERO) {
            assert!(
                lease.keys().eq(model
                    .map()
                    .values()
                    .filter(|it| it.stamp().lease == id)
                    .map(Pair::key))
            );
        }
        // Also after later writes and compactions.
        for (txn, receipt, expected) in ran.iter().rev().step_by(5).take(3) {
            assert_eq!(view.reply(txn, receipt, &mut |_| true).as_ref(), Some(expected), "{txn:?}");
        }
        let txn = random::txn(&mut random, model.revision());
        if !txn.may_write() {
            assert_eq!(view.read(&txn, &mut |_| true), model.txn(&txn).map(Some), "{txn:?}");
        }
    }
    assert!(model.revision() > 1_000);
}

#[test]
#[ignore = "slow"]
fn state_does_not_depend_on_the_history() {
    let mut random = Random::seeded();
    let (mut client, mut model, mut rebuilt) = (Client::new(3_000), Model::new(), [0, 0]);
    for _ in 0..2_000 {
        let mut restarted = client.restarted();
        assert_eq!(
            (&restarted.store, restarted.store.image_bytes()),
            (&client.store, client.image().len() as u64)
        );
        let entry = client.entry(Operation::Txn(random::txn(&mut random, model.revision())));
        let mut other = client.clone();
        assert_eq!(restarted.apply(&entry), other.apply(&entry));
        assert_eq!(
            (restarted.store.digest(), restarted.image()),
            (other.store.digest(), other.image())
        );
        if let Some((txn, receipt, expected)) = step(&mut random, &mut client, &mut model) {
            let reply = client.restarted().view().reply(&txn, &receipt, &mut |_| true);
            rebuilt[usize::from(reply.is_some())] += 1;
            assert!(reply.is_none_or(|reply| reply == expected), "{txn:?}");
        }
        let (size_bytes, size_bytes_max) = client.view().history_bytes();
        assert!(size_bytes <= size_bytes_max || client.view().oldest() == client.view().revision());
    }
    assert!(rebuilt[0] > 0 && rebuilt[1] > rebuilt[0], "{rebuilt:?}");
}

#[test]
fn watch_gets_each_event_once_in_whole_revisions_or_ends() {
    let mut random = Random::seeded();
    let (mut client, mut model, mut ended, mut received) = (Client::new(4_000), Model::new(), 0, 0);
    let mut watch = Watch::new(ALL, 1);
    for _ in 0..6_000 {
        step(&mut random, &mut client, &mut model);
        if random.below(6) > 0 {
            continue;
        }
        let from = watch.next();
        let Ok(events) = watch.events(&client.view(), random.below(3_000) as usize + 1) else {
            assert!(from < client.view().oldest());
            (watch, ended) = (Watch::new(random::span(&mut random), model.revision()), ended + 1);
            watch.omits_deletes = random.below(4) == 0;
            continue;
        };
        let changes = (from..watch.next())
            .flat_map(|at| model.revisions[at as usize - 1].1.iter().map(move |it| (at, it)));
        let is_watched = |it: &Change| {
            watch.span().contains(it.key()) && (it.new.is_some() || !watch.omits_deletes)
        };
        assert!(
            events
                .iter()
                .map(|it| (it.revision, &it.change))
                .eq(changes.filter(|(_, it)| is_watched(it)))
        );
        received += events.len();
    }
    assert!(ended > 0 && received > 100, "{ended}, {received}");
}

#[test]
fn watch_that_has_missed_nothing_needs_no_history() {
    let mut client = Client::new(HISTORY_BYTES);
    let delete = |client: &mut Client, key| client.native(command::Operation::Delete { key });
    [b"a1", b"a2", b"d1", b"e1", b"e2", b"b1", b"b2"]
        .into_iter()
        .for_each(|key| _ = client.put(key, b"", 0));
    delete(&mut client, b"d1");
    client.put(b"z", b"", 0);
    let mut client = client.restarted();
    client.put(b"b2", b"", 0);
    delete(&mut client, b"e1");
    let from_7 = |client: &Client, key, end| {
        let events = Watch::new(Span { key, end }, 7).events(&client.view(), usize::MAX)?;
        Ok(events.iter().map(|event| event.revision).collect::<Vec<_>>())
    };
    let ended = || Err(Compacted(10));
    for (key, end, expected) in [
        (&b"a1"[..], &b""[..], Ok(vec![])),
        (b"none", b"", Ok(vec![])),
        (b"a", b"b", Ok(vec![])),
        (b"e1", b"", Ok(vec![12])),
        (b"e", b"f", Ok(vec![12])),
        (b"b1", b"", ended()),
        (b"b2", b"", ended()),
        (b"d1", b"", ended()),
        (b"c", b"e", ended()),
    ] {
        assert_eq!(from_7(&client, key, end), expected, "{key:?}");
    }
    client.run(Operation::Compact(8));
    assert_eq!(from_7(&client, b"a1", b""), ended());
}

#[test]
#[ignore = "slow"]
fn waiter_gets_a_recent_deletion_however_long_the_history_is() {
    let mut client = Client::new(30 << 20);
    let from = client.put(b"lock", b"", 0).after + 1;
    let keys: Vec<[u8; 1]> = (0..128).rev().map(|key| [key]).collect();
    let puts = keys.iter().map(|key| Step::Put(Put { key, ..Put::default() })).collect();
    let txn = Txn { success: puts, ..Txn::default() };
    while client.view().oldest() <= from {
        client.run(Operation::Txn(txn.clone()));
    }
    client.native(command::Operation::Delete { key: b"lock" });
    let (mut watch, mut events) = (Watch::new(Span::of(b"lock"), from), Vec::new());
    while !watch.has_reached(client.view().revision()) {
        events.extend(watch.events(&client.view(), 1).unwrap());
    }
    assert_eq!(events.iter().map(|it| it.revision).collect::<Vec<_>>(), [client.view().revision()]);
}

#[test]
fn watch_across_a_gap_gets_all_its_events_or_ends() {
    let mut random = Random::seeded();
    let (mut client, mut model, mut counts) = (Client::new(1_000), Model::new(), [0; 3]);
    for _ in 0..4_000 {
        step(&mut random, &mut client, &mut model);
        let (view, span) = (client.view(), random::span(&mut random));
        let from = view.oldest() - 1 - random.below(4) as Revision;
        if from < view.floor().max(2) {
            continue;
        }
        let Ok(events) = Watch::new(span, from).events(&view, usize::MAX) else {
            counts[0] += 1;
            continue;
        };
        let changes = (from..=model.revision())
            .flat_map(|at| model.revisions[at as usize - 1].1.iter().map(move |it| (at, it)));
        let expected = changes.filter(|(_, it)| span.contains(it.key()));
        assert!(events.iter().map(|it| (it.revision, &it.change)).eq(expected), "{span:?}");
        counts[1 + usize::from(events.is_empty())] += 1;
    }
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}

#[test]
fn commands_of_level_2_touch_nothing_at_level_1() {
    let mut client = Client::at_level_1();
    client.native(command::Operation::Put { key: b"k", value: b"v" });
    let (before, entry) =
        (client.image(), client.entry(Operation::Grant { lease: LeaseId(1), ttl_s: 1 }));
    assert_eq!([client.apply(&entry), client.apply(BARRIER)], [Reply::Malformed, Reply::Malformed]);
    assert_eq!((client.image(), before[0]), (before, 2));
    client.apply(&Upgrade { history_bytes: 1 }.encode());
    let stamp = Stamp { created: 1, modified: 1, version: 1, lease: LeaseId::NONE };
    assert_eq!(client.view().get(b"k"), Some(Pair::new(b"k", stamp, b"v")));
    let upgraded = client.image();
    client.apply(&Upgrade { history_bytes: 2 }.encode());
    assert_eq!((client.image(), upgraded[0]), (upgraded, 3), "a second upgrade has no effect");
}

#[test]
fn damaged_image_is_refused_and_damaged_command_never_panics() {
    let mut random = Random::seeded();
    let (mut client, mut model) = (Client::new(HISTORY_BYTES), Model::new());
    (0..200).for_each(|_| _ = step(&mut random, &mut client, &mut model));
    client.run(Operation::Part(b"part"));
    let image = client.image();
    for _ in 0..5_000 {
        assert!(Store::decode(&random.damaged(&image), Index(1 << 20)).is_err());
    }
    for _ in 0..5_000 {
        let entry =
            client.entry(Operation::Txn(random::txn(&mut random, client.view().revision())));
        let damaged = [&entry[..25], &random.damaged(&entry[25..])].concat();
        client.store.cost(&damaged, 10);
        client.apply(&damaged);
    }
    assert_eq!(client.restarted().store, client.store);
}

#[test]
fn join_runs_its_parts_once_unless_one_is_gone() {
    let (mut client, value, mut operation) = (Client::new(1), vec![7; 200_000], Vec::new());
    Operation::Txn(Txn::of(Step::Put(Put { key: b"k", value: &value, ..Put::default() })))
        .encode(&mut operation);
    let send = |client: &mut Client| {
        let indexes = operation
            .chunks(PART_BYTES_MAX)
            .map(|it| Index(client.run(Operation::Part(it)).applied.0 - 1));
        Operation::Join(indexes.collect())
    };
    let displaced = send(&mut client);
    (0..170).for_each(|_| _ = send(&mut client));
    assert_eq!(client.run(displaced).result, Err(Refusal::PartsGone));
    let join = send(&mut client);
    let mut client = client.restarted();
    assert_eq!(client.run(join.clone()).after, 2);
    assert_eq!(client.run(join).result, Err(Refusal::PartsGone));
    assert_eq!(client.view().get(b"k").unwrap().value(), value);
    assert_eq!(client.store.query(b"k").value().len(), (64 << 10) + 1, "too large for a reply");
}

#[test]
fn lease_ends_after_its_time_unless_a_renewal_comes_first() {
    let (mut client, lease, mut timers) = (Client::new(1), LeaseId(7), Timers::default());
    client.run(Operation::Grant { lease, ttl_s: 2 });
    client.put(b"k", b"v", 7);
    timers.observe(&client.view());
    timers.advance(2_000);
    assert_eq!(
        (timers.left_ms(lease), timers.expiries(&client.view(), true, 9)),
        (Some(0), vec![])
    );
    timers.advance(1);
    assert_eq!(timers.expiries(&client.view(), false, 9), [], "a follower waits");
    let late = timers.expiries(&client.view(), true, 9).pop().unwrap();
    client.run(Operation::Renew(lease));
    assert_eq!(client.run(late).result, Err(Refusal::NoLease));
    timers.observe(&client.view());
    timers.advance(3_001);
    let due = timers.expiries(&client.view(), false, 9).pop().unwrap();
    assert_eq!((client.run(due).count, client.view().get(b"k")), (1, None));
    timers.observe(&client.view());
    assert_eq!(timers.left_ms(lease), None);
}

#[test]
fn restore_keeps_stamps_and_compacts_all_before() {
    let mut client = Client::new(HISTORY_BYTES);
    let stamp = Stamp { created: 5, modified: 9, version: 2, lease: LeaseId::NONE };
    let load = || {
        Operation::Load(vec![
            (b"a", stamp, b"1"),
            (b"b", Stamp { lease: LeaseId(1), ..stamp }, b"2"),
        ])
    };
    assert_eq!(
        client.run(load()).result,
        Err(Refusal::Malformed),
        "its revisions are in the future"
    );
    assert_eq!(client.run(Operation::Advance { revision: 100, if_empty: true }).after, 100);
    assert_eq!((client.run(load()).count, client.run(load()).result), (1, Err(Refusal::NotEmpty)));
    assert_eq!(client.view().get(b"a"), Some(Pair::new(b"a", stamp, b"1")));
    assert_eq!(
        client.run(Operation::Advance { revision: 200, if_empty: true }).result,
        Err(Refusal::NotEmpty)
    );
    assert_eq!(client.run(Operation::Advance { revision: 0, if_empty: false }).after, 102);
    assert_eq!(Watch::new(ALL, 101).events(&client.view(), 1), Err(Compacted(102)));
    assert_eq!(Watch::new(ALL, 102).events(&client.restarted().view(), 1), Ok(vec![]));
}

#[test]
fn cost_counts_keys_and_bytes_and_stops_at_the_limit() {
    let mut client = Client::new(200_000);
    (0..3_000u32).for_each(|key| _ = client.put(&key.to_be_bytes(), b"v", 0));
    client.put(b"large", &vec![0; 1 << 20], 0);
    let delete = |span| Operation::Txn(Txn::of(Step::Delete(Delete { span, returns_old: false })));
    let cost = |client: &Client, span, limit| client.store.cost(&client.entry(delete(span)), limit);
    assert!(cost(&client, Span::of(b"none"), 9_999) < 5);
    assert!((512..520).contains(&cost(&client, Span::of(b"large"), 9_999)));
    assert!(cost(&client, ALL, 9_999) > 3_512 && cost(&client, ALL, 100) == 101);
    client.run(delete(ALL));
    assert!(cost(&client, Span::of(b"none"), 9_999) > 3_000, "the next write frees that revision");
}

#[test]
fn first_key_is_found_without_decoding() {
    let (client, span) = (Client::new(1), Span::of(b"k"));
    let put = |key| Step::Put(Put { key, ..Put::default() });
    let compare = Compare { span, relation: Relation::Equal, target: Target::Version(0) };
    for (txn, expected) in [
        (Txn::of(put(b"k")), Some(span.key)),
        (Txn::of(Step::Delete(Delete { span, returns_old: false })), Some(span.key)),
        (Txn { compares: vec![compare], ..Txn::of(put(b"other")) }, Some(span.key)),
        (Txn::of(Step::Txn(Txn::of(put(b"k")))), None),
        (Txn::default(), None),
    ] {
        assert_eq!(Command::first_key(&client.entry(Operation::Txn(txn))), expected);
    }
    assert_eq!(Command::first_key(&client.entry(Operation::Compact(1))), None);
}

#[test]
fn transaction_is_validated_as_in_etcd() {
    let put = |key| Step::Put(Put { key, ..Put::default() });
    let delete = |key, end| Step::Delete(Delete { span: Span { key, end }, returns_old: false });
    let check = |success: Vec<Step<'_>>| Txn { success, ..Txn::default() }.validate(4).err();
    let either =
        |one, other| Step::Txn(Txn { success: vec![one], failure: vec![other], ..Txn::default() });
    assert_eq!(check(vec![put(b"a"), put(b"a")]), Some(Invalid::DuplicateKey));
    assert_eq!(check(vec![put(b"b"), delete(b"a", b"c")]), Some(Invalid::DuplicateKey));
    assert_eq!(check(vec![either(put(b"a"), put(b"b")), put(b"b")]), Some(Invalid::DuplicateKey));
    assert_eq!(
        check(vec![either(put(b"a"), put(b"a")), delete(b"b", b"c"), delete(b"b", b"")]),
        None
    );
    assert_eq!(
        [check(vec![put(b"")]), check(vec![put(b"12345")])],
        [Some(Invalid::EmptyKey), Some(Invalid::LongKey)]
    );
    let reads = |count| vec![Step::Range(Range { span: ALL, ..Range::default() }); count];
    assert_eq!([check(reads(128)), check(reads(129))], [None, Some(Invalid::TooManySteps)]);
    let nested = |count| vec![Step::Txn(Txn { success: reads(count), ..Txn::default() })];
    assert_eq!([check(nested(127)), check(nested(128))], [None, Some(Invalid::TooManySteps)]);
}

fn delete_all() -> Operation<'static> {
    Operation::Txn(Txn::of(Step::Delete(Delete { span: ALL, returns_old: false })))
}

impl Client {
    fn forget(&mut self, horizon: Horizon) -> bool {
        self.store.without_surplus(horizon).map(|store| self.store = store).is_some()
    }
}

#[test]
fn deleted_values_count_and_leave_the_history_without_a_further_write() {
    let mut client = Client::new(8 << 20);
    (0..20u8).for_each(|key| _ = client.put(&[b'k', key], &vec![0; 1 << 20], 0));
    let before = client.view().horizon();
    let deleted = client.run(delete_all()).after;
    assert!(client.view().history_bytes().0 > 20 << 20 && client.image().len() < 10_000);
    assert!(client.view().oldest() < deleted, "a watch that is a little behind goes on");
    client.forget(before);
    assert_eq!(Watch::new(ALL, deleted).events(&client.view(), 1).map(|it| it.len()), Ok(20));

    assert!(client.forget(client.view().horizon()) && !client.forget(client.view().horizon()));
    assert_eq!(client.store.image_bytes(), client.image().len() as u64);
    assert!(client.image().len() < 10_000);
    for mut client in [client.restarted(), client] {
        assert_eq!(client.view().history_bytes().0, 0);
        assert_eq!(Watch::new(ALL, deleted).events(&client.view(), 1), Err(Compacted(deleted + 1)));
        client.put(b"a", b"1", 0);
        assert_eq!(
            Watch::new(ALL, deleted + 1).events(&client.view(), 1).map(|it| it.len()),
            Ok(1)
        );
    }
}

#[test]
fn compacted_revisions_leave_the_history_but_a_small_one_at_the_floor_stays() {
    let mut client = Client::new(HISTORY_BYTES);
    (0..6u8).for_each(|key| _ = client.put(&[b'k', key], &vec![0; 1 << 20], 0));
    assert!(!client.forget(client.view().horizon()));
    client.run(Operation::Compact(5));
    assert!(client.forget(client.view().horizon()));
    assert_eq!([4, 5].map(|at| client.view().changes(at).is_some()), [false, true]);
    let deleted = client.run(delete_all()).after;
    client.run(Operation::Compact(deleted));
    assert!(client.forget(client.view().horizon()));
    assert_eq!(client.view().history_bytes().0, 0);
}

#[test]
#[ignore = "slow"]
fn history_returns_to_its_size_after_revisions_with_many_changes() {
    let mut client = Client::new(2 << 20);
    for _ in 0..12 {
        (0..1_024u32).for_each(|key| _ = client.put(&key.to_be_bytes(), b"v", 0));
    }
    (0..12_288u32)
        .for_each(|key| _ = client.put(&[b"x", &key.to_be_bytes()[..]].concat(), b"v", 0));
    for first in (0..12_288u32).step_by(1_024) {
        let [key, end] = [first, first + 1_024].map(|at| [b"x", &at.to_be_bytes()[..]].concat());
        let span = Span { key: &key, end: &end };
        client.run(Operation::Txn(Txn::of(Step::Delete(Delete { span, returns_old: false }))));
    }
    for _ in 0..6 {
        client.put(b"large", &vec![0; 1 << 20], 0);
        assert!(client.view().history_bytes().0 < (3 << 20) + 1_000);
    }
    assert!(client.view().history_bytes().0 <= 2 << 20);
}

#[test]
fn watch_from_the_upgrade_ends_if_it_covers_an_old_key() {
    let mut client = Client::at_level_1();
    client.native(command::Operation::Put { key: b"old", value: b"v" });
    client.apply(&Upgrade { history_bytes: HISTORY_BYTES }.encode());
    for mut client in [client.restarted(), client] {
        assert_eq!(client.image()[0], 3, "release 0.2 reads it");
        client.put(b"new", b"v", 0);
        let events = |span| Watch::new(span, 1).events(&client.view(), 1).map(|it| it.len());
        assert_eq!([ALL, Span::of(b"new")].map(events), [Err(Compacted(2)), Ok(1)]);
    }
}

#[test]
fn page_of_a_large_span_is_quick_and_a_refused_step_ends_the_read() {
    let mut client = Client::new(HISTORY_BYTES);
    (0..3_000u32).for_each(|key| _ = client.put(&key.to_be_bytes(), b"v", 0));
    let read = |limit| Step::Range(Range { span: ALL, limit, ..Range::default() });
    let view = client.view();
    assert_eq!(
        [10, 0].map(|it| view.is_quick(&Txn::of(read(it)), view.revision(), 2_000)),
        [true, false]
    );
    let (three, mut seen) =
        (Txn { success: vec![read(1), read(2), read(3)], ..Txn::of(read(0)) }, vec![]);
    let mut room = |pairs: &[Pair]| {
        seen.push(pairs.len());
        pairs.len() < 2
    };
    assert_eq!(view.read(&three, &mut room), Ok(None));
    assert_eq!(seen, [1, 2]);
}

#[test]
fn history_is_rebuilt_from_its_old_values_and_an_image() {
    let mut random = Random::seeded();
    for _ in 0..20 {
        let (mut client, mut model) = (Client::new(1 << 30), Model::new());
        (0..150).for_each(|_| _ = step(&mut random, &mut client, &mut model));
        let (view, mut restarted) = (client.view(), client.restarted());
        let mut earlier = Earlier::of(&mut restarted.store).unwrap();
        for revision in (1..=view.revision()).rev() {
            let mut bytes = Vec::new();
            Earlier::encode(view.changes(revision).unwrap(), &mut |piece| bytes.extend(piece));
            assert_eq!(earlier.add(revision, &mut crate::bytes::Reader(&bytes)), Ok(true));
        }
        drop(earlier);
        assert_eq!(restarted.view().oldest(), view.oldest());
        for revision in view.oldest()..=view.revision() {
            assert_eq!(restarted.view().changes(revision), view.changes(revision));
        }
        assert_eq!(restarted.image(), client.image());
    }
}

#[test]
fn size_of_the_history_of_one_replica_is_no_part_of_its_state() {
    let mut client = Client::new(0);
    let mut larger = client.clone();
    larger.store.bound_history(HistoryBounds { min_bytes: 1 << 20, max_bytes: 1 << 20 });
    for it in [&mut client, &mut larger] {
        it.run(Operation::Advance { revision: 10, if_empty: false });
        (0..5).for_each(|_| _ = it.put(b"k", b"v", 0));
    }
    assert_eq!([client.view().oldest(), larger.view().oldest()], [15, 10]);
    assert_eq!(client.image(), larger.image());
}

#[test]
fn bounds_of_the_history_hold_from_the_upgrade_on_and_after_a_snapshot_of_a_peer() {
    for (cluster_bytes, own_bytes) in [(0, 1_000), (3_000, 3_000), (1 << 30, 5_000)] {
        let mut client = Client::at_level_1();
        client.store.bound_history(HistoryBounds { min_bytes: 1_000, max_bytes: 5_000 });
        client.apply(&Upgrade { history_bytes: cluster_bytes }.encode());
        assert_eq!(client.view().history_bytes().1, own_bytes);

        let mut pulled = Store::decode(&client.image(), Index(client.applied)).unwrap();
        assert_eq!(pulled.view().unwrap().history_bytes().1, cluster_bytes);
        assert_eq!(pulled, client.store);
        pulled.inherit_settings(&client.store);
        assert_eq!(pulled.view().unwrap().history_bytes().1, own_bytes);
    }
}
