"""Calls the JSON gateway of etcd's API."""

import base64
import http.client
import json
from typing import Any
from urllib.parse import urlsplit

Json = dict[str, Any]
TIMEOUT_S = 30


def text(raw: bytes) -> str:
    """Returns bytes as JSON has them."""
    return base64.b64encode(raw).decode()


class Gateway:
    """One endpoint. Calls share a connection, and each stream has its own."""

    def __init__(self, url: str) -> None:
        self.address = urlsplit(url).netloc
        self.connection = http.client.HTTPConnection(self.address, timeout=TIMEOUT_S)
        self.headers: dict[str, str] = {}

    def call(self, path: str, request: Json) -> Json:
        """Returns the reply, with its HTTP status under `status`."""
        self.connection.request("POST", f"/v3/{path}", json.dumps(request).encode(), self.headers)
        response = self.connection.getresponse()
        return {"status": response.status, **json.loads(response.read())}


class Stream:
    """A call whose replies arrive line by line."""

    def __init__(self, gateway: Gateway, path: str, *requests: Json) -> None:
        self.connection = http.client.HTTPConnection(gateway.address, timeout=TIMEOUT_S)
        self.connection.request("POST", f"/v3/{path}", "".join(map(json.dumps, requests)).encode(), gateway.headers)
        self.response = self.connection.getresponse()

    def next(self) -> Json:
        line: Json = json.loads(self.response.readline())
        result: Json = line.get("result", line)
        return result

    def close(self) -> None:
        self.response.close()
        self.connection.close()
