"""Three real nodes with limits on their memory and their disks."""

import contextlib
import errno
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Self

from sizes import Sizes
from testbed import MB, TIMEOUT_S, Cluster, Node, require

# The memory in which a node without data starts.
PROGRAM_MB = 32
# What the faster allocator of a node with ample memory keeps.
AMPLE_BASE_MB = 100
IN_NAMESPACES = "LARGE_STORES_IN_NAMESPACES"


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


class LimitedNode(Node):
    def __init__(self, number: int, home: Path, program: Path) -> None:
        super().__init__(number, home, program)
        self.volume = home / self.name
        self.directory = self.volume / "data"
        self.earlier_peak_mb = 0

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.earlier_peak_mb = self.peak_mb()
        super().stop(how)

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
        for file in self.directory.iterdir():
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


class LimitedCluster(Cluster):
    node_class = LimitedNode
    nodes: list[LimitedNode]

    def __init__(self, programs: Path, home: Path, sizes: Sizes, parent_cgroup: Path | None) -> None:
        super().__init__(home, programs / ("quorate-etcd" if sizes.groups == 1 else "quorate-node"))
        self.sizes = sizes
        # A control group would count a file system in memory.
        self.parent_cgroup = None if sizes.disks_mb else parent_cgroup
        self.has_cgroups = self.parent_cgroup is not None
        self.cleanup = contextlib.ExitStack()

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as self.cleanup:
            for node in self.nodes:
                self.limit_disk(node)
                self.limit_memory(node)
            self.format(self.sizes.groups)
            self.cleanup.callback(self.kill)
            self.start()
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.cleanup.close()

    def limit_disk(self, node: LimitedNode) -> None:
        node.volume.mkdir()
        self.cleanup.callback(shutil.rmtree, node.volume)
        if self.sizes.disks_mb:
            size = f"size={self.sizes.disks_mb[node.number - 1] * MB}"
            subprocess.run(["mount", "-t", "tmpfs", "-o", size, "none", node.volume], check=True)
            self.cleanup.callback(lambda: subprocess.run(["umount", node.volume], check=True))

    def limit_memory(self, node: LimitedNode) -> None:
        memory_bytes = self.sizes.memory_bytes(node.number)
        node.limit_memory(memory_bytes)
        if self.parent_cgroup:
            cgroup = self.parent_cgroup / f"quorate-{os.getpid()}-{self.home.name}-{node.name}"
            cgroup.mkdir()
            self.cleanup.callback(cgroup.rmdir)
            limits = [cgroup / "memory.max", cgroup / "memory.limit_in_bytes"]
            next(file for file in limits if file.exists()).write_text(str(memory_bytes))
            node.limiter = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(cgroup / "cgroup.procs")]

    def log_files(self) -> None:
        """Ends the log of each node with its files, which go with its disk."""
        for node in self.nodes:
            with node.log.open("a") as log:
                subprocess.run(["df", "-k", node.volume], stdout=log, check=False)
                subprocess.run(["ls", "-lsRk", node.volume], stdout=log, check=False)

    def peak_mb(self) -> int:
        return max(node.peak_mb() for node in self.nodes)

    def memory(self) -> str:
        resident_mb, mapped_mb = (max(node.status_mb(field) for node in self.nodes) for field in ("RssAnon", "VmData"))
        return f"resident {resident_mb} MB, mapped {mapped_mb} MB, peak {self.peak_mb()} MB"

    def starve(self, node: LimitedNode, data_bytes: int) -> None:
        """Starts a node with less memory than its data, unless a node without data needs that much."""
        if data_bytes < PROGRAM_MB * MB:
            return
        node.kill()
        line = ["prlimit", f"--data={data_bytes}", *node.command()]
        said = subprocess.run(line, capture_output=True, text=True, timeout=TIMEOUT_S, check=False).stderr
        require("too little memory: its data needs" in said, f"a start with too little memory says: {said[-300:]}")
        node.start()

    def replace_disk(self, node: LimitedNode) -> None:
        node.kill()
        shutil.rmtree(node.directory)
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
        line = [*self.kv_command(), "health", "--json"]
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
