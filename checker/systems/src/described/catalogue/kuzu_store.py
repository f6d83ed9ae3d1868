"""Kuzu as an embedded store."""

import embedded
import kuzu

db = kuzu.Connection(kuzu.Database("db", buffer_pool_size=1 << 29, max_num_threads=1, max_db_size=1 << 32))
db.execute("create node table if not exists kv(k string primary key, v string)")


def get(key: str) -> str | None:
    rows = db.execute("match (n:kv {k: $k}) return n.v", {"k": key})
    return str(rows.get_next()[0]) if rows.has_next() else None


def put(changes: embedded.Changes) -> None:
    [(key, value)] = changes.items()
    db.execute("merge (n:kv {k: $k}) set n.v = $v", {"k": key, "v": value})


embedded.serve(get, put)
