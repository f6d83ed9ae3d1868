"""The client program for lease.py. It leaves the timeout to the checker. Usage: lease_client.py SWITCH,...

times-out        it has a timeout of its own
starts-slowly    it needs a long time before it reads its first request
connects-slowly  it needs more than its timeout after it has read its first request
prefers-first    the same, but only for other nodes than the first
never-replies    it reads its requests, and prints nothing
"""

import json
import os
import socket
import sys
import time

START_S = 8
CONNECT_S = 1.5

switches = sys.argv[1].split(",")
timeout_s = 0.9 * float(os.environ["OPERATION_TIMEOUT"]) if "times-out" in switches else None
if "starts-slowly" in switches:
    time.sleep(START_S)

for number, line in enumerate(sys.stdin):
    if "never-replies" in switches:
        continue
    is_slow = "connects-slowly" in switches or ("prefers-first" in switches and os.environ["NODE"] != "n1")
    if is_slow and number == 0:
        time.sleep(CONNECT_S)

    outcome = "fail"
    try:
        with socket.create_connection((os.environ["NODE"], 8080), timeout_s) as connection:
            outcome = "info"
            connection.sendall(line.encode())
            reply = json.loads(connection.makefile().readline())
    except (OSError, ValueError) as error:
        reply = json.loads(line) | {"type": outcome, "error": str(error)}
    print(json.dumps(reply), flush=True)
