#!/usr/bin/env python3
"""Measures how many planted bugs of consensus the checker finds in a given processor time.

Each bug of scripts/calibration/raft-bugs.tsv gets one campaign on one core, which ends at its first finding.
The correct store gets one too. Exits with 1 if that is accused, or if a campaign fails.
"""

import argparse
import os
import queue
import random
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from processor_time import processor_seconds

CALIBRATION = Path(__file__).resolve().parent / "calibration"
FINDINGS = {1: "invalid", 4: "crashed"}
CORRECT = "none"

# How long a campaign may take to end after its interrupt, in seconds.
END_TIMEOUT_S = 30


@dataclass
class Subject:
    """A system with one bug, or with none."""

    name: str
    arguments: list[str]
    nodes: int = 3


@dataclass
class Result:
    """The end of one campaign. `finding` is empty without one."""

    finding: str
    seconds: float
    error: str = ""


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin", type=Path, help="directory with checker and examples/raft-store, optimised")
    parser.add_argument("bugs", nargs="*", help="names of bugs, or the sets known and held-out; by default all")
    parser.add_argument("--seconds", type=float, default=45, help="processor time for each bug; by default 45")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="the first; by default fresh")
    parser.add_argument("--transport", choices=["udp", "tcp"], default="udp")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="campaigns side by side")
    parser.add_argument("--run", action="store_true", help="measure `checker run --nemesis all --rate 30` instead")
    parser.add_argument("--without", help="techniques to leave out: late-messages, variety, triggers, copies")
    parser.add_argument("--node-bins", type=Path, help="test each build of quorate-node in this directory instead")
    return parser.parse_intermixed_args()


def subjects(options: argparse.Namespace) -> list[Subject]:
    if options.node_bins:
        programs = sorted(options.node_bins.resolve().iterdir())
        return [Subject(program.name, ["--node-bin", str(program)]) for program in programs]

    lines = (CALIBRATION / "raft-bugs.tsv").read_text().splitlines()
    rows = [line.split("\t")[:3] for line in lines if not line.startswith("#")] + [[CORRECT, CORRECT, "3"]]
    for wanted in options.bugs:
        if not any(wanted in row[:2] for row in rows):
            sys.exit(f"bench-search.py: no bug or set {wanted!r}; see {CALIBRATION / 'raft-bugs.tsv'}")

    system = [str(CALIBRATION / "raft.toml"), "--set", f"transport={options.transport}"]
    return [
        Subject(bug, [*system, "--set", f"bug={bug}"], int(nodes))
        for bug, group, nodes in rows
        if not options.bugs or bug in options.bugs or group in options.bugs
    ]


def command(options: argparse.Namespace, subject: Subject, store: str) -> list[str]:
    if options.run:
        # Unlike a search, a run is told how many nodes the bug needs.
        mode = ["run", "--deterministic", "--nemesis", "all", "--rate", "30", "--nodes", str(subject.nodes)]
    else:
        mode = ["search", "--no-shrink", *(["--without", options.without] if options.without else [])]
    campaign = ["--stop-at-first", "--seeds", "100000", "--seed", str(options.seed), "--store", store]
    return [str(options.bin.resolve() / "checker"), *mode, *subject.arguments, *campaign]


def measure(options: argparse.Namespace, subject: Subject, core: int) -> Result:
    with tempfile.TemporaryDirectory() as store, tempfile.TemporaryFile("w+") as output:
        words = ["taskset", "--cpu-list", str(core), *command(options, subject, store)]
        campaign = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        seconds = 0.0
        while seconds < options.seconds and campaign.poll() is None:
            time.sleep(0.25)
            seconds = max(seconds, processor_seconds(campaign.pid))

        campaign.send_signal(signal.SIGINT)
        try:
            code = campaign.wait(END_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            campaign.kill()
            code = campaign.wait()

        output.seek(0)
        if code not in FINDINGS and seconds < options.seconds:
            return Result("", seconds, f"exit code {code}: {output.read()}")
        return Result(FINDINGS.get(code, ""), seconds)


def main() -> int:
    options = parse_arguments()
    chosen = subjects(options)
    cores: queue.Queue[int] = queue.Queue()
    for core in sorted(os.sched_getaffinity(0)):
        cores.put(core)

    def measure_on_free_core(subject: Subject) -> Result:
        core = cores.get()
        try:
            return measure(options, subject, core)
        finally:
            cores.put(core)

    print(f"first seed {options.seed}, {options.seconds:g} processor seconds for each bug", flush=True)
    found = 0
    has_failed = False
    with ThreadPoolExecutor(options.jobs) as pool:
        for subject, result in zip(chosen, pool.map(measure_on_free_core, chosen), strict=True):
            print(f"{subject.name:32}{result.finding or '-':9}{result.seconds:6.1f} s  {result.error}", flush=True)
            is_accused = subject.name == CORRECT and bool(result.finding)
            has_failed |= is_accused or bool(result.error)
            found += bool(result.finding) and not is_accused

    print(f"found {found} of {sum(subject.name != CORRECT for subject in chosen)}")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
