"""An embedded store of registers, queues and locks in memory. Usage: shedding.py SWITCH

While its disk is slow, it may stop serving one function:
  refuses-FUNCTION  each call of the function fails
  ignores-FUNCTION  no call of the function gets a reply
"""

import json
import os
import sys
import threading
import time
from collections import defaultdict, deque
from typing import Any

# The fault `disk-slow` adds 50 ms to each sync.
SLOW_SYNC_S = 0.04
SYNC_INTERVAL_S = 0.2


class Refused(Exception):
    """The operation had no effect. The reply gives no reason, so a mismatch looks like an outage."""


class Store:
    def __init__(self) -> None:
        self.registers: dict[str, str] = {}
        self.queues: dict[str, deque[str]] = defaultdict(deque)
        self.locks: set[str] = set()

    def perform(self, function: str, key: str, argument: Any) -> object:
        match function:
            case "read":
                return self.registers.get(key)
            case "write":
                self.registers[key] = argument
            case "cas" if self.registers.get(key) == argument[0]:
                self.registers[key] = argument[1]
            case "enqueue":
                self.queues[key].append(argument)
            case "dequeue":
                return self.queues[key].popleft() if self.queues[key] else None
            case "drain":
                return list(self.queues.pop(key, []))
            case "acquire" if key not in self.locks:
                self.locks.add(key)
            case "release":
                self.locks.remove(key)
            case _:
                raise Refused
        return argument


def watch_disk(is_slow: threading.Event) -> None:
    file = os.open("heartbeat", os.O_CREAT | os.O_WRONLY)
    while True:
        started = time.monotonic()
        os.write(file, b".")
        os.fsync(file)
        if time.monotonic() - started >= SLOW_SYNC_S:
            is_slow.set()
        else:
            is_slow.clear()
        time.sleep(SYNC_INTERVAL_S)


def main(switch: str) -> None:
    store = Store()
    is_slow = threading.Event()
    threading.Thread(target=watch_disk, args=[is_slow], daemon=True).start()
    for line in sys.stdin:
        request = json.loads(line)
        function = request["f"]
        key, argument = request["value"]
        if is_slow.is_set() and switch == f"ignores-{function}":
            continue
        try:
            if is_slow.is_set() and switch == f"refuses-{function}":
                raise Refused
            reply = {"type": "ok", "value": [key, store.perform(function, key, argument)]}
        except Refused:
            reply = {"type": "fail", "error": "refused"}
        print(json.dumps(request | reply), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
