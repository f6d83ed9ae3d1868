"""A store with a file for each key. Its argument selects what else it does, separated by commas."""

import contextlib
import json
import os
import socket
import sys
import threading
import time
from pathlib import Path

HABITS = sys.argv[1].split(",")
DRAWN = os.urandom(4).hex()
FORGETS = "forgets" in HABITS


def echo(end: socket.socket) -> None:
    while True:
        end.send(end.recv(9))


def poll_and_hang() -> None:
    # The scheduler names a loop after about 2 s. Each further second costs 20,000 traced calls.
    end = time.monotonic() + 5
    while time.monotonic() < end:
        os.path.exists("flag")
    time.sleep(3_600)


print("drawn", DRAWN, "with", sorted(os.environ), file=sys.stderr)
if "echoes" in HABITS:
    ends = socket.socketpair()
    ends[0].send(b"again")
    for end in ends:
        threading.Thread(target=echo, args=[end]).start()
if "defers" in HABITS:
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 5)
    with socket.create_connection(listener.getsockname()):
        listener.accept()
if "stamps" in HABITS:
    SO_TIMESTAMP = 29
    sender, receiver = socket.socketpair(type=socket.SOCK_DGRAM)
    receiver.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
    sender.send(b"x")
    receiver.recvmsg(1, 64)
if "overflows" in HABITS:
    listener = socket.create_server(("127.0.0.1", 0))
    for _ in range(4_200):
        with socket.socket() as client:
            client.setblocking(False)
            client.connect_ex(listener.getsockname())
if "fills" in HABITS:
    listener = socket.create_server(("127.0.0.1", 0))
    sender = socket.create_connection(listener.getsockname())
    receiver, _ = listener.accept()
    sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    # Large packets open the window, and small ones then need more memory than the kernel has assumed.
    for _ in range(100):
        sender.sendall(bytes(200_000))
        receiver.recv(200_000, socket.MSG_WAITALL)
    sender.setblocking(False)
    with contextlib.suppress(BlockingIOError):
        while True:
            sender.send(bytes(3_000))
if "asks" in HABITS:
    os.sched_rr_get_interval(0)
if "waits" in HABITS and not os.path.exists("fifo"):
    os.mkfifo("fifo")
    threading.Thread(target=open, args=["fifo"]).start()

for count, line in enumerate(sys.stdin):
    request = json.loads(line)
    key, value = request["value"]
    if request["f"] == "write" and not FORGETS:
        Path(key).write_text(value)
    if request["f"] == "read":
        value = Path(key).read_text() if Path(key).exists() else None
    if "exits" in HABITS and count == 30:
        os._exit(1)
    if "polls" in HABITS and count == 30:
        poll_and_hang()
    # LOG
    print(json.dumps({"id": request["id"], "type": "ok", "value": [key, value]}), flush=True)
