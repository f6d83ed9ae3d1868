"""The steps of a seed with several groups of quorate-node. The keys are numbered, and those in `present` must exist."""

import json
import random
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from limited import LimitedCluster
from testbed import MB, TIMEOUT_S, require

CLIENTS = 8
# The memory of an idle node without keys.
BASE_MB = 48
# quorate-node has no quota that leaves room for a catch-up. The manual advises this fraction of the memory.
DATA_FRACTION = 5


class GroupsTrial:
    def __init__(self, cluster: LimitedCluster, seed: int) -> None:
        self.cluster = cluster
        self.sizes = cluster.sizes
        self.random = random.Random(f"steps {seed}")
        self.pair_bytes = self.sizes.key_bytes + self.sizes.value_bytes
        self.present: list[int] = []
        self.letter = "a"
        self.first_fill = 0
        self.backed_up: list[int] = []

    def steps(self) -> list[Callable[[], None]]:
        middle = [self.restart, self.return_late, self.replace_disk]
        if self.sizes.disks_mb:
            middle.append(self.fill_disks)
        self.random.shuffle(middle)
        return [self.fill, self.churn, *middle, self.delete_all, self.fill, self.back_up, self.delete_all, self.idle,
                self.restore]

    def key(self, number: int) -> str:
        return f"k{number:011}".ljust(self.sizes.key_bytes, "-")

    def run(self, numbers: Sequence[int], command: str, value: str = "") -> dict[int, dict[str, Any]]:
        """Returns the reply for each key."""
        def console(own: Sequence[int]) -> dict[int, dict[str, Any]]:
            lines = "".join(f"{command} {self.key(number)} {value}\n" for number in own)
            line = [*self.cluster.kv_command(), "--json", "--keep-going"]
            done = subprocess.run(line, input=lines, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
            return dict(zip(own, map(json.loads, done.stdout.splitlines()), strict=True))

        with ThreadPoolExecutor(CLIENTS) as pool:
            replies = pool.map(console, [numbers[client::CLIENTS] for client in range(CLIENTS)])
            return {number: reply for own in replies for number, reply in own.items()}

    def write(self, numbers: Sequence[int]) -> list[int]:
        """Returns the keys that were not refused for lack of space."""
        replies = self.run(numbers, "put", self.letter * self.sizes.value_bytes)
        for reply in replies.values():
            # The outcome is unknown if the cluster refuses a put that the client has sent again.
            is_refused = reply.get("why") == "too-large" or "out of space" in reply.get("why", "")
            require(reply["outcome"] == "ok" or is_refused, f"a put fails: {reply}")
        return sorted(number for number, reply in replies.items() if reply["outcome"] == "ok")

    def delete(self, numbers: Sequence[int]) -> None:
        for reply in self.run(numbers, "delete").values():
            require(reply["outcome"] == "ok" or reply.get("why") == "missing", f"a deletion fails: {reply}")
        self.present = sorted(set(self.present) - set(numbers))

    def await_room(self) -> None:
        self.cluster.await_that("puts succeed", lambda: self.write(self.present[:64]) == self.present[:64], 60)

    def verify(self) -> None:
        for number, reply in self.run(self.present, "get").items():
            require(reply.get("value") == self.letter * self.sizes.value_bytes, f"key {number} is wrong")

    def fill(self) -> None:
        wanted = range(self.sizes.memory_mb * MB // DATA_FRACTION // self.pair_bytes)

        def is_as_full() -> bool:
            self.present = sorted({*self.present, *self.write(sorted(set(wanted) - set(self.present)))})
            return len(self.present) >= max(1.0, self.first_fill * 0.8)

        self.cluster.await_that("the keys can be written", is_as_full, 60)
        if not self.first_fill:
            self.first_fill = len(self.present)
            keys_min = self.sizes.keys_min()
            require(self.first_fill >= keys_min, f"too little capacity: {self.first_fill} of {keys_min} keys")
        kept = min(len(self.present) * 8 // 10, self.sizes.keys_on_disk(0))
        self.delete(sorted(set(wanted) - set(self.present[:kept])))
        self.await_room()
        self.cluster.await_healthy()

    def overwrite(self) -> None:
        self.letter = chr((ord(self.letter) - ord("a") + 1) % 26 + ord("a"))
        left = set(self.present)

        def is_done() -> bool:
            left.difference_update(self.write(sorted(left)))
            return not left

        self.cluster.await_that("all keys are overwritten", is_done)

    def churn(self) -> None:
        """Writes about as much as a node has memory, or ten times the keys."""
        for _ in range(min(10, self.sizes.memory_mb * MB // (len(self.present) * self.pair_bytes))):
            self.overwrite()

    def restart(self) -> None:
        self.cluster.restart()
        self.verify()

    def return_late(self) -> None:
        absent = self.random.choice(self.cluster.nodes)
        absent.kill()
        self.overwrite()
        absent.start()
        self.cluster.await_service()
        self.verify()

    def replace_disk(self) -> None:
        self.cluster.replace_disk(self.random.choice(self.cluster.nodes))
        self.verify()

    def fill_disks(self) -> None:
        with self.cluster.full_disks(self.cluster.nodes):
            self.cluster.await_full()
            require(not self.write(self.present[:CLIENTS]), "a put succeeds on full disks")
            self.delete(self.present[len(self.present) * 9 // 10:])
            self.verify()
        self.await_room()

    def delete_all(self) -> None:
        self.delete(self.present)

    def back_up(self) -> None:
        self.cluster.kv("backup", str(self.cluster.home / "backup"))
        self.backed_up = self.present

    def idle(self) -> None:
        self.cluster.await_freed(BASE_MB)

    def restore(self) -> None:
        self.cluster.kv("restore", str(self.cluster.home / "backup"))
        (self.cluster.home / "backup").unlink()
        self.present = self.backed_up
        self.verify()
