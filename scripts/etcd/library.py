"""Uses a new store through the package aetcd. Usage: library.py URL"""

import asyncio
import sys
from urllib.parse import urlsplit

import aetcd


async def keys_and_watches(etcd: aetcd.Client) -> None:
    first = (await etcd.put(b"k/a", b"1")).header.revision
    await etcd.put(b"k/b", b"2")
    assert (await etcd.put(b"k/a", b"3", prev_kv=True)).prev_kv.value == b"1"
    found = await etcd.get(b"k/a")
    assert (found.value, found.version, found.create_revision) == (b"3", 2, first)
    assert await etcd.get(b"missing") is None
    assert [kv.key for kv in await etcd.get_prefix(b"k/", sort_order="descend")] == [b"k/b", b"k/a"]
    assert [kv.value for kv in await etcd.get_range(b"k/a", b"k/b")] == [b"3"]

    watch = await etcd.watch_prefix(b"k/", start_revision=first + 2, prev_kv=True)
    txn = etcd.transactions
    swap = [txn.value(b"k/a") == b"3"], [txn.put(b"k/a", b"4"), txn.delete(b"k/b")], [txn.get(b"k/a")]
    assert (await etcd.transaction(*swap))[0]
    succeeded, replies = await etcd.transaction(*swap)
    assert not succeeded and replies[0][0][0] == b"4"
    events = aiter(watch)
    for expected in ("PUT", b"3", b"1", 2), ("PUT", b"4", b"3", 3), ("DELETE", b"", b"2", 3):
        event = await anext(events)
        assert (event.kind, event.kv.value, event.prev_kv.value, event.kv.mod_revision - first) == expected
    await watch.cancel()
    assert (await etcd.delete_prefix(b"k/")).deleted == 1


async def leases(etcd: aetcd.Client) -> None:
    lease = await etcd.lease(3)
    revision = (await etcd.put(b"leased", b"1", lease=lease)).header.revision
    for _ in range(10):
        await asyncio.sleep(0.5)
        assert (await lease.refresh()).TTL == 3
    assert await lease.keys() == [b"leased"]
    assert (await etcd.watch_once(b"leased", start_revision=revision + 1)).kind == "DELETE"
    assert await lease.remaining_ttl() == -1


async def locks(etcd: aetcd.Client) -> None:
    async def increment() -> None:
        async with etcd.lock(b"lock"):
            count = int((await etcd.get(b"count")).value)
            await asyncio.sleep(0.05)
            await etcd.put(b"count", b"%d" % (count + 1))

    await etcd.put(b"count", b"0")
    await asyncio.gather(*(increment() for _ in range(5)))
    assert (await etcd.get(b"count")).value == b"5"


async def main() -> None:
    url = urlsplit(sys.argv[1])
    async with aetcd.Client(url.hostname, url.port) as etcd:
        assert (await etcd.status()).leader.client_urls
        for check in keys_and_watches, leases, locks:
            await check(etcd)
    print("aetcd passed status, keys, ranges, transactions, watches, leases and locks")


if __name__ == "__main__":
    asyncio.run(main())
