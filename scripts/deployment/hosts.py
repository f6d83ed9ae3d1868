"""Machines for one test: a network namespace each, a switch between them, and a name service.

The process must be root in its own network and mount namespaces; deployment.sh provides them.
"""

import ctypes
import fcntl
import os
import random
import select
import socket
import struct
import subprocess
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

CLONE_NEWNET = 0x4000_0000
TUNSETIFF = 0x4004_54CA
IFF_TUN_WITHOUT_HEADER = 0x1001
MTU = 1500
OWN_NAMESPACE = "/proc/thread-self/ns/net"
libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def ip(*commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Host:
    def __init__(self, name: str) -> None:
        self.name = name
        self.address = ""
        self.is_published = True
        # The size of the packets that have left the host.
        self.sent_bytes = 0
        outer = os.open(OWN_NAMESPACE, os.O_RDONLY)
        check(libc.unshare(CLONE_NEWNET))
        self.namespace = os.open(OWN_NAMESPACE, os.O_RDONLY)
        self.device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"wire", IFF_TUN_WITHOUT_HEADER))
        ip("link set lo up", f"link set wire up mtu {MTU} txqueuelen 20000")
        check(libc.setns(outer, CLONE_NEWNET))
        os.close(outer)

    def limit(self, mbit_per_s: float, queue_ms: int, device: str = "wire") -> None:
        """Lets the kernel limit the rate at which the host sends, and drop what exceeds the queue."""
        self.tc(f"qdisc replace dev {device} root tbf rate {mbit_per_s}mbit burst 8kb latency {queue_ms}ms")

    def lift_limit(self) -> None:
        self.tc("qdisc delete dev wire root")

    @contextmanager
    def behind_router(self, mbit_per_s: int, queue_ms: int) -> Iterator[None]:
        """Limits what the host receives. TCP fills such a queue, whereas Linux keeps that of a sender short."""
        with self.entered():
            ip("link add router type ifb", "link set router up")
        self.limit(mbit_per_s, queue_ms, "router")
        self.tc("qdisc add dev wire ingress")
        self.tc("filter add dev wire parent ffff: u32 match u32 0 0 action mirred egress redirect dev router")
        try:
            yield
        finally:
            self.tc("qdisc delete dev wire ingress")
            with self.entered():
                ip("link delete router")

    def tc(self, command: str) -> None:
        with self.entered():
            subprocess.run(["tc", *command.split()], check=True)

    @contextmanager
    def entered(self) -> Iterator[None]:
        """The sockets and processes that this thread creates meanwhile belong to the host."""
        outer = os.open(OWN_NAMESPACE, os.O_RDONLY)
        check(libc.setns(self.namespace, CLONE_NEWNET))
        try:
            yield
        finally:
            check(libc.setns(outer, CLONE_NEWNET))
            os.close(outer)


class Network:
    def __init__(self, directory: Path) -> None:
        self.loss = 0.0
        self.round_trip_s = 0.0
        self.hosts: list[Host] = []
        self.routes: dict[bytes, Host] = {}
        self.addresses_used = 0
        self.names = directory / "hosts"
        self.publish()
        lookup_order = directory / "nsswitch.conf"
        lookup_order.write_text("hosts: files\n")
        for file in self.names, lookup_order:
            subprocess.run(["mount", "--bind", file, f"/etc/{file.name}"], check=True)
        threading.Thread(target=self.switch, daemon=True).start()

    def add(self, name: str) -> Host:
        host = Host(name)
        self.hosts.append(host)
        self.move(host)
        return host

    def move(self, host: Host) -> None:
        """Gives a host an address that none has had. Its name follows."""
        self.addresses_used += 1
        host.address = f"198.51.100.{self.addresses_used}"
        with host.entered():
            ip("address flush dev wire", f"address add {host.address}/24 dev wire")
        self.routes = {socket.inet_aton(other.address): other for other in self.hosts}
        self.publish()

    def publish(self) -> None:
        lines = [f"{host.address} {host.name}\n" for host in self.hosts if host.is_published]
        # The file is mounted, so it cannot be replaced. With a fixed length, one write changes all of it.
        descriptor = os.open(self.names, os.O_WRONLY | os.O_CREAT)
        os.write(descriptor, "".join(["127.0.0.1 localhost\n", *lines]).ljust(2048, "\n").encode())
        os.close(descriptor)

    def switch(self) -> None:
        in_flight: deque[tuple[float, int, bytes]] = deque()
        while True:
            timeout = max(0.0, in_flight[0][0] - time.monotonic()) if in_flight else 0.02
            senders = {host.device: host for host in self.hosts}
            ready, _, _ = select.select(list(senders), [], [], timeout)
            for device in ready:
                for packet in waiting_packets(device):
                    senders[device].sent_bytes += len(packet)
                    receiver = self.routes.get(packet[16:20])
                    if receiver and random.random() >= self.loss:
                        in_flight.append((time.monotonic() + self.round_trip_s / 2, receiver.device, packet))
            while in_flight and in_flight[0][0] <= time.monotonic():
                _, device, packet = in_flight.popleft()
                with suppress(OSError):
                    os.write(device, packet)


def waiting_packets(device: int) -> list[bytes]:
    packets = []
    with suppress(BlockingIOError):
        for _ in range(64):
            packets.append(os.read(device, MTU))
    return packets
