#!/usr/bin/env python3
"""Tests that the exit code 0 means that the test has happened.

A seed gives the registers of calibration/quorum one misbehaviour, or none. It also draws slow clients, slow requests,
the rate, and the command: a run, a schedule, a campaign or a search. All other options have their defaults, and the time
is virtual. A store that misbehaves must not exit with 0, and a sound one must.
Exit codes: 0 all seeds are right; 1 one is not; 2 bad arguments.
"""

import argparse
import random
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

DESCRIPTION = Path(__file__).resolve().parent / "calibration" / "quorum-durable.toml"
# Each misbehaviour, with a schedule whose faults claim to test it.
OUTAGE = "kill n2; wait 11s; heal"
SCHEDULES = {
    "forgets": "restart-all; wait 2s",
    "skips-syncs": "power-loss all; wait 2s",
    "drops-old-keys": "partition n3; wait 4s; heal; wait 2s",
    "stops-read": OUTAGE,
    "stops-write": OUTAGE,
    "stops-delete": OUTAGE,
    "stops-key": OUTAGE,
    "stalls-at-return": "kill n2; wait 2s; heal; wait 14s",
    "stuck": "kill n3 for 1s; wait 2s",
}
KEYS = 10
# At the default rate, a run of this store costs minutes, so only schedules and searches have that rate.
RATES = [2, 20]
VERDICT_CODES = {1, 2, 3, 4}


@dataclass(frozen=True)
class Case:
    seed: int
    is_sound: bool
    arguments: list[str]
    schedule: str


def draw(seed: int) -> Case:
    draws = random.Random(seed)
    misbehaviour = draws.choice(list(SCHEDULES))
    is_sound = draws.random() < 0.4
    command = draws.choice(["run", "schedule", "schedule", "campaign", "search"])
    switches = [switch for switch in ("hangs", "slow", "warms-up") if draws.random() < 0.3]
    # The seeds of a search have from one to seven keys.
    key = 0 if command == "search" else draws.randrange(KEYS)
    if is_sound or misbehaviour != "skips-syncs":
        switches.append("syncs")
    if not is_sound:
        switches.append(misbehaviour.replace("stops-key", f"stops-k{key}"))

    arguments = {
        "run": ["run", "--deterministic"],
        "schedule": ["run", "--deterministic", "--schedule", "-"],
        "campaign": ["run", "--deterministic", "--seeds", "2", "--jobs", "1"],
        "search": ["search", "--seeds", "2", "--jobs", "1", "--no-shrink", "--stop-at-first"],
    }[command]
    arguments += [str(DESCRIPTION), "--seed", str(seed), "--set", f"switches={','.join(switches) or 'none'}"]
    arguments += ["--set", f"client_start={draws.choice([0, 0, 1, 5])}"]
    rate = draws.choice([*RATES, None] if command == "schedule" else RATES)
    if rate and command != "search":
        arguments += ["--rate", str(rate)]
    return Case(seed, is_sound, arguments, SCHEDULES[misbehaviour] if command == "schedule" else "")


def check(case: Case, checker: Path, store: Path) -> bool:
    """Prints a line, and keeps the runs only of a wrong result."""
    directory = store / str(case.seed)
    command = [str(checker), *case.arguments, "--store", str(directory)]
    lines = case.schedule.replace("; ", "\n")
    ended = subprocess.run(command, input=lines, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    is_right = ended.returncode == 0 if case.is_sound else ended.returncode in VERDICT_CODES
    form = "sound" if case.is_sound else "misbehaves"
    words = shlex.join(word for word in case.arguments if word != str(DESCRIPTION))
    print(f"{'right' if is_right else 'WRONG'} · {form} · exit code {ended.returncode} · {words} {case.schedule}", flush=True)
    if is_right:
        shutil.rmtree(directory)
    else:
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "output.txt").write_text(ended.stdout)
    return is_right


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with the checker")
    parser.add_argument("--seed", type=int, nargs="+", default=[random.randrange(10**9)], help="by default a fresh one")
    parser.add_argument("--seeds", type=int, default=1, help="the number of consecutive seeds from each of these on")
    parser.add_argument("--jobs", type=int, default=2, help="the number of seeds that run side by side")
    parser.add_argument("--store", type=Path, default=Path("store/misbehaviours"), help="for the runs of wrong results")
    options = parser.parse_args()
    checker = options.programs / "checker"
    if not checker.is_file() or min(options.seeds, options.jobs) < 1:
        parser.error("expected a directory with the checker, and at least one seed and one job")

    print(f"seeds: {options.seeds} from {' and '.join(map(str, options.seed))} on", flush=True)
    cases = [draw(first + offset) for first in options.seed for offset in range(options.seeds)]
    with ThreadPoolExecutor(options.jobs) as jobs:
        results = list(jobs.map(lambda case: check(case, checker, options.store), cases))
    print(f"{sum(results)} of {len(results)} seeds are right")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
