"""Correct registers that n3 keeps. Usage: central_store.py node|client HABIT

  cas-at-n3  clients of the other nodes refuse each `cas`
  late       a write shows 50 ms after its acknowledgement
"""

import json
import os
import socket
import socketserver
import sys
import threading

ROLE, HABIT = sys.argv[1:]
REFUSAL = {"type": "fail", "error": "refused"}
values = {}
lock = threading.RLock()


def write(key, value):
    with lock:
        values[key] = value


def perform(function, key, argument):
    if function == "read":
        argument = values.get(key)
    elif function == "write" and HABIT == "late":
        threading.Timer(0.05, write, [key, argument]).start()
    elif function == "write":
        write(key, argument)
    elif values.get(key) == argument[0]:
        write(key, argument[1])
    else:
        return REFUSAL
    return {"type": "ok", "value": [key, argument]}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        request = json.loads(self.rfile.readline())
        with lock:
            reply = perform(request["f"], *request["value"])
        self.wfile.write(json.dumps(reply).encode())


def call(line):
    if HABIT == "cas-at-n3" and json.loads(line)["f"] == "cas" and os.environ["NODE"] != "n3":
        return REFUSAL
    try:
        with socket.create_connection(("n3", 8080)) as connection:
            connection.sendall(line.encode())
            return json.load(connection.makefile())
    except (OSError, ValueError) as error:
        return {"type": "info", "error": str(error)}


if ROLE == "node":
    socketserver.TCPServer.allow_reuse_address = True
    socketserver.TCPServer(("", 8080), Handler).serve_forever()
for line in sys.stdin:
    print(json.dumps(json.loads(line) | call(line)), flush=True)
