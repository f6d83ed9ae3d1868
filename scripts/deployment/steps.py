"""The steps in the life of a deployment. etcd serves after each of them."""

import random
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from clients import Clients
from members import CallFailed, Cluster, Member, eventually
from testbed import Failure

MEMBERS_MAX = 5
NAME_DELAY_S = 3
# The share of packets that are lost during an upgrade.
UPGRADE_LOSS = 0.03
# Longer than a first member takes to found a cluster and to elect itself.
EMPTY_START_S = 7
# Many times what the queue of a narrow link holds.
LARGE_VALUE_BYTES = 500_000
# The port for clients during a restore. No client knows it.
PRIVATE_PORT = 12379


@dataclass
class Deployment:
    cluster: Cluster
    clients: Clients
    random: random.Random
    # The program under test. Until the upgrade, the cluster may run an earlier one.
    program: Path

    def possible_steps(self) -> list[Callable[[], None]]:
        cluster = self.cluster
        count = len(cluster.members)
        if cluster.program != self.program:
            return [self.grow] if count < 3 else [self.upgrade]
        conditions = {
            self.grow: count < MEMBERS_MAX,
            self.shrink: count > 1,
            self.move_in_turn: cluster.uses_names,
            self.move_all: cluster.uses_names,
            self.resolve_late: cluster.uses_names,
            self.lose_disk: count >= 3,
            self.change_to_tls: not cluster.uses_tls,
            self.restore: True,
            self.narrow_links: count > 1,
        }
        return [step for step, is_possible in conditions.items() if is_possible]

    def grow(self) -> None:
        for _ in range(min(2, MEMBERS_MAX - len(self.cluster.members))):
            self.cluster.add(self.cluster.new_member())

    def shrink(self) -> None:
        member = self.random.choice(self.cluster.members)
        self.cluster.remove(member)
        member.stop()

    def upgrade(self) -> None:
        earlier = self.cluster.program
        self.cluster.network.loss = UPGRADE_LOSS
        self.roll_to(self.program)
        self.roll_to(earlier)
        self.roll_to(self.program)
        self.cluster.network.loss = 0

    def roll_to(self, program: Path) -> None:
        self.cluster.program = program
        for member in self.cluster.members:
            member.stop()
            member.program = program
            self.cluster.start(member)
            member.await_service()

    def move_in_turn(self) -> None:
        for member in self.cluster.members:
            self.restart_elsewhere([member])
            member.await_service()

    def move_all(self) -> None:
        self.restart_elsewhere(self.cluster.members)

    def resolve_late(self) -> None:
        member = self.random.choice(self.cluster.members)
        member.host.is_published = False
        self.restart_elsewhere([member])
        time.sleep(NAME_DELAY_S)
        member.host.is_published = True
        self.cluster.network.publish()

    def restart_elsewhere(self, members: list[Member]) -> None:
        for member in members:
            member.stop()
            self.cluster.network.move(member.host)
        for member in members:
            self.cluster.start(member)

    def lose_disk(self) -> None:
        """A service manager restarts the member with its flags, before an operator replaces it."""
        cluster = self.cluster
        member = self.random.choice([cluster.members[0], self.random.choice(cluster.members)])
        member.lose_disk()
        cluster.start(member)
        time.sleep(EMPTY_START_S)
        member.lose_disk()
        cluster.remove(member)
        cluster.add(member)

    def narrow_links(self) -> None:
        """A bottleneck drops the end of each burst, however often it is repeated."""
        members = self.cluster.members
        for member in members:
            member.host.limit(mbit_per_s=10, queue_ms=10)
        for member in members:
            put = partial(member.put, b"large", self.random.randbytes(LARGE_VALUE_BYTES), 10)
            eventually(f"{member.name} accepts a large write over narrow links", put)
        for member in members:
            member.host.lift_limit()
        if len(members) > 1 and self.program.name != "etcd" and members[-1].program == self.program:
            self.exceed_link(members[-1])

    def exceed_link(self, member: Member) -> None:
        def logs_the_cause() -> bool:
            with suppress(CallFailed):
                member.put(b"large", bytes(1_400_000), 10)
            return "too slow for it" in member.log.read_text()

        member.host.limit(mbit_per_s=1, queue_ms=100)
        eventually(f"{member.name} logs why a write has missed its deadline", logs_the_cause)
        member.host.lift_limit()

    def change_to_tls(self) -> None:
        cluster = self.cluster
        cluster.uses_tls = True

        def update(member: Member) -> object:
            request = {"ID": member.id(), "peerURLs": [cluster.peer_url(member)]}
            return cluster.members[0].call("cluster/member/update", request, 10)

        for member in cluster.members:
            eventually(f"the URL of {member.name} is updated", partial(update, member))
        for member in cluster.members:
            member.stop()
        for member in cluster.members:
            cluster.start(member)

    def restore(self) -> None:
        """The clients pause until the old cluster is gone, because a snapshot lacks all later writes."""
        cluster = self.cluster
        snapshot = cluster.directory / "snapshot.db"
        with self.clients.paused():
            source = self.random.choice(cluster.members)
            source.await_service()
            source.save_snapshot(snapshot)
            for member in cluster.members:
                member.lose_disk()
                member.initial = list(cluster.members)
                member.is_founder = True

        if self.program.name == "etcd":
            for member in cluster.members:
                cluster.identify(member)
                member.run("etcdutl", "snapshot", "restore", snapshot, *member.identity)
        else:
            self.restore_in_private(source, snapshot)
        for member in cluster.members:
            cluster.start(member)

    def restore_in_private(self, operator: Member, snapshot: Path) -> None:
        """Follows "Keep clients out" in docs/tasks/backup.md, up to the last start."""
        cluster = self.cluster
        kv = partial(operator.run, self.program.with_name("kv"), "--cluster", operator.directory / "cluster.json")

        def is_healthy() -> bool:
            try:
                kv("health")
            except Failure as failure:
                raise CallFailed(failure) from failure
            return True

        for member in cluster.members:
            cluster.start(member, PRIVATE_PORT)
        eventually("the new cluster is healthy", is_healthy)
        for member in cluster.members:
            if self.clients.read(member):
                raise Failure(f"{member.name} serves a client before the restore")
        kv("restore", snapshot)
        for member in cluster.members:
            member.stop()
