"""Delays the syncs of processes. It uses seccomp's notifications, so it also works for programs in Go."""

import ctypes
import fcntl
import platform
import struct
import threading
import time
from contextlib import suppress
from pathlib import Path

from hosts import check, libc

SYNC_S = 0.05
# Without a limit on the bytes, larger batches would make up for any delay.
BYTES_PER_S = 8e6

# The numbers of seccomp, fsync and fdatasync.
SYSTEM_CALLS = {"x86_64": (317, 74, 75), "aarch64": (277, 82, 83)}
BPF_LOAD = 0x20
BPF_JUMP_IF_EQUAL = 0x15
BPF_RETURN = 0x06
SET_MODE_FILTER = 1
FLAG_NEW_LISTENER = 1 << 3
FLAG_WAIT_KILLABLE_RECV = 1 << 5
RET_ALLOW = 0x7FFF_0000
RET_USER_NOTIF = 0x7FC0_0000
IOCTL_NOTIF_RECV = 0xC050_2100
IOCTL_NOTIF_SEND = 0xC018_2101
NOTIF_BYTES = 80
NOTIF_FLAG_CONTINUE = 1


class SlowDisks:
    """A disk for each process that the creating thread starts from now on. It is fast until `slow_down`."""

    def __init__(self) -> None:
        self.listener = intercept_syncs()
        # By process: the bytes that it had written at its last sync, and when its disk will have stored them.
        self.synced_bytes: dict[int, int] = {}
        self.busy_until: dict[int, float] = {}
        threading.Thread(target=self.serve, daemon=True).start()

    def slow_down(self, pid: int) -> None:
        written_bytes = process_figure(pid, "io", "write_bytes")
        if written_bytes == 0:
            raise OSError("Linux counts no written bytes; set CARGO_TARGET_DIR to a directory on a disk")
        self.synced_bytes[pid] = written_bytes

    def serve(self) -> None:
        while True:
            notification = bytearray(NOTIF_BYTES)
            # The caller may have been interrupted or killed.
            with suppress(FileNotFoundError, ProcessLookupError, InterruptedError):
                fcntl.ioctl(self.listener, IOCTL_NOTIF_RECV, notification)
                call, thread = struct.unpack_from("QI", notification)
                delay_s = self.delay_s(process_figure(thread, "status", "Tgid"))
                timer = threading.Timer(delay_s, self.resume, [call])
                timer.start()

    def delay_s(self, pid: int) -> float:
        if pid not in self.synced_bytes:
            return 0
        written_bytes = process_figure(pid, "io", "write_bytes")
        transfer_s = (written_bytes - self.synced_bytes[pid]) / BYTES_PER_S
        self.synced_bytes[pid] = written_bytes

        now = time.monotonic()
        self.busy_until[pid] = max(now, self.busy_until.get(pid, now)) + transfer_s
        return self.busy_until[pid] - now + SYNC_S

    def resume(self, call: int) -> None:
        with suppress(FileNotFoundError):
            fcntl.ioctl(self.listener, IOCTL_NOTIF_SEND, struct.pack("QqiI", call, 0, 0, NOTIF_FLAG_CONTINUE))


def process_figure(pid: int, file: str, name: str) -> int:
    """The number after `name` in a file below /proc."""
    words = Path(f"/proc/{pid}/{file}").read_text().split()
    return int(words[words.index(f"{name}:") + 1])


def intercept_syncs() -> int:
    """Returns a descriptor that reports each sync of this thread and its descendants."""
    seccomp, fsync, fdatasync = SYSTEM_CALLS[platform.machine()]
    steps = [
        (BPF_LOAD, 0, 0, 0),
        (BPF_JUMP_IF_EQUAL, 2, 0, fsync),
        (BPF_JUMP_IF_EQUAL, 1, 0, fdatasync),
        (BPF_RETURN, 0, 0, RET_ALLOW),
        (BPF_RETURN, 0, 0, RET_USER_NOTIF),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    listener: int = libc.syscall(seccomp, SET_MODE_FILTER, FLAG_NEW_LISTENER | FLAG_WAIT_KILLABLE_RECV, program)
    if listener < 0:
        check(listener)
    return listener
