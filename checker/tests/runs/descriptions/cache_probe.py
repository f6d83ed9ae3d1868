"""Usage: cache_probe.py MODE SEED. An embedded store that changes a file at each write, and compares the page
cache with the disk after each error and at each start. It prints the results. Its registers are beside the disk."""

import errno
import json
import mmap
import os
import random
import sys

MAPPED, SIZE = 1 << 16, 1 << 19
MODE = sys.argv[1]
RANDOM = random.Random(sys.argv[2])


def on_disk(name):
    """Reads a file without the cache."""
    direct = os.open(name, os.O_RDONLY | os.O_DIRECT)
    with mmap.mmap(-1, SIZE) as buffer:
        size = os.readv(direct, [buffer])
        os.close(direct)
        return buffer[:size]


def report(event, agrees):
    print("agree" if agrees else "DIFFER", "after", event, file=sys.stderr, flush=True)


def number():
    return RANDOM.choice([1, 100, 4096, 5000]) * RANDOM.randrange(1, 30)


def change(file):
    """Changes a file with holes, of which some pages are cached. Returns its right contents and the errors."""
    os.ftruncate(file, RANDOM.randrange(MAPPED))
    os.ftruncate(file, MAPPED + number())
    expected, errors = bytearray(on_disk("file")), []
    os.pread(file, RANDOM.choice([number(), SIZE]), 0)
    if RANDOM.randrange(4) == 0:
        os.posix_fadvise(file, number(), 0, os.POSIX_FADV_DONTNEED)

    start, data = number(), RANDOM.randbytes(number())
    try:
        written = os.pwrite(file, data, start)
        expected = expected.ljust(start, b"\0")
        expected[start : start + written] = data[:written]
        errors += ["short write"] if written < len(data) else []
    except OSError as error:
        errors.append(f"write with {errno.errorcode[error.errno]}")
    return expected, errors


def probe(file, mapped):
    expected, errors = change(file)
    for error in errors:
        report(error, mapped[:] == expected[:MAPPED] and os.pread(file, SIZE, 0) == expected == on_disk("file"))

    position = RANDOM.randrange(MAPPED)
    mapped[position] = expected[position] = RANDOM.randrange(1, 256)
    try:
        mapped.flush()
    except OSError as error:
        event = f"sync with {errno.errorcode[error.errno]}"
        report(event, os.pread(file, SIZE, 0) == expected == on_disk("file"))


probed = os.open("file", os.O_RDWR | os.O_CREAT)
report("start", os.pread(probed, SIZE, 0) == on_disk("file"))
os.ftruncate(probed, MAPPED)
mapping = mmap.mmap(probed, MAPPED)

with open("../registers", "a+", buffering=1) as log:
    log.seek(0)
    registers = dict(map(json.loads, log))
    for line in sys.stdin:
        request = json.loads(line)
        key, value = request["value"]
        if request["f"] == "write":
            log.write(json.dumps([key, value]) + "\n")
            registers[key] = value
            if MODE == "errors":
                probe(probed, mapping)
        print(json.dumps({"id": request["id"], "type": "ok", "value": [key, registers.get(key)]}), flush=True)
