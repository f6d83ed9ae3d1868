"""Durus as an embedded store."""

import itertools

import embedded
from durus.connection import Connection
from durus.file_storage import FileStorage
from durus.persistent_dict import PersistentDict

# Without `repair`, it refuses a file whose last commit was interrupted.
connection = Connection(FileStorage("db.durus", repair=True))
root = connection.get_root()
commits = itertools.count(1)


def put(changes: embedded.Changes) -> None:
    try:
        for key, value in changes.items():
            if value is None:
                root.pop(key, None)
            else:
                root.setdefault(key, PersistentDict())["value"] = value
        connection.commit()
    except Exception:
        connection.abort()
        raise
    if next(commits) % 200 == 0:
        connection.pack()


embedded.serve(lambda key: root[key]["value"] if key in root else None, put)
