"""A store that logs the time of its start. With the argument `spins`, it invents a value and then hangs."""

import json
import sys
import time

print("started", time.time(), file=sys.stderr)
with open("log", "a+") as log:
    log.seek(0)
    values = dict(map(json.loads, log))
for number, line in enumerate(sys.stdin):
    request = json.loads(line)
    key, argument = request["value"]
    while "invented" in values.values() and request["f"] == "write":
        pass
    if request["f"] == "write":
        values[key] = argument
        with open("log", "a") as log:
            log.write(json.dumps([key, argument]) + "\n")
    elif sys.argv[1] == "spins" and number > 30:
        values[key] = "invented"
    print(json.dumps({"id": request["id"], "type": "ok", "value": [key, values.get(key)]}), flush=True)
