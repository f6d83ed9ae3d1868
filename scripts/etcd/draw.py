"""Draws requests for etcd's API, valid and invalid ones, with all their fields."""

import random
from collections.abc import Callable, Iterator
from typing import TypeVar

from gateway import Json, text

T = TypeVar("T")

KEYS = [b"\0", b"\0\0", b"a", b"a\0", b"a/1", b"a/2", b"a0", b"b", b"k" * 300, b"z", b"\xff", b"\xff\xff"]
BOUNDS = [*KEYS, b"\x01", b"a/", b"c", b"\xff\xff\xff"]
VALUES = [b"", b"\0", b"1", b"10", b"2", b"\xfe\xff", b"v" * 200]
LEASES = [1, 2, 3, -1, 2**63 - 1, -(2**63)]
ODD_NUMBERS = [-1, -2, -100, 2**31, 2**63 - 1, -(2**63)]
OPERANDS = {"VERSION": "version", "CREATE": "create_revision", "MOD": "mod_revision", "VALUE": "value", "LEASE": "lease"}
FILTERS = ["min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"]


class Draw:
    """The caller keeps `revision` and `floor`, the revision of the latest compaction, up to date."""

    def __init__(self, seed: int, key_count: int) -> None:
        self.random = random.Random(seed)
        self.keys = self.random.sample(KEYS, key_count)
        self.revision = 1
        self.floor = 0

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def one(self, *choices: T) -> T:
        return self.random.choice(choices)

    def some(self, probability: float, **fields: Callable[[], object]) -> Json:
        return {name: draw() for name, draw in fields.items() if self.chance(probability)}

    def flags(self, probability: float, *names: str) -> Json:
        return {name: True for name in names if self.chance(probability)}

    def key(self) -> str:
        return "" if self.chance(0.005) else text(self.one(*self.keys))

    def value(self) -> str:
        return text(self.one(*VALUES))

    def lease(self) -> int:
        return self.one(*LEASES, 0)

    def count(self) -> int:
        return self.one(*ODD_NUMBERS) if self.chance(0.1) else self.random.randrange(5)

    def past(self) -> int:
        """A revision; usually one that can be read."""
        if self.chance(0.25):
            edges = [self.floor - 1, self.floor, self.floor + 1, self.revision + 1, self.revision + 2]
            return self.one(*edges, 0, 1, self.one(*ODD_NUMBERS))
        return self.random.randint(max(self.floor, self.revision - self.one(3, 20, 200)), self.revision)

    def span(self, probability: float = 0.6) -> Json:
        if not self.chance(probability):
            return {"key": self.key()}
        ends = [self.one(*BOUNDS), self.one(*BOUNDS)]
        key, end = self.one(ends, sorted(ends), sorted(ends), [ends[0], b"\0"], [b"\0", b"\0"])
        return {"key": "" if self.chance(0.01) else text(key), "range_end": text(end)}

    def range(self) -> Json:
        return {
            **self.span(0.8),
            **self.some(0.35, limit=self.count, revision=self.past),
            **self.some(0.4, sort_order=lambda: self.one("NONE", "ASCEND", "DESCEND", 1, 2)),
            **self.some(0.4, sort_target=lambda: self.one("KEY", "VERSION", "CREATE", "MOD", "VALUE", 3)),
            **self.some(0.1, **dict.fromkeys(FILTERS, self.past)),
            **self.flags(0.15, "keys_only", "count_only", "serializable"),
        }

    def put(self) -> Json:
        put = {"key": self.key(), **self.flags(0.4, "prev_kv"), **self.flags(0.08, "ignore_value", "ignore_lease")}
        put |= self.some(0.1 if "ignore_value" in put else 0.95, value=self.value)
        return put | self.some(0.2, lease=self.lease)

    def delete(self) -> Json:
        return self.span(0.2) | self.flags(0.5, "prev_kv")

    def compare(self) -> Json:
        target = self.one(*OPERANDS)
        field = OPERANDS[self.one(*OPERANDS) if self.chance(0.05) else target]
        operand = {"version": self.count, "value": self.value, "lease": self.lease}.get(field, self.past)
        result = self.one("EQUAL", "GREATER", "LESS", "NOT_EQUAL", "NOT_EQUAL")
        return {**self.span(0.25), "target": target, "result": result, **self.some(0.9, **{field: operand})}

    def step(self, depth: int) -> Json:
        if self.chance(0.003):
            return {}
        if depth < 3 and self.chance(0.2):
            return {"request_txn": self.txn(depth + 1)}
        kinds = {"request_range": self.range, "request_put": self.put, "request_delete_range": self.delete}
        kind = self.one(*kinds, "request_put")
        return {kind: kinds[kind]()}

    def txn(self, depth: int = 0) -> Json:
        def steps() -> list[Json]:
            return [self.step(depth) for _ in range(self.one(0, 1, 1, 2, 2, 3, 4))]

        compares = [self.compare() for _ in range(self.one(0, 1, 1, 2))]
        txn = {"compare": compares, "success": steps(), "failure": steps()}
        # etcd crashes if such a delete removes a key whose value or lease a later put keeps.
        if any(step.get("request_delete_range", {}).get("range_end") == text(b"\0") for step in all_steps(txn)):
            for put in (step.get("request_put", {}) for step in all_steps(txn)):
                put.pop("ignore_value", None)
                put.pop("ignore_lease", None)
        return txn

    def wide_txn(self) -> Json:
        """A transaction at the limit of 128 operations, or just beyond."""
        part = self.one("compare", "success", "failure")
        item = {"key": text(b"a")} if part == "compare" else {"request_range": {"key": text(b"a")}}
        txn: Json = {part: [item] * self.one(125, 126, 127, 128, 129)}
        for _ in range(self.one(0, 0, 1, 2)):
            txn = {"success": [{"request_txn": txn}, *self.one([], [{"request_put": self.put()}])]}
        return txn

    def watch(self) -> Json:
        return {
            **self.span(0.8),
            # From a negative revision, etcd sends an empty response and no events.
            **self.some(0.8, start_revision=lambda: max(self.past(), 0)),
            **self.some(0.3, filters=lambda: self.one(["NOPUT"], ["NODELETE"], [1, 1], [])),
            **self.some(0.2, watch_id=lambda: self.one(1, 7, -5, 2**63 - 1)),
            **self.flags(0.5, "prev_kv", "fragment"),
        }

    def grant(self) -> Json:
        # No lease expires during a run.
        return {"ID": self.one(*LEASES), "TTL": self.one(3_600, 7_200, 9_000_000_000, 9_000_000_001)}


def all_steps(txn: Json) -> Iterator[Json]:
    for step in txn["success"] + txn["failure"]:
        yield step
        if "request_txn" in step:
            yield from all_steps(step["request_txn"])
