"""The workloads of the checker on top of a store that can read a key, and write several keys at once."""

import contextlib
import json
import os
import sys
from collections.abc import Callable
from typing import Any

SETTINGS: dict[str, str] = json.loads(os.environ.get("SETTINGS", "{}"))

Get = Callable[[str], str | None]
Changes = dict[str, str]
Message = dict[str, Any]


def apply(request: Message, get: Get) -> tuple[Message, Changes]:
    """Returns the reply to a request, and the keys that must be written before it is sent."""
    changes: Changes = {}

    def read(key: str) -> Any:
        text = changes[key] if key in changes else get(key)
        return text.split(",") if text and request["workload"] in ("set", "append") else text

    def write(key: str, value: str, adds: bool) -> None:
        changes[key] = ",".join([*(read(key) or []), value]) if adds else value

    f, value = request["f"], request["value"]
    reply: Message = {"id": request["id"], "type": "ok"}
    if f == "txn":
        for step in value:
            if step[0] == "r":
                step[2] = read(step[1])
            else:
                write(step[1], step[2], step[0] == "append")
        reply["value"] = value
    elif f == "read":
        reply["value"] = [value[0], read(value[0])]
    elif f != "cas":
        write(value[0], value[1], f == "add")
    elif read(value[0]) == value[1][0]:
        write(value[0], value[1][1], False)
    else:
        reply.update(type="fail", error="the key has another value")
    return reply, changes


def serve(get: Get, put: Callable[[Changes], None]) -> None:
    """Performs the requests on standard input. `put` must write all its keys or none, and durably.

    After an error, the store stays open, as it would in an application.
    """
    last_error = ""
    for line in sys.stdin:
        request, changes = json.loads(line), None
        try:
            reply, changes = apply(request, get)
            if changes:
                put(changes)
        except Exception as error:  # noqa: BLE001 - each library has its own, and none is definite.
            why = f"{type(error).__name__}: {error}"[:400]
            if why != last_error:
                print(why, file=sys.stderr, flush=True)
            reply, last_error = {"id": request["id"], "type": "info" if changes else "fail", "error": why}, why
        print(json.dumps(reply), flush=True)


def serve_table(db: Any, error: type[Exception]) -> None:
    """Serves the requests from a table of an SQL database. `error`: the base class of its exceptions."""

    def get(key: str) -> str | None:
        rows = db.execute("select v from kv where k = ?", (key,)).fetchall()
        return str(rows[0][0]) if rows else None

    def put(changes: Changes) -> None:
        db.execute("begin")
        try:
            db.executemany("insert or replace into kv values (?, ?)", list(changes.items()))
            db.execute("commit")
        except error:
            with contextlib.suppress(error):
                db.execute("rollback")
            raise

    db.execute("create table if not exists kv (k text primary key, v text)")
    serve(get, put)
