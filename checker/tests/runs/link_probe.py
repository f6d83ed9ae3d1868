"""Sends numbered datagrams to all peers, and prints the sender, the number and the delay in ms of each arrival."""

import itertools
import os
import socket
import sys
import threading
import time

own, hosts = int(sys.argv[1]), sys.argv[2].split(",")
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind((hosts.pop(own - 1), 9000))


def receive():
    while True:
        sender, number, sent_ns = map(int, udp.recv(99).split())
        # One write, because the store prints to the same pipe.
        os.write(1, f"probe {sender} {number} {(time.monotonic_ns() - sent_ns) // 1_000_000}\n".encode())


threading.Thread(target=receive, daemon=True).start()
for number in itertools.count():
    for host in hosts:
        udp.sendto(f"{own} {number} {time.monotonic_ns()}".encode(), (host, 9000))
    time.sleep(0.005)
