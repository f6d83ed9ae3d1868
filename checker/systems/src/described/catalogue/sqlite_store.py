"""SQLite as an embedded store."""

import sqlite3

import embedded

db = sqlite3.connect("db.sqlite", isolation_level=None)
for pragma in ("synchronous", "journal_mode"):
    db.execute(f"pragma {pragma} = {embedded.SETTINGS[pragma]}").fetchall()
embedded.serve_table(db, sqlite3.Error)
