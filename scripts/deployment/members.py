"""Members that start with etcd's flags, and the calls of an operator."""

import base64
import http.client
import json
import shutil
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from hosts import Network
from testbed import Failure, Node, certify, run

Json = dict[str, Any]
CLIENT_PORT = 2379
PEER_PORT = 2380
# Far above what any step needs, so that a busy machine fails no test.
PATIENCE_S = 60


class CallFailed(Exception):
    """A call has no result. It may have taken effect."""


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def eventually(demand: str, attempt: Callable[[], object]) -> None:
    """Repeats an attempt until it returns a true value."""
    deadline = time.monotonic() + PATIENCE_S
    last_error = ""
    while time.monotonic() < deadline:
        try:
            if attempt():
                return
        except (CallFailed, ConnectionRefusedError) as error:
            last_error = f": {error}"
        time.sleep(0.1)
    raise Failure(f"not within {PATIENCE_S} s: {demand}{last_error}")


class Member(Node):
    def __init__(self, number: int, home: Path, program: Path, network: Network) -> None:
        super().__init__(number, home, program)
        self.host = network.add(f"{self.name}.test")
        # The members that its --initial-cluster names.
        self.initial: list[Member] = []
        self.is_founder = True

    def open(self, path: str, request: Json, timeout_s: float) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection("127.0.0.1", CLIENT_PORT, timeout=timeout_s)
        with self.host.entered():
            connection.connect()
        connection.request("POST", f"/v3/{path}", json.dumps(request), {"Connection": "close"})
        return connection.getresponse()

    def call(self, path: str, request: Json | None = None, timeout_s: float = 3) -> Json:
        """Raises ConnectionRefusedError if the request was not sent."""
        try:
            with self.open(path, request or {}, timeout_s) as response:
                reply: Json = json.loads(response.read())
        except ConnectionRefusedError:
            raise
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise CallFailed(repr(error)) from error
        if "header" not in reply:
            raise CallFailed(reply.get("message", reply))
        return reply

    def put(self, key: bytes, value: bytes = b"", timeout_s: float = 3) -> Json:
        return self.call("kv/put", {"key": encoded(key), "value": encoded(value)}, timeout_s)

    def id(self) -> str:
        return str(self.call("maintenance/status")["header"]["member_id"])

    def leads(self) -> bool:
        status = self.call("maintenance/status")
        return bool(status.get("leader") == status["header"]["member_id"])

    def await_service(self) -> None:
        eventually(f"{self.name} accepts a write", lambda: self.put(b"probe"))

    def save_snapshot(self, file: Path) -> None:
        with self.open("maintenance/snapshot", {}, PATIENCE_S) as response:
            blobs = [json.loads(line)["result"].get("blob", "") for line in response]
        file.write_bytes(b"".join(map(base64.b64decode, blobs)))

    def run(self, *command: str | Path) -> str:
        with self.host.entered():
            return run(*command)

    def lose_disk(self) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


@dataclass
class Cluster:
    network: Network
    directory: Path
    # The program of new members.
    program: Path
    uses_names: bool = True
    uses_tls: bool = False
    # The address at which members listen for clients.
    client_address: str = "127.0.0.1"
    flags: list[str] = field(default_factory=list)
    members: list[Member] = field(default_factory=list)

    def new_member(self) -> Member:
        return Member(len(self.network.hosts) + 1, self.directory, self.program, self.network)

    def found(self, count: int) -> None:
        self.members = [self.new_member() for _ in range(count)]
        for member in self.members:
            member.initial = list(self.members)
            self.start(member)
        for member in self.members:
            member.await_service()

    def scheme(self) -> str:
        return "https" if self.uses_tls else "http"

    def peer_url(self, member: Member) -> str:
        return f"{self.scheme()}://{member.host.name if self.uses_names else member.host.address}:{PEER_PORT}"

    def identify(self, member: Member) -> None:
        member.identify_as_member({other.name: self.peer_url(other) for other in member.initial})

    def start(self, member: Member, client_port: int = CLIENT_PORT) -> None:
        self.identify(member)
        member.flags = [
            f"--initial-cluster-state={'new' if member.is_founder else 'existing'}",
            f"--listen-peer-urls={self.scheme()}://0.0.0.0:{PEER_PORT}",
            f"--listen-client-urls=http://{self.client_address}:{client_port}",
            f"--advertise-client-urls=http://127.0.0.1:{CLIENT_PORT}",
            *(self.certificate_flags(member) if self.uses_tls else []),
            *self.flags,
        ]
        # Not as a flag, which etcd would refuse.
        is_open = not self.uses_tls or self.client_address != "127.0.0.1"
        member.variables = {"QUORATE_INSECURE": str(is_open)}
        with member.host.entered():
            member.start()

    def certificate_flags(self, member: Member) -> list[str]:
        authority = self.directory / "authority"
        own = self.directory / member.name
        host = f"DNS:{member.host.name}" if self.uses_names else f"IP:{member.host.address}"
        certify(own, authority, host)
        return [
            f"--peer-cert-file={own}.crt",
            f"--peer-key-file={own}.key",
            f"--peer-trusted-ca-file={authority}.crt",
            "--peer-client-cert-auth",
        ]

    def listed(self) -> list[Json]:
        members: list[Json] = self.members[0].call("cluster/member/list", {"linearizable": True})["members"]
        return members

    def find(self, member: Member) -> Json | None:
        """The entry of a member in the list, whatever the scheme of its URL."""
        endpoint = self.peer_url(member).partition("://")[2]
        return next((entry for entry in self.listed() if entry["peerURLs"][0].endswith(f"://{endpoint}")), None)

    def add(self, member: Member) -> None:
        operator = self.members[0]
        request = {"peerURLs": [self.peer_url(member)]}

        def is_added() -> object:
            return self.find(member) or operator.call("cluster/member/add", request, 10)

        eventually(f"{member.name} is added", is_added)
        member.initial = [*self.members, member]
        member.is_founder = False
        self.start(member)
        self.members = member.initial.copy()
        member.await_service()
        eventually(f"{member.name} votes", lambda: not member.call("maintenance/status").get("isLearner"))

    def remove(self, member: Member) -> None:
        self.members = [other for other in self.members if other is not member]

        def is_removed() -> bool:
            entry = self.find(member)
            if entry:
                self.members[0].call("cluster/member/remove", {"ID": entry["ID"]}, 10)
            return entry is None

        eventually(f"{member.name} is removed", is_removed)
