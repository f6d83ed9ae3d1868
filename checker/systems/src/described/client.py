"""Performs operations of `checker run` on one node, with GET /KEY and PUT /KEY.

Reads one JSON object per line, and writes each back with its outcome as "type":
  ok    it happened; a read also returns the value, or null for a missing key
  fail  it definitely did not happen
  info  unknown, such as after a timeout. If in doubt, never write "fail".
If you add "cas", and the key has another value, write "fail" with the "error" ["mismatch", VALUE],
["missing"] or just ["mismatch"]. That is checked like a read, so a lost race needs another "error".
Print all else to standard error, which is in store/latest/nodes/clients.log. The variable WORKLOAD
has the name of the workload, and SETTINGS the settings of the description as JSON.
"""

from __future__ import annotations

import json
import os
import sys
from http.client import HTTPConnection, HTTPException

NODE = os.environ["NODE"]
PORT = int(os.environ.get("NODE_PORT", "8080"))  # `checker run --endpoints` sets this variable.
TIMEOUT = float(os.environ["OPERATION_TIMEOUT"])

DONE = {200, 201, 204}
# With these statuses, the store has not executed the request. Others, such as 303, 408 and 5xx, can
# follow a write that took effect. Add a status only if the manual of your store promises this.
REJECTED = {307, 308, 400, 401, 403, 404, 405, 412, 413, 415, 421, 429}


def perform(node: HTTPConnection, key: str, new: str | None) -> dict[str, object]:
    """Writes `new`, or reads if it is None. Returns the fields of the reply."""
    try:
        node.connect()
    except OSError as error:
        return {"type": "fail", "error": f"not sent: {error}"}
    try:
        node.request("GET" if new is None else "PUT", f"/{key}", new)
        response = node.getresponse()
        status, body = response.status, response.read().decode(errors="replace")
    except (OSError, HTTPException) as error:
        return {"type": "info", "error": repr(error)}
    if status in DONE:
        return {"type": "ok", "value": [key, new or body or None]}
    if status == 404 and new is None:
        return {"type": "ok", "value": [key, None]}
    if status in REJECTED:
        return {"type": "fail", "error": f"HTTP {status}: {body:.200}"}
    return {"type": "info", "error": f"HTTP {status} is neither in DONE nor in REJECTED of the client: {body:.200}"}


for line in sys.stdin:  # {"f":"write","id":1017,"process":3,"type":"invoke","value":["k7","3.1"]}
    request = json.loads(line)
    # A connection for each operation, so that no late response is taken for the next one.
    connection = HTTPConnection(NODE, PORT, timeout=TIMEOUT)
    print(json.dumps({**request, **perform(connection, *request["value"])}), flush=True)
    connection.close()
