"""A map that PySyncObj replicates. Reads go through its log, too."""

import json
import os
import socket
import sys
import threading
from functools import partial
from typing import Any

import embedded
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated

OUTPUT = threading.Lock()


class Map(SyncObj):  # type: ignore[misc]
    def __init__(self) -> None:
        own, nodes = os.environ["NODE"], os.environ["NODES"].split(",")
        # Without batches, a request does not wait for the next tick.
        conf = SyncObjConf(journalFile="journal", fullDumpFile="dump", appendEntriesUseBatch=False)
        super().__init__(f"{own}:4321", [f"{node}:4321" for node in nodes if node != own], conf)
        self.data: embedded.Changes = {}

    @replicated  # type: ignore[untyped-decorator]
    def perform(self, request: embedded.Message) -> embedded.Message:
        reply, changes = embedded.apply(request, self.data.get)
        self.data.update(changes)
        return reply


def send(number: int, reply: Any, error: int) -> None:
    if error != FAIL_REASON.SUCCESS:
        reply = {"id": number, "type": "info", "error": f"reason {error}"}
    with OUTPUT:
        print(json.dumps(reply), flush=True)


def report_leader(store: Map) -> None:
    server = socket.create_server(("", 8080))
    while True:
        with server.accept()[0] as client:
            try:
                client.recv(1024)
                client.sendall(b"HTTP/1.0 %d -\r\nContent-Length: 0\r\n\r\n" % (200 if store._isLeader() else 503))
            except OSError:
                continue


def main() -> None:
    store = Map()
    threading.Thread(target=report_leader, args=(store,), daemon=True).start()
    for line in sys.stdin:
        request = json.loads(line)
        if request["id"] == 1:
            # The first request only asks whether the program has started.
            send(1, None, FAIL_REASON.MISSING_LEADER)
        else:
            store.perform(request, callback=partial(send, request["id"]))


main()
