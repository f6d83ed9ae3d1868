"""LevelDB as an embedded store."""

import embedded
import plyvel

db = plyvel.DB("db", create_if_missing=True, paranoid_checks=embedded.SETTINGS["paranoid_checks"] == "on")


def get(key: str) -> str | None:
    value = db.get(key.encode())
    return None if value is None else str(value, "utf-8", "replace")


def put(changes: embedded.Changes) -> None:
    with db.write_batch(sync=True, transaction=True) as batch:
        for key, value in changes.items():
            if value is None:
                batch.delete(key.encode())
            else:
                batch.put(key.encode(), value.encode())


embedded.serve(get, put)
