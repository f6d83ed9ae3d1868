#!/usr/bin/env python3
"""Overloads three quorate-etcd with little memory, and checks that they go on serving.

A runaway client writes until the quota refuses it, while the first node gets 3,000 uploads that stall and
10,000 connections that stay silent. No node may end or exceed its memory, a well-behaved client must be
served by each node, and writes must succeed again after a deletion. Exits with 1 otherwise.
"""

import argparse
import base64
import contextlib
import http.client
import json
import os
import re
import resource
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

NO_SPACE = "etcdserver: mvcc: database space exceeded"
STALLED, IDLE, WRITERS = 3_000, 10_000, 6


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def call(port: int, path: str, **request: str) -> str:
    """Makes one call on a new connection. Returns "ok", or the error."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=15)) as connection:
        try:
            connection.request("POST", f"/v3/kv/{path}", json.dumps(request))
            response = connection.getresponse()
            body = json.loads(response.read())
            return "ok" if response.status == 200 else str(body["message"])
        except (OSError, http.client.HTTPException) as error:
            return type(error).__name__


def wait_until(what: str, condition: Callable[[], object], seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"overload.py: after {seconds} s, still not: {what}")
        time.sleep(0.1)


class Node:
    """A process with a limit on its memory: that of a new control group, or else RLIMIT_DATA."""

    def __init__(self, number: int, programs: Path, home: Path, limit: int, parent: Path | None) -> None:
        self.log = home / f"n{number}.log"
        self.group = parent and parent / f"quorate-{os.getpid()}-{number}"
        own = ["--id", str(number), "--cluster", "cluster.json", "--data", f"n{number}"]
        subprocess.run([programs / "quorate-node", "format", *own], cwd=home, check=True, capture_output=True)
        limiter = ["prlimit", f"--data={limit}"]
        if self.group:
            self.group.mkdir()
            files = [self.group / "memory.max", self.group / "memory.limit_in_bytes"]
            next(file for file in files if file.exists()).write_text(str(limit))
            limiter = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.group / "cgroup.procs")]
        command = [*limiter, str(programs / "quorate-etcd"), *own, "--listen-client-urls", "http://127.0.0.1:0"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, cwd=home, stderr=log)

    def port(self) -> int:
        found = re.search(r"serves clients.*:(\d+)\n", self.log.read_text())
        return int(found[1]) if found else 0

    def megabytes(self, field: str) -> int:
        found = re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())
        if not found:
            sys.exit(f"overload.py: a node has ended:\n{self.log.read_text()[-2000:]}")
        return int(found[1]) * 1024 // 10**6

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        if self.group:
            self.group.rmdir()


def hostile(port: int, count: int, data: bytes) -> Iterator[socket.socket]:
    """Opens connections, and sends as much of `data` as each takes at once."""
    for _ in range(count):
        connection = socket.create_connection(("127.0.0.1", port), timeout=60)
        connection.setblocking(False)
        with contextlib.suppress(OSError):
            connection.send(data)
        yield connection


def overload(nodes: list[Node], limit: int, stack: contextlib.ExitStack) -> bool:
    wait_until("all nodes listen", lambda: all(node.port() for node in nodes))
    ports, own = [node.port() for node in nodes], encoded(b"own")
    wait_until("the cluster serves", lambda: all(call(port, "put", key=own) == "ok" for port in ports))
    is_over, value = threading.Event(), encoded(os.urandom(1_000_000))
    stack.callback(is_over.set)
    writes: Counter[str] = Counter()
    reads: Counter[str] = Counter()
    longest = [0.0]

    def run_away(port: int) -> None:
        while not is_over.is_set():
            writes[call(port, "put", key=encoded(b"big/" + os.urandom(8)), value=value)] += 1

    def behave(port: int) -> None:
        while not is_over.wait(0.1):
            started = time.monotonic()
            reads[call(port, "range", key=own)] += 1
            longest[0] = max(longest[0], time.monotonic() - started)

    threads = [threading.Thread(target=run_away, args=[ports[at % 3]]) for at in range(WRITERS)]
    threads += [threading.Thread(target=behave, args=[port]) for port in ports]
    for thread in threads:
        thread.start()
    upload = b'POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 1900000\r\n\r\n{"value":"' + b"A" * 200_000
    for count, data in [(STALLED, upload), (IDLE, b"")]:
        for connection in hostile(ports[0], count, data):
            stack.enter_context(connection)
    wait_until("the quota refuses writes", lambda: writes[NO_SPACE])
    time.sleep(10)
    is_over.set()
    for thread in threads:
        thread.join()
    peaks = [node.megabytes("VmHWM") for node in nodes]
    print(f"runaway puts of 1 MB: {dict(writes)}")
    print(f"well-behaved reads: {dict(reads)}; the longest took {longest[0]:.1f} s")
    deletion = call(ports[0], "deleterange", key=encoded(b"big/"), range_end=encoded(b"big0"))
    puts = [call(port, "put", key=own, value=own) for port in ports]
    print(f"deletion: {deletion}; then a put at each node: {puts}")
    time.sleep(10)
    print(f"resident MB, at most: {peaks}; 10 s after the deletion: {[it.megabytes('VmRSS') for it in nodes]}")
    return {deletion, *puts, *reads} == {"ok"} and max(peaks) * 10**6 <= limit


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory of quorate-etcd and quorate-node")
    parser.add_argument("--megabytes", type=int, default=700, help="the memory of each node (default: 700)")
    parser.add_argument("--cgroup", type=Path, help="create control groups in this one; by default, use prlimit")
    arguments = parser.parse_args()
    programs, limit = arguments.programs.resolve(), arguments.megabytes * 10**6
    if not all((programs / name).is_file() for name in ["quorate-etcd", "quorate-node"]):
        parser.error(f"{programs} lacks the programs; run cargo build --release, and name target/release")
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if files < STALLED + IDLE + 100:
        parser.error(f"at most {files} files may be open; raise ulimit -Hn to {STALLED + IDLE + 100}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        init = [programs / "quorate-node", "init", "--nodes", "3", "--dir", home]
        subprocess.run([str(word) for word in init], check=True, capture_output=True)
        started = (Node(number, programs, home, limit, arguments.cgroup) for number in [1, 2, 3])
        nodes = [stack.enter_context(contextlib.closing(node)) for node in started]
        return 0 if overload(nodes, limit, stack) else 1


if __name__ == "__main__":
    sys.exit(main())
