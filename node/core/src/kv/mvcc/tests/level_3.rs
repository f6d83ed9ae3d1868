//! The registry, and the checks of rights.

use super::*;

fn register(client: &mut Client, version: Option<u64>, edit: Edit<'_>) -> Result<bool, Refusal> {
    client.run(Operation::Register { version, edits: vec![edit] }).result
}

fn checked(
    client: &mut Client,
    (version, revision): (u64, Revision),
    it: Operation<'_>,
) -> Receipt {
    client.run(Operation::Checked(Check { version, revision }, it.into()))
}

fn put(lease: i64) -> Operation<'static> {
    Operation::Txn(Txn::of(Step::Put(Put { key: b"k", lease: LeaseId(lease), ..Put::default() })))
}

#[test]
fn registry_is_edited_at_its_version_and_survives_a_restart() {
    let mut client = Client::new(1 << 20);
    assert_eq!(register(&mut client, Some(1), (b"a", Some(b"1"))), Err(Refusal::Outdated));
    assert_eq!(client.store.level(), 2);
    assert_eq!(register(&mut client, Some(0), (b"a", Some(b"1"))), Ok(true));
    assert_eq!(register(&mut client, Some(0), (b"a", None)), Err(Refusal::Outdated));
    for edit in
        [(&b"b/1"[..], Some(&b"2"[..])), (b"b/1", Some(b"3")), (b"c", Some(b"")), (b"a", None)]
    {
        assert_eq!(register(&mut client, None, edit), Ok(true));
    }
    let restarted = client.restarted();
    assert!(restarted.store == client.store && restarted.store.level() == 3);
    assert!(restarted.view().registry().starting_with(b"b").eq([(&b"b/1"[..], &b"3"[..])]));
    assert_eq!((client.view().revision(), client.store.key_count()), (1, 0));
    assert_eq!(client.store.image_bytes(), client.image().len() as u64);
    let mut random = Random::seeded();
    for _ in 0..3_000 {
        assert!(Store::decode(&random.damaged(&client.image()), Index(client.applied)).is_err());
    }
}

#[test]
fn guarded_write_runs_only_on_the_state_that_was_checked() {
    let (mut client, revoke) = (Client::new(1 << 20), || Operation::Revoke(LeaseId(7)));
    register(&mut client, None, (GUARD, Some(b""))).unwrap();
    assert_eq!(client.run(Operation::Grant { lease: LeaseId(7), ttl_s: 5 }).result, Ok(true));
    let mut joined = Vec::new();
    put(0).encode(&mut joined);
    let part = Index(client.run(Operation::Part(&joined)).applied.0 - 1);
    for unchecked in [put(0), revoke(), Operation::Join(vec![part])] {
        assert_eq!(client.run(unchecked).result, Err(Refusal::Outdated));
    }
    assert_eq!(checked(&mut client, (0, 1), put(7)).result, Err(Refusal::Outdated));
    assert_eq!(checked(&mut client, (1, 1), put(7)).after, 2);
    assert_eq!(checked(&mut client, (1, 1), revoke()).result, Err(Refusal::Outdated));
    assert_eq!(checked(&mut client, (1, 2), revoke()).count, 1);
    register(&mut client, None, (GUARD, None)).unwrap();
    assert_eq!(client.run(put(0)).result, Ok(true));
}

#[test]
fn parts_cannot_raise_the_level_behind_an_earlier_release() {
    let (mut client, mut joined) = (Client::new(1 << 20), Vec::new());
    Operation::Register { version: None, edits: Vec::new() }.encode(&mut joined);
    let part = Index(client.run(Operation::Part(&joined)).applied.0 - 1);
    assert_eq!(client.run(Operation::Join(vec![part])).result, Err(Refusal::Malformed));
    assert_eq!(client.store.level(), 2);
}
