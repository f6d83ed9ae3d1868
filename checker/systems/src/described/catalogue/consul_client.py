"""The client of consul.toml. A register is a key, and each element of a set is a key below it."""

import consul
from checker_protocol import (
    NODE,
    SETTINGS,
    TIMEOUT_S,
    Connection,
    cas_by_version,
    check_port,
    serve,
    text,
)

PORT = 8500


class Consul(Connection):
    def __init__(self) -> None:
        check_port(PORT)
        self.agent = consul.Consul(host=NODE, port=PORT, connections_timeout=TIMEOUT_S)

    def read(self, key: str) -> str | None:
        return self.get(key, SETTINGS["reads"])[0]

    def write(self, key: str, value: str) -> None:
        if not self.agent.kv.put(key, value):
            raise OSError("Consul did not confirm the write")

    def cas(self, key: str, old: str | None, new: str) -> None:
        # Writes are linearizable in every mode of reads, and so must be their failures.
        cas_by_version(old, lambda: self.get(key, "consistent"), lambda index: self.agent.kv.put(key, new, cas=index))

    def add(self, key: str, element: str) -> None:
        self.write(f"{key}/{element}", "")

    def elements(self, key: str) -> list[str]:
        _, names = self.agent.kv.get(f"{key}/", keys=True, consistency=SETTINGS["reads"])
        return [name.removeprefix(f"{key}/") for name in names or []]

    def close(self) -> None:
        self.agent.http.session.close()

    def get(self, key: str, consistency: str) -> tuple[str | None, int]:
        """Returns the value and the index of its last change, which is 0 for a missing key."""
        _, entry = self.agent.kv.get(key, consistency=consistency)
        return (text(entry["Value"]), entry["ModifyIndex"]) if entry else (None, 0)


if __name__ == "__main__":
    serve(Consul)
