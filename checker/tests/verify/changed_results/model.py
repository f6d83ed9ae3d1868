"""A register, for the layouts of formats.rs."""

import json
import sys


def of_etcd(call, output):
    """Values stand for their revisions, which are unique."""
    if call["Type"] == "range":
        entries = output and output["Range"]["KVs"]
        return "read", None, entries[0]["ModRevision"] if entries else 0
    new = call["Txn"]["OperationsOnSuccess"][0]["Put"]["ModRevision"]
    if "Conditions" not in call["Txn"]:
        return "write", new, None
    old = call["Txn"]["Conditions"][0]["ExpectedRevision"]
    return "cas", [old, new], output and "Failure" not in output["Txn"]


def parts(request):
    """The function, the argument and the recorded result."""
    call, output = request["call"], request.get("output")
    if "Type" in call.get("Input", {}):
        return of_etcd(call["Input"], output)
    if "Input" in call:
        result = output and output.get("Ok", output.get("Value"))
        return call["Input"]["Op"], call["Input"]["Value"], result
    if "op" in call:
        return call["op"], call["input"], output
    if call["f"] == "cas":
        return "cas", call["value"], "completion" not in request
    return call["f"], call["value"], None if output == call["value"] else output


def step(request):
    state = request["state"] or None
    function, argument, recorded = parts(request)
    if function == "read":
        result, recorded = state, None if recorded == 0 else recorded
    elif function == "cas":
        result = state == (argument[0] or None)
        state = argument[1] if result else state
    else:
        result, state = None, argument
    return [{"state": state}] if "output" not in request or recorded == result else []


for line in sys.stdin:
    request = json.loads(line)
    answer = None
    if request["type"] == "step":
        answer = step(request)
    elif request.get("completion") == {"error": ["mismatch"]}:
        answer = {"key": None, "outcome": "ok"}
    print(json.dumps(answer), flush=True)
