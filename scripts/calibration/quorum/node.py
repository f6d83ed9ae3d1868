"""A node of replicated registers, with bugs of progress. Usage: node.py NUMBER HOST:PORT,... SWITCH,...

Each operation reads from a majority and then writes to a majority (Attiya, Bar-Noy and Dolev), so the registers are
linearizable whichever node leads. The leader only decides progress: the first majority of a write must include it.
The leader is the first node that replies to pings. Clients use TCP, and peers use UDP at the same port.
  keeps-leader      n1 is never replaced
  needs-refusal     n1 is replaced only if it refuses connections: after a kill, but not during a pause
  stalls-later      while n1 is replaced, each node accepts only one write, soon after the failover
  needs-fast-links  a node refuses writes while the round trips to a peer are slow
  loses-shard       while n1 is replaced, the keys with an odd number accept no write
  reads-need-all    a node refuses reads while any peer is silent
  drains            after SIGTERM, a node serves for one more second; that alone is not a bug
  forgets           a node ignores its log at a restart
  half-suffices     half of the nodes count as a majority
  impatient         a node that does not hear n1 claims the lead every other second
  drops-old-keys    a node that was cut off or paused no longer shows the values from before, until its restart
  stops-WHAT        while a peer is silent, but for at most 9 s, a node refuses a function or a key, as in stops-k7
  stalls-at-return  for 13 s after its restart or the return of a peer, a node refuses writes
  stuck             after its first restart, n3 never accepts a write again
These switches are no bugs:
  syncs             a node syncs its log before it replies
  hangs             a node does not reply to a request that it refuses
  slow              each request takes half a second
  warms-up          a new node refuses its first write
"""

import json
import os
import signal
import socket
import sys
import threading
import time
from collections import deque
from contextlib import suppress
from pathlib import Path

PING_INTERVAL_S = 0.25
SILENCE_MAX_S = 0.6
QUORUM_TIMEOUT_S = 0.5
# The fault `delay` adds at least 2 ms in each direction.
SLOW_ROUND_TRIP_S = 0.004
# A later write could split a short fault into gaps that are all allowed.
STALLS_AFTER_S = 1.5
DRAIN_S = 1.0
STOP_S = 9.0
RETURN_STALL_S = 13.0
SLOW_REQUEST_S = 0.5
DATAGRAM_BYTES = 1 << 16

Address = tuple[str, int]
# A counter, a random word that orders concurrent writes, and the value as JSON. The greatest version is the latest.
Version = tuple[int, str, str]
UNWRITTEN: Version = (0, "", "null")


