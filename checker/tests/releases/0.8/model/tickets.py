"""A model of counters that hand out tickets. It uses each field of requests and answers."""

import json
import sys


def step(request):
    state, call = request["state"], request["call"]
    if state["counter"] != call["counter"]:
        sys.exit("wrong key")
    if call["f"] == "take":
        # A counter may skip a number.
        tickets = [state["last"] + 1, state["last"] + 2]
        return [{"output": ticket, "state": state | {"last": ticket}} for ticket in tickets]
    if call["f"] == "peek":
        if (request["output"], request["completion"]) != (3, {"by": "leader"}):
            sys.exit("wrong output or completion")
        return [{"output": state["last"]}]
    if call["f"] == "close":
        return [{}] if state["last"] > 0 else []
    sys.exit("unknown operation")


for line in sys.stdin:
    request = json.loads(line)
    if request["type"] == "key":
        answer = request["call"]["counter"]
    elif request["type"] == "init":
        answer = {"counter": request["key"], "last": 0}
    else:
        answer = step(request)
    print(json.dumps(answer), flush=True)
