"""Saves a snapshot of a store, and restores it into a new node."""

import base64
import json
import os
import tempfile
from pathlib import Path

from gateway import Gateway, Json, Stream
from testbed import Cluster, run


def call_on_restored(source: Gateway, path: str, request: Json) -> Json:
    """Returns the reply of a node that has the snapshot of `source`. BIN names the directory of the programs."""
    programs = Path(os.environ["BIN"])
    with tempfile.TemporaryDirectory(dir=".") as name, Cluster(Path(name), programs / "quorate-etcd", 1) as cluster:
        snapshot = cluster.home / "snapshot.db"
        stream = Stream(source, "maintenance/snapshot", {})
        blobs = [json.loads(line)["result"].get("blob", "") for line in stream.response]
        stream.close()
        snapshot.write_bytes(b"".join(map(base64.b64decode, blobs)))

        node = cluster.nodes[0]
        # Without an address for peers, the node does not wait for them.
        node.identity = [f"--data-dir={node.directory}"]
        cluster.start()
        cluster.await_service()
        run(programs / "kv", f"--cluster={node.directory}/cluster.json", "restore", snapshot)
        return Gateway(node.url()).call(path, request)
