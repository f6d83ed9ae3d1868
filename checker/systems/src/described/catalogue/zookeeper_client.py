"""The client of zookeeper.toml. A register is a znode, and the elements of a set are its children."""

import logging
import threading
from typing import Any

from checker_protocol import (
    NODE,
    SETTINGS,
    TIMEOUT_S,
    Connection,
    cas_by_version,
    check_port,
    serve,
    text,
)
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

PORT = 2181
ANY_VERSION = -1


class ZooKeeper(Connection):
    def __init__(self) -> None:
        check_port(PORT)
        self.session = KazooClient(f"{NODE}:{PORT}")
        if not self.session.start_async().wait(TIMEOUT_S):
            self.close()
            raise TimeoutError("the node opens no session")

    def read(self, key: str) -> str | None:
        return self.get(key)[0]

    def write(self, key: str, value: str) -> None:
        # Another client may create the znode between these attempts. None deletes it.
        for version in (ANY_VERSION, None, ANY_VERSION):
            if self.put(key, value, version):
                return
        raise OSError("the znode exists, but cannot be set")

    def cas(self, key: str, old: str | None, new: str) -> None:
        cas_by_version(old, lambda: self.get(key), lambda version: self.put(key, new, version))

    def add(self, key: str, element: str) -> None:
        wait(self.session.create_async(f"/{key}/{element}", makepath=True))

    def elements(self, key: str) -> list[str]:
        self.catch_up()
        try:
            return list(wait(self.session.get_children_async(f"/{key}")))
        except NoNodeError:
            return []

    def close(self) -> None:
        # Kazoo waits for the node, which may be paused.
        threading.Thread(target=lambda: (self.session.stop(), self.session.close()), daemon=True).start()

    def catch_up(self) -> None:
        """A session sees everything before its own last write. `sync` involves no quorum."""
        if SETTINGS["reads"] == "quorum":
            wait(self.session.set_async("/", b""))
        elif SETTINGS["reads"] == "sync":
            wait(self.session.sync_async("/"))

    def get(self, key: str) -> tuple[str | None, int | None]:
        """Returns the value and the version, if the znode exists."""
        self.catch_up()
        try:
            value, stat = wait(self.session.get_async(f"/{key}"))
        except NoNodeError:
            return None, None
        return text(value), stat.version

    def put(self, key: str, value: str, version: int | None) -> bool:
        """Sets the znode if it has this version; without a version, creates it if it is missing."""
        try:
            if version is None:
                wait(self.session.create_async(f"/{key}", value.encode()))
            else:
                wait(self.session.set_async(f"/{key}", value.encode(), version))
        except (BadVersionError, NodeExistsError, NoNodeError):
            return False
        return True


def wait(request: Any) -> Any:
    return request.get(timeout=TIMEOUT_S)


if __name__ == "__main__":
    # Kazoo warns of each broken connection.
    logging.disable(logging.ERROR)
    serve(ZooKeeper)
