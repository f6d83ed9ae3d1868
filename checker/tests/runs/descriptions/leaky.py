"""A store in a file that it never syncs. With the argument `crashes`, it ends at its 20th request."""

import json
import os
import sys
import time
from pathlib import Path

CRASHES = sys.argv[1] == "crashes"
SETTING = Path(__file__).with_name("setting")

if SETTING.exists():
    print("found a setting", file=sys.stderr)
print("started <script>alert(1)</script> \x1b[2J", file=sys.stderr)
print(time.strftime("%Y-%m-%dT%H:%M:%SZ has a wrong clock", time.gmtime(time.time() - 3600)), file=sys.stderr)
for count, line in enumerate(sys.stdin):
    request = json.loads(line)
    key, value = request["value"]
    if CRASHES and count == 20:
        drawn = os.urandom(2)
        sys.exit(f"fatal: bad record {drawn[0]}" if drawn[1] % 2 else f"fatal: no space for page {drawn[0]}")
    if request["f"] == "write":
        Path(key).write_bytes(b"PAYLOAD </script>\x1b[2J\xff " + value.encode())
    elif Path(key).exists():
        value = Path(key).read_bytes().rpartition(b" ")[2].decode(errors="replace") or None
    print(json.dumps({"id": request["id"], "type": "ok", "value": [key, value]}), flush=True)
