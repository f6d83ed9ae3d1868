"""The client of mariadb.toml and galera.toml. A key is a row; a list or set is a text of words."""

import contextlib

import pymysql
from checker_protocol import (
    NODE,
    NODES,
    SETTINGS,
    TIMEOUT_S,
    Connection,
    Mismatch,
    NotExecuted,
    Step,
    serve,
)

# Errors after which the statement has no effect: a row has changed since the snapshot; a node of
# Galera is not in the cluster; a deadlock, or in Galera a conflict with another node.
UNDONE = {1020, 1047, 1213}


class MariaDB(Connection):
    def __init__(self) -> None:
        self.server = pymysql.connect(
            host=NODE,
            user="root",
            database="checker",
            autocommit=True,
            # A context for TLS takes longer to create than many operations.
            ssl_disabled=True,
            connect_timeout=TIMEOUT_S,
            read_timeout=TIMEOUT_S,
            write_timeout=TIMEOUT_S,
        )
        self.cursor = self.server.cursor()
        self.execute("SET SESSION TRANSACTION ISOLATION LEVEL " + SETTINGS["isolation"].replace("-", " "))

    def read(self, key: str) -> str | None:
        self.execute("SELECT v FROM kv WHERE k = %s", key)
        row = self.cursor.fetchone()
        return str(row[0]) if row else None

    def write(self, key: str, value: str) -> None:
        self.execute("INSERT INTO kv VALUES (%s, %s) ON DUPLICATE KEY UPDATE v = %s", key, value, value)

    def cas(self, key: str, old: str | None, new: str) -> None:
        if old is None:
            changed_rows = self.execute("INSERT IGNORE INTO kv VALUES (%s, %s)", key, new)
        else:
            changed_rows = self.execute("UPDATE kv SET v = %s WHERE k = %s AND v = %s", new, key, old)
        if changed_rows == 0:
            raise Mismatch

    def add(self, key: str, element: str) -> None:
        append = "INSERT INTO kv VALUES (%s, %s) ON DUPLICATE KEY UPDATE v = CONCAT(v, ' ', %s)"
        self.execute(append, key, element, element)

    def elements(self, key: str) -> list[str]:
        return (self.read(key) or "").split()

    def transact(self, steps: list[Step]) -> list[Step]:
        try:
            self.execute("BEGIN")
            performed = [self.step(*step) for step in steps]
            self.execute("COMMIT")
        except NotExecuted:
            # Some errors undo only the statement, and the next BEGIN would commit the others.
            self.server.rollback()
            raise
        return performed

    def close(self) -> None:
        with contextlib.suppress(pymysql.Error):
            self.server.close()

    def step(self, f: str, key: str, element: str) -> Step:
        if f == "r":
            return [f, key, self.elements(key)]
        self.add(key, element)
        return [f, key, element]

    def execute(self, statement: str, *values: str) -> int:
        """Returns the number of changed rows."""
        try:
            return int(self.cursor.execute(statement, values))
        except pymysql.Error as error:
            if error.args and error.args[0] in UNDONE and (error.args[0] != 1213 or self.is_in_cluster()):
                raise NotExecuted(error.args[1]) from error
            raise

    def is_in_cluster(self) -> bool:
        """Galera also reports a conflict if it loses the other nodes during a commit, which they may have."""
        self.cursor.execute("show status like 'wsrep_cluster_status'")
        return len(NODES) == 1 or self.cursor.fetchall()[0][1] == "Primary"


if __name__ == "__main__":
    serve(MariaDB)
