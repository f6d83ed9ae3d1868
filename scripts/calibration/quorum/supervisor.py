"""Runs three nodes at free ports until SIGTERM. Usage: supervisor.py HOST DIRECTORY SWITCH,...

DIRECTORY/endpoints has their addresses, and DIRECTORY/nNUMBER/pid the process id of a node.
A node that has ended starts again when that file is removed.
"""

import signal
import socket
import subprocess
import sys
import time
from contextlib import ExitStack, suppress
from pathlib import Path

NODE_COUNT = 3
NODE_PROGRAM = Path(__file__).resolve().with_name("node.py")


def reserve_endpoints(host: str, sockets: ExitStack) -> str:
    """Returns an address for each node. Until `sockets` closes, no other program gets its port for TCP or UDP.

    A port that is merely free can go to a cluster beside this one, and the two would mix. The node can bind its port
    although it is reserved, because it sets SO_REUSEADDR, too.
    """
    ports: list[int] = []
    while len(ports) < NODE_COUNT:
        stream = sockets.enter_context(socket.socket())
        datagram = sockets.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        stream.bind((host, 0))
        address = stream.getsockname()
        with suppress(OSError):
            datagram.bind(address)
            # A socket that is connected to itself takes none of the node's datagrams.
            datagram.connect(address)
            for reserved in stream, datagram:
                reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            ports.append(address[1])
    return ",".join(f"{host}:{port}" for port in ports)


def main(host: str, directory: str, switches: str) -> None:
    stop_signals: list[int] = []
    for stop_signal in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(stop_signal, lambda received, _: stop_signals.append(received))

    sockets = ExitStack()
    endpoints = reserve_endpoints(host, sockets)
    Path(directory, "endpoints").write_text(endpoints)
    nodes: dict[int, subprocess.Popen[bytes]] = {}
    try:
        while not stop_signals:
            for number in range(1, NODE_COUNT + 1):
                pid_file = Path(directory, f"n{number}", "pid")
                if pid_file.exists() or (number in nodes and nodes[number].poll() is None):
                    continue
                pid_file.parent.mkdir(exist_ok=True)
                command = [sys.executable, "-S", str(NODE_PROGRAM), str(number), endpoints, switches]
                nodes[number] = subprocess.Popen(command, cwd=pid_file.parent)
                pid_file.write_text(str(nodes[number].pid))
            time.sleep(0.05)
    finally:
        for node in nodes.values():
            node.kill()
            node.wait()
        sockets.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
