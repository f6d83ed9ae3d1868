"""An embedded store with a synced log, and a bug that its argument selects."""

import json
import os
import sys
import zlib

BUG = sys.argv[1]


def record(changes):
    body = json.dumps(changes).encode()
    return b"%08x %s\n" % (zlib.crc32(body), body)


def append(file, changes):
    rest = record(changes)
    while rest:
        rest = rest[os.write(file, rest) :]
    try:
        os.fsync(file)
    except OSError:
        if BUG != "syncs-again":
            raise
        os.fsync(file)


def rewrite(name):
    file = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    append(file, data)
    os.rename(name, "log")
    os.fsync(DIRECTORY)
    return file


DIRECTORY, data = os.open(".", os.O_RDONLY), {}
if os.path.exists("log"):
    with open("log", "rb") as old:
        for line in old:
            if line[:8] != b"%08x" % zlib.crc32(line[9:-1]):
                if BUG == "trusts-its-tail":
                    sys.exit("the log is damaged")
                break
            data.update(json.loads(line[9:]))
log, count = rewrite("new"), 0
if BUG == "chatty":
    print("opened \x1b[2J", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    (key, value), reply = request["value"], {"type": "ok"}
    if request["f"] == "read":
        reply["value"] = [key, data.get(key)]
    elif BUG == "chatty" and len(value) > 100:
        reply = {"type": "fail", "error": "too large"}
    else:
        try:
            append(log, {key: value})
            data[key], count = value, count + 1
            if count % 50 == 0 and BUG in ("none", "compacts-in-place"):
                log = rewrite("new" if BUG == "none" else "log")
        except OSError:
            if BUG != "appends-after-errors":
                raise
            reply["type"] = "info"
    print(json.dumps(reply), flush=True)
