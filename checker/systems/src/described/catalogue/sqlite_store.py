"""SQLite as an embedded store."""

import contextlib
import sqlite3

import embedded

db = sqlite3.connect("db.sqlite", isolation_level=None)
for pragma in ("synchronous", "journal_mode"):
    db.execute(f"pragma {pragma} = {embedded.SETTINGS[pragma]}").fetchall()
db.execute("create table if not exists kv (k text primary key, v text)")


def get(key: str) -> str | None:
    rows = db.execute("select v from kv where k = ?", (key,)).fetchall()
    return str(rows[0][0]) if rows else None


def put(changes: dict[str, str]) -> None:
    db.execute("begin")
    try:
        db.executemany("insert or replace into kv values (?, ?)", list(changes.items()))
        db.execute("commit")
    except sqlite3.Error:
        with contextlib.suppress(sqlite3.Error):
            db.execute("rollback")
        raise


embedded.serve(get, put)
