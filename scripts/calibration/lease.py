"""A node of registers whose failover outlasts the timeout of a client. Usage: lease.py NAME SWITCH,...

The nodes share one directory, and only the holder of a lease serves. lease_client.py explains further switches.
  refuses-late  a write that meets a failover takes effect, and is refused when the failover ends
"""

import json
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

SHARED = Path("../../shared")
LEASE_S = 2.0
RENEWAL_S = 0.25
# A refusal comes at least this late, which is longer than the default timeout of a client.
LATE_S = 1.1


class Node:
    def __init__(self, name: str, switches: list[str]) -> None:
        self.name = name
        self.switches = switches

    def put(self, key: str, value: object) -> None:
        new = SHARED / f"{key}.{self.name}"
        new.write_text(json.dumps(value))
        new.rename(SHARED / key)

    def renew_lease(self) -> float:
        """Takes or renews the lease if it can. Returns the time for which another node still holds it."""
        holder, until = json.loads(get("lease") or '["", 0]')
        left_s = float(until) - time.monotonic()
        if holder != self.name and left_s > 0:
            return left_s
        if left_s < LEASE_S - RENEWAL_S / 2:
            self.put("lease", [self.name, time.monotonic() + LEASE_S])
        return 0

    def perform(self, function: str, key: str, value: object) -> dict[str, object]:
        left_s = self.renew_lease()
        if left_s > 0:
            has_missed_renewal = left_s < LEASE_S - 2 * RENEWAL_S
            if "refuses-late" in self.switches and function == "write" and has_missed_renewal and left_s > LATE_S:
                self.put(key, value)
                time.sleep(left_s)
            return {"type": "fail", "error": "not the leader"}

        if function == "write":
            self.put(key, value)
        return {"type": "ok", "value": [key, json.loads(get(key) or "null")]}

    def run(self) -> None:
        listener = socket.create_server(("", 8080))
        listener.settimeout(RENEWAL_S)
        while True:
            self.renew_lease()
            with suppress(OSError, ValueError), listener.accept()[0] as connection:
                connection.settimeout(RENEWAL_S / 2)
                request = json.loads(connection.makefile().readline())
                reply = request | self.perform(request["f"], *request["value"])
                connection.sendall(json.dumps(reply).encode() + b"\n")


def get(key: str) -> str | None:
    with suppress(FileNotFoundError):
        return (SHARED / key).read_text()
    return None


if __name__ == "__main__":
    SHARED.mkdir(exist_ok=True)
    Node(sys.argv[1], sys.argv[2].split(",")).run()
