"""Draws the timing, the load and the schedule of a seed. Faults name roles, because the two stores elect other nodes."""

import random
from collections.abc import Callable
from dataclasses import dataclass

# The preferred node of Quorate takes the lead back after this many heartbeats.
FAIL_BACK_HEARTBEATS = 600


@dataclass(frozen=True)
class Timing:
    heartbeat_ms: int
    election_ms: int


@dataclass(frozen=True)
class Load:
    workload: str
    clients: int
    rate: int
    value_bytes: int
    deadline_s: int


@dataclass(frozen=True)
class Case:
    trouble: str
    nodes: int
    timing: Timing
    load: Load
    schedule: list[str]
    # Whether the trouble is a single pause, which ends before the run does.
    is_pause: bool


# etcd refuses an election timeout below five heartbeats, so the first is the closest to the default of Quorate.
FAST = Timing(25, 125)
OF_ETCD = Timing(100, 1_000)
SLOW = Timing(300, 3_000)


def worse_leader_returns(draw: random.Random, timing: Timing) -> list[str]:
    delay = f"delay leader {timing.election_ms * 3 // 10}ms"
    link = draw.choice(["bandwidth leader 1Mbit/s", "bandwidth leader 4Mbit/s", delay])
    wait_ms = FAIL_BACK_HEARTBEATS * timing.heartbeat_ms + 15_000
    return [f"kill leader for {3 * timing.election_ms}ms", link, f"wait {wait_ms}ms"]


def slow_syncs(draw: random.Random, _: Timing) -> list[str]:
    nodes = draw.choice(["all", "all", "all", "leader", "follower"])
    return [f"disk-slow {nodes} {draw.choice([300, 1_000, 1_000, 2_000])}ms", "wait 15s"]


def disks_pause(draw: random.Random, _: Timing) -> list[str]:
    pause_s = draw.randint(2, 9)
    # A sync that waits at the heal keeps its delay.
    return [f"disk-slow all {pause_s}s", "wait 1s", "heal", f"wait {pause_s}s"]


def member_cut_off(draw: random.Random, _: Timing) -> list[str]:
    return [f"partition {draw.choice(['leader', 'follower'])}", f"wait {draw.choice([4, 12, 25])}s"]


def restarts_then_crash(draw: random.Random, timing: Timing) -> list[str]:
    fault = draw.choice(["kill", "kill", "pause"])
    away_ms = round(timing.election_ms * draw.uniform(1.2, 2.4))
    steps = []
    for node in ["follower", "leader"]:
        steps += [f"{fault} {node} for {away_ms}ms", f"wait {away_ms + 2 * timing.election_ms + 1_000}ms"]
    return [*steps, "kill leader", f"wait {4 * timing.election_ms + 8_000}ms"]


def leader_fails(draw: random.Random, timing: Timing) -> list[str]:
    return [f"{draw.choice(['kill', 'pause', 'terminate'])} leader", f"wait {4 * timing.election_ms + 8_000}ms"]


def poor_links(draw: random.Random, _: Timing) -> list[str]:
    links = draw.choice([
        "delay all to all 100ms", "delay all to all 20..200ms", "delay follower 300ms", "loss all to all 10%",
        "loss follower 20%", "bandwidth follower 1Mbit/s", "partition leader | follower", "partition all to leader",
    ])
    return [links, "wait 15s"]


Trouble = Callable[[random.Random, Timing], list[str]]

TROUBLES: list[tuple[Trouble, list[Timing]]] = [
    (worse_leader_returns, [FAST, FAST, FAST, OF_ETCD]),
    (slow_syncs, [FAST, OF_ETCD, OF_ETCD]),
    (disks_pause, [FAST, OF_ETCD, SLOW]),
    (member_cut_off, [FAST, OF_ETCD, OF_ETCD]),
    (restarts_then_crash, [OF_ETCD, SLOW]),
    (leader_fails, [FAST, OF_ETCD, SLOW]),
    (poor_links, [FAST, OF_ETCD, OF_ETCD]),
]


def draw_load(draw: random.Random, trouble: Trouble, nodes: int) -> Load:
    # Clients go to the nodes in pairs. If the first node had more, the store that prefers it would lose more calls.
    few_clients = 4 * nodes
    if trouble is slow_syncs and draw.random() < 0.5:
        return Load("register", 200, 100, draw.choice([8_000, 32_000]), draw.choice([5, 60]))

    workload = draw.choice(["register", "register", "register", "register", "watch", "lock"])
    if workload != "register":
        return Load(workload, few_clients, 20, 0, draw.choice([1, 5, 60]))

    # Each client has one call in flight, so many of them keep sending while others wait.
    clients, rate, value_bytes = draw.choice([(few_clients, 20, 100), (48, 30, 8_000), (72, 30, 32_000)])
    return Load(workload, clients, rate, value_bytes, draw.choice([1, 5, 60, 60]))


def draw_case(seed: int) -> Case:
    """Consecutive seeds take the troubles in turn."""
    draw = random.Random(seed)
    trouble, timings = TROUBLES[seed % len(TROUBLES)]
    timing = draw.choice(timings)
    nodes = draw.choice([3, 3, 3, 5])
    load = draw_load(draw, trouble, nodes)
    schedule = trouble(draw, timing)
    if "heal" not in schedule:
        schedule.append("heal")
    name = trouble.__name__.replace("_", " ")
    return Case(name, nodes, timing, load, ["wait 1s", *schedule, "wait 2s"], is_pause=trouble is disks_pause)
