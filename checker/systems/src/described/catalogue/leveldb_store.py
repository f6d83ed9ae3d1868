"""LevelDB as an embedded store."""

import embedded
import plyvel

db = plyvel.DB("db", create_if_missing=True, paranoid_checks=embedded.SETTINGS["paranoid_checks"] == "on")


def get(key: str) -> str | None:
    value = db.get(key.encode())
    return None if value is None else str(value, "utf-8", "replace")


def put(changes: dict[str, str]) -> None:
    with db.write_batch(sync=True, transaction=True) as batch:
        for key, value in changes.items():
            batch.put(key.encode(), value.encode())


embedded.serve(get, put)
