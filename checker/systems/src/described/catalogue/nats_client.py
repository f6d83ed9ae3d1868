"""The client of nats.toml. A register is the last message of a subject; an element is a subject.

With the arguments `init NODE...`, it creates the stream instead.
"""

import asyncio
import contextlib
import itertools
import sys
import time

import nats
from checker_protocol import (
    NODE,
    SETTINGS,
    TIMEOUT_S,
    Connection,
    Mismatch,
    NotExecuted,
    serve,
    text,
)
from nats.errors import Error
from nats.js.errors import APIError, NotFoundError

STREAM = "kv"
NO_MESSAGE, WRONG_LAST_SEQUENCE = 10037, 10071

wait = asyncio.new_event_loop().run_until_complete


class JetStream(Connection):
    def __init__(self, node: str = NODE) -> None:
        connecting = nats.connect(
            f"nats://{node}:4222",
            allow_reconnect=False,
            max_reconnect_attempts=1,
            reconnect_time_wait=0,
            error_cb=ignore,
        )
        self.server = wait(asyncio.wait_for(connecting, TIMEOUT_S))
        self.streams = self.server.jetstream(timeout=TIMEOUT_S)

    def read(self, key: str) -> str | None:
        return self.last(key, is_direct=SETTINGS["reads"] == "direct")[0]

    def write(self, key: str, value: str) -> None:
        wait(self.streams.publish(f"{STREAM}.{key}", value.encode()))

    def cas(self, key: str, old: str | None, new: str) -> None:
        value, sequence = self.last(key, is_direct=False)
        if value != old:
            raise Mismatch(value)
        condition = {"Nats-Expected-Last-Subject-Sequence": str(sequence)}
        try:
            wait(self.streams.publish(f"{STREAM}.{key}", new.encode(), headers=condition))
        except APIError as error:
            # This shows no value: the message that was read may be stale, or another may be in flight.
            if error.err_code == WRONG_LAST_SEQUENCE:
                raise NotExecuted("the subject has another sequence number") from error
            raise

    def add(self, key: str, element: str) -> None:
        self.write(f"{key}.{element}", element)

    def elements(self, key: str) -> list[str]:
        prefix = f"{STREAM}.{key}."
        # A replica without a leader replies, too, and so does a leader that is cut off. A reply is
        # current only if it includes a message that was published after the read began.
        barrier = wait(self.streams.publish(f"{STREAM}.barrier", b""))
        stream = wait(self.streams.stream_info(STREAM, subjects_filter=f"{prefix}>"))
        if stream.state.last_seq < barrier.seq:
            raise OSError("the replica is behind")
        if len(stream.state.subjects or {}) >= 100_000:
            raise NotExecuted("the set fills a whole page of subjects, and may have more")
        return [subject.removeprefix(prefix) for subject in stream.state.subjects or {}]

    def close(self) -> None:
        with contextlib.suppress(Error, OSError, asyncio.TimeoutError):
            wait(asyncio.wait_for(self.server.close(), TIMEOUT_S / 10))

    def last(self, key: str, is_direct: bool) -> tuple[str | None, int]:
        """Returns the last message of a subject and its sequence number, which is 0 if it has none."""
        try:
            message = wait(self.streams.get_msg(STREAM, subject=f"{STREAM}.{key}", direct=is_direct))
        except NotFoundError as error:
            # A missing stream has another code. The reply to a direct get has none.
            if is_direct or error.err_code == NO_MESSAGE:
                return None, 0
            raise
        return text(message.data), message.seq or 0


async def ignore(_error: Exception) -> None:
    """The library would print a traceback for each broken connection."""


def create_stream(nodes: list[str]) -> None:
    """Returns when each replica has the stream. The servers must elect a leader first."""
    servers = [JetStream(node).streams for node in nodes]
    # JetStream allows at most five replicas.
    count = min(len(nodes), 5)
    # A server may lack a route for a long time if two were opened at once, so each gets a turn.
    for streams in itertools.cycle(servers):
        try:
            wait(streams.add_stream(name=STREAM, subjects=[f"{STREAM}.>"], num_replicas=count, allow_direct=True))
            cluster = wait(streams.stream_info(STREAM)).cluster
            if count == 1 or sum(bool(peer.current) for peer in cluster and cluster.replicas or []) == count - 1:
                return
        except Error as error:
            print(error, file=sys.stderr)
        time.sleep(0.2)


if __name__ == "__main__":
    if sys.argv[1:2] == ["init"]:
        create_stream(sys.argv[2:])
    else:
        serve(JetStream)
