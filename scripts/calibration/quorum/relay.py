"""The client program for node.py: relays each request to the node, and prints its reply.

The setting `client_start` delays its start by this many seconds.
"""

import json
import os
import socket
import sys
import time

# In the sandbox, each node has its own network, and so the same port.
address = (os.environ["NODE"], int(os.environ.get("NODE_PORT", "8080")))
# The checker would restart a program that misses the timeout.
timeout_s = 0.8 * float(os.environ["OPERATION_TIMEOUT"])

time.sleep(float(json.loads(os.environ["SETTINGS"]).get("client_start", 0)))
connection = None
for line in sys.stdin:
    try:
        connection = connection or socket.create_connection(address, timeout_s)
        connection.sendall(line.encode())
        reply = json.loads(connection.makefile("rb").readline())
    except (OSError, ValueError) as error:
        reply = json.loads(line) | {"type": "info" if connection else "fail", "error": str(error)}
        connection = None
    print(json.dumps(reply), flush=True)
