//! The keys that mark a restore.

use std::time::Duration;

use node::client::{Cause, Client, Cluster, Failure, Outcome, Request};
use node::internal::{Proposer, mark};

use super::{cluster, serving};

#[test]
fn clients_cannot_mark_a_store_that_has_keys() {
    let dir = cluster(1);
    let _node = serving(dir.path());
    let (cluster, secret) = Cluster::load(&dir.path().join("cluster.json")).unwrap();
    let timeout = Duration::from_secs(60);
    let mut client = Client::connect(&cluster, secret.as_ref(), timeout).unwrap();
    assert_eq!(
        client.put(mark::KEY, &[0; 8]),
        Outcome::Fail(Failure::NotSent(Cause::RESERVED_KEY))
    );
    assert_eq!(client.put(b"k", b"v"), Outcome::Ok(()));

    // As a restore would set the mark.
    let mut restorer = Proposer::connect(&cluster, secret.as_ref(), timeout).unwrap();
    restorer.submit(1, Request::Put { key: mark::KEY, value: &mark::value(restorer.client()) });
    let (_, outcome) = std::iter::repeat_with(|| {
        restorer.wait(timeout);
        restorer.completed()
    })
    .flatten()
    .next()
    .unwrap();
    assert_eq!(outcome, Outcome::Indeterminate(Cause::UnexpectedReply));
    assert_eq!(client.get(mark::KEY), Outcome::Fail(Failure::Missing));
    assert_eq!(client.get(b"k"), Outcome::Ok(b"v"[..].into()));
}
