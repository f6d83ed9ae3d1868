"""Three real nodes with limits on their memory and their disks."""

import contextlib
import errno
import itertools
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Self

from sizes import MB, Sizes

# The time for anything that a sound cluster does, even beside other work.
TIMEOUT_S = 120
# The memory in which a node without data starts.
PROGRAM_MB = 32
# What the faster allocator of a node with ample memory keeps.
AMPLE_BASE_MB = 100
IN_NAMESPACES = "LARGE_STORES_IN_NAMESPACES"
# The network is private, so each cluster can have fixed ports.
BASE_PORTS = itertools.count(7001, 10)


class BrokenError(Exception):
    """The cluster has broken a promise."""


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise BrokenError(otherwise)


def enter_namespaces() -> bool:
    """Runs this program again with its own network and mounts. Returns whether it has them."""
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    loopback = ["ip", "link", "set", "lo", "up"]
    if IN_NAMESPACES in os.environ:
        return subprocess.run(loopback, check=False).returncode == 0
    unshare = ["unshare", "--net", "--mount"] + (["--map-root-user"] if os.getuid() else [])
    if not shutil.which("unshare") or subprocess.run([*unshare, *loopback], check=False).returncode != 0:
        return False
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, IN_NAMESPACES: "1"})


class LimitedNode:
    def __init__(self, number: int, home: Path, port: int) -> None:
        self.number = number
        self.port = port
        self.volume = home / f"n{number}"
        self.log = home / f"n{number}.log"
        self.own = ["--id", str(number), "--cluster", str(home / "cluster.json"), "--data", str(self.volume / "data")]
        self.command: list[str] = []
        # The command without its limit.
        self.program: list[str] = []
        self.process: subprocess.Popen[bytes] | None = None
        self.earlier_peak_mb = 0

    def start(self) -> None:
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def kill(self) -> None:
        if self.process:
            self.earlier_peak_mb = self.peak_mb()
            self.process.kill()
            self.process.wait()
            self.process = None

    def status_mb(self, field: str) -> int:
        """A field of the process's status; zero if it has ended."""
        found = None
        if self.process and self.process.poll() is None:
            found = re.search(rf"{field}:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())
        return int(found[1]) * 1024 // MB if found else 0

    def has_less(self, memory_mb: int) -> bool:
        return self.status_mb("RssAnon") < memory_mb

    def peak_mb(self) -> int:
        return max(self.earlier_peak_mb, self.status_mb("VmHWM"))

    def files_mb(self) -> int:
        """The size of all files but the reserve."""
        size_bytes = 0
        for file in (self.volume / "data").iterdir():
            with contextlib.suppress(FileNotFoundError):
                size_bytes += 0 if file.name == "reserve" else file.stat().st_blocks * 512
        return size_bytes // MB

    def fill_disk(self) -> None:
        """Takes the free space, as another program would."""
        with (self.volume / "other").open("ab", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 20))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise


