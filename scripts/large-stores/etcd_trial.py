"""The steps of a seed with quorate-etcd. The keys are numbered, and those in `present` must exist."""

import base64
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from json_api import (
    COMPACTED,
    NO_SPACE,
    PAIR_MARK,
    PASSING,
    Json,
    RefusedError,
    call,
    call_once,
    count_pairs,
    encoded,
    pieces,
    post,
    span,
)
from limited import LimitedCluster
from testbed import MB, require

STEPS_MAX = 128
WRITERS = 4
REQUEST_BYTES = 400_000
ALL = span(b"k", b"l")
# The memory of an idle node without keys.
BASE_MB = 64


class EtcdTrial:
    def __init__(self, cluster: LimitedCluster, seed: int) -> None:
        self.cluster = cluster
        self.sizes = cluster.sizes
        self.random = random.Random(f"steps {seed}")
        self.present = range(0)
        self.value = self.random.randbytes(self.sizes.value_bytes)
        self.batch = max(1, min(STEPS_MAX, REQUEST_BYTES // (self.sizes.key_bytes + self.sizes.value_bytes)))
        # The leases of consecutive keys; zero for none.
        self.leases = [0]
        self.first_fill = 0
        # Beyond this number of keys, a node with a smaller disk than the others may fall behind.
        self.keys_max = self.sizes.keys_on_disk(0) if self.sizes.keys_on_disk(0) < self.sizes.keys_on_disk(1) else 1 << 62
        self.backed_up = range(0)

    def steps(self) -> list[Callable[[], None]]:
        middle = [self.read_all, self.transact, self.back_up, self.restart, self.return_late, self.replace_disk,
                  self.starve]
        if self.sizes.disks_mb:
            middle.append(self.fill_disks)
        self.random.shuffle(middle)
        deletions = [self.delete_range, self.delete_with_old_values, self.delete_in_transaction, self.revoke, self.expire]
        first, second = self.random.sample(deletions, 2)
        return [self.fill, self.overwrite, *middle, first, self.fill, second, self.restart, self.idle, self.restore]

    def port(self) -> int:
        return self.random.choice([node.port for node in self.cluster.nodes if node.process])

    def ports(self) -> list[int]:
        ports = [node.port for node in self.cluster.nodes if node.process]
        return self.random.sample(ports, len(ports))

    def call(self, path: str, request: Json, port: int | None = None) -> Json:
        return call(self.cluster, [port] if port else self.ports(), path, request)

    def key(self, number: int) -> bytes:
        return (b"k%011d" % number).ljust(self.sizes.key_bytes, b"-")

    def count(self, port: int) -> int:
        return int(self.call("kv/range", {**ALL, "count_only": True}, port).get("count", 0))

    def revision(self) -> int:
        return int(self.call("kv/range", {"key": "AA=="})["header"]["revision"])

    def puts(self, numbers: range) -> Json:
        value = encoded(self.value)
        return {"success": [
            {"request_put": {"key": encoded(self.key(number)), "value": value,
                             "lease": self.leases[number % len(self.leases)]}}
            for number in numbers
        ]}

    def write(self, numbers: range) -> bool:
        """Returns false if the cluster has refused some of the keys for lack of space."""
        ports = self.ports()

        def write_batch(start: int) -> bool:
            try:
                call(self.cluster, ports, "kv/txn", self.puts(numbers[start:start + self.batch]))
            except RefusedError as error:
                if error.has(NO_SPACE):
                    return False
                raise
            return True

        with ThreadPoolExecutor(WRITERS) as pool:
            results = list(pool.map(write_batch, range(0, len(numbers), self.batch)))
        return all(results)

    def delete(self, start: int, stop: int) -> None:
        self.call("kv/deleterange", span(self.key(start), self.key(stop)))

    def await_room(self) -> None:
        self.cluster.await_that("a put succeeds", lambda: self.write(self.present[:1] or range(1)), 60)

    def verify(self) -> None:
        for node in self.cluster.nodes:
            found = self.count(node.port)
            require(found == len(self.present), f"n{node.number} has {found} of {len(self.present)} keys")
            for number in self.random.choices(self.present, k=3) if self.present else []:
                pairs = self.call("kv/range", {"key": encoded(self.key(number))}, node.port).get("kvs")
                require(pairs and base64.b64decode(pairs[0].get("value", "")) == self.value, f"key {number} is wrong")
        hashes = {self.call("maintenance/hashkv", {}, node.port).get("hash") for node in self.cluster.nodes}
        require(len(hashes) == 1, "the nodes have different keys")

    def grow(self, keys_max: int) -> None:
        """Adds keys up to the quota, or `keys_max`. Those of the last, refused attempt may exist, too."""
        while self.present.stop < keys_max:
            stop = min(keys_max, self.present.stop + 2 * WRITERS * self.batch)
            if not self.write(range(self.present.stop, stop)):
                return
            self.present = range(self.present.start, stop)

    def make_room(self) -> None:
        """Deletes the last tenth of the keys, at least those that were in flight, and all that the smallest disk lacks."""
        count = len(self.present)
        self.present = self.present[:min(count * 9 // 10, count - WRITERS * self.batch, self.keys_max)]
        self.delete(self.present.stop, 10**10)
        self.await_room()
        self.cluster.await_healthy()

    def grant(self, ttl_s: int) -> int:
        return int(self.call("lease/grant", {"TTL": ttl_s})["ID"])

    def fill(self) -> None:
        self.await_room()
        self.leases = [self.grant(3600) for _ in range(self.random.choice([1, 1, 2, 7]))]
        self.grow(1 << 62)
        if not self.first_fill:
            taken = len(self.present) + 2 * WRITERS * self.batch
            require(self.present, "the first keys are refused")
            require(taken >= self.sizes.keys_min(), f"too little capacity: {taken} of {self.sizes.keys_min()} keys")
            self.first_fill = len(self.present)

        def is_as_full() -> bool:
            self.grow(1 << 62)
            return len(self.present) >= self.first_fill * 0.8

        self.cluster.await_that("the deleted keys can be written again", is_as_full, 60)
        self.make_room()

    def overwrite(self) -> None:
        self.value = self.random.randbytes(self.sizes.value_bytes)
        self.cluster.await_that("all keys are overwritten", lambda: self.write(self.present))

    def read_all(self) -> None:
        requests = [ALL, {**ALL, "keys_only": True}, {**ALL, "sort_order": "DESCEND", "sort_target": "MOD"}]
        port = self.port()
        with ThreadPoolExecutor(len(requests)) as pool:
            for found in pool.map(lambda request: count_pairs(port, "kv/range", request), requests):
                require(found == len(self.present), f"a range has {found} of {len(self.present)} keys")

    def transact(self) -> None:
        kept = [{"request_put": {"key": encoded(self.key(number)), "ignore_value": True, "ignore_lease": True}}
                for number in self.present[:STEPS_MAX]]
        revision = self.revision()
        self.call("kv/txn", {"success": kept})
        self.read_earlier(self.port(), revision)

        # The reply may never fit. Then the put must not run.
        revision = self.revision()
        try:
            count_pairs(self.port(), "kv/txn", {"success": kept[:1] + [{"request_range": ALL}] * (STEPS_MAX - 1)})
        except RefusedError as error:
            require(error.has("the limit is"), f"a transaction with a large reply fails without a limit: {error}")
            require(self.revision() == revision, "a refused transaction has run")

    def read_earlier(self, port: int, revision: int) -> None:
        try:
            found = count_pairs(port, "kv/range", {**ALL, "revision": revision})
            require(found == len(self.present), f"an earlier revision has {found} of {len(self.present)} keys")
        except RefusedError as error:
            if not error.has(COMPACTED):
                raise

    def back_up(self) -> None:
        self.cluster.kv("backup", str(self.cluster.home / "backup"))
        self.backed_up = self.present
        with post(self.port(), "maintenance/snapshot", {}) as response:
            size_bytes = sum(map(len, pieces(response)))
        require(size_bytes > len(self.present) * self.sizes.value_bytes, "the snapshot is incomplete")

    def restart(self) -> None:
        self.cluster.restart()
        self.verify()

    def starve(self) -> None:
        self.verify()
        self.cluster.starve(self.random.choice(self.cluster.nodes),
                            len(self.present) * (self.sizes.key_bytes + self.sizes.value_bytes))
        self.verify()

    def return_late(self) -> None:
        absent = self.random.choice(self.cluster.nodes)
        absent.kill()
        self.overwrite()
        # A node must have the whole log of a later leader before it can follow.
        if self.random.random() < 0.5:
            self.cluster.restart()
        absent.start()
        self.verify()

    def replace_disk(self) -> None:
        self.cluster.replace_disk(self.random.choice(self.cluster.nodes))
        self.verify()

    def fill_disks(self) -> None:
        """A majority with room goes on. Without one, reads and deletions still work."""
        self.verify()
        nodes = self.random.sample(self.cluster.nodes, self.random.choice([1, 3]))
        with self.cluster.full_disks(nodes):
            if len(nodes) == 1:
                port = next(node.port for node in self.cluster.nodes if node not in nodes)
                for start in range(0, len(self.present) // 2, self.batch):
                    self.cluster.await_that("the majority takes a put", self.put_at(port, start), 30)
            else:
                self.cluster.await_full()
                require(not self.write(self.present[:1]), "a put succeeds on full disks")
                self.present = self.present[:len(self.present) * 9 // 10]
                self.delete(self.present.stop, 10**10)
                self.verify()
        self.await_room()
        self.verify()

    def put_at(self, port: int, start: int) -> Callable[[], bool]:
        def put() -> bool:
            try:
                call_once(port, "kv/txn", self.puts(self.present[start:start + self.batch]))
            except RefusedError as error:
                if error.has(NO_SPACE, *PASSING):
                    return False
                raise
            return True

        return put

    def watch_deletion(self, port: int, revision: int) -> None:
        """Requires the old pair of each key, or the end of the watch."""
        request = {"create_request": {**ALL, "start_revision": revision, "prev_kv": True, "filters": ["NOPUT"]}}
        found = 0
        with post(port, "watch", request) as response:
            for piece in pieces(response):
                if not found and PAIR_MARK in piece:
                    # So the node still has the events while it serves other large calls.
                    time.sleep(2)
                found += piece.count(PAIR_MARK)
                if found >= len(self.present) or b'"canceled"' in piece:
                    break
            else:
                require(False, f"a watch ends after {found} of {len(self.present)} events")
        require(found <= len(self.present), f"a watch has {found} events for {len(self.present)} keys")

    def delete_all(self, deletion: Callable[[int], object]) -> None:
        """Deletes all keys near the quota. One node serves the deletion, and clients that watch and read the keys."""
        self.grow(min(self.keys_max, self.first_fill * 19 // 20))
        self.delete(self.present.stop, 10**10)
        self.cluster.await_healthy()
        revision = self.revision()
        port = self.port()
        with ThreadPoolExecutor(2) as pool:
            watches = [pool.submit(self.watch_deletion, port, revision + 1) for _ in range(2)]
            deletion(port)
            self.cluster.await_that("the keys are gone", lambda: self.count(port) == 0)
            self.read_earlier(port, revision)
            for watch in watches:
                watch.result()
        self.present = range(0)
        self.leases = [0]

    def delete_range(self) -> None:
        self.delete_all(lambda port: self.call("kv/deleterange", ALL, port))

    def delete_with_old_values(self) -> None:
        def deletion(port: int) -> None:
            found = count_pairs(port, "kv/deleterange", {**ALL, "prev_kv": True})
            require(found == len(self.present), f"a deletion returns {found} of {len(self.present)} keys")

        self.delete_all(deletion)

    def delete_in_transaction(self) -> None:
        bounds = [self.key(self.present.stop * part // 16) for part in range(16)] + [b"l"]
        steps = [{"request_delete_range": span(bounds[part], bounds[part + 1])} for part in reversed(range(16))]
        self.delete_all(lambda port: self.call("kv/txn", {"success": steps}, port))

    def revoke(self) -> None:
        self.delete_all(lambda port: [self.call("lease/revoke", {"ID": lease}, port) for lease in self.leases])

    def expire(self) -> None:
        """Moves the keys to leases that are renewed only until all have them."""
        self.leases = [self.grant(5) for _ in self.leases]
        port = self.port()
        is_renewing = True

        def renew() -> None:
            while is_renewing:
                for lease in self.leases:
                    self.call("lease/keepalive", {"ID": lease}, port)
                time.sleep(0.3)

        with ThreadPoolExecutor(1) as pool:
            renewing = pool.submit(renew)

            def stop_renewing() -> None:
                nonlocal is_renewing
                is_renewing = False
                renewing.result()

            try:
                self.overwrite()
                self.delete_all(lambda _: stop_renewing())
            finally:
                is_renewing = False

    def idle(self) -> None:
        self.call("kv/compaction", {"revision": self.revision()})
        self.cluster.await_freed(BASE_MB)

    def restore(self) -> None:
        backup = self.cluster.home / "backup"
        self.cluster.kv("restore", str(backup))
        size_mb = backup.stat().st_size // MB
        backup.unlink()
        for node in self.cluster.nodes:
            found = self.count(node.port)
            require(found == len(self.backed_up), f"n{node.number} has {found} keys of a backup of {size_mb} MB")
