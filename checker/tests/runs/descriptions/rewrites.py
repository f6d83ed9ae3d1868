"""A store that rewrites one file for each write, in the way that its argument names, and misses a sync.

At each start it logs what its files contain.
"""

import json
import os
import sys
from pathlib import Path

HABIT = sys.argv[1]

files = {path.name: path.read_text() for path in Path().iterdir() if path.name in ("state", "new")}
print("found", files, file=sys.stderr)
if not files:
    os.fsync(os.open("state", os.O_CREAT))
values = dict(pair.split("=") for pair in files.get("state", "").strip("<>").split())
for line in sys.stdin:
    request = json.loads(line)
    key, argument = request["value"]
    if request["f"] == "write":
        values[key] = argument
        pairs = " ".join(map("=".join, values.items()))
        with open("state" if HABIT == "truncates" else "new", "wb", buffering=0) as file:
            file.write(f"<{pairs}>".encode())
            if HABIT == "syncs-and-renames":
                os.fsync(file)
        if HABIT != "truncates":
            os.rename("new", "state")
    print(json.dumps({"id": request["id"], "type": "ok", "value": [key, values.get(key)]}), flush=True)
