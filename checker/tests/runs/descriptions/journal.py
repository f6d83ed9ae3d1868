"""Registers and queues in a log that survives kills. The argument selects a bug."""

import json
import os
import sys

BUG = sys.argv[1]
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
with open("log") as file:
    records = [json.loads(line) for line in file]
if BUG == "skips-tombstones":
    records = [record for record in records if record[1] is not None]
values = dict(records)
has_dequeued = False

for line in sys.stdin:
    request = json.loads(line)
    f, (key, value) = request["f"], request["value"]
    old = new = values.get(key)
    outcome = "ok"
    if f == "read":
        value = old
    elif f in ("write", "delete"):
        new = value
    elif f == "cas" and old == value[0]:
        new = value[1]
    elif f == "cas":
        outcome = "fail"
    elif f == "enqueue":
        new = [*(old or []), value]
    elif f == "drain":
        value, new = old, None
    elif f == "dequeue" and old:
        value, new = old[0], old[1:]
    if new != old:
        values[key] = new
        os.write(log, (json.dumps([key, new]) + "\n").encode())
        if f == "dequeue" and not has_dequeued:
            # A correct client reports this if the reply is lost.
            outcome, value, has_dequeued = "info", None, True
    print(json.dumps({"id": request["id"], "type": outcome, "value": [key, value]}), flush=True)
