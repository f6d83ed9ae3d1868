"""Starts, awaits, restarts and stops the nodes of tests: quorate-node, quorate-etcd and etcd.

Python scripts import this module. Shell scripts run it through testbed.sh, which lists its requests.
"""

import contextlib
import http.client
import itertools
import os
import random
import shlex
import signal
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Self

MB = 1_000_000
# The time for anything that a sound cluster does, even beside other work.
TIMEOUT_S = 120
# A node that outlives a signal by this time is killed.
STOP_TIMEOUT_S = 10
BLOCK_PORTS = 10
# The blocks are below the ports of outgoing connections, so none is taken while its node restarts.
FIRST_PORTS = itertools.cycle(random.sample(range(10_000, 32_000, BLOCK_PORTS), 2_000))


class Failure(Exception):
    """The nodes have broken a demand of the test."""


class Node:
    """A server. Its data, its log and its process id are in `home`. A change of a field applies to the next start."""

    def __init__(self, number: int, home: Path, program: Path) -> None:
        self.number = number
        self.name = f"n{number}"
        self.home = home
        self.directory = home / self.name
        self.log = home / f"{self.name}.log"
        self.program = program
        # The flags that name the node, its data and its cluster.
        self.identity: list[str] = []
        self.flags: list[str] = []
        self.variables: dict[str, str] = {}
        # A command that runs the program with a limit.
        self.limiter: list[str] = []
        # The port of etcd's API on loopback; zero if the node has none, or `flags` name it.
        self.port = 0
        # What a client needs if the node requires TLS.
        self.tls: ssl.SSLContext | None = None
        self.process: subprocess.Popen[bytes] | None = None

    def url(self) -> str:
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.port}"

    def command(self) -> list[str]:
        """The command without its limiter."""
        listener = [f"--listen-client-urls={self.url()}"] if self.port else []
        return [str(self.program), *self.identity, *listener, *self.flags]

    def identify_as_member(self, peer_urls: dict[str, str]) -> None:
        """Uses the flags of etcd. `peer_urls` has the initial members by their names, and includes this one."""
        self.identity = [
            f"--name={self.name}",
            f"--data-dir={self.directory}",
            f"--initial-advertise-peer-urls={peer_urls[self.name]}",
            "--initial-cluster=" + ",".join(f"{name}={url}" for name, url in peer_urls.items()),
        ]

    def limit_memory(self, size_bytes: int) -> None:
        self.limiter = ["prlimit", f"--data={size_bytes}"]

    def start(self) -> None:
        # Variables named ETCD_* would configure the server.
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*self.limiter, *self.command()], env=inherited | self.variables,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.log.with_suffix(".pid").write_text(f"{self.process.pid}\n")

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process is None:
            return
        self.process.send_signal(how)
        try:
            self.process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.process = None

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def ended(self) -> str | None:
        """Describes the end of a node that nobody has stopped."""
        if self.process is None or self.process.poll() is None:
            return None
        lines = self.log.read_text().splitlines() or ["its log is empty"]
        reason = next((line for line in lines if "alloc" in line), lines[-1])
        return f"{self.name} has ended with the code {self.process.returncode}: {reason[-200:]}"

    def is_healthy(self) -> bool:
        connection: http.client.HTTPConnection
        if self.tls:
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=5, context=self.tls)
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=5)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", "/health")
            return connection.getresponse().status == http.HTTPStatus.OK
        return False


