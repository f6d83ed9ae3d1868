#!/usr/bin/env python3
"""Measures how many real bugs of other projects a search finds in a given processor time.

Each case of scripts/real-bugs/cases.tsv gets a search on one core; cases with the same system and packages share it.
A case is found if an accusation, with the logs of its nodes, matches the column `sign`. Other accusations are counted,
and the search goes on. The set held-out has been studied, too; still, do not tune the search on it.

Installs the packages of the cases without root. Needs Debian 12, pip, cargo, cc, micromamba and curl. Exits with 1 if
the sign of a bug shows in its fixed version, and with 2 if it cannot measure.
"""

import argparse
import csv
import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from processor_time import processor_seconds

CASES = Path(__file__).resolve().parent / "real-bugs"
NO_PACKAGE = "-"
ACCUSATIONS = ("invalid", "crashed")
BAD_ARGUMENTS = 254

# How long a search may take to end after its interrupt, in seconds.
END_TIMEOUT_S = 30

# The drivers are not optimised, because their builds would take longer than their searches.
MANIFEST = """
package = {{ name = "store", version = "{version}", edition = "2021" }}
bin = [{{ name = "{crate}-store", path = {source} }}]
profile.dev = {{ debug = false, debug-assertions = false, overflow-checks = false, incremental = false }}
features = {{ default = ["v{version}"], "v{version}" = [] }}

[workspace]

[dependencies]
{crate} = {{ version = "={version}", features = {features} }}
serde = {{ version = "1", features = ["derive"] }}
serde_json = "1"
"""

Case = dict[str, str]


@dataclass
class Score:
    """The runs of a search until it has found one case."""

    case: Case
    seconds: float = 0
    is_found: bool = False
    verdicts: list[str] = field(default_factory=list)
    other_accusations: int = 0


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin", type=Path, help="directory with checker, optimised")
    parser.add_argument("cases", nargs="*", help="names of cases, or the sets known and held-out; by default all")
    parser.add_argument("--seconds", type=float, default=60, help="processor time for each case; by default 60")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="the first; by default fresh")
    parser.add_argument("--fixed", action="store_true", help="search the fixed versions instead")
    parser.add_argument("--keep", type=Path, help="keep the findings and the output in this directory")
    cache = CASES.parent.parent / "target" / "real-bugs"
    parser.add_argument("--cache", type=Path, default=cache, help="for the packages; by default target/real-bugs")
    return parser.parse_intermixed_args()


def read_cases(wanted: list[str]) -> list[Case]:
    with open(CASES / "cases.tsv", encoding="utf-8") as file:
        cases = list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))
    for name in wanted:
        if not any(name in (case["case"], case["set"]) for case in cases):
            raise ValueError(f"no case or set {name!r}; see {CASES / 'cases.tsv'}")
    return [case for case in cases if not wanted or case["case"] in wanted or case["set"] in wanted]


def install_package(registry: str, name: str, home: Path) -> None:
    def call(*command: str | Path) -> None:
        subprocess.run(command, cwd=home, check=True, stdout=sys.stderr)

    if registry == "pip":
        call(sys.executable, "-m", "venv", "--without-pip", ".")
        target = next(home.glob("lib/*/site-packages"))
        call(sys.executable, "-m", "pip", "install", "--quiet", "--target", target, name)
    elif registry == "conda":
        call("micromamba", "create", "--quiet", "--yes", "--prefix", home / "usr", "--channel", "conda-forge", name)
    elif registry == "deb":
        call("apt-get", "-qq", "download", name)
        call("dpkg", "--extract", next(home.glob("*.deb")), ".")
    elif registry == "cc":
        # The name is a driver in C, followed by the Debian packages of its libraries.
        driver, *packages = name.split(",")
        call("apt-get", "-qq", "download", *packages)
        for archive in home.glob("*.deb"):
            call("dpkg", "--extract", archive, ".")
        libraries = sorted(home.glob("usr/lib/*/*.so"))
        # Unlike RUNPATH, the older RPATH also applies to the libraries' own dependencies.
        rpath = f"-Wl,--disable-new-dtags,-rpath,{libraries[0].parent}"
        (home / "bin").mkdir()
        call("cc", "-O1", "-Iusr/include", CASES / f"{driver}.c", *libraries, rpath, "-o", f"bin/{driver}-store")
    else:
        crate, version = name.split("=")
        source = CASES / f"{crate}.rs"
        features = json.dumps(["serde"] if "use serde::" in source.read_text() else [])
        manifest = MANIFEST.format(crate=crate, version=version, source=json.dumps(str(source)), features=features)
        (home / "Cargo.toml").write_text(manifest)
        call("cargo", "build", "--quiet", "--target-dir", home.parent / "target")
        (home / "bin").mkdir()
        shutil.copy(home.parent / "target" / "debug" / f"{crate}-store", home / "bin")


