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


def free_endpoints(host: str) -> str:
    """Returns an address for each node, with a port that is free for both TCP and UDP."""
    ports: list[int] = []
    with ExitStack() as sockets:
        while len(ports) < NODE_COUNT:
            port = sockets.enter_context(socket.create_server((host, 0))).getsockname()[1]
            with suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as probe:
                probe.bind((host, port))
                ports.append(port)
    return ",".join(f"{host}:{port}" for port in ports)


def main(host: str, directory: str, switches: str) -> None:
    stop_signals: list[int] = []
    for stop_signal in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(stop_signal, lambda received, _: stop_signals.append(received))

    endpoints = free_endpoints(host)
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


if __name__ == "__main__":
    main(*sys.argv[1:])
