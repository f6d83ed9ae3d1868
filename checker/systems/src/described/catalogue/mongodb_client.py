"""The client of mongodb.toml. A key is a document.

With the arguments `init NODE...`, it creates the replica set instead.
"""

import sys
from typing import Any

from checker_protocol import (
    NODES,
    SETTINGS,
    TIMEOUT_S,
    Connection,
    Mismatch,
    NotExecuted,
    serve,
)
from pymongo import MongoClient
from pymongo.errors import DuplicateKeyError, ServerSelectionTimeoutError

Document = dict[str, Any]


class MongoDB(Connection):
    def __init__(self) -> None:
        timeout_ms = int(TIMEOUT_S * 1000)
        self.replicas: MongoClient[Document] = MongoClient(
            NODES,
            replicaSet="checker",
            w=1 if SETTINGS["write_concern"] == "1" else "majority",
            readConcernLevel=SETTINGS["read_concern"],
            readPreference=SETTINGS["read_preference"],
            retryReads=False,
            retryWrites=False,
            heartbeatFrequencyMS=1000,
            connectTimeoutMS=timeout_ms,
            serverSelectionTimeoutMS=timeout_ms,
            socketTimeoutMS=timeout_ms,
        )
        self.documents = self.replicas.checker.kv

    def read(self, key: str) -> str | None:
        value: str | None = self.find(key).get("value")
        return value

    def write(self, key: str, value: str) -> None:
        self.update(key, {"$set": {"value": value}})

    def cas(self, key: str, old: str | None, new: str) -> None:
        # A former primary acknowledges an update that changes nothing. So each attempt writes another field,
        # and a mismatch is as current as a write.
        matches = {"$eq": [{"$ifNull": ["$value", None]}, old]}
        found = self.update(key, [{"$set": {"value": {"$cond": [matches, new, "$value"]}, "attempt": new}}])
        if found != old:
            raise Mismatch(found)

    def add(self, key: str, element: str) -> None:
        self.update(key, {"$push": {"elements": element}})

    def elements(self, key: str) -> list[str]:
        return list(self.find(key).get("elements", []))

    def close(self) -> None:
        self.replicas.close()

    def find(self, key: str) -> Document:
        try:
            return self.documents.find_one({"_id": key}) or {}
        except ServerSelectionTimeoutError as error:
            raise NotExecuted("no node is available for reads") from error

    def update(self, key: str, change: Document | list[Document]) -> Any:
        """Returns the field `value` before the change."""
        try:
            before = self.documents.find_one_and_update({"_id": key}, change, ["value"], upsert=True)
        except ServerSelectionTimeoutError as error:
            raise NotExecuted("there is no primary") from error
        except DuplicateKeyError as error:
            raise NotExecuted("the key exists") from error
        return (before or {}).get("value")


def create_replica_set(nodes: list[str]) -> None:
    members = [{"_id": number, "host": node} for number, node in enumerate(nodes)]
    # By default, an election starts only after 10 s.
    settings = {"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}
    first: MongoClient[Document] = MongoClient(nodes[0], directConnection=True)
    first.admin.command("replSetInitiate", {"_id": "checker", "members": members, "settings": settings})


if __name__ == "__main__":
    if sys.argv[1:2] == ["init"]:
        create_replica_set(sys.argv[2:])
    else:
        serve(MongoDB)