class LimitedCluster:
    def __init__(self, programs: Path, home: Path, sizes: Sizes, parent_cgroup: Path | None) -> None:
        self.programs = programs
        self.home = home
        self.sizes = sizes
        # A control group would count a file system in memory.
        self.parent_cgroup = None if sizes.disks_mb else parent_cgroup
        self.has_cgroups = self.parent_cgroup is not None
        self.base_port = next(BASE_PORTS)
        self.nodes = [LimitedNode(number, home, self.base_port + 4 + number) for number in (1, 2, 3)]
        self.cleanup = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as self.cleanup:
            self.run("quorate-node", "init", "--nodes=3", f"--groups={self.sizes.groups}", f"--dir={self.home}",
                     f"--base-port={self.base_port}")
            for node in self.nodes:
                self.prepare(node)
                self.cleanup.callback(node.kill)
                node.start()
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

    def prepare(self, node: LimitedNode) -> None:
        node.volume.mkdir()
        self.cleanup.callback(shutil.rmtree, node.volume)
        if self.sizes.disks_mb:
            size = f"size={self.sizes.disks_mb[node.number - 1] * MB}"
            subprocess.run(["mount", "-t", "tmpfs", "-o", size, "none", node.volume], check=True)
            self.cleanup.callback(lambda: subprocess.run(["umount", node.volume], check=True))
        self.run("quorate-node", "format", *node.own)

        memory_bytes = self.sizes.memory_bytes(node.number)
        node.command = ["prlimit", f"--data={memory_bytes}"]
        if self.parent_cgroup:
            cgroup = self.parent_cgroup / f"quorate-{os.getpid()}-{node.port}"
            cgroup.mkdir()
            self.cleanup.callback(cgroup.rmdir)
            limits = [cgroup / "memory.max", cgroup / "memory.limit_in_bytes"]
            next(file for file in limits if file.exists()).write_text(str(memory_bytes))
            node.command = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(cgroup / "cgroup.procs")]
        if self.sizes.groups == 1:
            node.program = [str(self.programs / "quorate-etcd"), f"--listen-client-urls=http://127.0.0.1:{node.port}"]
        else:
            node.program = [str(self.programs / "quorate-node")]
        node.program += node.own
        node.command += node.program

    def run(self, program: str, *arguments: str) -> str:
        done = subprocess.run([self.programs / program, *arguments], capture_output=True, text=True, timeout=TIMEOUT_S,
                              check=False)
        require(done.returncode == 0, f"{program} {' '.join(arguments)}: {done.stderr.strip()[-300:]}")
        return done.stdout

    def kv_options(self) -> list[str]:
        return [f"--cluster={self.home / 'cluster.json'}", "--timeout-ms=30000"]

    def kv(self, *arguments: str) -> str:
        return self.run("kv", *self.kv_options(), *arguments)

    def ended(self) -> str | None:
        """Describes the first node that has ended by itself."""
        for node in self.nodes:
            if node.process and node.process.poll() is not None:
                lines = node.log.read_text().splitlines()
                reason = next((line for line in lines if "alloc" in line), lines[-1])
                return f"n{node.number} has ended with the code {node.process.returncode}: {reason[-200:]}"
        return None

    def log_files(self) -> None:
        """Ends the log of each node with its files, which go with its disk."""
        for node in self.nodes:
            with node.log.open("a") as log:
                subprocess.run(["df", "-k", node.volume], stdout=log, check=False)
                subprocess.run(["ls", "-lsRk", node.volume], stdout=log, check=False)

    def require_running(self) -> None:
        ended = self.ended()
        require(not ended, str(ended))

    def await_that(self, what: str, holds: Callable[[], object], timeout_s: float = TIMEOUT_S) -> None:
        deadline = time.monotonic() + timeout_s
        while not holds():
            self.require_running()
            require(time.monotonic() < deadline, f"after {timeout_s} s, still not: {what}")
            time.sleep(0.1)

    def peak_mb(self) -> int:
        return max(node.peak_mb() for node in self.nodes)

    def memory(self) -> str:
        resident_mb, mapped_mb = (max(node.status_mb(field) for node in self.nodes) for field in ("RssAnon", "VmData"))
        return f"resident {resident_mb} MB, mapped {mapped_mb} MB, peak {self.peak_mb()} MB"

    def restart(self) -> None:
        self.require_running()
        running = [node for node in self.nodes if node.process]
        for node in running:
            node.kill()
        for node in running:
            node.start()

    def starve(self, node: LimitedNode, data_bytes: int) -> None:
        """Starts a node with less memory than its data, unless a node without data needs that much."""
        if data_bytes < PROGRAM_MB * MB:
            return
        node.kill()
        line = ["prlimit", f"--data={data_bytes}", *node.program]
        said = subprocess.run(line, capture_output=True, text=True, timeout=TIMEOUT_S, check=False).stderr
        require("too little memory: its data needs" in said, f"a start with too little memory says: {said[-300:]}")
        node.start()

    def replace_disk(self, node: LimitedNode) -> None:
        node.kill()
        shutil.rmtree(node.volume / "data")
        node.start()
        self.kv("member", "replace", str(node.number))

    @contextlib.contextmanager
    def full_disks(self, nodes: list[LimitedNode]) -> Iterator[None]:
        """Fills the disks, and keeps taking all that the nodes free."""
        has_ended = threading.Event()

        def fill() -> None:
            for node in nodes:
                node.fill_disk()

        def keep_filling() -> None:
            while not has_ended.wait(0.02):
                fill()

        fill()
        thread = threading.Thread(target=keep_filling)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()
        for node in nodes:
            (node.volume / "other").unlink()

    def health(self) -> tuple[bool, str]:
        """Whether `kv health` succeeds, and what it prints."""
        line = [str(self.programs / "kv"), *self.kv_options(), "health", "--json"]
        done = subprocess.run(line, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        return done.returncode == 0, done.stdout

    def await_full(self) -> None:
        self.await_that("the cluster refuses puts", lambda: "refuses_puts" in self.health()[1], 30)

    def await_healthy(self) -> None:
        self.await_that("all voters keep up", lambda: self.health()[0])

    def await_freed(self, memory_mb: int) -> None:
        """Waits until nodes without keys and clients have returned their disk, and all but `memory_mb`."""
        self.await_that("the files are small", lambda: all(node.files_mb() < 12 for node in self.nodes), 60)
        for node in self.nodes:
            limit_mb = AMPLE_BASE_MB if node.number in self.sizes.ample else memory_mb
            self.await_that(f"n{node.number} has less than {limit_mb} MB of memory", partial(node.has_less, limit_mb), 60)
