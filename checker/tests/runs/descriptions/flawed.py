"""An embedded store. It is sound, except for the mistakes that MISTAKES names."""

import json
import sys

MISTAKES = "none"

with open("log", "a+", buffering=1) as log:
    log.seek(0)
    values = {} if "forgets" in MISTAKES else dict(map(json.loads, log))
    is_restarted = bool(values)
    if not is_restarted:
        print("started", file=sys.stderr, flush=True)
    for count, line in enumerate(sys.stdin):
        request = json.loads(line)
        key, value = request["value"]
        if request["f"] == "write":
            log.write(json.dumps([key, value]) + "\n")
            values[key] = value
        found = values.get(key)

        if "warns" in MISTAKES and count == 5:
            print("WARNING: index out of order", file=sys.stderr, flush=True)
        if "complains" in MISTAKES and count == 8:
            print("WARNING: page is torn", file=sys.stderr, flush=True)
        if "invents" in MISTAKES and 8 <= count < 16 and request["f"] == "read":
            found = "garbage"
        if "lags" in MISTAKES and 10 <= count < 20 and request["f"] == "read":
            found = None
        if "vanishes" in MISTAKES and is_restarted and count == 5:
            sys.exit(1)
        if "crashes" in MISTAKES and count == 20:
            sys.exit("fatal: the table of sessions is full")
        print(json.dumps({"id": request["id"], "type": "ok", "value": [key, found]}), flush=True)
