#!/usr/bin/env python3
"""Runs the same trouble on quorate-etcd and on etcd, in virtual time, and compares what their clients saw.

A seed draws a timing, a load and a schedule. It fails if Quorate is not valid, or has a clearly longer outage, slower
writes, later failures, or more failed calls, ended watches or lost locks. The runs of a failed seed are kept.
Needs etcd, curl and user namespaces. Exit codes: 0 no seed fails, 1 one does, 254 could not run.
"""

import argparse
import os
import random
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PARTS = Path(__file__).resolve().parent / "beside-etcd"
sys.dont_write_bytecode = True
sys.path.insert(0, str(PARTS))

from cases import Case, draw_case
from service import deficits, measure

VALID, VACUOUS = 0, 3
BAD_ARGUMENTS = 254


class CannotRunError(Exception):
    pass


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with checker and quorate-etcd")
    parser.add_argument("--seed", type=int, nargs="+", help="the first seed, or several seeds [default: random]")
    parser.add_argument("--seeds", type=int, default=1, help="the number of seeds from each on [default: 1]")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="seeds at a time [default: one for each core]")
    parser.add_argument("--verbose", action="store_true", help="print the schedule and all measurements of each seed")
    return parser.parse_args()


def run_checker(checker: Path, server: Path, seed: int, case: Case, store: Path) -> int:
    """Returns the exit code of the run, whose files are in `store`."""
    load = case.load
    store.mkdir(parents=True)
    description = store / "member.toml"
    timeouts = f"timeout = {load.deadline_s}\nreader_timeout = {load.deadline_s}\n"
    description.write_text(timeouts + (PARTS / "member.toml").read_text())
    options = {
        "seed": seed, "nodes": case.nodes, "workload": load.workload, "concurrency": load.clients, "rate": load.rate,
        "keys": 10, "value-size": load.value_bytes, "store": store,
    }
    settings = {"program": server, "heartbeat_ms": case.timing.heartbeat_ms, "election_ms": case.timing.election_ms}
    command = [str(checker), "run", str(description), "--deterministic", "--clean-env", "--schedule=-"]
    command += [f"--{name}={value}" for name, value in options.items()]
    command += [f"--set={name}={value}" for name, value in settings.items()]
    with (store / "output.txt").open("w") as output:
        schedule = "\n".join(case.schedule)
        code = subprocess.run(command, input=schedule, text=True, stdout=output, stderr=output, check=False).returncode
    if code >= BAD_ARGUMENTS or not (store / "latest/results.json").exists():
        raise CannotRunError(f"the checker could not run seed {seed}; see {store}/output.txt")
    return code


def compare(arguments: argparse.Namespace, etcd: Path, work: Path, seed: int) -> bool:
    """Prints the result of a seed. Returns whether it has passed."""
    case = draw_case(seed)
    programs = arguments.programs.resolve()
    store = work / str(seed)
    code = run_checker(programs / "checker", programs / "quorate-etcd", seed, case, store / "quorate")
    run_checker(programs / "checker", etcd, seed, case, store / "etcd")
    ours = measure(case, store / "quorate/latest")
    theirs = measure(case, store / "etcd/latest")

    found = deficits(case, ours, theirs)
    # A run is vacuous if a fault has had no effect, or few calls succeed. The measurements show the latter.
    if code not in (VALID, VACUOUS):
        found.insert(0, f"the run ends with the exit code {code}")
    lines = [f"{'FAILS' if found else 'ok'} {seed}, {case.trouble}" + "".join(f"; {text}" for text in found)]
    if found or arguments.verbose:
        lines += [f"{case.nodes} nodes, {case.timing}, {case.load}", "; ".join(case.schedule)]
        lines += [f"Quorate: {ours}", f"etcd: {theirs}"]
    if found:
        lines.append(f"runs: {store}")
    else:
        shutil.rmtree(store)
    print("\n  ".join(lines), flush=True)
    return not found


def main() -> int:
    arguments = parse_arguments()
    etcd = shutil.which("etcd")
    if etcd is None:
        raise CannotRunError("etcd is missing; install it: apt-get install etcd-server")
    for program in ["checker", "quorate-etcd"]:
        if not (arguments.programs / program).is_file():
            raise CannotRunError(f"{arguments.programs} has no {program}; build it: cargo build --release")
    if arguments.seeds < 1 or arguments.jobs < 1:
        raise CannotRunError("--seeds and --jobs must be at least 1")

    firsts = arguments.seed or [random.randrange(1 << 30)]
    seeds = sorted({first + offset for first in firsts for offset in range(arguments.seeds)})
    if seeds[0] < 0:
        raise CannotRunError("--seed must not be negative")
    print(f"{len(seeds)} seeds from {seeds[0]} on", flush=True)
    work = Path(tempfile.mkdtemp(prefix="beside-etcd-"))
    with ThreadPoolExecutor(arguments.jobs) as pool:
        passed = sum(pool.map(lambda seed: compare(arguments, Path(etcd), work, seed), seeds))
    print(f"{passed} of {len(seeds)} seeds pass")
    if passed < len(seeds):
        return 1
    work.rmdir()
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except CannotRunError as error:
        print(f"beside-etcd.py: {error}", file=sys.stderr)
        sys.exit(BAD_ARGUMENTS)
