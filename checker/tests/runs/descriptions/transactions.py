"""An embedded store with serial transactions. With the argument `forgets`, it ignores its log at a restart."""

import json
import os
import sys

state = {}
log = os.open("log", os.O_CREAT | os.O_RDWR | os.O_APPEND)
os.fsync(log)


def apply(steps):
    for step in steps:
        kind, key, value = step
        if kind == "r":
            step[2] = state.get(key)
        else:
            state[key] = value if kind == "w" else [*state.get(key, []), value]


if "forgets" not in sys.argv:
    with open("log") as lines:
        for line in lines:
            apply(json.loads(line))

for request in map(json.loads, sys.stdin):
    if request["f"] == "txn":
        os.write(log, json.dumps(request["value"]).encode() + b"\n")
        os.fsync(log)
        apply(request["value"])
    print(json.dumps({**request, "type": "ok"}), flush=True)
