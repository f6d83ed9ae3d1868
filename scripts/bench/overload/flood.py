"""Measures servers at ten times the load that each can serve. overload.sh provides the namespaces.

Usage: flood.py CASE,... DIRECTORY GENERATOR PROGRAM...
Each case and each server gets a new cluster. Clients run on the leader's host, and give up a put after 5 s.
"""

import json
import os
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from goals import COLUMNS, RECOVERY_TIMEOUT_S, Figures, missed_goals
from measure import leader
from members import CLIENT_PORT, CallFailed, Cluster, Json, Member
from shortages import CASES, QUORATE, Bridge, Case, pid
from testbed import Failure

LOAD_FACTOR = 10
KEYS = 100
BEST_RATE_S = 4
# The rates count from here on. By then, queues have filled and the first puts have timed out.
EARLY_S = 8
LATE_S = 24
# The defaults of etcd, for both servers.
TIMING = ["--heartbeat-interval=100", "--election-timeout=1000"]


@dataclass(frozen=True)
class Sample:
    """The state of a flood. The counts are those since its start."""

    time_s: float
    sent: int
    ok: int
    resident_mb: float


@dataclass(frozen=True)
class Trial:
    case: Case
    cluster: Cluster
    leading: Member
    generator: Path

    def run(self) -> Figures:
        first_term = self.term()
        best_per_s = max(map(self.rate_with, self.case.writers))

        flood = self.generate("flood", KEYS, self.case.value_bytes, round(LOAD_FACTOR * best_per_s))
        self.sample_at(flood, 1)
        behaving = self.generate("behave", self.case.value_bytes, LATE_S - 1)
        early = self.sample_at(flood, EARLY_S)
        late = self.sample_at(flood, LATE_S)
        flood.kill()
        flood.communicate()

        recovery_s = self.recovery_s()
        behaved = result(behaving)
        last_term = self.term()
        duration_s = late.time_s - early.time_s
        return Figures(
            best_per_s=best_per_s,
            sent_per_s=(late.sent - early.sent) / duration_s,
            completed_per_s=(late.ok - early.ok) / duration_s,
            early_mb=early.resident_mb,
            late_mb=late.resident_mb,
            stored_mb=(late.ok - early.ok) * self.case.value_bytes / 1e6,
            ended_members=sum(map(has_ended, self.cluster.members)),
            elections=None if first_term is None or last_term is None else last_term - first_term,
            recovery_s=recovery_s,
            behaved_ok=behaved["ok"],
            behaved_sent=behaved["ok"] + behaved["not_ok"],
        )

    def generate(self, command: str, *numbers: int) -> subprocess.Popen[bytes]:
        line = [str(self.generator), command, f"127.0.0.1:{CLIENT_PORT}", *map(str, numbers)]
        with self.leading.host.entered():
            return subprocess.Popen(line, stdout=subprocess.PIPE)

    def rate_with(self, writers: int) -> float:
        warm_up_s = 1
        load = self.generate("put", KEYS, self.case.value_bytes, writers, warm_up_s, BEST_RATE_S)
        return float(result(load)["per_second"])

    def sample_at(self, flood: subprocess.Popen[bytes], time_s: int) -> Sample:
        assert flood.stdout is not None
        for counts in map(json.loads, flood.stdout):
            if counts["time_s"] >= time_s:
                return Sample(**counts, resident_mb=max(map(resident_mb, self.cluster.members)))
        raise Failure("the flood has ended early")

    def recovery_s(self) -> float | None:
        started = time.monotonic()
        while (left_s := started + RECOVERY_TIMEOUT_S - time.monotonic()) > 0:
            with suppress(CallFailed, ConnectionRefusedError):
                self.leading.put(b"probe", timeout_s=left_s)
                return time.monotonic() - started
            time.sleep(0.05)
        return None

    def term(self) -> int | None:
        """The highest term of the members that reply."""
        terms = []
        for member in self.cluster.members:
            with suppress(CallFailed, ConnectionRefusedError):
                terms.append(int(member.call("maintenance/status", timeout_s=2).get("raftTerm", 0)))
        return max(terms, default=None)


def result(generator: subprocess.Popen[bytes]) -> Json:
    output, _ = generator.communicate()
    if generator.returncode != 0:
        raise Failure("the generator has failed")
    figures: Json = json.loads(output)
    return figures


def has_ended(member: Member) -> bool:
    return member.process is None or member.process.poll() is not None


def resident_mb(member: Member) -> float:
    if has_ended(member):
        return 0
    pages = int(Path(f"/proc/{pid(member)}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


def measure(case: Case, cluster: Cluster, generator: Path) -> Figures:
    try:
        with case.start(cluster):
            return Trial(case, cluster, leader(cluster), generator).run()
    finally:
        for member in cluster.members:
            member.lose_disk()


def print_row(*cells: str) -> None:
    print("| " + " | ".join(cells) + " |")


def main() -> int:
    cases = [CASES[name] for name in sys.argv[1].split(",")]
    directory, generator, *programs = map(Path, sys.argv[2:])
    network = Bridge(directory)

    print_row("case", "server", *COLUMNS)
    print("|---" * (2 + len(COLUMNS)) + "|")
    misses = []
    for case in cases:
        figures = {}
        for program in programs:
            cluster = Cluster(network, directory, program, uses_names=False, flags=TIMING)
            figures[program.name] = measure(case, cluster, generator)
            print_row(case.title, program.name, *figures[program.name].cells())
        if QUORATE in figures:
            misses += [f"- {case.title}: {goal}" for goal in missed_goals(figures[QUORATE], figures.get("etcd"))]

    if misses:
        print("\nGoals that Quorate has missed:", *misses, sep="\n")
    return 1 if misses else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, CallFailed, OSError, subprocess.CalledProcessError) as error:
        print(f"bench.sh: could not measure: {error}", file=sys.stderr)
        sys.exit(254)
    except KeyboardInterrupt:
        sys.exit(130)
