"""Upgrades a cluster of quorate-node node by node, and takes it back, while old and new clients write and read.

Usage: rolling.py OLD NEW   Each is a directory with quorate-node and kv. releases.sh provides them.
"""

import json
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Self

from testbed import Cluster, Failure, Node, clean_up_at_sigterm, require, run

GROUPS = 4
# So low that a node may miss a snapshot while it is stopped, and then gets it from a peer.
LIMITS = {"snapshot_every": 10, "keep": 2}
# The sizes of the values in one round of a client. The last needs a stream, and is near the 64 KiB that kv allows.
ROUND_BYTES = [20] * 9 + [60_000]
PAUSE_S = 0.1


class Console:
    """One process of kv."""

    def __init__(self, command: list[str]) -> None:
        self.program = command[0]
        self.process = subprocess.Popen([*command, "--json"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def call(self, *words: str) -> dict[str, str]:
        assert self.process.stdin and self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        reply: dict[str, str] = json.loads(line or "{}")
        require(reply.get("outcome") == "ok", f"{self.program} {words[0]} {words[1]}: {line.strip() or 'it has ended'}")
        return reply

    def expect(self, key: str, value: str) -> None:
        require(self.call("get", key)["value"] == value, f"{self.program} reads another value of {key}")


class Client:
    """Writes new keys, and reads each back. At the end, the other release reads them."""

    def __init__(self, name: str, command: list[str], other_command: list[str], keeps_process: bool) -> None:
        self.name = name
        self.command = command
        # The kv of the other release.
        self.other_command = other_command
        # A lasting process sees the nodes change their release. A new one makes its first contact with each mix.
        self.keeps_process = keeps_process
        self.rounds = 0
        self.acknowledged: dict[str, str] = {}

    def work(self, is_over: threading.Event) -> None:
        while not is_over.is_set():
            with closing(Console(self.command)) as console:
                while not is_over.wait(PAUSE_S):
                    self.write_round(console)
                    if not self.keeps_process:
                        break

    def write_round(self, console: Console) -> None:
        for size_bytes in ROUND_BYTES:
            key = f"{self.name}-{len(self.acknowledged)}"
            value = random.randbytes(size_bytes // 2).hex()
            console.call("put", key, value)
            self.acknowledged[key] = value
            console.expect(key, value)
        self.rounds += 1

    def verify(self) -> None:
        with closing(Console(self.other_command)) as console:
            for key, value in self.acknowledged.items():
                console.expect(key, value)


class Load:
    """The clients of both releases. They work until the end of a `with` block."""

    def __init__(self, cluster: Cluster, old: Path, new: Path) -> None:
        self.cluster = cluster
        old_kv = cluster.kv_command(old)
        new_kv = cluster.kv_command(new)
        self.clients = [
            Client("old-lasting", old_kv, new_kv, keeps_process=True),
            Client("new-lasting", new_kv, old_kv, keeps_process=True),
            Client("old-brief", old_kv, new_kv, keeps_process=False),
            Client("new-brief", new_kv, old_kv, keeps_process=False),
        ]
        self.is_over = threading.Event()
        self.pool = ThreadPoolExecutor(len(self.clients))
        self.results = [self.pool.submit(client.work, self.is_over) for client in self.clients]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.pool.shutdown()
        self.raise_failure()

    def raise_failure(self) -> None:
        for result in self.results:
            if result.done():
                result.result()

    def await_progress(self) -> None:
        """Waits until each client has completed a round that it started after this call."""
        goals = {client: client.rounds + 2 for client in self.clients}

        def is_reached() -> bool:
            self.raise_failure()
            return all(client.rounds >= goal for client, goal in goals.items())

        self.cluster.await_that("each client completes a round", is_reached)


def create(cluster: Cluster, encryption: str | None) -> None:
    cluster.format(GROUPS)
    settings = json.loads(cluster.file.read_text())
    settings["limits"] = LIMITS
    settings.pop("encryption", None)
    if encryption:
        settings["encryption"] = encryption
    cluster.file.write_text(json.dumps(settings))
    cluster.start()
    cluster.await_service()


def replace_program(cluster: Cluster, node: Node, programs: Path, load: Load) -> None:
    """The node then leads, so that each release serves both kinds of clients and of followers."""
    cluster.require_running()
    node.stop()
    load.await_progress()

    node.program = programs / "quorate-node"
    node.start()
    cluster.await_service()
    run(*cluster.kv_command(programs), "leader", "move", str(node.number))
    load.await_progress()


def roll(home: Path, old: Path, new: Path, encryption: str | None) -> int:
    """Returns the number of writes."""
    with Cluster(home, old / "quorate-node") as cluster:
        create(cluster, encryption)
        with Load(cluster, old, new) as load:
            load.await_progress()
            for programs in new, old:
                for node in cluster.nodes:
                    replace_program(cluster, node, programs, load)

        for client in load.clients:
            client.verify()
        cluster.require_running()
        return sum(len(client.acknowledged) for client in load.clients)


def main() -> int:
    clean_up_at_sigterm()
    old, new = map(Path, sys.argv[1:])
    for encryption in "required", None:
        title = f"quorate-node from {old.name} and back, encryption {encryption or 'absent'}"
        home = Path(tempfile.mkdtemp(prefix="releases-"))
        started = time.monotonic()
        try:
            writes = roll(home, old, new, encryption)
        except (Failure, OSError, subprocess.SubprocessError) as error:
            print(f"releases.sh: {title}: {error}; see {home}", file=sys.stderr)
            return 1
        shutil.rmtree(home)
        print(f"ok: {title}: none of {writes} writes failed or was lost; {time.monotonic() - started:.0f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
