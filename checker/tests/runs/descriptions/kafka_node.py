"""A node for Maelstrom's workload kafka. Its argument selects a habit or a bug."""

import collections
import json
import sys

MODE = sys.argv[1]
logs = collections.defaultdict(list)
polls = collections.Counter()
committed = {}


def poll(client, key, first):
    polls[client, key] += 1
    if MODE == "lags" and polls[client, key] % 4:
        return []
    log = logs[key][:-1] if MODE == "hides-last" else logs[key]
    return list(enumerate(log[first:], first))[:8]


def committed_offset(key):
    if MODE == "invents-commits":
        return 1_000_000
    if MODE == "commits-at-send":
        return len(logs[key])
    if MODE == "reports-next":
        return committed.get(key, -1) + 1
    return committed.get(key, -1 if MODE == "reports-minus-one" else 0)


def handle(client, body):
    if body["type"] == "send":
        logs[body["key"]].append(body["msg"])
        return {"offset": len(logs[body["key"]]) - 1}
    if body["type"] == "poll":
        return {"msgs": {key: poll(client, key, first) for key, first in body["offsets"].items()}}
    if body["type"] == "list_committed_offsets":
        return {"offsets": {key: committed_offset(key) for key in body["keys"]}}
    if body["type"] == "commit_offsets":
        committed.update(body["offsets"])
        if MODE == "doubts-commits" and int(client[1:]) < 1000:
            return {"type": "error", "code": 13}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **handle(message["src"], body)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
