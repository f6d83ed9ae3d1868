"""The lines of JSON between the checker and a client, for the clients of the built-in systems."""

import json
import os
import socket
import sys
from collections.abc import Callable
from typing import Any

NODE = os.environ.get("NODE", "")
NODES = os.environ.get("NODES", "").split(",")
WORKLOAD = os.environ.get("WORKLOAD", "register")
SETTINGS: dict[str, str] = json.loads(os.environ.get("SETTINGS", "{}"))

# The time for a connection, and for a request. A client that replies too late is killed, and most
# libraries take long to load.
TIMEOUT_S = float(os.environ.get("OPERATION_TIMEOUT", "4")) * 0.45

# A step of a transaction: ["append", KEY, ELEMENT] or ["r", KEY, LIST].
Step = list[Any]


class NotExecuted(Exception):
    """The operation definitely did not happen, and the connection can still be used."""


class Mismatch(Exception):
    """A `cas` did not find the expected value. The checker treats that like a read, so a lost race is not one.

    The argument is the value that it found, or None for a missing key. Leave it out if it is unknown.
    """


class Connection:
    """A connection to the system. It implements the operations that its description lists.

    Any exception but `NotExecuted` and `Mismatch` leaves the outcome unknown, and ends the connection.
    """

    def read(self, key: str) -> str | None:
        raise NotImplementedError

    def write(self, key: str, value: str) -> None:
        raise NotImplementedError

    def cas(self, key: str, old: str | None, new: str) -> None:
        """Raises `Mismatch` if the key does not have the value `old`."""
        raise NotImplementedError

    def add(self, key: str, element: str) -> None:
        raise NotImplementedError

    def elements(self, key: str) -> list[str]:
        raise NotImplementedError

    def transact(self, steps: list[Step]) -> list[Step]:
        raise NotImplementedError

    def close(self) -> None:
        raise NotImplementedError


def serve(connect: Callable[[], Connection]) -> None:
    """Performs the operations on standard input, and connects again after each error."""
    connection = None
    for line in sys.stdin:
        operation = json.loads(line)
        may_have_effect = False
        try:
            connection = connection or connect()
            may_have_effect = operation["f"] != "read"
            operation.update(type="ok", value=perform(connection, operation["f"], operation["value"]))
        except Mismatch as found:
            operation.update(type="fail", error=["mismatch", *found.args])
        except NotExecuted as error:
            operation.update(type="fail", error=str(error))
        except Exception as error:  # noqa: BLE001 - each library has its own, and none is definite.
            why = f"{type(error).__name__}: {error}"
            operation.update(type="info" if may_have_effect else "fail", error=why)
            if connection:
                connection.close()
            connection = None
        print(json.dumps(operation), flush=True)


def perform(connection: Connection, f: str, value: Any) -> Any:
    """Returns the value of the reply."""
    if f == "txn":
        return connection.transact(value)
    key, argument = value
    if f == "read":
        # An empty set must be null, because a test of readiness reads a register in every workload.
        return [key, (connection.elements(key) or None) if WORKLOAD == "set" else connection.read(key)]
    if f == "write":
        connection.write(key, argument)
    elif f == "add":
        connection.add(key, argument)
    elif f == "cas":
        connection.cas(key, *argument)
    else:
        raise NotExecuted(f"the client has no operation {f}")
    return value


def cas_by_version(old: str | None, get: Callable[[], tuple[str | None, Any]], put: Callable[[Any], bool]) -> None:
    """Performs a `cas` in a store that compares versions instead of values.

    `get` returns the value and its version, and must see each version that has made `put` fail.
    `put` writes the new value if the key has the given version, and returns whether it had.
    """
    value, version = get()
    if value == old:
        if put(version):
            return
        value, latest = get()
        # With the same version, the store has refused the write for no reason, which the check then finds.
        if value == old and latest != version:
            raise NotExecuted("the key has another version")
    raise Mismatch(value)


def text(value: bytes | None) -> str:
    """Bytes that are not UTF-8 become a text that no client wrote. An exception would hide them from the check."""
    return (value or b"").decode(errors="replace")


def check_port(port: int) -> None:
    """Fails if the node does not listen. Libraries would try again, or not report the reason."""
    socket.create_connection((NODE, port), TIMEOUT_S).close()
