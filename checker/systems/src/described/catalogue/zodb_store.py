"""ZODB as an embedded store."""

import itertools

import embedded
import transaction
import ZODB
from persistent.mapping import PersistentMapping

COMMITS_PER_PACK = 200

db = ZODB.DB("Data.fs")
root, commits = db.open().root(), itertools.count(1)


def get(key: str) -> str | None:
    return str(root[key]["value"]) if key in root else None


def put(changes: embedded.Changes) -> None:
    try:
        for key, value in changes.items():
            if value is None:
                root.pop(key, None)
            else:
                root.setdefault(key, PersistentMapping())["value"] = value
        transaction.commit()
    except Exception:
        transaction.abort()
        raise
    if next(commits) % COMMITS_PER_PACK == 0:
        db.pack()


embedded.serve(get, put)
