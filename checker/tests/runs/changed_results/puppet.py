"""A client program, or a node for Maelstrom, that replies as the file in its argument prescribes."""

import json
import sys
from pathlib import Path

PROBED_KEY = "k1000000000"
WITHOUT_RESULT = ("init", "topology", "commit_offsets")

for line in sys.stdin:
    request = json.loads(line)
    fields = json.loads(Path(sys.argv[1]).read_text())
    if "body" in request:
        kind = request["body"]["type"]
        body = {"type": f"{kind}_ok", "in_reply_to": request["body"]["msg_id"]}
        if kind not in WITHOUT_RESULT:
            body |= fields
        reply = {"src": request["dest"], "dest": request["src"], "body": body}
    elif str(request["value"][0]).endswith(PROBED_KEY):
        reply = request | {"type": "ok"}
    else:
        reply = request | fields
    print(json.dumps(reply), flush=True)
