"""Measures quorate-etcd beside etcd, with the kernel's traffic shaper at each host.

Usage: bottleneck.py DIRECTORY PROGRAM ETCD
Each link and each system gets a new cluster of three members. The bytes are those that all of them send.
"""

import random
import socket
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from hosts import Network
from measure import follower, leader, seconds
from members import CLIENT_PORT, CallFailed, Cluster, Member, encoded, eventually

RATES_MBIT_PER_S = [2, 20, 100]
QUEUES_MS = [20, 400]
LARGEST_PUT_BYTES = 1_500_000
VALUE_BYTES = 50_000
# A member lacks as many bytes as its link carries in this time, and a backup has as many.
TRANSFER_S = 3
TIMEOUT_S = 60
# After this time, the preferred leader has taken the lead. It must not do so with a narrow uplink.
SETTLING_S = 10
# The uplinks of the followers and of the client, while the leader sends at 20 Mbit/s.
UPLINKS_KBIT_PER_S = [128, 512]


@dataclass
class Cost:
    seconds: float
    sent_bytes: int

    def __str__(self) -> str:
        return "failed" if self.seconds == float("inf") else f"{self.seconds:.2f} s, {self.sent_bytes / 1e6:.1f} MB"


@dataclass
class Trial:
    """One cluster on one kind of link."""

    cluster: Cluster
    mbit_per_s: int
    queue_ms: int
    # The rate of all hosts but the leader's, if it is lower.
    uplink_mbit_per_s: float | None = None

    def cost(self, operation: Callable[[], object]) -> Cost:
        hosts = [member.host for member in self.cluster.members]
        for host in hosts:
            host.limit(self.mbit_per_s, self.queue_ms)
        if self.uplink_mbit_per_s:
            leading = leader(self.cluster).host
            for host in hosts:
                if host is not leading:
                    host.limit(self.uplink_mbit_per_s, self.queue_ms)
        before = sum(host.sent_bytes for host in hosts)
        cost = Cost(seconds(operation), sum(host.sent_bytes for host in hosts) - before)
        for host in hosts:
            host.lift_limit()
        return cost

    def fall_behind(self, prefix: bytes) -> Member:
        """Returns a stopped member that lacks the key `prefix`, and many before it."""
        lagging = follower(self.cluster)
        leading = leader(self.cluster)
        lagging.kill()
        for number in range(self.mbit_per_s * 125_000 * TRANSFER_S // VALUE_BYTES):
            leading.put(b"%s/%d" % (prefix, number), random.randbytes(VALUE_BYTES), TIMEOUT_S)
        leading.put(prefix)
        return lagging

    def catch_up(self, lagging: Member, key: bytes) -> None:
        self.cluster.start(lagging)
        request = {"key": encoded(key), "serializable": True}
        eventually("the member catches up", lambda: lagging.call("kv/range", request, 0.2).get("kvs"))

    def catch_up_beside_puts(self) -> tuple[Cost, str]:
        """Also returns the longest of the small puts meanwhile, and whether there was an election."""
        leading = leader(self.cluster)
        lagging = self.fall_behind(b"first")
        term = leading.put(b"probe")["header"]["raft_term"]
        times: list[float] = []
        is_over = threading.Event()

        def put_until_over() -> None:
            while not is_over.wait(0.1):
                times.append(seconds(partial(leading.put, b"probe")))

        writer = threading.Thread(target=put_until_over)
        writer.start()
        cost = self.cost(partial(self.catch_up, lagging, b"first"))
        is_over.set()
        writer.join()
        has_election = leading.put(b"probe", timeout_s=TIMEOUT_S)["header"]["raft_term"] != term
        return cost, f"{max(times) * 1000:.0f} ms" + (", election" if has_election else "")

    def share_of_tcp(self, algorithm: bytes, is_at_router: bool) -> str:
        """The share of the link that a TCP connection gets during a catch-up, and the time of that."""
        leading = leader(self.cluster)
        lagging = self.fall_behind(algorithm)
        with lagging.host.entered():
            listener = socket.create_server((lagging.host.address, 0))
        with leading.host.entered():
            sender = socket.create_connection(listener.getsockname())
        with suppress(OSError):
            sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, algorithm)
        # The kernel may lack the algorithm, or reserve it for root.
        used = sender.getsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, 16).rstrip(b"\0").decode()
        receiver, _ = listener.accept()
        sizes = []

        def send() -> None:
            with suppress(OSError):
                while True:
                    sender.sendall(bytes(1 << 16))

        def receive() -> None:
            with suppress(OSError):
                while chunk := receiver.recv(1 << 16):
                    sizes.append(len(chunk))

        def catch_up() -> None:
            for work in send, receive:
                threading.Thread(target=work, daemon=True).start()
            try:
                self.catch_up(lagging, algorithm)
            finally:
                totals.append(sum(sizes))
                with suppress(OSError):
                    sender.shutdown(socket.SHUT_RDWR)

        totals: list[int] = []
        if is_at_router:
            with lagging.host.behind_router(self.mbit_per_s, self.queue_ms):
                duration_s = seconds(catch_up)
        else:
            duration_s = self.cost(catch_up).seconds
        if duration_s == float("inf"):
            return "failed"
        return f"{used} {totals[0] / (duration_s * self.mbit_per_s * 1_250):.0f} % for {duration_s:.1f} s"

    def backup(self) -> Cost:
        """A program on a further host reads from the leader."""
        leading = leader(self.cluster)
        client = self.cluster.new_member()
        if self.uplink_mbit_per_s:
            client.host.limit(self.uplink_mbit_per_s, self.queue_ms)
        file = client.directory.with_suffix(".backup")
        if self.cluster.program.name == "etcd":
            endpoint = f"--endpoints={leading.host.address}:{CLIENT_PORT}"
            return self.cost(partial(client.run, "etcdctl", endpoint, "snapshot", "save", file))
        kv = self.cluster.program.with_name("kv")
        return self.cost(partial(client.run, kv, "--cluster", leading.directory / "cluster.json", "backup", file))

    def largest_put(self) -> Cost:
        return self.cost(partial(leader(self.cluster).put, b"large", random.randbytes(LARGEST_PUT_BYTES), TIMEOUT_S))

    def stop(self) -> None:
        for member in self.cluster.members:
            member.kill()

    def run_with_narrow_uplinks(self) -> list[object]:
        self.cluster.found(3)
        self.catch_up(self.fall_behind(b"first"), b"first")
        time.sleep(SETTLING_S)
        backup = self.backup()
        put = self.largest_put()
        self.stop()
        return [put, backup]

    def run(self) -> list[object]:
        self.cluster.found(3)
        catch_up, small_puts = self.catch_up_beside_puts()
        backup = self.backup()
        put = self.largest_put()
        time.sleep(1)
        at_sender = at_router = "failed"
        with suppress(CallFailed):
            at_sender = self.share_of_tcp(b"bbr", is_at_router=False)
            at_router = self.share_of_tcp(b"cubic", is_at_router=True)
        self.stop()
        return [put, backup, catch_up, small_puts, at_sender, at_router]


