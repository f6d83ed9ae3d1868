"""Saves a snapshot of a store, and restores it into a new node."""

import base64
import json
import os
import subprocess
import tempfile
from pathlib import Path

from gateway import Gateway, Json, Stream
from ports import free_ports
from waiting import until


def call_on_restored(source: Gateway, path: str, request: Json) -> Json:
    """Returns the reply of a node that has the snapshot of `source`. BIN names the directory of the programs."""
    programs = Path(os.environ["BIN"])
    url = f"http://127.0.0.1:{free_ports(1)[0]}"
    with tempfile.TemporaryDirectory(dir=".") as name:
        snapshot = Path(name, "snapshot.db")
        data = Path(name, "data")
        stream = Stream(source, "maintenance/snapshot", {})
        blobs = [json.loads(line)["result"].get("blob", "") for line in stream.response]
        stream.close()
        snapshot.write_bytes(b"".join(map(base64.b64decode, blobs)))

        command = [str(programs / "quorate-etcd"), f"--data-dir={data}", f"--listen-client-urls={url}", "--log=error"]
        with subprocess.Popen(command) as node:
            try:
                until("the new node serves", lambda: serves(url))
                restore = [str(programs / "kv"), f"--cluster={data}/cluster.json", "restore", str(snapshot)]
                subprocess.run(restore, check=True, stdout=subprocess.DEVNULL)
                return Gateway(url).call(path, request)
            finally:
                node.kill()


def serves(url: str) -> bool:
    try:
        return "header" in Gateway(url).call("kv/range", {"key": "AA=="})
    except OSError:
        return False