class Replica:
    """The latest version of each key. Unless it is synced, the log survives a kill but not a power loss."""

    def __init__(self, switches: set[str]) -> None:
        self.is_new = not Path("log").exists()
        self.log = os.open("log", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        self.syncs = "syncs" in switches
        if self.syncs:
            os.fsync(self.log)
            os.fsync(os.open(".", os.O_RDONLY))
        self.dropped: dict[str, Version] = {}
        self.versions: dict[str, Version] = {}
        if "forgets" in switches:
            return
        for line in Path("log").read_text().splitlines():
            with suppress(ValueError):
                key, version = json.loads(line)
                self.versions[key] = tuple(version)

    def merge(self, key: str, version: Version) -> Version:
        if version > self.versions.get(key, UNWRITTEN):
            os.write(self.log, f"\n{json.dumps([key, version])}".encode())
            if self.syncs:
                os.fsync(self.log)
            self.versions[key] = version
        return self.versions.get(key, UNWRITTEN)


class Leadership:
    """Decides from the replies to pings which node leads, and whether this node accepts writes."""

    def __init__(self, address: Address, nodes: list[Address], switches: set[str]) -> None:
        self.nodes = nodes
        self.switches = switches
        self.leader = nodes[0]
        self.writes_since_failover = 0
        self.peers = [node for node in nodes if node != address]
        self.replied_at = dict.fromkeys(self.peers, time.monotonic())
        self.returned_at = -RETURN_STALL_S
        self.round_trips_s = {peer: deque([0.0], maxlen=3) for peer in self.peers}

    def record_reply(self, peer: Address, sent_at: float) -> None:
        if not self.is_alive(peer):
            self.returned_at = time.monotonic()
        self.replied_at[peer] = time.monotonic()
        self.round_trips_s[peer].append(time.monotonic() - sent_at)

    def is_alive(self, node: Address) -> bool:
        return node not in self.peers or time.monotonic() - self.replied_at[node] < SILENCE_MAX_S

    def elect(self) -> None:
        first = self.nodes[0]
        if "impatient" in self.switches and not self.is_alive(first) and int(time.monotonic()) % 2:
            self.leader = next(node for node in self.nodes if node not in self.peers)
        elif "impatient" in self.switches or self.is_alive(first) or "keeps-leader" in self.switches:
            self.leader = first
            self.writes_since_failover = 0
        elif "needs-refusal" not in self.switches or refuses_connections(first):
            self.leader = next(filter(self.is_alive, self.nodes))

    def is_cut_off(self) -> bool:
        return not any(map(self.is_alive, self.peers))

    def stops(self, function: str, key: str) -> bool:
        silence_s = time.monotonic() - min(self.replied_at.values())
        return not self.switches.isdisjoint({f"stops-{function}", f"stops-{key}"}) and 0 < silence_s - SILENCE_MAX_S < STOP_S

    def admit_read(self) -> bool:
        return "reads-need-all" not in self.switches or all(map(self.is_alive, self.peers))

    def admit_write(self, key: str) -> bool:
        if "stalls-at-return" in self.switches and time.monotonic() - self.returned_at < RETURN_STALL_S:
            return False
        if "loses-shard" in self.switches and self.leader != self.nodes[0] and key[-1] in "13579":
            return False
        if "needs-fast-links" in self.switches and max(map(min, self.round_trips_s.values())) >= SLOW_ROUND_TRIP_S:
            return False
        if "stalls-later" in self.switches and self.leader != self.nodes[0]:
            self.writes_since_failover += 1
            silence_s = time.monotonic() - self.replied_at[self.nodes[0]]
            return self.writes_since_failover == 1 and silence_s < STALLS_AFTER_S
        return self.is_alive(self.leader)


class Node:
    def __init__(self, address: Address, nodes: list[Address], switches: set[str]) -> None:
        self.address = address
        self.nodes = nodes
        self.quorum_size = len(nodes) // 2 + 1
        if "half-suffices" in switches:
            self.quorum_size = len(nodes) // 2
        self.switches = switches
        self.replica = Replica(switches)
        self.is_warm = "warms-up" not in switches or not self.replica.is_new
        self.leadership = Leadership(address, nodes, switches)
        if not self.replica.is_new:
            self.leadership.returned_at = time.monotonic()
        self.peer_socket = socket.socket(type=socket.SOCK_DGRAM)
        # The supervisor holds the port.
        self.peer_socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.peer_socket.bind(address)

    def run(self) -> None:
        threading.Thread(target=self.serve_peers, daemon=True).start()
        threading.Thread(target=self.ping_peers, daemon=True).start()
        listener = socket.create_server(self.address)
        while True:
            threading.Thread(target=self.serve_client, args=[listener.accept()[0]], daemon=True).start()

    def ping_peers(self) -> None:
        while True:
            for peer in self.leadership.peers:
                send(self.peer_socket, peer, "ping", time.monotonic())
            time.sleep(PING_INTERVAL_S)
            self.leadership.elect()

    def serve_peers(self) -> None:
        while True:
            datagram, sender = self.peer_socket.recvfrom(DATAGRAM_BYTES)
            match json.loads(datagram):
                case "ping", sent_at:
                    send(self.peer_socket, sender, "pong", sent_at)
                case "pong", sent_at:
                    if "drops-old-keys" in self.switches and self.leadership.is_cut_off():
                        self.replica.dropped = dict(self.replica.versions)
                    self.leadership.record_reply(sender, sent_at)
                case "merge", nonce, key, version:
                    send(self.peer_socket, sender, nonce, self.replica.merge(key, tuple(version)))

    def serve_client(self, connection: socket.socket) -> None:
        """Replies to the lines of relay.py, or to one HTTP request for whether this node leads."""
        with connection, connection.makefile() as lines, suppress(OSError):
            for line in lines:
                if line.startswith("GET"):
                    status = "200 OK" if self.leadership.leader == self.address else "503 Follower"
                    connection.sendall(f"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n".encode())
                    return
                request = json.loads(line)
                reply = request | self.perform(request["f"], *request["value"])
                if reply["type"] == "ok" or "hangs" not in self.switches:
                    connection.sendall(json.dumps(reply).encode() + b"\n")

    def refuses_write(self) -> bool:
        was_warm, self.is_warm = self.is_warm, True
        return not was_warm or ("stuck" in self.switches and self.address == self.nodes[2] and not self.replica.is_new)

    def perform(self, function: str, key: str, value: object) -> dict[str, object]:
        if "slow" in self.switches:
            time.sleep(SLOW_REQUEST_S)
        is_write = function != "read"
        if self.leadership.stops(function, key) or (is_write and self.refuses_write()):
            return {"type": "fail", "error": "unavailable"}
        if is_write and not self.leadership.admit_write(key):
            return {"type": "fail", "error": "no leader"}
        if function == "read" and not self.leadership.admit_read():
            return {"type": "fail", "error": "a peer is silent"}

        required = self.leadership.leader if is_write else self.address
        versions = self.merge_at_majority(key, UNWRITTEN, required)
        latest = max(versions)
        if is_write:
            latest = (latest[0] + 1, os.urandom(8).hex(), json.dumps(value))
        if versions != {latest}:
            self.merge_at_majority(key, latest, self.address)
        if self.replica.dropped.get(key) == latest:
            latest = UNWRITTEN
        return {"type": "ok", "value": [key, json.loads(latest[2])]}

    def merge_at_majority(self, key: str, version: Version, required: Address) -> set[Version]:
        """Returns the versions that a majority with the node `required` has afterwards, or raises TimeoutError."""
        nonce = os.urandom(8).hex()
        replies: dict[Address, Version] = {}
        with socket.socket(type=socket.SOCK_DGRAM) as caller:
            caller.settimeout(QUORUM_TIMEOUT_S)
            for node in self.nodes:
                send(caller, node, "merge", nonce, key, version)
            while len(replies) < self.quorum_size or required not in replies:
                datagram, sender = caller.recvfrom(DATAGRAM_BYTES)
                reply = json.loads(datagram)
                if reply[0] == nonce:
                    replies[sender] = tuple(reply[1])
        return set(replies.values())


def send(sender: socket.socket, receiver: Address, *message: object) -> None:
    with suppress(OSError):
        sender.sendto(json.dumps(message).encode(), receiver)


def refuses_connections(node: Address) -> bool:
    try:
        socket.create_connection(node, timeout=0.1).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def main(number: str, endpoints: str, switches: str) -> None:
    nodes = [(host, int(port)) for host, port in (endpoint.split(":") for endpoint in endpoints.split(","))]
    if "drains" in switches.split(","):
        signal.signal(signal.SIGTERM, lambda *_: threading.Timer(DRAIN_S, os._exit, [0]).start())
    Node(nodes[int(number) - 1], nodes, set(switches.split(","))).run()


if __name__ == "__main__":
    main(*sys.argv[1:])