def install(packages: str, cache: Path) -> str:
    """Installs a list such as "deb:a=1* pip:b==2", unless the cache has it. Returns a PATH with its programs."""
    path = []
    for package in packages.split():
        home = cache.resolve() / re.sub(r"[^\w.]+", "-", package)
        if not (home / "installed").exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir(parents=True)
            registry, name = package.split(":")
            install_package(registry, name, home)
            (home / "installed").touch()
        path += [str(home / name) for name in ("bin", "usr/bin", "usr/sbin") if (home / name).exists()]
    return ":".join([*path, "/usr/sbin:/usr/bin:/sbin:/bin"])


def finished_runs(store: Path) -> list[dict[str, Any]]:
    """The runs in the journal of a search, whose last line may be incomplete."""
    runs = []
    for journal in store.glob("campaign-*.jsonl"):
        for line in journal.read_text().split("\n")[:-1]:
            state = json.loads(line).get("seed", {}).get("state")
            if isinstance(state, dict) and "finished" in state:
                runs.append(state["finished"])
    return runs


def add_new_runs(score: Score, store: Path) -> None:
    for run in finished_runs(store)[len(score.verdicts) :]:
        score.verdicts.append(run["verdict"])
        if run["verdict"] not in ACCUSATIONS:
            continue
        # A search removes most runs of a repeated cause. A sign that excludes words of the logs must require a heading.
        logs = [
            f"log of node {log.parent.name}\n{log.read_text(errors='replace')}"
            for log in (store / run["dir"]).glob("nodes/*/node.log")
        ]
        text = "\n".join([f"verdict {run['verdict']}", run.get("reason", ""), run.get("text", ""), *logs])
        if re.search(score.case["sign"], text):
            score.is_found = True
        else:
            score.other_accusations += 1


def measure(options: argparse.Namespace, cases: list[Case], packages: str, work: Path) -> list[Score]:
    """Runs one search for cases of the same system."""
    case = cases[0]
    store = Path(tempfile.mkdtemp(prefix=f"{case['case']}-", dir=work))
    output = store / "output.txt"
    command = [str(options.bin.resolve() / "checker"), "search", *shlex.split(case["system"])]
    command += ["--no-shrink", "--for", "10h", "--jobs", "1", "--seed", str(options.seed), "--store", str(store)]
    variables = {"PATH": install(packages, options.cache)}

    scores = [Score(each) for each in cases]
    missing = scores
    seconds = 0.0
    with open(output, "w", encoding="utf-8") as file:
        search = subprocess.Popen(command, cwd=CASES, env=variables, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
    try:
        while search.poll() is None and seconds < options.seconds and missing:
            time.sleep(0.5)
            seconds = max(seconds, processor_seconds(search.pid))
            for score in missing:
                score.seconds = seconds
                add_new_runs(score, store)
            missing = [score for score in missing if not score.is_found]
    finally:
        search.send_signal(signal.SIGINT)
        try:
            search.wait(END_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            search.kill()

    # The interrupted seed counts if it had already failed.
    for score in missing:
        add_new_runs(score, store)
    if search.wait() == BAD_ARGUMENTS or (seconds < options.seconds and not scores[0].verdicts):
        raise ValueError(f"{case['case']}: {output.read_text()}")
    return scores


def main() -> int:
    options = parse_arguments()
    version = "fixed" if options.fixed else "buggy"
    cases = [case for case in read_cases(options.cases) if case[version] != NO_PACKAGE]
    searches: dict[tuple[str, str], list[Case]] = {}
    for case in cases:
        searches.setdefault((case["system"], case[version]), []).append(case)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})

    print(f"first seed {options.seed}, {options.seconds:g} processor seconds for each case")
    print(f"{'case':24}{'result':8}{'seconds':>8}{'runs':>6}{'other accusations':>19}", flush=True)
    found = 0
    with tempfile.TemporaryDirectory() as temporary:
        work = (options.keep or Path(temporary)).resolve()
        work.mkdir(parents=True, exist_ok=True)
        for (_, packages), sharing in searches.items():
            for score in measure(options, sharing, packages, work):
                found += score.is_found
                result = "found" if score.is_found else "-"
                counts = f"{score.seconds:8.1f}{len(score.verdicts):6}{score.other_accusations:19}"
                print(f"{score.case['case']:24}{result:8}{counts}", flush=True)

    print(f"found {found} of {len(cases)}")
    return int(options.fixed and found > 0)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (OSError, ValueError, subprocess.CalledProcessError) as error:
        print(f"bench-real-bugs.py: cannot measure: {error}", file=sys.stderr)
        sys.exit(2)
