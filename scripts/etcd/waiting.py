"""Waits for conditions, with a deadline."""

import signal
import sys
import time
from collections.abc import Callable

DEADLINE_S = 120


def until(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + DEADLINE_S
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting until {what}")
        time.sleep(0.1)


def clean_up_at_sigterm() -> None:
    """Makes the signal run the `finally` blocks, which stop the children."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
