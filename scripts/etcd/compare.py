"""Sends the same seeded requests to an etcd and to our nodes, in turn, and compares the replies.

Usage: compare.py SEED COUNT VERSION ETCD_URL NODE_URL...
VERSION is the output of `etcd --version`. Both stores must be new. BIN names the directory of our programs.
Ids of clusters and members, terms and remaining TTLs are ignored, and so is the order of sets.
"""

import itertools
import json
import math
import re
import sys
from collections import Counter
from dataclasses import dataclass
from typing import Any

import corners
from draw import Draw
from gateway import Gateway, Json, Stream, text
from restored import call_on_restored

IGNORED = {"cluster_id", "member_id", "raft_term"}
WATCHES_MAX = 8
# One of this many transactions that delete and put is followed by a snapshot.
SNAPSHOT_INTERVAL = 8
FAILED_PRECONDITION = 9


@dataclass
class Watch:
    """The same watch in both stores."""

    request: Json
    streams: list[Stream]


class Comparison:
    def __init__(self, seed: int, version: str, etcd: Gateway, nodes: list[Gateway]) -> None:
        # Go's sort keeps the order of equal items only in short lists.
        self.draw = Draw(seed, key_count=12 if numbers("Go Version: go", version) >= [1, 19] else 6)
        self.is_older = numbers("etcd Version: ", version) < [3, 5, 16]
        self.etcd = etcd
        self.nodes = itertools.cycle(nodes)
        self.watches: list[Watch] = []
        self.outcomes: Counter[str] = Counter()
        self.events = 0
        self.mixed_transactions = 0

    def step(self) -> None:
        draw = self.draw
        kinds = {"put": 26, "range": 22, "delete": 6, "txn": 30, "wide": 1, "lease": 10, "watch": 4, "compact": 1}
        match draw.random.choices(list(kinds), list(kinds.values()))[0]:
            case "put":
                self.call("kv/put", draw.put())
            case "range":
                self.call("kv/range", draw.range())
            case "delete":
                self.call("kv/deleterange", draw.delete())
            case "txn":
                self.transact(draw.txn())
            case "wide":
                self.call("kv/txn", draw.wide_txn())
            case "lease":
                path = draw.one("grant", "grant", "grant", "revoke", "keepalive", "timetolive", "leases")
                request = draw.grant() if path == "grant" else {"ID": draw.lease(), **draw.flags(0.7, "keys")}
                self.call(f"lease/{path}", request)
            case "watch":
                self.watch(draw.watch())
            case "compact":
                self.compact(draw.past())

    def call(self, path: str, request: Json) -> Json:
        node = self.next_node(is_local="serializable" in json.dumps(request))
        expected, found = (tidy(path, store.call(path, request)) for store in (self.etcd, node))
        # Builds of etcd with a later gateway lack the field `error`, and have another status for one code.
        if "message" in expected:
            expected.setdefault("error", expected["message"])
        if expected.get("code") == FAILED_PRECONDITION and {expected["status"], found["status"]} == {400, 412}:
            found["status"] = expected["status"]
        self.check(path, request, expected, found)
        self.outcomes[expected.get("message", "ok")] += 1
        if path.startswith("kv/") and "header" in expected:
            self.draw.revision = int(expected["header"]["revision"])
        return expected

    def transact(self, request: Json) -> None:
        reply = json.dumps(self.call("kv/txn", request))
        if '"deleted"' in reply and "response_put" in reply:
            if self.mixed_transactions % SNAPSHOT_INTERVAL == 0:
                self.compare_snapshot()
            self.mixed_transactions += 1

    def compare_snapshot(self) -> None:
        request = {"key": text(b"\0"), "range_end": text(b"\0")}
        expected = self.etcd.call("kv/range", request)
        found = call_on_restored(self.next_node(is_local=True), "kv/range", request)
        self.check("a restored snapshot", request, *({"kvs": reply.get("kvs")} for reply in (expected, found)))

    def converse(self, path: str, requests: list[Json], count: int) -> None:
        """Sends all requests on one stream, and compares its first `count` responses."""
        streams = [Stream(store, path, *requests) for store in (self.etcd, self.next_node(is_local=True))]
        for _ in range(count):
            self.check(path, {"stream": requests}, *(tidy(path, stream.next()) for stream in streams))
        self.outcomes["ok"] += len(requests)
        close(streams)

    def next_node(self, is_local: bool) -> Gateway:
        """`is_local`: the node will reply from its own copy, which may lag in any cluster."""
        node = next(self.nodes)
        if is_local:
            node.call("kv/range", {"key": text(b"a")})
        return node

    def compact(self, revision: int) -> None:
        # Whether a compaction ends a watch that has not caught up depends on timing.
        self.finish_watches()
        if "header" in self.call("kv/compaction", {"revision": revision, "physical": True}):
            self.draw.floor = revision

    def watch(self, request: Json) -> None:
        if self.is_older and request.get("start_revision") == self.draw.floor > 0:
            # An older etcd has lost the deletions of that revision.
            request["start_revision"] += 1
        stores = self.etcd, self.next_node(is_local=True)
        watch = Watch(request, [Stream(store, "watch", {"create_request": request}) for store in stores])
        expected, found = (tidy("watch", stream.next()) for stream in watch.streams)
        self.check("watch", request, expected, found)
        self.outcomes[expected.get("cancel_reason", "ok")] += 1
        if expected.get("canceled") or request.get("start_revision", 0) > self.draw.revision + 2:
            close(watch.streams)
        else:
            self.watches.append(watch)
        if len(self.watches) == WATCHES_MAX:
            self.finish_watches()

    def finish_watches(self) -> None:
        """Causes a last event of each kind for each watch, and compares all events up to these."""
        ends = []
        for watch in self.watches:
            key = {"key": watch.request["key"] or text(b"\0")}
            self.call("kv/put", key)
            self.call("kv/put", key)
            put = self.draw.revision
            self.call("kv/deleterange", key)
            omits_deletes = {"NODELETE", 1} & set(watch.request.get("filters", []))
            ends.append(put if omits_deletes else self.draw.revision)
        for watch, end in zip(self.watches, ends):
            expected, found = (events_until(stream, end) for stream in watch.streams)
            if self.is_older:
                # An older etcd gives an old pair to a key that one transaction deletes and creates again.
                for event in (it for it in expected if it.get("kv", {}).get("version") == "1"):
                    event.pop("prev_kv", None)
            for one, other in itertools.zip_longest(expected, found):
                self.check("watch", watch.request, one, other)
            self.events += len(expected)
            close(watch.streams)
        self.watches.clear()

    def check(self, path: str, request: Json, expected: Json | None, found: Json | None) -> None:
        if expected != found:
            lines = {"request": request, "etcd": expected, "quorate": found}
            print(f"{path} differs after {self.outcomes.total()} requests, at revision {self.draw.revision}")
            for name, value in lines.items():
                print(f"  {name}: {json.dumps(value, sort_keys=True)[:10_000]}")
            sys.exit(1)


