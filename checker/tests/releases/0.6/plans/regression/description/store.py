"""A store with a synced log, which it rewrites at each start and on request. It speaks the protocol of Redis.

Its argument is one of:
  none           it is correct
  removes-first  a requested compaction removes the log before it renames the new one
  skips-sync     a requested compaction syncs the new log only after its rename
  starts-slowly  each start takes a minute
  elsewhere      its log is outside its working directory
  half-elsewhere the same, but it also writes a file inside
"""

import os
import socket
import sys
import threading
import time
from pathlib import Path

HABIT = sys.argv[1]
LOG = Path("../log" if "elsewhere" in HABIT else "log")
values = {}
lock = threading.Lock()


def compact(mistake):
    new = LOG.with_suffix(".new")
    file = os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    os.write(file, b"".join(b"%s %s\n" % pair for pair in values.items()))
    if mistake != "skips-sync":
        os.fsync(file)
    if mistake == "removes-first":
        LOG.unlink()
    new.rename(LOG)
    os.fsync(directory)
    os.fsync(file)
    return file


def perform(verb, key=None, value=None):
    global log
    if verb == b"GET":
        return b"$%d\r\n%s\r\n" % (len(values[key]), values[key]) if key in values else b"$-1\r\n"
    if verb == b"ROLE":
        return b"*1\r\n$6\r\nmaster\r\n"
    if verb == b"SET":
        os.write(log, b"%s %s\n" % (key, value))
        os.fsync(log)
        values[key] = value
        if HABIT == "half-elsewhere":
            Path("latest").write_bytes(key)
    else:
        log = compact(HABIT)
    return b"+OK\r\n"


def serve(client):
    with client, client.makefile("rb") as requests:
        for head in requests:
            lines = [requests.readline().strip() for _ in range(2 * int(head[1:]))]
            with lock:
                reply = perform(*lines[1::2])
            client.sendall(reply)


if HABIT == "starts-slowly":
    time.sleep(60)
directory = os.open(LOG.parent, os.O_RDONLY)
for line in LOG.read_bytes().splitlines(keepends=True) if LOG.exists() else []:
    if line.endswith(b"\n") and b"\0" not in line:
        values.update([line.split()])
log = compact("none")
server = socket.create_server(("", 6379))
while True:
    threading.Thread(target=serve, args=[server.accept()[0]], daemon=True).start()