def print_row(link: str, results: list[list[object]]) -> None:
    cells = [" / ".join(map(str, cell)) for cell in zip(*results, strict=True)]
    print(f"| {link} | " + " | ".join(cells) + " |")


def main() -> None:
    directory, *programs = map(Path, sys.argv[1:])
    network = Network(directory)

    def new_clusters() -> list[Cluster]:
        return [Cluster(network, directory, program, False, client_address="0.0.0.0") for program in programs]

    print("Quorate / etcd:\n")
    print("| uplinks of the receivers | put of 1.5 MB | backup |\n|---|---|---|")
    for kbit_per_s in UPLINKS_KBIT_PER_S:
        results = [Trial(cluster, 20, 100, kbit_per_s / 1000).run_with_narrow_uplinks() for cluster in new_clusters()]
        print_row(f"{kbit_per_s} kbit/s", results)
    print()
    print(
        "| link, queue | put of 1.5 MB | backup | catch-up | longest small put meanwhile "
        "| share of TCP in a catch-up | the same at a router |"
    )
    print("|---" * 7 + "|")
    for mbit_per_s in RATES_MBIT_PER_S:
        for queue_ms in QUEUES_MS:
            results = [Trial(cluster, mbit_per_s, queue_ms).run() for cluster in new_clusters()]
            print_row(f"{mbit_per_s} Mbit/s, {queue_ms} ms", results)


if __name__ == "__main__":
    main()
