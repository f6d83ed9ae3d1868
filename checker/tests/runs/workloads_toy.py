"""A correct client program for the workloads beyond registers. Its store is one locked file."""

import fcntl
import json
import os
import sys
from typing import Any

OPENING_BALANCE = 20
WORKLOAD = os.environ["WORKLOAD"]


class Refused(Exception):
    """The operation did not happen."""


def transact(state: dict[str, Any], steps: list[list[Any]]) -> list[list[Any]]:
    for step in steps:
        if step[0] == "w":
            state[step[1]] = step[2]
        else:
            step[2] = state.get(step[1])
    return steps


def change(log: list[list[Any]], writes: list[list[Any]]) -> list[Any]:
    """Appends the events of one revision to the log of a range."""
    revision = log[-1][0] + 1 if log else 1
    values = {name: value for _, name, value in log}
    done = [write for write in writes if write[1] or values.get(write[0])]
    log.extend([revision, *write] for write in done)
    return [revision, [name for name, value in done if value is None]]


def perform(state: dict[str, Any], f: str, key: str, argument: Any) -> Any:
    """Returns the result of an operation on one key."""
    match WORKLOAD, f:
        case _, "read":
            return state.get(
                key, {} if WORKLOAD == "bank" and key != "k1000000000" else None
            )
        case "counter", "add":
            state[key] = state.get(key, 0) + argument
        case "queue", "enqueue":
            state.setdefault(key, []).append(argument)
        case "queue", "dequeue":
            return state[key].pop(0) if state.get(key) else None
        case "queue", "drain":
            return state.pop(key, [])
        case "bank", "transfer":
            accounts = state.setdefault(key, {})
            source, target = str(argument["from"]), str(argument["to"])
            if accounts.get(source, OPENING_BALANCE) < argument["amount"]:
                raise Refused
            accounts[source] = (
                accounts.get(source, OPENING_BALANCE) - argument["amount"]
            )
            accounts[target] = (
                accounts.get(target, OPENING_BALANCE) + argument["amount"]
            )
        case "lock", "acquire":
            # A lock expires with the program that holds it.
            if key in state and os.path.exists(f"/proc/{state[key]}"):
                raise Refused
            state[key] = os.readlink("/proc/self")
            state["token"] = state.get("token", 0) + 1
            return state["token"]
        case "lock", "release":
            del state[key]
        case "watch", "change":
            return change(state.setdefault(key, []), argument)
        case "watch", "watch":
            events = [event for event in state.get(key, []) if event[0] >= argument[0]]
            return [["events", *events], ["progress", events[-1][0]]] if events else []
        case _:
            raise ValueError(f"{f} in the workload {WORKLOAD}")
    return argument


for line in sys.stdin:
    op = json.loads(line)
    with open("state.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with open("state.json") as file:
            stored = json.load(file)
        try:
            if op["f"] == "txn":
                op["value"] = transact(stored, op["value"])
            else:
                op["value"][1] = perform(stored, op["f"], *op["value"])
            op["type"] = "ok"
        except Refused:
            op["type"] = "fail"
        with open("state.new", "w") as new:
            json.dump(stored, new)
        os.replace("state.new", "state.json")
    print(json.dumps(op), flush=True)
