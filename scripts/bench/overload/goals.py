"""The figures of one overload, and the goals for them."""

from collections.abc import Iterator
from dataclasses import dataclass

RATE_SHARE_MIN = 0.8
BEHAVED_SHARE_MIN = 0.9
RECOVERY_S_MAX = 2
# Memory counts as flat if it grows by at most this factor, apart from the values that were stored meanwhile.
MEMORY_FACTOR_MAX = 1.25
# The log and the watch history each keep a value in memory, up to limits that a short run does not reach.
STORED_COPIES = 2
RECOVERY_TIMEOUT_S = 8

COLUMNS = [
    "best puts/s",
    "flood: sent/s",
    "flood: completed/s",
    "memory early, late",
    "elections",
    "next put after",
    "puts of a client that behaves",
]


@dataclass(frozen=True)
class Figures:
    best_per_s: float
    # Less than was offered if the server's flow control holds the generator back.
    sent_per_s: float
    completed_per_s: float
    # The resident memory of the largest member.
    early_mb: float
    late_mb: float
    # The values of the puts that were completed between the two.
    stored_mb: float
    ended_members: int
    # None if no member reports its term.
    elections: int | None
    # None if no put succeeds within the timeout.
    recovery_s: float | None
    behaved_ok: int
    behaved_sent: int

    def cells(self) -> list[str]:
        return [
            f"{self.best_per_s:,.0f}",
            f"{self.sent_per_s:,.0f} ({self.sent_per_s / self.best_per_s:.1f} times)",
            f"{self.completed_per_s:,.0f} ({100 * self.completed_per_s / self.best_per_s:.0f} %)",
            f"{self.early_mb:.0f}, {self.late_mb:.0f} MB",
            "unknown" if self.elections is None else str(self.elections),
            f"over {RECOVERY_TIMEOUT_S} s" if self.recovery_s is None else f"{self.recovery_s:.1f} s",
            f"{self.behaved_ok} of {self.behaved_sent}",
        ]


def missed_goals(quorate: Figures, etcd: Figures | None) -> Iterator[str]:
    if quorate.completed_per_s < RATE_SHARE_MIN * quorate.best_per_s:
        yield f"{100 * RATE_SHARE_MIN:.0f} % of the best rate"
    if etcd is not None and quorate.completed_per_s < etcd.completed_per_s:
        yield "the rate of etcd"
    if quorate.late_mb > MEMORY_FACTOR_MAX * quorate.early_mb + STORED_COPIES * quorate.stored_mb:
        yield "flat memory"
    if quorate.ended_members > 0:
        yield "no crash"
    if quorate.elections != 0:
        yield "no election"
    if quorate.recovery_s is None or quorate.recovery_s > RECOVERY_S_MAX:
        yield f"a put within {RECOVERY_S_MAX} s after the flood"
    if quorate.behaved_ok < BEHAVED_SHARE_MIN * quorate.behaved_sent:
        yield f"success for {100 * BEHAVED_SHARE_MIN:.0f} % of the puts of a client that behaves"
