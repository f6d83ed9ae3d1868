"""Measures the service that the clients of a run got, and compares two runs."""

import json
import statistics
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from cases import Case

WRITES = {"write", "cas", "delete", "change", "acquire", "release"}


@dataclass(frozen=True)
class Call:
    process: int
    node: int
    function: str
    value: object
    start_s: float
    end_s: float
    outcome: str
    # Its kind, and then its text.
    error: list[object]


@dataclass(frozen=True)
class Service:
    outage_s: float
    # The time of the successful writes when the trouble has lasted, or after a pause. It is the mean of their middle half:
    # the few that wait for a failover count as an outage, and a median would jump between leader and followers.
    latency_s: float
    failed_calls: int
    # The longest time for which a call has waited until it failed.
    failure_s: float
    ended_watches: int
    lost_locks: int


def read_calls(history: Path) -> Iterator[Call]:
    started: dict[int, float] = {}
    for line in history.open():
        event = json.loads(line)
        if event["type"] == "invoke":
            started[event["process"]] = event["time"] / 1e9
        elif event["process"] in started:
            start_s = started.pop(event["process"])
            yield Call(
                event["process"], event.get("node", 0), event["f"], event.get("value"),
                start_s, event["time"] / 1e9, event["type"], event.get("error") or [],
            )


def is_refused(call: Call) -> bool:
    """A node that is down refuses connections, as often as its clients try. That says nothing about the store."""
    return "Connection refused" in str(call.error)


def has_failed(call: Call) -> bool:
    is_answer = call.error[:1] == ["mismatch"] or "the lock is taken" in call.error
    return call.outcome != "ok" and not is_answer and not is_refused(call)


def lock_name(call: Call) -> object:
    return call.value[0] if isinstance(call.value, list) else None


def has_lost_lock(release: Call, calls: list[Call]) -> bool:
    """Whether a holder lost its lock while its node ran. If that node is down by now, only the next holder shows it."""
    if not is_refused(release):
        return "lease" in str(release.error)
    grants = [it for it in calls if (it.function, it.outcome, lock_name(it)) == ("acquire", "ok", lock_name(release))]
    held_s = max((it.end_s for it in grants if it.process == release.process and it.end_s <= release.start_s), default=0)
    down_s = min(it.end_s for it in calls if it.node == release.node and it.end_s >= held_s and is_refused(it))
    return any(held_s < it.end_s < down_s for it in grants)


def late_writes(case: Case, calls: list[Call]) -> list[Call]:
    writes = [call for call in calls if call.function in WRITES and call.outcome == "ok"]
    if case.is_pause:
        return [call for call in writes if call.start_s > writes[-1].start_s - 1]
    return [call for call in writes if 0.55 < call.start_s / calls[-1].end_s < 0.8]


def measure(case: Case, run: Path) -> Service:
    calls = list(read_calls(run / "history.jsonl"))
    latencies = sorted(call.end_s - call.start_s for call in late_writes(case, calls))
    quarter = len(latencies) // 4
    failures = [call for call in calls if has_failed(call)]
    gap = json.loads((run / "results.json").read_text()).get("longest_write_gap")
    logs = [log.read_text(errors="replace") for log in (run / "nodes").glob("*/*.log")]
    return Service(
        outage_s=(gap["to_ns"] - gap["from_ns"]) / 1e9 if gap else 0,
        latency_s=statistics.mean(latencies[quarter:len(latencies) - quarter]) if latencies else 0,
        failed_calls=len(failures),
        failure_s=max((call.end_s - call.start_s for call in failures), default=0),
        ended_watches=sum(log.count("ended-watch") for log in logs),
        lost_locks=sum(call.function == "release" and has_lost_lock(call, calls) for call in calls),
    )


def deficits(case: Case, ours: Service, theirs: Service) -> list[str]:
    """Returns in what our service is clearly worse. The margins cover the chance in the moment of an election."""
    election_s = case.timing.election_ms / 1_000
    # The time after which etcd gives up a request.
    request_timeout_s = 5 + 2 * election_s
    limits = {
        "outage_s": theirs.outage_s + election_s + 0.5,
        "latency_s": 1.5 * theirs.latency_s + 0.05,
        "failed_calls": 1.25 * theirs.failed_calls + case.load.clients / 6,
        "failure_s": max(theirs.failure_s, request_timeout_s) + 3,
        "ended_watches": theirs.ended_watches,
        "lost_locks": 1.25 * theirs.lost_locks + 1,
    }
    return [
        f"{name} {getattr(ours, name):.4g}, etcd {getattr(theirs, name):.4g}"
        for name, limit in limits.items()
        if getattr(ours, name) > limit
    ]
