"""DuckDB as an embedded store."""

import duckdb
import embedded

db = duckdb.connect("db.duckdb", config={"threads": 1, "autoinstall_known_extensions": False})
embedded.serve_table(db, duckdb.Error)
