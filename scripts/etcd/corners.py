"""Fixed requests that random ones do not reach: sizes, spellings, streams, locks and elections."""

from collections.abc import Callable

from gateway import Json, text

Call = Callable[[str, Json], Json]
Converse = Callable[[str, list[Json], int], None]

KEY = text(b"corner")
LEASE, OTHER_LEASE, NO_LEASE = 500, -500, 77


def visit(call: Call, converse: Converse) -> None:
    for lease in LEASE, OTHER_LEASE:
        call("lease/grant", {"ID": lease, "TTL": 3_600})
    sizes(call)
    spellings(call)
    streams(converse)
    locks(call)
    elections(call, converse)
    for ttl in -1, 0, 1, 2, 3:
        call("lease/grant", {"ID": 600 + ttl, "TTL": ttl})


def sizes(call: Call) -> None:
    for count in 128, 129:
        call("kv/txn", {"success": [{"request_put": {"key": text(b"many/%d" % n)}} for n in range(count)]})
    many = {"key": text(b"many/"), "range_end": text(b"many0")}
    call("kv/range", many | {"limit": 100, "sort_order": "DESCEND"})
    call("kv/deleterange", many | {"prev_kv": True})
    for size in 1_500_000, 1_572_864, 1:
        call("kv/put", {"key": KEY, "value": text(b"x" * size), "prev_kv": True})
    call("kv/range", {"key": text(b"k" * 100_000)})


def spellings(call: Call) -> None:
    call("kv/range", {"key": KEY, "rangeEnd": text(b"d"), "keysOnly": True, "limit": "1", "unknown": [{}]})
    call("kv/range", {"key": KEY, "range_end": None, "limit": None, "sort_order": None})
    call("kv/txn", {"compare": None, "success": [{"requestPut": {"key": KEY, "value": None}}]})
    call("kv/txn", {"compare": [{"key": KEY, "target": 2, "result": 1, "modRevision": "1"}]})
    call("kv/lease/timetolive", {"ID": str(NO_LEASE)})
    call("auth/authenticate", {"name": "a", "password": "b"})


def streams(converse: Converse) -> None:
    def create(watch_id: int = 0, **fields: str) -> Json:
        return {"create_request": {"key": KEY, "watch_id": watch_id, **fields}}

    def cancel(watch_id: int) -> Json:
        return {"cancel_request": {"watch_id": watch_id}}

    converse("watch", [create(), create(), cancel(0), cancel(0), cancel(9), {}, create()], 4)
    converse("watch", [create(1), create(), create(), create(1), cancel(1), create(1)], 6)
    converse("watch", [create(range_end=KEY), create(key=""), create(-1)], 3)
    converse("lease/keepalive", [{"ID": LEASE}, {"ID": NO_LEASE}, {}], 3)


def locks(call: Call) -> None:
    call("lock/lock", {"name": text(b"lock"), "lease": NO_LEASE})
    call("lock/unlock", {})
    for name, lease in (b"lock", LEASE), (b"lock", OTHER_LEASE), (b"", LEASE):
        call("lock/lock", {"name": text(name), "lease": lease})
        held = {"key": call("lock/lock", {"name": text(name), "lease": lease})["key"]}
        for path in "kv/range", "lock/unlock", "lock/unlock":
            call(path, held)


def elections(call: Call, converse: Converse) -> None:
    name = {"name": text(b"election")}
    call("election/leader", name)
    call("election/campaign", name | {"lease": NO_LEASE})
    for value in b"1", b"1", b"2", b"":
        leader = call("election/campaign", name | {"lease": LEASE, "value": text(value)})["leader"]
        call("election/leader", name)
    wrong: list[Json | None] = [None, {}, leader | {"rev": 1}]
    for own in *wrong, leader | {"lease": NO_LEASE}, leader:
        call("election/proclaim", {"leader": own, "value": text(b"3")})
    converse("election/observe", [name], 1)
    for own in *wrong, leader, leader:
        call("election/resign", {"leader": own})
        call("election/leader", name)
