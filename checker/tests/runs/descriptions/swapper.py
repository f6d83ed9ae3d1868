"""An embedded store of registers in memory. The argument selects how it handles a `cas`.

  reports  correctly, with the documented message for a mismatch
  silent   correctly, but a mismatch is a bare failure
  blind    it ignores the expected value
  refuses  as `reports`, but every third `cas` that should succeed reports a mismatch
"""

import json
import sys

HABIT = sys.argv[1]
values: dict[str, str] = {}
matches = 0

for line in sys.stdin:
    request = json.loads(line)
    key, argument = request["value"]
    reply = {"id": request["id"], "type": "ok", "value": [key, values.get(key)]}
    if request["f"] == "write":
        values[key] = argument
    elif request["f"] == "cas":
        is_match = values.get(key) == argument[0] or HABIT == "blind"
        matches += is_match
        if is_match and (HABIT != "refuses" or matches % 3):
            values[key] = argument[1]
        else:
            reply |= {"type": "fail", "error": None if HABIT == "silent" else "the key has another value"}
    print(json.dumps(reply), flush=True)
