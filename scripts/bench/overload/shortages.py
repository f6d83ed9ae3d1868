"""Clusters that are short of one resource."""

import os
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

from hosts import Host, Network, ip
from members import Cluster, Member
from slow_disk import SlowDisks

QUORATE = "quorate-etcd"
# After this time, Quorate's preferred leader has taken the lead.
SETTLING_S = 14
# They leave the members so little that a generator on another core can offer ten times as much.
BUSY_PROCESSES = 16


@dataclass(frozen=True)
class Case:
    title: str
    # Founds the cluster, and causes the shortage.
    start: Callable[[Cluster], AbstractContextManager[None]]
    value_bytes: int
    # The numbers of writers with which the best rate is sought.
    writers: list[int]


class Bridge(Network):
    """A network whose switch is the kernel. One in Python would limit the rate."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        ip("link add name switch type bridge", "link set switch up")

    def add(self, name: str) -> Host:
        host = Host(name)
        os.close(host.device)
        port = f"port{len(self.hosts)}"
        namespace = f"/proc/{os.getpid()}/fd/{host.namespace}"
        ip(f"link add name {port} type veth peer name wire netns {namespace}", f"link set {port} master switch up")
        with host.entered():
            ip("link set wire up")

        self.hosts.append(host)
        self.move(host)
        return host

    def switch(self) -> None:
        pass


def pid(member: Member) -> int:
    assert member.process is not None
    return member.process.pid


def found(cluster: Cluster) -> None:
    cluster.found(3)
    if cluster.program.name == QUORATE:
        time.sleep(SETTLING_S)


@contextmanager
def narrow_link(cluster: Cluster) -> Iterator[None]:
    found(cluster)
    for member in cluster.members:
        member.host.limit(mbit_per_s=8, queue_ms=50)
    yield


@contextmanager
def slow_disk(cluster: Cluster) -> Iterator[None]:
    # A thread cannot remove its seccomp filter, and later clusters must not inherit it.
    with ThreadPoolExecutor(max_workers=1) as thread:
        disks = thread.submit(SlowDisks).result()
        thread.submit(found, cluster).result()
        for member in cluster.members:
            disks.slow_down(pid(member))
        yield


@contextmanager
def busy_cores(cluster: Cluster) -> Iterator[None]:
    cores = os.sched_getaffinity(0)
    if len(cores) < 2:
        raise OSError("the generator needs a core of its own; use a machine with two")
    shared = {min(cores)}
    os.sched_setaffinity(0, shared)
    found(cluster)
    busy = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(BUSY_PROCESSES)]
    os.sched_setaffinity(0, cores - shared)
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)
        for process in busy:
            process.kill()
            process.wait()


CASES = {
    "link": Case("narrow link", narrow_link, 800, [32, 256]),
    "disk": Case("slow disk", slow_disk, 4_000, [256, 1_024]),
    "cores": Case("busy cores", busy_cores, 800, [256, 1_024]),
}
