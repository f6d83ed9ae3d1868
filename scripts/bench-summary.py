#!/usr/bin/env python3
"""Measures `checker summary` on many seeds: its time, its memory, and the size of its page.

The seeds are copies of the lines of one real journal, with other numbers, divided among shards. Each shard
starts with the first lines of that journal, which list the most behaviours.
"""

import argparse
import json
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checker", type=Path, help="the program, optimised")
    parser.add_argument("journal", type=Path, help="a file campaign-*.jsonl from the store of a search")
    parser.add_argument("--seeds", type=int, default=100_000)
    parser.add_argument("--shards", type=int, default=1_000)
    parser.add_argument("--keep", type=Path, help="a new directory in which the journals and the page remain")
    return parser.parse_args()


def write_shards(options: argparse.Namespace, directory: Path) -> None:
    header, *entries = map(json.loads, options.journal.read_text().splitlines())
    models = [entry["seed"] for entry in entries if "seed" in entry]
    for number in range(1, options.shards + 1):
        shard = {"number": number, "count": options.shards}
        header["start"] |= {"seeds": {"first": 1, "count": options.seeds, "shard": shard}, "has_time_limit": False}
        lines = [header, *(entry for entry in entries if "build" in entry or "files" in entry)]
        for index, seed in enumerate(range(number, options.seeds + 1, options.shards)):
            lines.append({"seed": models[index % len(models)] | {"seed": seed, "ended_ms": seed}})
        lines.append({"end": {"obstacle": None}})

        store = directory / str(number)
        store.mkdir(parents=True)
        text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines)
        (store / f"campaign-{number}.jsonl").write_text(text)


def main() -> int:
    options = parse_arguments()
    with tempfile.TemporaryDirectory() as scratch:
        directory = options.keep or Path(scratch)
        write_shards(options, directory)
        journal_bytes = sum(file.stat().st_size for file in directory.glob("*/*.jsonl"))

        started = time.monotonic()
        command = [options.checker.resolve(), "summary", "--complete", directory]
        summary = subprocess.run(command, check=False, capture_output=True, text=True)
        seconds = time.monotonic() - started
        if f" {options.seeds} seeds" not in summary.stdout:
            sys.exit(f"bench-summary.py: the summary lacks seeds:\n{summary.stdout}{summary.stderr}")

        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        print(summary.stdout.splitlines()[-1])
        print(f"{seconds:.2f} s, {usage.ru_utime + usage.ru_stime:.2f} processor s, {usage.ru_maxrss / 1000:.0f} MB of memory")
        print(f"journals: {journal_bytes / 1e6:.0f} MB; page: {(directory / 'summary.html').stat().st_size / 1000:.0f} kB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
