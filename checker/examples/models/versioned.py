#!/usr/bin/env python3
"""A model for `checker verify --model`: a store whose put needs the current version of its key."""

import json
import sys
from typing import Any


def step(state: Any, call: Any) -> list[dict[str, Any]]:
    """Each possible outcome of the call: its output, and the new state if it changes."""
    if call["Op"] == "get":
        if state["Version"] == 0:
            return [{"output": {"Err": "ErrNoKey"}}]
        return [{"output": {**state, "Err": "OK"}}]
    if call["Version"] != state["Version"]:
        return [{"output": {"Err": "ErrVersion"}}]
    after = {"Value": call["Value"], "Version": state["Version"] + 1}
    return [{"output": {"Err": "OK"}, "state": after}]


def answer(request: Any) -> Any:
    if request["type"] == "key":
        return request["call"]["Input"]["Key"]
    if request["type"] == "init":
        return {"Value": "", "Version": 0}
    return step(request["state"], request["call"]["Input"])


for line in sys.stdin:
    print(json.dumps(answer(json.loads(line))), flush=True)
