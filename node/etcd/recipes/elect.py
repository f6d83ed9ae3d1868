"""Prints a line when this candidate becomes the leader. The key `scheduler` has the leader's name.

At Ctrl-C, the leader resigns at once. If it crashes, the next candidate takes over when its lease
expires. Needs Python 3.11 and `pip install aetcd`.
Usage: python3 elect.py HOST PORT NAME
"""

import asyncio
import sys

import aetcd


async def main(host: str, port: str, name: str) -> int | str:
    async with aetcd.Client(host, int(port)) as etcd:
        lease = await etcd.lease(5)
        is_vacant = etcd.transactions.create(b"scheduler") == 0
        claim = etcd.transactions.put(b"scheduler", name.encode(), lease=lease)
        leads = False
        try:
            while (await lease.refresh()).TTL > 0:
                if not leads:
                    leads, _ = await etcd.transaction([is_vacant], [claim], [])
                    if leads:
                        print(name, "leads", flush=True)  # Start the work here, as a task.
                await asyncio.sleep(1)
        except asyncio.CancelledError:
            await lease.revoke()
            return 0
    return "lost the lease"


sys.exit(asyncio.run(main(*sys.argv[1:])))
