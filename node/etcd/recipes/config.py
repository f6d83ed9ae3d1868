"""Prints all keys below config/, at the start and after each change.

It applies one event at a time, also those of one transaction. Needs Python 3.11 and
`pip install aetcd`.
Usage: python3 config.py HOST PORT
"""

import asyncio
import json
import sys

import aetcd


async def follow(etcd: aetcd.Client) -> None:
    found = await etcd.get_prefix(b"config/")
    config = {kv.key.decode(): kv.value.decode() for kv in found}
    print(json.dumps(config), flush=True)

    # A watch from the revision after that of the read misses no change.
    events = await etcd.watch_prefix(b"config/", start_revision=found.header.revision + 1)
    async for event in events:
        if event.kind == aetcd.EventKind.DELETE:
            del config[event.kv.key.decode()]
        else:
            config[event.kv.key.decode()] = event.kv.value.decode()
        print(json.dumps(config), flush=True)


async def main(host: str, port: str) -> None:
    while True:
        try:
            async with aetcd.Client(host, int(port)) as etcd:
                await follow(etcd)
        except aetcd.ClientError:  # The revision is compacted, or the node is down.
            await asyncio.sleep(1)


asyncio.run(main(*sys.argv[1:]))
