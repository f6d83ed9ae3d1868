"""Runs two PostgreSQL servers under Patroni, kills the primary, and checks that the replica takes over.

Usage: failover.py URL...   The logs go to the working directory.
"""

import contextlib
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import psutil
import psycopg2
from gateway import Gateway, text
from testbed import await_that, clean_up_at_sigterm, free_ports


class Member:
    def __init__(self, name: str, home: Path, ports: range) -> None:
        self.name, self.port, self.data = name, ports[0], home / name
        address, api = (f"127.0.0.1:{port}" for port in ports)
        config = {
            "scope": "test",
            "name": name,
            "etcd3": {"hosts": [urlsplit(url).netloc for url in sys.argv[1:]]},
            "restapi": {"listen": api, "connect_address": api},
            "bootstrap": {"dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 5}, "initdb": ["no-sync"]},
            "postgresql": {
                "listen": address,
                "connect_address": address,
                "data_dir": str(self.data),
                "pgpass": str(home / f"{name}.pgpass"),
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "copier"}},
                "parameters": {"unix_socket_directories": "", "shared_buffers": "16MB"},
                "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
            },
            "watchdog": {"mode": "off"},
        }
        Path(f"{name}.yml").write_text(json.dumps(config))
        with open(f"{name}.log", "w") as log:
            self.patroni = subprocess.Popen([sys.executable, "-m", "patroni", f"{name}.yml"], stdout=log, stderr=log)

    def query(self, sql: str) -> Any:
        """Returns the first value of the result, or None after an error."""
        try:
            with contextlib.closing(psycopg2.connect(host="127.0.0.1", port=self.port, user="postgres")) as connection:
                connection.autocommit = True
                cursor = connection.cursor()
                cursor.execute(sql)
                return cursor.fetchone()[0]
        except psycopg2.Error:
            return None

    def kill(self) -> None:
        """Ends Patroni and PostgreSQL at once, as a loss of power does."""
        if self.patroni.poll() is None:
            self.patroni.kill()
            self.patroni.wait()
        with contextlib.suppress(OSError, psutil.Error):
            server = psutil.Process(int((self.data / "postmaster.pid").read_text().split()[0]))
            for process in [server, *server.children()]:
                with contextlib.suppress(psutil.Error):
                    process.kill()
            (self.data / "postmaster.pid").unlink()


def main() -> None:
    clean_up_at_sigterm()
    etcd, ports = Gateway(sys.argv[1]), free_ports()

    def leads(member: Member) -> bool:
        found = etcd.call("kv/range", {"key": text(b"/service/test/leader")}).get("kvs", [])
        return [kv["value"] for kv in found] == [text(member.name.encode())]

    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as home, contextlib.ExitStack() as cleanup:
        one = Member("one", Path(home), ports[:2])
        cleanup.callback(one.kill)
        await_that("the primary takes a write", lambda: leads(one) and one.query("create table t as select 1 as n; select 1"))
        two = Member("two", Path(home), ports[2:4])
        cleanup.callback(two.kill)
        await_that("the replica has the row", lambda: two.query("select count(*) from t") == 1)
        assert leads(one) and two.query("select pg_is_in_recovery()")
        one.kill()
        killed = time.monotonic()
        await_that("the replica takes a write", lambda: two.query("insert into t values (2) returning n"))
        assert leads(two) and two.query("select sum(n) from t") == 3
        print(f"the replica took writes {time.monotonic() - killed:.0f} s after the primary was killed, with a TTL of 20 s")


if __name__ == "__main__":
    main()
