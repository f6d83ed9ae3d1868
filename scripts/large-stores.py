#!/usr/bin/env python3
"""Fills real nodes that have little memory and disk, and runs each kind of call at its largest.

A seed draws the limits, the number of groups, and the sizes of keys and values. It fails if a node ends, if the
cluster takes too few keys, if an acknowledged key is lost, or if deleting does not free the room. The logs of a failed seed are kept.
Needs iproute2 and user namespaces. Exit codes: 0 no seed fails, 1 one does, 254 could not run.
"""

import argparse
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent / "large-stores"))

from etcd_trial import EtcdTrial
from groups_trial import GroupsTrial
from limited import BrokenError, LimitedCluster, enter_namespaces
from sizes import draw_sizes

BAD_ARGUMENTS = 254


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with quorate-etcd, quorate-node and kv")
    parser.add_argument("--seed", type=int, nargs="+", help="the first seed, or several seeds [default: random]")
    parser.add_argument("--seeds", type=int, default=1, help="the number of seeds from each on [default: 1]")
    parser.add_argument("--jobs", type=int, default=1, help="seeds at a time [default: 1]")
    parser.add_argument("--cgroup", type=Path, help="a control group, below which nodes with large disks get theirs")
    parser.add_argument("--verbose", action="store_true", help="print each step, with the peak of memory")
    return parser.parse_args()


def check(arguments: argparse.Namespace, work: Path, seed: int) -> bool:
    """Prints the result of a seed. Returns whether it has passed."""
    sizes = draw_sizes(seed)
    home = work / str(seed)
    started = time.monotonic()
    failure = None
    with LimitedCluster(arguments.programs.resolve(), home, sizes, arguments.cgroup) as cluster:
        trial = EtcdTrial(cluster, seed) if sizes.groups == 1 else GroupsTrial(cluster, seed)
        for step in trial.steps():
            try:
                step()
                cluster.require_running()
            except (BrokenError, OSError, subprocess.SubprocessError) as error:
                failure = f"{step.__name__}: {cluster.ended() or error}\n  {cluster.memory()}"
                cluster.log_files()
                break
            if arguments.verbose:
                print(f"  {time.monotonic() - started:5.1f} s  {step.__name__}: {cluster.memory()}", flush=True)
        limiter = "cgroup" if cluster.has_cgroups else "ulimit"
        figures = f"{sizes}; {limiter}; peak {cluster.peak_mb()} MB; {time.monotonic() - started:.0f} s"

    if failure:
        print(f"FAILS {seed}, {figures}\n  {failure}\n  logs: {home}", flush=True)
        return False
    shutil.rmtree(home)
    print(f"ok {seed}, {figures}", flush=True)
    return True


def refuse(why: str) -> int:
    print(f"large-stores.py: {why}", file=sys.stderr)
    return BAD_ARGUMENTS


def main() -> int:
    arguments = parse_arguments()
    for program in ["kv", "quorate-etcd", "quorate-node"]:
        if not (arguments.programs / program).is_file():
            return refuse(f"{arguments.programs} has no {program}; build it: cargo build --release")
    if arguments.seeds < 1 or arguments.jobs < 1:
        return refuse("--seeds and --jobs must be at least 1")
    if arguments.cgroup and not os.access(arguments.cgroup / "cgroup.procs", os.W_OK):
        return refuse(f"{arguments.cgroup} is not a control group that you may write; name one below /sys/fs/cgroup")
    if not enter_namespaces():
        return refuse("cannot create namespaces; install iproute2, and see `checker doctor`")

    firsts = arguments.seed or [random.randrange(1 << 30)]
    seeds = sorted({first + offset for first in firsts for offset in range(arguments.seeds)})
    print(f"{len(seeds)} seeds from {seeds[0]} on", flush=True)
    work = Path(tempfile.mkdtemp(prefix="large-stores-"))
    with ThreadPoolExecutor(arguments.jobs) as pool:
        passed = sum(pool.map(lambda seed: check(arguments, work, seed), seeds))
    print(f"{passed} of {len(seeds)} seeds pass")
    if passed < len(seeds):
        return 1
    work.rmdir()
    return 0


if __name__ == "__main__":
    sys.exit(main())
