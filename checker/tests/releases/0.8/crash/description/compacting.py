"""An embedded store of registers that compacts its log. Usage: compacting.py SWITCH,... RECORDS

After each RECORDS writes, it saves a snapshot and empties the log. At each start, it does the same.
  saves-term     it also replaces a small file at each write; that is neither a bug nor a compaction
  drops-key      a snapshot under load lacks the first key
  lacks-index    the store ends at its second start, with a crash report
  two-leaders    the store ends at its 20th request, with a crash report that differs only in one line
"""

import json
import os
import sys
from contextlib import suppress
from pathlib import Path

CRASH_REQUEST = 20


def replace(name: str, text: str) -> None:
    with open("new", "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    os.rename("new", name)

    directory = os.open(".", os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def compact(values: dict[str, str]) -> None:
    replace("snapshot", json.dumps(values))
    replace("log", "")


def recover() -> dict[str, str]:
    values: dict[str, str] = {}
    for name in ["snapshot", "log"]:
        with suppress(FileNotFoundError, ValueError):
            for line in Path(name).read_text().splitlines():
                values |= json.loads(line)
    return values


def crash(message: str) -> None:
    sys.exit(f"!!!!!!!!\nSTORE PANIC\n!!!!!!!!\n\n{message}\n\nFatal error: please report this bug")


def main(switches: list[str], records_max: int) -> None:
    if "lacks-index" in switches and Path("log").exists():
        crash("the snapshot has no index")
    values = recover()
    compact(values)

    records = 0
    for number, line in enumerate(sys.stdin):
        if "two-leaders" in switches and number == CRASH_REQUEST:
            crash("two leaders have one ballot")
        request = json.loads(line)
        key, value = request["value"]

        if request["f"] == "write":
            values[key] = value
            with open("log", "a", encoding="utf-8") as log:
                print(json.dumps({key: value}), file=log, flush=True)
                os.fsync(log.fileno())
            if "saves-term" in switches:
                replace("term", str(number))
            records += 1
            if records % records_max == 0:
                compact(dict(list(values.items())[1:]) if "drops-key" in switches else values)
        print(json.dumps(request | {"type": "ok", "value": [key, values.get(key)]}), flush=True)


if __name__ == "__main__":
    main(sys.argv[1].split(","), int(sys.argv[2]))
