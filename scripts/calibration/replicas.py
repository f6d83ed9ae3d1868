"""A node of registers with local reads. Usage: replicas.py NAME SWITCH,...

The primary n1 syncs each write to its log. The other nodes refuse writes, fetch that log, and serve reads from their
own copies. These switches are harmless:
  third-leads  the primary is n3, and the others refuse reads, too
  diary        a node notes each write in a second file
  caches       a node also keeps each write in a file outside its directory
  prints       a node prints a line for each write, without a flush
  starts-late  a node fails at its first start
These are bugs:
  stuck        n3 stops fetching after its first records
  discards     the primary acknowledges its later writes, and discards them
  invents      n3 returns values that nobody has written
  elsewhere    the log is outside the directory of the node, and is not synced
  rewrites     the primary sometimes rewrites its log in place
  alarms       a node prints that it is corrupted, without a flush
  throws       each write throws an exception, which the node logs
  asserts      the primary fails an assertion once
  spins        a thread polls without a pause
"""

import json
import os
import socket
import sys
import threading
import time
import traceback
from contextlib import suppress
from pathlib import Path

PORT = 8080
FETCH_INTERVAL_S = 0.3
RECORDS_BEFORE_BUG = 10

Record = tuple[str, object]


class Node:
    def __init__(self, name: str, switches: set[str]) -> None:
        self.name = name
        self.switches = switches
        self.primary = "n3" if "third-leads" in switches else "n1"
        self.lock = threading.Lock()
        path = Path("../log" if "elsewhere" in switches else "log")
        self.log = os.open(path, os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        os.fsync(self.log)
        os.fsync(os.open(".", os.O_RDONLY))
        self.records: list[Record] = []
        for line in path.read_bytes().split(b"\n"):
            with suppress(ValueError):
                self.records.append(json.loads(line))

    def run(self) -> None:
        if "starts-late" in self.switches and not Path("started").exists():
            Path("started").touch()
            sys.exit("not ready to start")
        print("started", file=sys.stderr)
        if "spins" in self.switches:
            threading.Thread(target=spin, daemon=True).start()
        if self.name != self.primary:
            threading.Thread(target=self.fetch, daemon=True).start()
        listener = socket.create_server(("", PORT))
        while True:
            threading.Thread(target=self.serve, args=[listener.accept()[0]], daemon=True).start()

    def shows(self, bug: str) -> bool:
        return bug in self.switches and len(self.records) >= RECORDS_BEFORE_BUG

    def fetch(self) -> None:
        while not (self.name == "n3" and self.shows("stuck")):
            with suppress(OSError, ValueError), socket.create_connection((self.primary, PORT), 1) as primary:
                primary.sendall(b"%d\n" % len(self.records))
                for record in json.loads(primary.makefile().readline()):
                    self.append(record)
            time.sleep(FETCH_INTERVAL_S)

    def append(self, record: Record) -> None:
        self.persist([record])
        self.records.append(record)
        for switch, path in [("diary", "diary"), ("caches", "../cache")]:
            if switch in self.switches:
                with open(path, "a") as file:
                    print(record, file=file)

    def persist(self, records: list[Record]) -> None:
        os.write(self.log, "".join(f"\n{json.dumps(record)}\n" for record in records).encode())
        if "elsewhere" not in self.switches:
            os.fsync(self.log)

    def serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile() as lines, suppress(OSError):
            for request in map(json.loads, lines):
                reply: object
                with self.lock:
                    if isinstance(request, int):
                        reply = self.records[request:]
                    else:
                        reply = request | self.perform(request["f"], *request["value"])
                connection.sendall(json.dumps(reply).encode() + b"\n")

    def perform(self, function: str, key: str, value: object) -> dict[str, object]:
        if self.name != self.primary and (function == "write" or "third-leads" in self.switches):
            return {"type": "fail", "error": "not the primary"}
        if function == "write":
            self.write(key, value)
        elif self.name == "n3" and self.shows("invents"):
            value = "invented"
        else:
            value = dict(self.records).get(key)
        return {"type": "ok", "value": [key, value]}

    def write(self, key: str, value: object) -> None:
        if "throws" in self.switches:
            raise TypeError(f"cannot store {value}")
        if self.shows("discards"):
            return
        self.append((key, value))
        if "prints" in self.switches:
            print("stored", key)
        if "rewrites" in self.switches and len(self.records) % RECORDS_BEFORE_BUG == 0:
            os.ftruncate(self.log, 0)
            self.persist(self.records)
        if len(self.records) != RECORDS_BEFORE_BUG:
            return
        if "alarms" in self.switches:
            print("the index is corrupted")
        if "asserts" in self.switches:
            traceback.print_exception(AssertionError("index out of order"))
            os._exit(1)


def spin() -> None:
    while True:
        os.stat(".")


if __name__ == "__main__":
    Node(sys.argv[1], set(sys.argv[2].split(","))).run()
