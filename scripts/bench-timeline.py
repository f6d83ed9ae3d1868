#!/usr/bin/env python3
"""Measures the report of a run with a flood of packets: its size, and the times to write and to open it.

Copies a replayed finding, and adds datagrams between its first two nodes to its capture. Needs chromium and the
module playwright.
"""

import argparse
import json
import random
import shutil
import struct
import subprocess
import sys
import tempfile
import time
from datetime import datetime
from pathlib import Path

from playwright.sync_api import sync_playwright

FATES = [b"delivered after 0.200 ms", b"dropped", b"late by 80.000 ms", b"copied, and delivered again after 9.000 ms"]
ENHANCED_PACKET_BLOCK = 6
COMMENT = 1


def padded(content: bytes) -> bytes:
    return content + bytes(-len(content) % 4)


def block(time_ns: int, payload: bytes, fate: bytes) -> bytes:
    udp = struct.pack("!HHHH", 7000, 7000, 8 + len(payload), 0) + payload
    packet = struct.pack("!BBHIBBH", 0x45, 0, 20 + len(udp), 0, 64, 17, 0) + bytes([10, 77, 0, 1, 10, 77, 0, 2]) + udp
    body = struct.pack("<5I", 0, time_ns >> 32, time_ns & 0xFFFFFFFF, len(packet), len(packet)) + padded(packet)
    body += struct.pack("<HH", COMMENT, len(fate)) + padded(fate) + bytes(4)
    size = struct.pack("<I", len(body) + 12)
    return struct.pack("<I", ENHANCED_PACKET_BLOCK) + size + body + size


def flood(run: Path, count: int) -> None:
    results = json.loads((run / "results.json").read_text())
    start_ns = int(datetime.fromisoformat(results["begun_at"]).timestamp() * 1e9)
    length_ns = results["findings"][0]["time_ns"]
    with (run / "capture.pcapng").open("ab") as capture:
        for number in range(count):
            # Drawn words make each message rare, so that none is folded.
            payload = bytes(random.choices(b"abcdefghijklmnopqrstuvwxyz <", k=100))
            capture.write(block(start_ns + length_ns * number // count, payload, random.choice(FATES)))


def seconds_to_open(report: Path) -> float:
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 1366, "height": 900})
        started = time.monotonic()
        page.goto(report.as_uri())
        page.wait_for_selector(".timeline .row.chosen")
        return time.monotonic() - started


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checker", type=Path)
    parser.add_argument("run", type=Path, help="the directory of a replay of a finding, with two nodes or more")
    parser.add_argument("--packets", type=int, default=1_000_000)
    options = parser.parse_args()

    for count in [0, options.packets]:
        with tempfile.TemporaryDirectory() as directory:
            run = Path(shutil.copytree(options.run, Path(directory) / "run"))
            flood(run, count)
            started = time.monotonic()
            subprocess.run([options.checker, "report", run], check=True, stdout=subprocess.DEVNULL)
            written_s = time.monotonic() - started
            if (run / "timeline.txt").read_bytes().count(b"\n") < count:
                sys.exit("bench-timeline.py: the timeline lacks packets; name the replay of a deterministic run")
            report = run / "report.html"
            size_mb = report.stat().st_size / 1e6
            print(f"{count} further packets: {size_mb:.2f} MB, written in {written_s:.1f} s, opened in {seconds_to_open(report):.2f} s")


if __name__ == "__main__":
    main()
