"""Measures quorate-etcd beside etcd on a bad network, and after a kill of the leader.

Usage: measure.py ROUNDS DIRECTORY PROGRAM ETCD
Both clusters run at once, and take turns. Only packets between hosts are lost or delayed.
"""

import random
import statistics
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

from hosts import Network
from members import CallFailed, Cluster, Member, encoded, eventually
from testbed import Failure

# The name, the share of lost packets, and the round trip in seconds.
LINKS = [
    ("1 % loss", 0.01, 0.0),
    ("5 % loss", 0.05, 0.0),
    ("10 % loss", 0.1, 0.0),
    ("round trip 50 ms", 0.0, 0.05),
    ("round trip 50 ms, 5 % loss", 0.05, 0.05),
]
SIZES = {"60 KB": 60_000, "250 KB": 250_000, "1 MB": 1_000_000}
TIMINGS = {
    "the defaults": [],
    "`--election-timeout 300`": ["--heartbeat-interval=30", "--election-timeout=300"],
}
TIMEOUT_S = 15


def leader(cluster: Cluster) -> Member:
    eventually("a member leads", lambda: any(member.leads() for member in cluster.members))
    return max(cluster.members, key=Member.leads)


def follower(cluster: Cluster) -> Member:
    leading = leader(cluster)
    return next(member for member in cluster.members if member is not leading)


def seconds(operation: Callable[[], object]) -> float:
    """Infinite if the operation fails."""
    started = time.monotonic()
    try:
        operation()
    except (CallFailed, Failure):
        return float("inf")
    return time.monotonic() - started


def medians(operations: list[Callable[[], object]], rounds: int) -> str:
    """Runs the operations in turn, and describes their times as a cell of a table."""
    samples = zip(*([seconds(operation) for operation in operations] for _ in range(rounds)))
    cells = []
    for times in samples:
        failures = times.count(float("inf"))
        cells.append(f"{statistics.median(times) * 1000:.0f}" + (f" ({failures} failed)" if failures else ""))
    return " / ".join(cells)


def large_values(network: Network, clusters: list[Cluster], rounds: int) -> None:
    print("Median milliseconds through a follower, Quorate / etcd:\n")
    print("| link | " + " | ".join(f"{call} {size}" for call in ("put", "get") for size in SIZES) + " |")
    print("|---" * 7 + "|")
    for name, network.loss, network.round_trip_s in LINKS:
        puts = []
        gets = []
        for size in SIZES.values():
            members = [follower(cluster) for cluster in clusters]
            value = random.randbytes(size)
            puts.append(medians([partial(member.put, b"k", value, TIMEOUT_S) for member in members], rounds))
            request = {"key": encoded(b"k")}
            gets.append(medians([partial(member.call, "kv/range", request, TIMEOUT_S) for member in members], rounds))
        print(f"| {name} | " + " | ".join(puts + gets) + " |")


def rust_client(network: Network, cluster: Cluster, rounds: int) -> None:
    print("\nMedian milliseconds of `kv` with its largest value, from the start of its process:\n")
    print("| link | put | get |\n|---|---|---|")
    file = cluster.directory / "value"
    file.write_text("v" * 65_000)
    for name, network.loss, network.round_trip_s in LINKS:
        member = follower(cluster)
        kv = partial(member.run, cluster.program.with_name("kv"), "--cluster", member.directory / "cluster.json")
        put = medians([partial(kv, "put", "k", "--file", file)], rounds)
        print(f"| {name} | {put} | {medians([partial(kv, 'get', 'k')], rounds)} |")


def time_without_a_write(cluster: Cluster) -> float:
    killed = leader(cluster)
    other = follower(cluster)
    killed.kill()
    started = time.monotonic()
    while time.monotonic() < started + TIMEOUT_S:
        # etcd holds a write that it has sent to the dead leader until its timeout, so the client tries anew.
        with suppress(CallFailed):
            other.put(b"probe", timeout_s=0.05)
            break
    elapsed = time.monotonic() - started
    cluster.start(killed)
    killed.await_service()
    time.sleep(random.uniform(0.5, 1))
    return elapsed


def failover(clusters: list[Cluster], rounds: int) -> None:
    print("\nMilliseconds without a write after a kill of the leader, median and maximum:\n")
    print("| timing | Quorate | etcd |\n|---|---|---|")
    for name, flags in TIMINGS.items():
        cells = []
        for cluster in clusters:
            cluster.flags = flags
            for member in cluster.members:
                member.stop()
                cluster.start(member)
                member.await_service()
            times = [1000 * time_without_a_write(cluster) for _ in range(rounds)]
            cells.append(f"{statistics.median(times):.0f}, {max(times):.0f}")
        print(f"| {name} | " + " | ".join(cells) + " |")


def main() -> None:
    rounds = int(sys.argv[1])
    directory, *programs = map(Path, sys.argv[2:])
    network = Network(directory)
    clusters = [Cluster(network, directory, program) for program in programs]
    for cluster in clusters:
        cluster.found(3)
    large_values(network, clusters, rounds)
    rust_client(network, clusters[0], rounds)
    network.loss = 0
    network.round_trip_s = 0
    failover(clusters, rounds)


if __name__ == "__main__":
    main()
