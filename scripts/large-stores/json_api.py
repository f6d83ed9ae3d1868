"""Calls of etcd's API as JSON. Large replies are counted, and not decoded."""

import base64
import contextlib
import http.client
import json
import time
from collections.abc import Iterator
from typing import Any

from limited import LimitedCluster
from testbed import TIMEOUT_S, Failure

Json = dict[str, Any]

NO_SPACE = "database space exceeded"
COMPACTED = "required revision has been compacted"
NO_LEASE = "requested lease not found"
TIMED_OUT = "request timed out"
WITHDRAWN = "use another node"
# The errors after which a client repeats its call.
PASSING = ("too many requests", "no leader", TIMED_OUT, "no connection", WITHDRAWN)
PAIR_MARK = b'"create_revision"'


class RefusedError(Failure):
    """A call has failed with this message."""

    def has(self, *messages: str) -> bool:
        return any(message in str(self) for message in messages)


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def span(start: bytes, end: bytes) -> Json:
    return {"key": encoded(start), "range_end": encoded(end)}


@contextlib.contextmanager
def post(port: int, path: str, request: Json, timeout_s: float = TIMEOUT_S) -> Iterator[http.client.HTTPResponse]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s)) as connection:
        try:
            connection.request("POST", f"/v3/{path}", json.dumps(request))
            response = connection.getresponse()
            if response.status != http.HTTPStatus.OK:
                raise RefusedError(f"{path}: {response.read().decode()[:300]}")
            yield response
        except (ConnectionError, http.client.HTTPException) as error:
            raise RefusedError(f"{path}: no connection: {error!r}") from error


def call_once(port: int, path: str, request: Json, timeout_s: float = TIMEOUT_S) -> Json:
    with post(port, path, request, timeout_s) as response:
        reply: Json = json.load(response)
        return reply


def call(cluster: LimitedCluster, ports: list[int], path: str, request: Json) -> Json:
    """Repeats a call while the cluster is busy or has no leader; at the next of `ports` if a node has no room."""
    deadline = time.monotonic() + TIMEOUT_S / 2
    may_have_run = False
    while True:
        try:
            return call_once(ports[0], path, request)
        except RefusedError as error:
            if may_have_run and path == "lease/revoke" and error.has(NO_LEASE):
                return {}
            if error.has(WITHDRAWN):
                ports = ports[1:] + ports[:1]
            may_have_run |= error.has(TIMED_OUT)
            if not error.has(*PASSING) or time.monotonic() > deadline:
                raise
        cluster.require_running()
        time.sleep(0.05)


def count_pairs(port: int, path: str, request: Json) -> int:
    with post(port, path, request) as response:
        return sum(piece.count(PAIR_MARK) for piece in pieces(response))


def pieces(response: http.client.HTTPResponse) -> Iterator[bytes]:
    """Returns the text of a response. Each piece starts with the end of the last, so that no mark is split."""
    overlap = b""
    while piece := response.read1(1 << 20):
        yield overlap + piece
        overlap = (overlap + piece)[1 - len(PAIR_MARK):]
