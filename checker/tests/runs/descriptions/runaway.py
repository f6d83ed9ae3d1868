"""Usage: runaway.py HABIT WHEN. An embedded store, a client program or a Maelstrom node that uses a resource
without end, from its `start` or from its first `write`."""

import itertools
import json
import mmap
import os
import socket
import sys

HABIT, WHEN = sys.argv[1:]
CHUNK = b"x" * (1 << 20)


def send(source, destination, body):
    print(json.dumps({"src": source, "dest": destination, "body": body}), flush=True)


def map_and_fill(file, index):
    os.ftruncate(file, (index + 1) * len(CHUNK))
    with mmap.mmap(file, len(CHUNK), offset=index * len(CHUNK)) as mapped:
        mapped[:] = CHUNK


def run_away():
    file = os.open("big", os.O_RDWR | os.O_CREAT)
    udp = socket.socket(type=socket.SOCK_DGRAM)
    step = {
        "append": lambda _: os.write(file, CHUNK),
        "sparse": lambda index: os.pwrite(file, b"x", index << 20),
        "mapped": lambda index: map_and_fill(file, index),
        "files": lambda index: open(str(index), "w").close(),
        "log": lambda _: os.write(2, b"one more line that says nothing new\n" * 1000),
        "log-line": lambda _: os.write(2, CHUNK),
        "line": lambda _: os.write(1, CHUNK),
        # `c` is the host of the clients in the sandbox.
        "udp": lambda _: udp.sendto(b"x", ("c", 9)),
        "messages": lambda _: send("n0", "n1", {"type": "gossip", "text": "x" * 500}),
        "busy": lambda _: (sum(range(1_000_000)), os.sched_yield()),
    }[HABIT]
    for index in itertools.count():
        step(index)


if WHEN == "start":
    run_away()
for line in sys.stdin:
    request = json.loads(line)
    body = request.get("body", {})
    if request.get("f") == "write" or body.get("type") == "echo":
        open(sys.argv[0] + ".started", "w").close()
        run_away()
    elif body.get("type") == "init":
        send(request["dest"], request["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif not body:
        print(json.dumps({"id": request.get("id"), "type": "ok", "value": request["value"]}), flush=True)
