"""Runs a command under a lock, and stores its output in the key `result`.

The command gets the fencing token as $TOKEN. Needs Python 3.11 and `pip install aetcd`.
Usage: python3 lock.py HOST PORT COMMAND...
"""

import asyncio
import os
import subprocess
import sys

import aetcd


async def renew(lock: aetcd.Lock) -> None:
    while True:
        await asyncio.sleep(1)
        await lock.refresh()


async def main(host: str, port: str, *command: str) -> int | str:
    async with aetcd.Client(host, int(port)) as etcd:
        lock = etcd.lock(b"job-lock", ttl=5)
        await lock.acquire(timeout=None)
        renewal = asyncio.create_task(renew(lock))
        token = lock.revision
        try:
            environment = {**os.environ, "TOKEN": str(token)}
            result = await asyncio.to_thread(subprocess.check_output, command, env=environment)

            # The transaction writes only if the lock is still held.
            is_held = etcd.transactions.create(lock.key) == token
            put = etcd.transactions.put(b"result", result.strip())
            was_held, _ = await etcd.transaction([is_held], [put], [])
        finally:
            renewal.cancel()
            await lock.release()
    return 0 if was_held else "lost the lock"


sys.exit(asyncio.run(main(*sys.argv[1:])))