def events_until(stream: Stream, end: int) -> list[Json]:
    """Returns the events up to revision `end`, or the response that ends the watch."""
    events: list[Json] = []
    revision = 0
    while revision < end:
        response = stream.next()
        if "events" not in response:
            return [*events, tidy("watch", response)]
        revisions = [int(event["kv"]["mod_revision"]) for event in response["events"]]
        if revisions[0] <= revision:
            sys.exit(f"a watch splits or repeats revision {revisions[0]}")
        revision = revisions[-1]
        watch_id = response.get("watch_id")
        events += [{"watch_id": watch_id, **it} for it, at in zip(response["events"], revisions) if at <= end]
    return events


def numbers(label: str, version: str) -> list[int]:
    found = re.search(rf"{label}(\d+(\.\d+)+)", version)
    if not found:
        sys.exit(f"the output of etcd --version lacks '{label}'")
    return [int(number) for number in found[1].split(".")]


def close(streams: list[Stream]) -> None:
    for stream in streams:
        stream.close()


def tidy(path: str, reply: Json) -> Json:
    """Removes what may differ between two runs of etcd."""
    tidied: Json = without_ids(reply)
    if path == "lease/timetolive" and int(tidied.get("TTL", 0)) > 0:
        tidied["TTL"] = "positive"
        tidied.get("keys", []).sort()
    tidied.get("leases", []).sort(key=str)
    return tidied


def without_ids(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: without_ids(field) for name, field in value.items() if name not in IGNORED}
    return [without_ids(item) for item in value] if isinstance(value, list) else value


def main() -> None:
    seed, count = map(int, sys.argv[1:3])
    etcd, *nodes = map(Gateway, sys.argv[4:])
    comparison = Comparison(seed, sys.argv[3], etcd, nodes)
    while comparison.outcomes.total() < count:
        comparison.step()
    comparison.finish_watches()
    corners.visit(comparison.call, comparison.converse)
    outcomes = comparison.outcomes
    print(
        f"{outcomes.total()} requests, of which {outcomes.total() - outcomes['ok']} got one of "
        f"{len(outcomes) - 1} errors, {comparison.events} events, and "
        f"{math.ceil(comparison.mixed_transactions / SNAPSHOT_INTERVAL)} restored snapshots"
    )


if __name__ == "__main__":
    main()
