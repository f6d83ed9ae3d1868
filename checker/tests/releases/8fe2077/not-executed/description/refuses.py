"""A store whose `cas` wrongly fails each third time."""

import json
import sys

values: dict[str, str] = {}
swaps = 0
for line in sys.stdin:
    request = json.loads(line)
    key, argument = request["value"]
    reply = {**request, "type": "ok"}
    if request["f"] == "read":
        reply["value"] = [key, values.get(key)]
    elif request["f"] == "write":
        values[key] = argument
    else:
        swaps += 1
        if swaps % 3 and values.get(key) == argument[0]:
            values[key] = argument[1]
        else:
            reply.update(type="fail", error="the key has another value")
    print(json.dumps(reply), flush=True)
