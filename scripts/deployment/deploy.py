"""Takes a cluster through the steps that one seed draws. deployment.sh describes the test.

Usage: deploy.py SEED STEPS DIRECTORY CHECKER PROGRAM [EARLIER_PROGRAM]
"""

import random
import subprocess
import sys
from functools import partial
from pathlib import Path

from clients import Clients
from hosts import Network
from members import Cluster, Member, eventually
from steps import Deployment
from testbed import Failure


def check_service(cluster: Cluster, clients: Clients) -> None:
    """Each member accepts writes and serves reads, and all are one cluster."""
    for member in cluster.members:
        eventually(f"{member.name} accepts a write", partial(clients.add, member))
    for member in cluster.members:
        eventually(f"{member.name} serves a read", partial(clients.read, member))

    def has_the_same_view(member: Member) -> bool:
        reply = member.call("cluster/member/list")
        urls = sorted(url for entry in reply["members"] for url in entry["peerURLs"])
        first = cluster.members[0].call("cluster/member/list")
        is_same_cluster = reply["header"]["cluster_id"] == first["header"]["cluster_id"]
        return is_same_cluster and urls == sorted(map(cluster.peer_url, cluster.members))

    for member in cluster.members:
        eventually(f"{member.name} lists the cluster and its members", partial(has_the_same_view, member))


def revision(cluster: Cluster) -> int:
    revisions = []

    def read() -> bool:
        revisions.append(int(cluster.members[0].put(b"probe")["header"]["revision"]))
        return True

    eventually("a write returns a revision", read)
    return revisions[0]


def deploy(deployment: Deployment, count: int, done: list[str]) -> None:
    latest = 0
    for _ in range(count):
        step = deployment.random.choice(deployment.possible_steps())
        done.append(step.__name__.replace("_", "-"))
        step()
        check_service(deployment.cluster, deployment.clients)
        earlier = latest
        latest = revision(deployment.cluster)
        if latest <= earlier:
            raise Failure(f"the revision has gone back from {earlier} to {latest}")


def main() -> int:
    seed, count = map(int, sys.argv[1:3])
    directory, checker, program, *earlier = map(Path, sys.argv[3:])
    draw = random.Random(seed)
    network = Network(directory)
    cluster = Cluster(network, directory, [*earlier, program][0], uses_names=draw.random() < 0.8)
    founders = draw.choice([1, 3])
    done = [f"{founders} by {'name' if cluster.uses_names else 'address'}"]
    history = directory / "history.jsonl"
    try:
        # Earlier releases take members on such links for dead.
        network.round_trip_s = 0 if earlier else 0.7
        cluster.found(founders)
        network.round_trip_s = 0
        clients = Clients(cluster, history)
        deploy(Deployment(cluster, clients, draw, program), count, done)
        clients.stop()
        check_service(cluster, clients)
        verified = subprocess.run([checker, "verify", "--model=set", history], capture_output=True, text=True, check=False)
        if verified.returncode != 0:
            raise Failure(f"the history is not valid: {verified.stdout}{verified.stderr}")
    except Failure as failure:
        print(f"seed {seed} FAILED: {', '.join(done)}: {failure}; see {directory}")
        return 1
    print(f"seed {seed} passed with {clients.acknowledged} writes: {', '.join(done)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
