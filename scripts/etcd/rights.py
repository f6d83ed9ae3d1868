"""As compare.py, with the requests of users whose rights change at random.

Usage: rights.py SEED COUNT VERSION ETCD_URL NODE_URL...
It leaves out the requests for which etcd 3.5.16 checks too little: see docs/reference/etcd-differences.md.
"""

import base64
import sys
from typing import Any

from compare import Comparison, close, tidy
from draw import BOUNDS
from gateway import Gateway, Json, Stream, text

USERS = ["root", "ann", "bob", "cy"]
ROLES = ["root", "r1", "r2", "r3"]


class Rights:
    def __init__(self, comparison: Comparison, nodes: list[Gateway]) -> None:
        self.comparison, self.draw, self.nodes = comparison, comparison.draw, nodes
        # For each user, the token of etcd and ours. It stays after it has become invalid.
        self.tokens = {"forged": ("abcdefghijklmnop.1", "abcdefghijklmnop.1")}
        # etcd lists a permission twice if the role has another one with the same key.
        self.ends = {key: self.draw.one(b"", b"\0", *self.draw.random.sample(BOUNDS, 4)) for key in [b"", *BOUNDS]}

    def set_up(self) -> None:
        call = self.comparison.call
        for user, role in zip(USERS, ROLES):
            call("auth/enable", {})
            call("auth/user/add", {"name": user, "password": "pw"})
            call("auth/role/add", {"name": role})
        for user, role in zip(USERS, ROLES):
            call("auth/user/grant", {"user": user, "role": role})
        call("auth/enable", {})
        for user in USERS:
            self.log_in(user, "pw")

    def log_in(self, user: str, password: str) -> None:
        self.act_as(None)
        stores = self.comparison.etcd, self.draw.one(*self.nodes)
        request = {"name": user, "password": password}
        replies = [tidy("", store.call("auth/authenticate", request)) for store in stores]
        tokens = [reply.pop("token", None) for reply in replies]
        self.comparison.check("auth/authenticate", request, *({k: v for k, v in it.items() if k != "error"} for it in replies))
        if all(tokens):
            self.tokens[user] = tokens[0], tokens[1]

    def act_as(self, user: str | None) -> None:
        tokens = self.tokens.get(user or "")
        for store in [self.comparison.etcd, *self.nodes]:
            store.headers = {"Authorization": tokens[store in self.nodes]} if tokens else {}

    def step(self) -> None:
        draw = self.draw
        if draw.chance(0.04):
            self.log_in(draw.one(*USERS, "nobody"), draw.one("pw", "pw", "pw", "other"))
        elif draw.chance(0.25):
            self.act_as("root" if draw.chance(0.85) else draw.one(*USERS, "forged", None))
            self.comparison.call(*self.management())
        else:
            self.act_as(draw.one(*USERS[1:] * 4, "root", "root", "forged", None))
            if draw.chance(0.05):
                self.watch()
            else:
                path, request = self.use()
                self.comparison.call(path, with_keys(request))

    def management(self) -> tuple[str, Json]:
        draw = self.draw
        user, role = draw.one(*USERS[1:] * 5, "nobody", ""), draw.one(*ROLES[1:] * 8, "none", "")
        key = draw.one(*self.ends)
        span = {"key": text(key), "range_end": text(self.ends[key])}
        permission = {**span, "permType": draw.one("READ", "WRITE", "READWRITE", "READWRITE")}
        calls: list[tuple[int, str, Json]] = [
            (30, "role/grant", {"name": role, **draw.some(0.97, perm=lambda: permission)}),
            (25, "role/revoke", {"role": role, **span}),
            (8, "user/grant", {"user": user, "role": role if draw.chance(0.97) else "root"}),
            (6, "user/revoke", {"name": draw.one(user, user, "root"), "role": draw.one(role, "root")}),
            (8, "user/add", {"name": user, "password": "pw", "options": draw.flags(0.1, "no_password")}),
            (1, "user/delete", {"name": draw.one(user, "root")}),
            (1, "user/changepw", {"name": user, "password": draw.one("pw", "pw", "other")}),
            (6, "role/add", {"name": role}),
            (1, "role/delete", {"role": draw.one(role, "root")}),
            (4, "user/get", {"name": user or "root"}),
            (4, "role/get", {"role": role}),
            *((1, path, {}) for path in ["user/list", "role/list", "status", "enable"]),
        ]
        _, path, request = draw.random.choices(calls, [weight for weight, *_ in calls])[0]
        return f"auth/{path}", request

    def use(self) -> tuple[str, Json]:
        draw = self.draw
        match draw.one(*["put"] * 4, *["range"] * 4, "deleterange", "txn", "txn", "lease", "lease"):
            case "put":
                return "kv/put", draw.put()
            case "range":
                return "kv/range", draw.range()
            case "deleterange":
                return "kv/deleterange", draw.delete()
            case "txn":
                txn = draw.txn(depth=3)
                for step in txn["success"] + txn["failure"]:
                    step.get("request_put", {}).pop("prev_kv", None)
                return "kv/txn", txn
        path = draw.one("grant", "grant", "revoke", "keepalive", "timetolive", "timetolive", "leases")
        return f"lease/{path}", draw.grant() if path == "grant" else {"ID": draw.lease(), **draw.flags(0.7, "keys")}

    def watch(self) -> None:
        span = with_keys(self.draw.span())
        if span.get("range_end") != text(b"\0"):
            stores = self.comparison.etcd, self.comparison.next_node(is_local=True)
            streams = [Stream(store, "watch", {"create_request": span}) for store in stores]
            self.comparison.check("watch", span, *(tidy("watch", stream.next()) for stream in streams))
            close(streams)


def with_keys(request: Any) -> Any:
    """Drops the end of each range without keys. Whether etcd denies one depends on the shape of its tree."""
    if isinstance(request, list):
        return [with_keys(item) for item in request]
    if not isinstance(request, dict):
        return request
    key, end = (base64.b64decode(request.get(name, "")) for name in ["key", "range_end"])
    return {name: with_keys(it) for name, it in request.items() if name != "range_end" or end == b"\0" or key < end}


def main() -> None:
    seed, count = map(int, sys.argv[1:3])
    etcd, *nodes = map(Gateway, sys.argv[4:])
    comparison = Comparison(seed, sys.argv[3], etcd, nodes)
    if comparison.is_older:
        print("skipped: the rights beside an etcd before 3.5.16 (take that of Debian 13)")
        return
    rights, outcomes = Rights(comparison, nodes), comparison.outcomes
    rights.set_up()
    while outcomes.total() < count:
        rights.step()
    denied = outcomes["etcdserver: permission denied"]
    print(f"{outcomes.total()} requests: {outcomes['ok']} ran, {denied} were denied, {len(outcomes) - 2} other errors")


if __name__ == "__main__":
    main()
