"""Clients that add elements to a set throughout a test, and record a history for `checker verify`."""

import base64
import itertools
import json
import random
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from members import CallFailed, Cluster, Member, encoded

COUNT = 3
PAUSE_S = 0.05
READ_SHARE = 0.05


class Clients:
    def __init__(self, cluster: Cluster, history: Path) -> None:
        self.cluster = cluster
        self.history = history.open("w")
        self.history_lock = threading.Lock()
        self.numbers = itertools.count()
        self.acknowledged = 0
        # A client holds its lock during an operation.
        self.turns = [threading.Lock() for _ in range(COUNT)]
        self.is_over = False
        self.threads = [threading.Thread(target=self.work, args=[turn], daemon=True) for turn in self.turns]
        for thread in self.threads:
            thread.start()

    def work(self, turn: threading.Lock) -> None:
        while not self.is_over:
            with turn:
                operation = self.read if random.random() < READ_SHARE else self.add
                operation(random.choice(self.cluster.members))
            time.sleep(PAUSE_S)

    def add(self, member: Member) -> bool:
        element = next(self.numbers)

        def put() -> int:
            member.put(b"set/%d" % element)
            self.acknowledged += 1
            return element

        return self.perform(member, "add", element, put)

    def read(self, member: Member) -> bool:
        def elements() -> list[int]:
            request = {"key": encoded(b"set/"), "range_end": encoded(b"set0"), "keys_only": True}
            pairs = member.call("kv/range", request).get("kvs", [])
            return [int(base64.b64decode(pair["key"]).removeprefix(b"set/")) for pair in pairs]

        return self.perform(member, "read", None, elements)

    def perform(self, member: Member, function: str, argument: int | None, call: Callable[[], object]) -> bool:
        # Each operation has its own process, because one whose outcome is unknown must not go on.
        event = {"process": next(self.numbers), "f": function, "node": member.name}
        self.record({**event, "type": "invoke", "value": argument})
        try:
            self.record({**event, "type": "ok", "value": call()})
        except ConnectionRefusedError:
            self.record({**event, "type": "fail", "value": argument})
            return False
        except CallFailed:
            self.record({**event, "type": "info" if function == "add" else "fail", "value": argument})
            return False
        return True

    def record(self, event: dict[str, object]) -> None:
        with self.history_lock:
            print(json.dumps(event), file=self.history, flush=True)

    @contextmanager
    def paused(self) -> Iterator[None]:
        for turn in self.turns:
            turn.acquire()
        try:
            yield
        finally:
            for turn in self.turns:
                turn.release()

    def stop(self) -> None:
        self.is_over = True
        for thread in self.threads:
            thread.join()
