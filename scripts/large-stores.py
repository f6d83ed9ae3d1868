#!/usr/bin/env python3
"""Fills real nodes that have little memory and disk, and runs each kind of call at its largest.

A seed draws the limits, the number of groups, and the sizes of keys and values. It fails if a node ends, if the
cluster takes too few keys, if an acknowledged key is lost, or if deleting does not free the room. The logs of a failed seed are kept.
With --overload, a runaway client and thousands of stalled connections replace the seeds.
Needs iproute2 and user namespaces. Exit codes: 0 no seed fails, 1 one does, 254 could not run.
"""

import argparse
import os
import random
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent / "large-stores"))

from etcd_trial import EtcdTrial
from groups_trial import GroupsTrial
from limited import LimitedCluster, enter_namespaces
from overload_trial import FILES_MIN, VALUE_BYTES, OverloadTrial
from sizes import Sizes, draw_sizes
from testbed import Failure

BAD_ARGUMENTS = 254

Trial = EtcdTrial | GroupsTrial | OverloadTrial


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with quorate-etcd, quorate-node and kv")
    parser.add_argument("--seed", type=int, nargs="+", help="the first seed, or several seeds [default: random]")
    parser.add_argument("--seeds", type=int, default=1, help="the number of seeds from each on [default: 1]")
    parser.add_argument("--jobs", type=int, default=1, help="seeds at a time [default: 1]")
    parser.add_argument("--overload", type=int, nargs="?", const=700, metavar="MB",
                        help="overload quorate-etcd with this memory, in place of seeds [default: 700]")
    parser.add_argument("--cgroup", type=Path, help="a control group, below which nodes with large disks get theirs")
    parser.add_argument("--verbose", action="store_true", help="print each step, with the peak of memory")
    return parser.parse_args()


def check(arguments: argparse.Namespace, home: Path, sizes: Sizes, new_trial: Callable[[LimitedCluster], Trial]) -> bool:
    """Prints the result of a trial, under the name of `home`. Returns whether it has passed."""
    started = time.monotonic()
    failure = None
    with LimitedCluster(arguments.programs.resolve(), home, sizes, arguments.cgroup) as cluster:
        for step in new_trial(cluster).steps():
            try:
                step()
                cluster.require_running()
            except (Failure, OSError, subprocess.SubprocessError) as error:
                failure = f"{step.__name__}: {cluster.ended() or error}\n  {cluster.memory()}"
                cluster.log_files()
                break
            if arguments.verbose:
                print(f"  {time.monotonic() - started:5.1f} s  {step.__name__}: {cluster.memory()}", flush=True)
        limiter = "cgroup" if cluster.has_cgroups else "ulimit"
        figures = f"{sizes}; {limiter}; peak {cluster.peak_mb()} MB; {time.monotonic() - started:.0f} s"

    if failure:
        print(f"FAILS {home.name}, {figures}\n  {failure}\n  logs: {home}", flush=True)
        return False
    shutil.rmtree(home)
    print(f"ok {home.name}, {figures}", flush=True)
    return True


def check_seeds(arguments: argparse.Namespace, work: Path) -> bool:
    def check_seed(seed: int) -> bool:
        sizes = draw_sizes(seed)
        trial_class = EtcdTrial if sizes.groups == 1 else GroupsTrial
        return check(arguments, work / str(seed), sizes, lambda cluster: trial_class(cluster, seed))

    firsts = arguments.seed or [random.randrange(1 << 30)]
    seeds = sorted({first + offset for first in firsts for offset in range(arguments.seeds)})
    print(f"{len(seeds)} seeds from {seeds[0]} on", flush=True)
    with ThreadPoolExecutor(arguments.jobs) as pool:
        passed = sum(pool.map(check_seed, seeds))
    print(f"{passed} of {len(seeds)} seeds pass")
    return passed == len(seeds)


def check_overload(arguments: argparse.Namespace, work: Path) -> bool:
    sizes = Sizes(memory_mb=arguments.overload, disks_mb=(), groups=1, key_bytes=12, value_bytes=VALUE_BYTES)
    return check(arguments, work / "overload", sizes, OverloadTrial)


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
    if arguments.overload is not None:
        if arguments.overload < 1 or arguments.seed or arguments.seeds > 1:
            return refuse("--overload needs at least 1 MB, and takes no seeds")
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files_max < FILES_MIN:
            return refuse(f"at most {files_max} files may be open; raise ulimit -Hn to {FILES_MIN}")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    if not enter_namespaces():
        return refuse("cannot create namespaces; install iproute2, and see `checker doctor`")

    work = Path(tempfile.mkdtemp(prefix="large-stores-"))
    has_passed = check_overload(arguments, work) if arguments.overload else check_seeds(arguments, work)
    if not has_passed:
        return 1
    work.rmdir()
    return 0


if __name__ == "__main__":
    sys.exit(main())
