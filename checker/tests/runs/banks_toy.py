"""A client program for banks, whose store is one locked file. Its argument names a flaw."""

import fcntl
import json
import os
import sys
import time

FLAW = sys.argv[1]
LAG_S = 0.7

for count, line in enumerate(sys.stdin, 1):
    op = json.loads(line)
    key, transfer = op["value"]
    op["type"] = "ok"
    with open("log", "a+") as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        log.seek(0)
        entries = [entry for entry in map(json.loads, log) if entry[0] == key]
        if op["f"] == "read" and os.environ["NODE"] == "n2":
            if FLAW == "lags":
                entries = [entry for entry in entries if entry[1] < time.time() - LAG_S]
            if FLAW == "stuck" or (FLAW == "lags" and count % 2):
                entries = []
        balances = entries[-1][2] if entries else [20] * 5
        # Process 0 comes to n2 only to wait for the transfers.
        is_waiting = op["f"] == "read" and op["process"] == 0 and os.environ["NODE"] == "n2"
        if FLAW == "tears" and entries and is_waiting and not os.path.exists("torn"):
            open("torn", "w").close()
            balances[0] += 7

        if op["f"] == "read":
            op["value"][1] = None if key == "k1000000000" else dict(enumerate(balances))
        elif balances[transfer["from"]] < transfer["amount"]:
            op["type"] = "fail"
        elif FLAW != "loses" or count % 5:
            balances[transfer["from"]] -= transfer["amount"]
            balances[transfer["to"]] += transfer["amount"]
            log.write(json.dumps([key, time.time(), balances]) + "\n")
    print(json.dumps(op), flush=True)
