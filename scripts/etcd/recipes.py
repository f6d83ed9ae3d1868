"""Runs the recipes in a directory, and checks their effects. Usage: recipes.py DIRECTORY URL"""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

from testbed import TIMEOUT_S, await_that, clean_up_at_sigterm


class Run:
    """A recipe with its children, and its output."""

    def __init__(self, process: "subprocess.Popen[bytes]", output: Path) -> None:
        self.process, self.output = process, output

    def lines(self) -> list[str]:
        """Returns the complete lines."""
        return self.output.read_text().split("\n")[:-1]

    def send(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)


@contextlib.contextmanager
def running(recipe: str, *arguments: str) -> Iterator[Run]:
    url = urlsplit(sys.argv[2])
    path = str(Path(sys.argv[1], recipe))
    command = ["bash", path]
    if recipe.endswith(".py"):
        command = [sys.executable, path, str(url.hostname), str(url.port)]
    output = Path(f"{recipe}-{time.monotonic_ns()}.log")
    with output.open("w") as file:
        run = Run(subprocess.Popen([*command, *arguments], stdout=file, stderr=file, start_new_session=True), output)
    try:
        yield run
    finally:
        run.send(signal.SIGKILL)
        run.process.wait()


def etcdctl(*arguments: str) -> str:
    return subprocess.check_output(["etcdctl", *arguments], text=True, timeout=TIMEOUT_S).strip()


def result() -> str:
    return etcdctl("get", "--print-value-only", "result")


def lock(recipe: str) -> None:
    etcdctl("put", "result", "0")
    job = f"n=$(etcdctl get --print-value-only result); echo $TOKEN >>{recipe}.tokens; sleep 0.3; echo $((n + 1))"
    with contextlib.ExitStack() as stack:
        for run in [stack.enter_context(running(recipe, "sh", "-c", job)) for _ in range(4)]:
            assert run.process.wait(TIMEOUT_S) == 0, run.lines()
    assert result() == "4", "an increment was lost"
    tokens = [int(token) for token in Path(f"{recipe}.tokens").read_text().split()]
    assert len(tokens) == 4 and tokens == sorted(set(tokens)), tokens

    job = f"touch {recipe}.held; until [ -e {recipe}.go ]; do sleep 0.1; done; echo late"
    with running(recipe, "sh", "-c", job) as paused:
        await_that("the first holder has the lock", Path(f"{recipe}.held").exists)
        paused.send(signal.SIGSTOP)
        # This job lasts longer than a lease.
        with running(recipe, "sh", "-c", "sleep 7; echo next") as run:
            assert run.process.wait(TIMEOUT_S) == 0, run.lines()
        Path(f"{recipe}.go").touch()
        paused.send(signal.SIGCONT)
        assert paused.process.wait(TIMEOUT_S) != 0 and "lost the lock" in paused.lines(), paused.lines()
    assert result() == "next", "a holder wrote after its lease had expired"


def elect(recipe: str) -> None:
    with running(recipe, "one") as one:
        await_that("the first candidate leads", lambda: one.lines() == ["one leads"])
        leases = len(etcdctl("lease", "list").splitlines())
        with running(recipe, "two") as two:
            await_that("the second candidate has a lease", lambda: len(etcdctl("lease", "list").splitlines()) > leases)
            time.sleep(7)  # Longer than the lease in Python: a leader must stay.
            assert not two.lines(), two.lines()
            one.send(signal.SIGINT)
            await_that("the second candidate follows one that resigned", lambda: two.lines() == ["two leads"])
        with running(recipe, "three") as three:
            await_that("the third candidate follows one that crashed", lambda: three.lines() == ["three leads"])


def config(recipe: str) -> None:
    etcdctl("put", "config/a", "1")
    with running(recipe) as run:

        def shows(expected: dict[str, str]) -> None:
            await_that(f"{recipe} shows {expected}", lambda: [json.loads(it) for it in run.lines()[-1:]] == [expected])

        shows({"config/a": "1"})
        etcdctl("put", "other", "1")
        etcdctl("put", "config/b", "two words")
        shows({"config/a": "1", "config/b": "two words"})
        etcdctl("put", "config/a", "")
        shows({"config/a": "", "config/b": "two words"})
        etcdctl("del", "--prefix", "config/")
        shows({})


def main() -> None:
    clean_up_at_sigterm()
    # A script starts its background jobs with this signal ignored, and the recipes would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.environ["ETCDCTL_ENDPOINTS"] = sys.argv[2]
    recipes = {path.name for path in Path(sys.argv[1]).iterdir() if path.is_file()}
    checks = {f"{check.__name__}.{suffix}": check for check in (lock, elect, config) for suffix in ("sh", "py")}
    assert recipes == checks.keys(), f"the directory has the recipes {sorted(recipes)}"
    for name, check in checks.items():
        print(f"running {name}", flush=True)
        check(name)
    print("passed", *checks)


if __name__ == "__main__":
    main()
