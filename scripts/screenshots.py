#!/usr/bin/env python3
"""Makes the screenshots of the guide and the README again. Needs chromium and the module playwright.

checker/report.png is made only if the program etcd has the version 3.4.16, whose bug it shows. That search
is random, so repeat the script if it finds no write that was lost as a whole.
"""

import argparse
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Page, expect, sync_playwright

ROOT = Path(__file__).resolve().parent.parent


@contextmanager
def explorer(page: Page, programs: Path, arguments: str) -> Iterator[None]:
    command = [str(programs / "models"), "explore", *arguments.split(), "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            page.goto(next(url[0] for line in server.stdout or [] if (url := re.search(r"http://\S+", line))))
            yield
        finally:
            server.kill()


def capture_explorer(page: Page, programs: Path) -> None:
    with explorer(page, programs, "walks"):
        expect(page.locator("#n1")).to_be_visible()
        page.locator("#speed").select_option(label="fast")
        page.locator("#lessons").select_option(label="3. A split of 1 and 2")
        for caption in range(1, 4):
            expect(page.locator("#progress")).to_contain_text(f"{caption} of")
            expect(page.locator("#play")).to_have_text("Play")
            page.locator("#next-caption").click()
        expect(page.locator("#progress")).to_contain_text("4 of")
        page.locator("#speed").select_option(label="normal")
        page.screenshot(path=ROOT / "docs/pictures/free-play.png")
    with explorer(page, programs, "course --bug suffix"):
        page.locator("#counterexample").click()
        expect(page.locator("#nodes .blame")).to_be_visible()
        page.screenshot(path=ROOT / "models/explorer.png")


def open_finding(page: Page, programs: Path, work: Path, arguments: str) -> None:
    if subprocess.run([programs / "checker", *arguments.split()], cwd=work, check=False).returncode != 1:
        raise SystemExit(f"screenshots.py: `checker {arguments}` has found no violation; see its output")
    page.goto((work / "store/latest/report.html").resolve().as_uri())


def capture_reports(page: Page, programs: Path, work: Path) -> None:
    tutorial = (ROOT / "docs/start/tutorial.md").read_text()
    subprocess.run([programs / "checker", "new", "mydb"], cwd=work, check=True)
    for name, text in re.findall(r"```\w+ file=(\S+)\n(.*?)```", tutorial, re.DOTALL):
        (work / name).write_text(text)
    open_finding(page, programs, work, re.findall(r"\$ checker (run .*)", tutorial)[0])
    page.screenshot(path=ROOT / "docs/pictures/report.png")

    if shutil.which("etcd") and b"3.4.16" in subprocess.check_output(["etcd", "--version"]):
        open_finding(page, programs, work, re.findall(r"\$ checker (search .*)", (ROOT / "README.md").read_text())[0])
        page.locator("#timeline").get_by_text("lost by a power loss").last.click()
        page.locator("#timeline").screenshot(path=ROOT / "checker/report.png")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=Path, help="directory with checker and models")
    programs = parser.parse_args().bin.resolve()
    expect.set_options(timeout=120_000)
    with sync_playwright() as playwright, tempfile.TemporaryDirectory() as work:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport={"width": 1366, "height": 900})
        capture_explorer(page, programs)
        capture_reports(page, programs, Path(work))


if __name__ == "__main__":
    main()
