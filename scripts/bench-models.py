#!/usr/bin/env python3
"""Generates valid histories, and prints the processor time of `checker verify --model PROGRAM` for each.

The model is this file, and its time is included. Exit codes: 0 all histories were valid, 1 one was not.
"""

import json
import sys
from typing import Any

CALLS = 280_000
CLIENTS = 5
VALUES = 3


def step(state: Any, op: str, value: Any) -> tuple[Any, Any]:
    """Returns the result of an operation on a register or a queue, and the next state."""
    match op:
        case "read":
            return state, state
        case "write":
            return None, value
        case "enqueue":
            return None, [*(state or []), value]
        case _:
            return (state[0], state[1:] or None) if state else (None, None)


def serve() -> None:
    for line in sys.stdin:
        request = json.loads(line)
        call, answer = request.get("call"), None
        if request["type"] == "key":
            answer = call["key"]
        elif request["type"] == "step":
            output, state = step(request["state"], call["f"], call["input"])
            answer = [{"output": output, "state": state}]
        print(json.dumps(answer), flush=True)


def generate(ops: list[str], count: int, keys: int, as_events: bool, seed: int) -> str:
    """In each round, a random client invokes a call, lets it take effect, or completes it."""
    from random import Random

    random = Random(seed)
    states: dict[int, Any] = {}
    running: dict[int, dict[str, Any]] = {}
    lines = []
    time = started = 0
    while started < count or running:
        time += 1
        client = random.randrange(CLIENTS)
        call = running.get(client)
        if call is None and started < count:
            started += 1
            op = random.choice(ops)
            value = {"write": random.randrange(VALUES), "enqueue": started}.get(op)
            fields = {"f": op, "key": random.randrange(keys), "input": value}
            running[client] = {"process": client, **fields, "start": time}
            if as_events:
                lines.append({"process": client, "type": "invoke", **fields})
        elif call and "output" not in call:
            key = call["key"]
            call["output"], states[key] = step(
                states.get(key), call["f"], call["input"]
            )
        elif call:
            del running[client]
            if as_events:
                del call["start"]
            lines.append(call | ({"type": "ok"} if as_events else {"end": time}))
    return "".join(json.dumps(line) + "\n" for line in lines)


def main() -> int:
    # The model starts sooner without these.
    import argparse
    import resource
    import shlex
    import statistics
    import subprocess
    import tempfile

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checker", help="the program; use a release build")
    parser.add_argument(
        "--other",
        action="append",
        default=[],
        help="a command that checks the file after it, too",
    )
    parser.add_argument(
        "--rounds", type=int, default=3, help="runs, of which the median counts"
    )
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()

    def measure(command: list[str]) -> str:
        times = []
        for _ in range(options.rounds):
            before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
            code = subprocess.call(command, stdout=subprocess.DEVNULL)
            times.append(sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before)
            if code != 0:
                return f"exit code {code} after {times[-1]:.2f} s"
        return f"{statistics.median(times):.2f} s"

    model = "exec " + shlex.join([sys.executable, __file__, "--serve"])
    commands = [
        [options.checker, "verify", "--model", model],
        *map(shlex.split, options.other),
    ]
    histories = [
        (
            f"{CALLS:,} calls on {keys:,} register(s), {form}",
            ["read", "write"],
            CALLS,
            keys,
            form == "events",
        )
        for keys in [1, 100, 1_000]
        for form in ["records", "events"]
    ]
    histories.append(
        ("1,000 calls on a queue", ["enqueue", "dequeue"], 1_000, 1, False)
    )
    has_failed = False
    for name, ops, count, keys, as_events in histories:
        with tempfile.NamedTemporaryFile("w", suffix=".jsonl") as file:
            file.write(generate(ops, count, keys, as_events, options.seed))
            file.flush()
            cells = [measure([*command, file.name]) for command in commands]
        print("|", " | ".join([name, *cells]), "|", flush=True)
        has_failed |= cells[0].startswith("exit")
    return int(has_failed)


if __name__ == "__main__":
    if sys.argv[1:] == ["--serve"]:
        serve()
    else:
        sys.exit(main())