class Cluster:
    """At most five nodes at free ports of loopback. Call `format` or `use_etcd_flags`, and then `start`.

    quorate-node and kv must be beside `program`, unless that is etcd. The end of a `with` block kills the nodes.
    """

    node_class = Node

    def __init__(self, home: Path, program: Path, count: int = 3, flags: Sequence[str] = ()) -> None:
        home.mkdir(parents=True, exist_ok=True)
        self.home = home
        self.programs = program.parent
        self.file = home / "cluster.json"
        self.nodes: Sequence[Node] = [self.node_class(number, home, program) for number in range(1, count + 1)]

        ports = free_ports()
        self.peer_ports = ports[:count]
        for node, port in zip(self.nodes, ports[count:2 * count], strict=True):
            node.port = 0 if program.name == "quorate-node" else port
            node.flags = list(flags)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def format(self, groups: int = 1) -> None:
        """Creates the cluster file and the data directories."""
        program = self.programs / "quorate-node"
        run(program, "init", f"--nodes={len(self.nodes)}", f"--groups={groups}", f"--dir={self.home}",
            f"--base-port={self.peer_ports[0]}")
        for node in self.nodes:
            node.identity = [f"--id={node.number}", f"--cluster={self.file}", f"--data={node.directory}"]
            run(program, "format", *node.identity)

    def use_etcd_flags(self) -> None:
        """Lets the nodes form a cluster at their first start."""
        peer_urls = {node.name: f"http://127.0.0.1:{port}" for node, port in zip(self.nodes, self.peer_ports, strict=True)}
        for node in self.nodes:
            node.identify_as_member(peer_urls)
            node.flags += [f"--listen-peer-urls={peer_urls[node.name]}", f"--advertise-client-urls={node.url()}"]

    def require_tls(self) -> None:
        """Clients then need ca.crt, client.crt and client.key, which are in `home`."""
        authority = self.home / "ca"
        server = self.home / "node"
        client = self.home / "client"
        certify(server, authority, "IP:127.0.0.1")
        certify(client, authority)

        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.load_verify_locations(f"{authority}.crt")
        tls.load_cert_chain(f"{client}.crt", f"{client}.key")
        for node in self.nodes:
            node.tls = tls
            node.flags += [f"--cert-file={server}.crt", f"--key-file={server}.key", f"--trusted-ca-file={authority}.crt",
                           "--client-cert-auth"]

    def start(self) -> None:
        for node in self.nodes:
            node.start()

    def kill(self) -> None:
        for node in self.nodes:
            node.kill()

    def restart(self) -> None:
        """Kills all running nodes, and then starts them."""
        self.require_running()
        running = [node for node in self.nodes if node.process]
        for node in running:
            node.kill()
        for node in running:
            node.start()

    def ended(self) -> str | None:
        """Describes the first node that has ended by itself."""
        return next(filter(None, map(Node.ended, self.nodes)), None)

    def require_running(self) -> None:
        ended = self.ended()
        require(not ended, str(ended))

    def await_that(self, what: str, holds: Callable[[], object], timeout_s: float = TIMEOUT_S) -> None:
        """Fails at once if a node ends."""
        def holds_while_running() -> object:
            self.require_running()
            return holds()

        await_that(what, holds_while_running, timeout_s)

    def await_service(self) -> None:
        """Waits until all nodes serve and, if they have a cluster file, have all entries."""
        for node in self.nodes:
            if node.port:
                self.await_that(f"{node.name} serves", node.is_healthy)
        if self.file.exists():
            self.await_entries()

    def await_entries(self) -> None:
        # In the background, because kv would wait for ever for a node that has ended.
        command = [*self.kv_command(), "member", "list", "--wait"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as kv:
            try:
                self.await_that("all nodes have all entries", lambda: kv.poll() is not None)
            finally:
                kv.kill()
            _, errors = kv.communicate()
        require(kv.returncode == 0, f"kv member list --wait: {errors.strip()[-300:]}")

    def kv_command(self, programs: Path | None = None) -> list[str]:
        """`programs` is the directory of another kv than that beside the nodes."""
        return [str((programs or self.programs) / "kv"), f"--cluster={self.file}", "--timeout-ms=30000"]

    def kv(self, *arguments: str) -> str:
        return run(*self.kv_command(), *arguments)


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise Failure(otherwise)


def await_that(what: str, holds: Callable[[], object], timeout_s: float = TIMEOUT_S) -> None:
    deadline = time.monotonic() + timeout_s
    while not holds():
        require(time.monotonic() < deadline, f"after {timeout_s} s, still not: {what}")
        time.sleep(0.1)


def run(*command: str | Path) -> str:
    """Returns the output of a command, which must succeed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S,
                          check=False)
    require(done.returncode == 0, f"{' '.join(map(str, command))}: {done.stderr.strip()[-300:]}")
    return done.stdout


def free_ports() -> range:
    """Returns `BLOCK_PORTS` ports of loopback that are free for TCP and UDP, and that no recent call has returned."""
    for first in itertools.islice(FIRST_PORTS, 1_000):
        ports = range(first, first + BLOCK_PORTS)
        with contextlib.suppress(OSError):
            for port, kind in itertools.product(ports, [socket.SOCK_STREAM, socket.SOCK_DGRAM]):
                with socket.socket(type=kind) as probe:
                    probe.bind(("127.0.0.1", port))
            return ports
    raise Failure("too few ports from 10000 to 32000 are free")


def certify(path: Path, authority: Path, host: str = "") -> None:
    """Writes PATH.key and PATH.crt, and those of `authority` if they are missing. `host` is DNS:NAME or IP:ADDRESS."""
    def issue(subject: Path, *options: str) -> None:
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{subject}.key"]
        certificate = ["-x509", "-days", "2", "-subj", f"/CN={subject.name}", "-out", f"{subject}.crt"]
        run("openssl", "req", *key, *certificate, *options)

    if not authority.with_suffix(".crt").exists():
        issue(authority)
    signer = ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key"]
    names = ["-addext", f"subjectAltName={host}"] if host else []
    issue(path, *signer, "-addext", "basicConstraints=critical,CA:FALSE", *names)


def clean_up_at_sigterm() -> None:
    """Makes the signal end the `with` and `finally` blocks, which stop the children."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))


def answer(clusters: dict[str, Cluster], action: str, home: str, *arguments: str) -> list[str]:
    """Runs a request of testbed.sh, and returns the words of the reply."""
    def named_nodes() -> Sequence[Node]:
        nodes = clusters[home].nodes
        return [nodes[int(number) - 1] for number in arguments] or nodes

    match action, arguments:
        case "format", (program, *flags):
            clusters[home] = Cluster(Path(home), Path(program), flags=flags)
            clusters[home].format()
        case "members", (program, count, *flags):
            clusters[home] = Cluster(Path(home), Path(program), int(count), flags)
            clusters[home].use_etcd_flags()
        case "tls", ():
            clusters[home].require_tls()
        case "memory", (size_mb,):
            for node in clusters[home].nodes:
                node.limit_memory(int(size_mb) * MB)
        case "start", _:
            for node in named_nodes():
                node.start()
        case "kill", _:
            for node in named_nodes():
                node.kill()
        case "await", ():
            clusters[home].await_service()
        case "check", ():
            clusters[home].require_running()
        case "urls", ():
            return [node.url() for node in clusters[home].nodes]
        case "identity", (_,):
            return named_nodes()[0].identity
        case _:
            raise Failure(f"unexpected request: {action} {' '.join(arguments)}")
    return []


def main() -> None:
    """Answers each line of the input. The nodes end with the input, and after a failed request."""
    clean_up_at_sigterm()
    clusters: dict[str, Cluster] = {}
    try:
        for line in sys.stdin:
            print(*answer(clusters, *shlex.split(line)), sep="\t", flush=True)
    except (Failure, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"testbed.py: {error}")
    finally:
        for cluster in clusters.values():
            cluster.kill()


if __name__ == "__main__":
    main()
