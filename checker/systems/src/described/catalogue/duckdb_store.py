"""DuckDB as an embedded store."""

import contextlib

import duckdb
import embedded

db = duckdb.connect("db.duckdb", config={"threads": 1, "autoinstall_known_extensions": False})
db.execute("create table if not exists kv (k text primary key, v text)")


def get(key: str) -> str | None:
    rows = db.execute("select v from kv where k = ?", (key,)).fetchall()
    return str(rows[0][0]) if rows else None


def put(changes: dict[str, str]) -> None:
    db.execute("begin")
    try:
        db.executemany("insert or replace into kv values (?, ?)", list(changes.items()))
        db.execute("commit")
    except duckdb.Error:
        with contextlib.suppress(duckdb.Error):
            db.execute("rollback")
        raise


embedded.serve(get, put)
