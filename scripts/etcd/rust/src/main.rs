//! Uses a new store through the crate etcd-client. The only argument is the URL of a node.

use std::time::Duration;

use etcd_client::{
    Client, Compare, CompareOp, Error, EventType, GetOptions, LockOptions, ProclaimOptions,
    PutOptions, ResignOptions, Txn, TxnOp, WatchOptions,
};
use tokio::time::sleep;

type Result<T = ()> = std::result::Result<T, Error>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let url = std::env::args().nth(1).expect("usage: etcd-client-test URL");
    let mut etcd = Client::connect([url], None).await?;
    assert_eq!(etcd.member_list().await?.members().len(), 3);
    keys_and_watches(&mut etcd).await?;
    leases(&mut etcd).await?;
    locks(&mut etcd).await?;
    elections(&mut etcd).await?;
    println!("etcd-client passed keys, ranges, transactions, watches, leases, Lock and Election");
    Ok(())
}

async fn keys_and_watches(etcd: &mut Client) -> Result {
    let first = etcd.put("k/a", "1", None).await?.header().unwrap().revision();
    etcd.put("k/b", "2", None).await?;
    let page = etcd.get("k/", Some(GetOptions::new().with_prefix().with_limit(1))).await?;
    assert_eq!((page.kvs()[0].value_str()?, page.count(), page.more()), ("1", 2, true));

    let options = WatchOptions::new().with_prefix().with_start_revision(first + 1);
    let mut watch = etcd.watch("k/", Some(options)).await?;
    let swap = Txn::new()
        .when([Compare::value("k/a", CompareOp::Equal, "1")])
        .and_then([TxnOp::put("k/a", "3", None), TxnOp::delete("k/b", None)]);
    assert!(etcd.txn(swap.clone()).await?.succeeded());
    assert!(!etcd.txn(swap).await?.succeeded());
    let past = etcd.get("k/a", Some(GetOptions::new().with_revision(first))).await?;
    assert_eq!(past.kvs()[0].value(), b"1");

    let mut events = Vec::new();
    while events.len() < 3 {
        for event in watch.message().await?.unwrap().events() {
            events.push((event.event_type(), event.kv().unwrap().mod_revision() - first));
        }
    }
    assert_eq!(events, [(EventType::Put, 1), (EventType::Put, 2), (EventType::Delete, 2)]);
    watch.request_progress().await?;
    assert_eq!(watch.message().await?.unwrap().header().unwrap().revision(), first + 2);
    watch.cancel(0).await?;
    assert!(watch.message().await?.unwrap().canceled());
    Ok(())
}

async fn leases(etcd: &mut Client) -> Result {
    let lease = etcd.lease_grant(3, None).await?.id();
    etcd.put("leased", "1", Some(PutOptions::new().with_lease(lease))).await?;
    let (mut keeper, mut renewals) = etcd.lease_keep_alive(lease).await?;
    for _ in 0..10 {
        sleep(Duration::from_millis(500)).await;
        keeper.keep_alive().await?;
        assert_eq!(renewals.message().await?.unwrap().ttl(), 3);
    }
    assert_eq!(etcd.get("leased", None).await?.count(), 1);
    await_keys(etcd, "leased", 0).await?;
    assert_eq!(etcd.lease_time_to_live(lease, None).await?.ttl(), -1);
    Ok(())
}

async fn locks(etcd: &mut Client) -> Result {
    let contender = etcd.clone();
    let contend = |ttl| {
        let mut etcd = contender.clone();
        tokio::spawn(async move {
            let lease = etcd.lease_grant(ttl, None).await?.id();
            etcd.lock("lock", Some(LockOptions::new().with_lease(lease))).await
        })
    };
    let first = contend(600).await.unwrap()?;

    // A contender that gives up leaves no key.
    let impatient = contend(600);
    await_keys(etcd, "lock/", 2).await?;
    impatient.abort();
    await_keys(etcd, "lock/", 1).await?;

    let second = contend(4);
    await_keys(etcd, "lock/", 2).await?;
    let third = contend(600);
    await_keys(etcd, "lock/", 3).await?;
    assert!(!second.is_finished());
    etcd.unlock(first.key()).await?;
    let second = second.await.unwrap()?;
    // The third gets the lock only when the lease of the second has expired.
    let third = third.await.unwrap()?;
    assert_eq!(etcd.get(second.key(), None).await?.count(), 0);
    etcd.unlock(third.key()).await?;
    Ok(())
}

async fn elections(etcd: &mut Client) -> Result {
    let leases = [etcd.lease_grant(600, None).await?.id(), etcd.lease_grant(600, None).await?.id()];
    let one = etcd.campaign("election", "one", leases[0]).await?.take_leader().unwrap();
    let mut observer = etcd.observe("election").await?;
    let mut observed = async || -> Result<Vec<u8>> {
        Ok(observer.message().await?.unwrap().kv().unwrap().value().to_vec())
    };
    assert_eq!(observed().await?, b"one");

    let mut other = etcd.clone();
    let two = tokio::spawn(async move { other.campaign("election", "two", leases[1]).await });
    await_keys(etcd, "election/", 2).await?;
    let as_one = || Some(ProclaimOptions::new().with_leader(one.clone()));
    etcd.proclaim("still one", as_one()).await?;
    assert_eq!(observed().await?, b"still one");
    assert!(!two.is_finished());

    etcd.resign(Some(ResignOptions::new().with_leader(one.clone()))).await?;
    assert!(two.await.unwrap()?.leader().unwrap().rev() > one.rev());
    assert_eq!(observed().await?, b"two");
    assert_eq!(etcd.leader("election").await?.kv().unwrap().value(), b"two");
    let refusal = etcd.proclaim("deposed", as_one()).await.unwrap_err();
    assert!(refusal.to_string().contains("election: not leader"), "{refusal}");
    Ok(())
}

/// Waits until a prefix has `count` keys. The caller of this program limits the time.
async fn await_keys(etcd: &mut Client, prefix: &str, count: i64) -> Result {
    while etcd.get(prefix, Some(GetOptions::new().with_prefix())).await?.count() != count {
        sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}
