"""Prints free ports. Usage: ports.py COUNT"""

import random
import socket
import sys


def free_ports(count: int) -> list[int]:
    """They are below the ports of outgoing connections, so none is taken while its server restarts."""
    ports: list[int] = []
    for port in random.sample(range(10_000, 32_000), 1_000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        ports.append(port)
        if len(ports) == count:
            return ports
    sys.exit("ports.py: too few ports from 10000 to 32000 are free")


if __name__ == "__main__":
    print(*free_ports(int(sys.argv[1])))
