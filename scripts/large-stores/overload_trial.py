"""The steps of `large-stores.py --overload`.

A runaway client writes until the quota refuses it, while the first node gets uploads that stall and connections that
stay silent. No node may end or exceed its memory, a well-behaved client must be served by each node, and writes must
succeed again after a deletion.
"""

import contextlib
import os
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from json_api import NO_SPACE, Json, RefusedError, call_once, encoded, span
from limited import LimitedCluster
from testbed import require

STALLED_UPLOADS = 3_000
SILENT_CONNECTIONS = 10_000
FILES_MIN = STALLED_UPLOADS + SILENT_CONNECTIONS + 100
UPLOAD_START = b'POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 1900000\r\n\r\n{"value":"' + b"A" * 200_000
WRITERS = 6
VALUE_BYTES = 1_000_000
CALL_TIMEOUT_S = 15
# How long the load goes on after the first refusal, and how long the nodes must live after the deletion.
HOLD_S = 10
OWN_KEY = {"key": encoded(b"own")}
OK = "ok"


class OverloadTrial:
    def __init__(self, cluster: LimitedCluster) -> None:
        self.cluster = cluster
        self.ports = [node.port for node in cluster.nodes]
        self.is_over = threading.Event()
        self.writes: Counter[str] = Counter()
        self.reads: Counter[str] = Counter()
        self.longest_read_s = 0.0

    def steps(self) -> list[Callable[[], None]]:
        return [self.await_puts, self.overload, self.delete, self.idle]

    def await_puts(self) -> None:
        self.cluster.await_that("the cluster serves", lambda: set(self.put_at_each_node()) == {OK})

    def overload(self) -> None:
        """The connections stay open as long as the cluster runs."""
        with ThreadPoolExecutor(WRITERS + len(self.ports)) as pool:
            clients = [pool.submit(self.run_away, self.ports[writer % len(self.ports)]) for writer in range(WRITERS)]
            clients += [pool.submit(self.behave, port) for port in self.ports]
            try:
                self.hold_connections(STALLED_UPLOADS, UPLOAD_START)
                self.hold_connections(SILENT_CONNECTIONS, b"")
                self.cluster.await_that("the quota refuses writes", lambda: self.writes[NO_SPACE])
                time.sleep(HOLD_S)
            finally:
                self.is_over.set()
        for client in clients:
            client.result()

        print(f"runaway puts of 1 MB: {dict(self.writes)}")
        print(f"well-behaved reads: {dict(self.reads)}; the longest took {self.longest_read_s:.1f} s")
        require(set(self.reads) == {OK}, "a well-behaved read has failed")
        require(self.cluster.peak_mb() <= self.cluster.sizes.memory_mb, "a node has exceeded its memory")

    def delete(self) -> None:
        deletion = outcome(self.ports[0], "deleterange", span(b"big/", b"big0"))
        require(deletion == OK, f"the deletion fails: {deletion}")
        puts = self.put_at_each_node()
        require(set(puts) == {OK}, f"puts fail after the deletion: {puts}")

    def idle(self) -> None:
        time.sleep(HOLD_S)
        print(f"{HOLD_S} s after the deletion: {self.cluster.memory()}")

    def put_at_each_node(self) -> list[str]:
        return [outcome(port, "put", {**OWN_KEY, "value": encoded(b"own")}) for port in self.ports]

    def run_away(self, port: int) -> None:
        value = encoded(os.urandom(VALUE_BYTES))
        while not self.is_over.is_set():
            result = outcome(port, "put", {"key": encoded(b"big/" + os.urandom(8)), "value": value})
            self.writes[result] += 1

    def behave(self, port: int) -> None:
        while not self.is_over.wait(0.1):
            started = time.monotonic()
            result = outcome(port, "range", OWN_KEY)
            self.reads[result] += 1
            self.longest_read_s = max(self.longest_read_s, time.monotonic() - started)

    def hold_connections(self, count: int, sent: bytes) -> None:
        """Opens connections to the first node, and sends as much of `sent` as each takes at once."""
        for _ in range(count):
            connection = socket.create_connection(("127.0.0.1", self.ports[0]), timeout=60)
            self.cluster.cleanup.enter_context(connection)
            connection.setblocking(False)
            with contextlib.suppress(OSError):
                connection.send(sent)


def outcome(port: int, path: str, request: Json) -> str:
    """Makes one call on a new connection. Returns `OK`, `NO_SPACE`, or another error."""
    try:
        call_once(port, f"kv/{path}", request, CALL_TIMEOUT_S)
    except RefusedError as error:
        return NO_SPACE if error.has(NO_SPACE) else str(error)
    except OSError as error:
        return type(error).__name__
    return OK
