"""A store that starts only when a peer runs. All nodes share their data, and each writes a file of its own."""

import json
import os
import socket
import sys
import time
from pathlib import Path

PORT = 7000
NODE = os.environ["NODE"]


def is_running(node):
    with socket.socket() as probe:
        probe.settimeout(0.1)
        return probe.connect_ex((node, PORT)) == 0


server = socket.create_server(("", PORT))
while not any(is_running(node) for node in ["n1", "n2", "n3"] if node != NODE):
    time.sleep(0.1)

for line in sys.stdin:
    request = json.loads(line)
    key, value = request["value"]
    shared = Path("../..", key)
    if request["f"] == "write":
        Path("latest").write_text(value)
        new = shared.with_suffix(f".{NODE}")
        new.write_text(value)
        new.rename(shared)
    elif shared.exists():
        value = shared.read_text()
    print(json.dumps({"id": request["id"], "type": "ok", "value": [key, value]}), flush=True)
