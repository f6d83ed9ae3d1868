"""Drives the explorer and the pages of counterexamples, messages and runs by clicks in Chromium.

Usage: pages.py DIRECTORY-WITH-PROGRAMS [DIRECTORY-FOR-SCREENSHOTS]. Needs chromium and the module playwright.
"""

import contextlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

PROGRAMS = Path(sys.argv[1]).resolve()
WINDOW = {"width": 1366, "height": 900}


@contextlib.contextmanager
def serving(directory, program, *arguments):
    """Starts a server, and yields its address."""
    command = [PROGRAMS / program, *arguments]
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
        try:
            yield next(found[0] for line in server.stdout if (found := re.search(r"http://[^/]+/", line)))
        finally:
            server.kill()


def look(page, name):
    if len(sys.argv) > 2:
        page.screenshot(path=Path(sys.argv[2]) / f"{name}.png")


def first_screen_has_competing_leaders(page, directory):
    with serving(directory, "models", "explore", "replication", "127.0.0.1:0") as address:
        page.goto(address)
        for part in ["#next a >> nth=0", "#drawing svg", "#nodes table", "#headline", "#legend dd >> nth=-1"]:
            expect(page.locator(part)).to_be_in_viewport(ratio=1)
        expect(page.locator("h1")).to_contain_text("Sequence Paxos")
        expect(page.locator("#headline")).to_have_text(re.compile(r"^all 36 properties hold in all [\d,]+ states$"))
        expect(page.locator("#properties")).to_contain_text("reached a node has another value than the decided one")
        expect(page.locator("#properties li").first).to_have_text("holds no assertion fails")
        expect(page.locator("#properties")).to_be_hidden()
        page.locator("#result summary").click()
        expect(page.locator("#properties li").last).to_be_in_viewport(ratio=0.9)
        look(page, "first-screen")
        for step in ["n1 is elected", "n2 is elected", "n1 -> n3", "n2 -> n3"]:
            page.locator("#next a", has_text=step).first.click()
            expect(page.locator("#path .chosen")).to_contain_text(step)
        expect(page.locator("#diagram .svg-event-line")).to_have_count(2)
        look(page, "two-leaders")
        page.locator("#path a", has_text="n1 is elected").click()
        expect(page.locator("#diagram .svg-event-label")).to_have_count(1)
        expect(page.locator("#nodes td.changed")).to_have_text(["preparing", "b1.1", "b1.1"])


def one_click_plays_each_example(page, directory):
    with serving(directory, "models", "explore", "paxos", "localhost:0") as address:
        page.goto(address)
        expect(page.locator("#no-effect")).to_have_text("No step is taken yet.")
        page.locator("#round").click()
        expect(page.locator("#nodes td .entry")).to_have_text(["a", "a", "a"])
        # Followers learn of a decision with the next entry or heartbeat, which these bounds lack.
        expect(page.locator("#nodes td .entry.decided")).to_have_count(1)
        look(page, "round")
        page.locator("#change").click()
        expect(page.locator("#nodes td:nth-of-type(1)")).to_have_text(["follower", "leader", "follower"])
        expect(page.locator("#path li:last-child .chosen")).to_have_count(1)
        expect(page.locator("#names .svg-actor-label").first).to_be_in_viewport()
        look(page, "change")
        page.locator("#with-bug").click()
        expect(page.locator("#nodes .blame")).to_contain_text("never decided differently")
        page.locator("#back").click()
        expect(page.locator("h1")).to_contain_text("Quorate's nodes")


def other_bounds_are_searched_on_request(page, directory):
    with serving(directory, "models", "explore", "replication", "--elections", "1", "--entries", "0", "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator("#headline")).to_contain_text("not searched")
        page.locator("#search").click()
        expect(page.locator("#headline")).to_contain_text("too small for 1 goal")
        expect(page.locator("#properties .unknown")).to_have_text("never reached an entry is decided")


def link_opens_the_counterexample_at_its_faulty_step(page, directory):
    with serving(directory, "models", "explore", "course", "--bug", "index", "127.0.0.1:0") as address:
        page.goto(address)
        page.locator("#counterexample").click()
        expect(page.locator("#state .blame")).to_contain_text("CONTRADICTION")
        expect(page.locator("#path .faulty")).to_contain_text("Accept(")
        expect(page.locator("#blame")).to_contain_text("without knowing the index")
        look(page, "counterexample")
        page.locator("#blame a").click()
        expect(page.locator("#path .chosen.faulty")).to_have_count(1)
        page.locator("#restart").click()
        expect(page.locator("#blame")).to_be_hidden()
        expect(page.locator("#result.violated")).to_contain_text("never decided differently")


def printed_command_opens_the_last_step_of_a_counterexample(page, directory):
    output = subprocess.check_output([PROGRAMS / "models", "check", "course", "--bug", "index"], text=True)
    command = next(line for line in output.splitlines() if " explore " in line)
    with serving(directory, *shlex.split(command), "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator("#state .blame")).to_contain_text("CONTRADICTION")
        expect(page.locator("#path li:last-child .chosen")).to_have_count(1)
        expect(page.locator("#headline")).to_contain_text("violated in")


def take(page, *steps):
    """Clicks each of these next steps, or the button for None."""
    for step in steps:
        count = page.locator("#path li").count()
        (page.locator("#next a", has_text=step).first if step else page.locator("#deliver")).click()
        expect(page.locator("#path li")).not_to_have_count(count)


def link_of_release_0_8_opens_its_scenario(page, directory):
    link = (Path(__file__).parents[2] / "models/tests/releases/0.8/link.txt").read_text().strip()
    with serving(directory, "models", "explore", "walks", "127.0.0.1:0") as address:
        page.goto(address + link)
        expect(page.locator(".card .role")).to_have_text(["leader", "down", "follower"])
        expect(page.locator("#n3.paused")).to_be_visible()
        expect(page.locator("#requests .replied")).to_contain_text("put k=a acknowledged")
        expect(page.locator("#notice")).to_be_hidden()


def button(page, node, label):
    return page.locator(f"#{node}").get_by_role("button", name=label)


def split_with_writes_on_both_sides_heals_in_six_clicks(page, directory):
    with serving(directory, "models", "explore", "walks", "127.0.0.1:0") as address:
        page.goto(address)
        page.get_by_role("button", name="cut n1 n2").click()
        page.get_by_role("button", name="cut n1 n3").click()
        button(page, "n1", "put").click()
        expect(page.locator("#requests .waiting")).to_contain_text("2 of 3 voters must accept it in b1.1; only n1 has")
        page.locator("#play").click()
        expect(page.locator(".card .role")).to_have_text(["leader without a majority", "follower", "leader"])
        expect(page.locator("#n2 .suspected")).to_have_text("suspects n1")
        button(page, "n3", "put").click()
        expect(page.locator("#requests .replied")).to_contain_text("put k=b acknowledged")
        expect(page.locator("#log-table td:nth-of-type(2)")).to_have_text(["put k=a", "put k=b", "put k=b"])
        look(page, "split")
        page.locator("#heal").click()
        expect(page.locator("#log-table td:nth-of-type(2) .decided")).to_have_text(["put k=b"] * 3)
        expect(page.locator("#requests .refused")).to_contain_text("put k=a not acknowledged")
        expect(page.locator("#notes")).to_contain_text("n1 discards put k=a at position 1")
        expect(page.locator("#oracle")).to_have_text("all invariants have held")


def each_lesson_plays_to_its_end(page, directory):
    with serving(directory, "models", "explore", "walks", "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator("#n1")).to_be_visible()
        page.locator("#speed").select_option(label="fast")
        titles = page.locator("#lessons option").all_inner_texts()[1:]
        assert len(titles) == len(list((Path(__file__).parents[2] / "models/scenarios/lessons").iterdir()))
        for number, title in enumerate(titles, 1):
            page.locator("#lessons").select_option(index=number)
            expect(page.locator("#title")).to_have_text(title.removeprefix(f"{number}. "))
            count = int(page.locator("#progress").inner_text().removeprefix("1 of "))
            for caption in range(2, count + 1):
                page.locator("#next-caption").click()
                expect(page.locator("#progress")).to_have_text(f"{caption} of {count}")
                expect(page.locator("#play")).to_have_text("Play")
                for part in ["#caption", "#log-table tr >> nth=-1", ".card >> nth=-1"]:
                    expect(page.locator(part)).to_be_in_viewport(ratio=0.99)
                look(page, f"lesson-{number}-{caption}")
            expect(page.locator("#next-caption")).to_be_disabled()
            expect(page.locator("#notice")).to_be_hidden()


def lesson_is_left_saved_and_opened_again(page, directory):
    with serving(directory, "models", "explore", "walks", "--nodes", "5", "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator(".card")).to_have_count(5)
        page.locator("#lessons").select_option(index=1)
        page.locator("#step").click()
        button(page, "n2", "crash").click()
        page.locator("#return").click()
        expect(page.locator("#progress")).to_have_text("2 of 6")
        page.get_by_role("button", name="In transit").click()
        page.locator("#messages li", has_text="n1 -> n2").get_by_text("drop").click()
        expect(page.locator("#caption")).to_contain_text("Click a link")
        button(page, "n3", "pause").click()
        page.locator("#step").click()
        expect(page.locator("#clock")).to_have_text("tick 1")
        with page.expect_download() as download:
            page.locator("#save").click()
        download.value.save_as(directory / "saved.txt")
        subprocess.run([PROGRAMS / "models", "scenario", "saved.txt"], cwd=directory, check=True, capture_output=True)

        page.reload()
        expect(page.locator("#n3.paused")).to_be_visible()
    with serving(directory, "models", "explore", "walks", "--scenario", "saved.txt", "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator("#n3")).to_be_visible()
        page.locator("#play").click()
        expect(page.locator("#n3.paused")).to_be_visible()
        expect(page.locator("#play")).to_have_text("Play")
        expect(page.locator("#log-table .entry:not(.decided)")).to_have_count(1)


def scenario_stays_text_and_its_wrong_line_is_named(page, directory):
    markup = "<img/src=x>"
    (directory / "wrong.txt").write_text(f"cluster 3\n\ncut n1 {markup}\n")
    text = f"# {markup}\ngiven cluster 3; elect n1; settle; open c1 n1; settle\n# {markup}\nput c1 n1 k {markup}\n"
    (directory / "markup.txt").write_bytes(text.replace("\n", "\r\n").encode("utf-8-sig"))
    with serving(directory, "models", "explore", "walks", "--scenario", "markup.txt", "127.0.0.1:0") as address:
        page.goto(address)
        expect(page.locator("#n1")).to_be_visible()
        page.locator("#step").click()
        for part in ["#title", "#caption", "#requests", "#notes", "#log-table", "#drawing"]:
            expect(page.locator(part)).to_contain_text(markup)
        page.locator("#file").set_input_files(directory / "wrong.txt")
        expect(page.locator("#notice")).to_have_text(f"line 3: there is no node `{markup}`; use n1 to n3")
        expect(page.locator("#requests")).to_contain_text(markup)
        expect(page.locator("img")).to_have_count(0)
        page.goto("about:blank")
        page.goto(address + "#scenario=cluster+4%0Acrash+n2%0Aheal%0A&at=2")
        expect(page.locator("#n2 .role")).to_have_text("down")
        page.goto("about:blank")
        page.goto(address + "#scenario=cluster+3%0Acut+n")
        expect(page.locator("#notice")).to_contain_text("the link is damaged")


def stateright_runs_a_search_to_its_end(page, directory):
    with serving(directory, "models", "explore", "replication", "--nodes", "2", "--elections", "1", "127.0.0.1:0") as address:
        page.goto(address + "stateright")
        expect(page.get_by_text("not searched yet")).to_be_visible()
        expect(page.get_by_text("Safety holds")).to_have_count(0)
        page.get_by_role("button", name="Run to completion").click()
        expect(page.locator("li", has_text="Progress:")).to_contain_text("Done")
        expect(page.locator("li", has_text="Unique States:")).to_have_text(re.compile(r"\d\d"))
        expect(page.locator("li", has_text="all invariants of the protocol")).to_contain_text("Safety holds")
        page.get_by_role("link", name="Sometimes an entry is decided").click()
        expect(page.locator(".main-flex-right")).to_contain_text("decides a")
        look(page, "stateright")
    with serving(directory, "models", "explore", "course", "--bug", "index", "127.0.0.1:0") as address:
        page.goto(address + "stateright")
        page.get_by_role("link", name="never decided differently").click()
        expect(page.locator(".main-flex-right")).to_contain_text("CONTRADICTION")
        expect(page.get_by_text("Safety holds")).to_have_count(0)


def link_opens_after_the_repair_up_to_where_the_paths_part(page, directory):
    with serving(directory, "models", "explore", "course", "--bug", "suffix", "127.0.0.1:0") as address:
        page.goto(address)
        page.locator("#counterexample").click()
        expect(page.locator("#nodes .blame")).to_contain_text("never decided differently")
        link = page.url.removeprefix(address)
        page.reload()
        expect(page.locator("#nodes .blame")).to_contain_text("never decided differently")
    with serving(directory, "models", "explore", "course", "--only", "repaired, FIFO links, 2 elections, 2 entries", "127.0.0.1:0") as address:
        page.goto(address + link)
        expect(page.locator("#notice")).to_have_text(re.compile(r"the paths part after [1-9]\d* of \d+ steps"))
        expect(page.locator("#path")).to_contain_text("is elected")
        expect(page.locator("#nodes .blame")).to_have_count(0)


def damaged_link_gets_one_line(page, directory):
    with serving(directory, "models", "explore", "walks", "127.0.0.1:0") as address:
        for link, cause in [
            ("?steps=<img>#/steps/0/1", "damaged"),
            ("?steps=5e1f03a7c4", "damaged"),
            ("#/steps/0/<img src=x>", "damaged"),
            ("#/steps/0/999", "does not have step 1"),
            ("#/steps/0" + "/0" * 5000, "more than 2000 steps"),
        ]:
            page.goto("about:blank")
            page.goto(address + link)
            expect(page.locator("#notice")).to_contain_text(cause)
            expect(page.locator("img")).to_have_count(0)
            expect(page.locator("#next a").first).to_be_visible()


def long_link_opens_in_few_requests_and_can_branch(page, directory):
    with serving(directory, "models", "explore", "walks", "127.0.0.1:0") as address:
        requests = []
        page.on("request", requests.append)
        page.goto(address + "#/steps/0" + "/0" * 200)
        expect(page.locator("#path .chosen")).to_contain_text("200. ")
        expect(page.locator("#next a").first).to_be_visible()
        assert len(requests) < 50, len(requests)
        page.locator("#path a").nth(2).click()
        expect(page.locator("#path .chosen")).to_contain_text("2. ")
        take(page, "n1 crashes")
        expect(page.locator("#path .chosen")).to_have_text("3. n1 crashes")


def handout_shows_the_state_after_each_step(page, directory):
    command = [PROGRAMS / "models", "check", "course", "--bug", "suffix", "--report", "handout.html"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)
    page.goto((directory / "handout.html").as_uri())
    expect(page.locator("details[open]")).to_contain_text("CONTRADICTION")
    page.locator(".faulty").click()
    expect(page.locator("details[open]")).to_contain_text("Promise(n 2")
    look(page, "handout")


def list_leads_to_the_messages_of_a_violation(page, directory):
    options = "-w broadcast --node-count 3 --time-limit 2 --rate 30 --nemesis partition --final-wait 1 --seed 1"
    command = [PROGRAMS / "checker", "maelstrom", "test", *options.split(), "--bin", PROGRAMS / "examples/maelstrom-node"]
    ran = subprocess.run([*command, "broadcast", "sends-once"], cwd=directory, check=False, capture_output=True)
    assert ran.returncode == 1, ran
    with serving(directory, "checker", "serve", "--port", "0") as address:
        page.goto(address)
        look(page, "runs")
        expect(page.locator("td.time")).to_have_text(re.compile(r"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$"))
        expect(page.locator("tr.invalid td").last).not_to_be_empty()
        page.get_by_role("link", name="invalid").click()
        expect(page.locator(".row.chosen")).to_contain_text("INCONSISTENT")
        expect(page.locator(".row.chosen")).to_be_in_viewport()
        expect(page.locator("#last-trace tr.dropped").first).to_be_in_viewport()
        look(page, "timeline")
        page.locator("#filter").fill("dropped")
        page.locator("[data-jump=fault-before]").click()
        page.locator("#values tr.dropped").first.click()
        expect(page.locator("#chosen-row")).to_contain_text("dropped")
        expect(page.locator("#chosen-row")).to_contain_text("active faults: partition")
        expect(page.locator("#chosen-row mark").first).to_be_visible()
        expect(page.locator(".row.message:not(.dropped)")).to_have_count(0)
        look(page, "dropped")


def timeline_opens_its_folds_and_keeps_markup_as_text(page, directory):
    shutil.copy(Path(__file__).parent / "runs/descriptions/leaky.py", directory)
    description = f"store = ['{sys.executable}', '-S', 'leaky.py', 'none']\noperations = ['read', 'write']"
    (directory / "db.toml").write_text(description)
    options = "db.toml --deterministic --seed 1 --rate 200 --keys 2 --time-limit 2 --nemesis power-loss"
    for arguments in [options, "--replay store/latest"]:
        ran = subprocess.run([PROGRAMS / "checker", "run", *arguments.split()], cwd=directory, check=False, capture_output=True)
        assert ran.returncode == 1, ran
    page.goto((directory / "store/latest/report.html").as_uri())
    expect(page.locator("#chosen-row")).to_contain_text("--stop-at")
    expect(page.locator("#values summary").first).to_contain_text("n1 lost")
    expect(page.locator("#last-trace")).to_contain_text("lost by a power loss")
    for part in ["#last-trace", ".row.chosen"]:
        expect(page.locator(part)).to_be_in_viewport(ratio=0.99)
    look(page, "lost-write")
    page.locator("#last-trace tr.lost").click()
    expect(page.locator(".row.chosen.disk")).to_contain_text("lost by a power loss")

    height = "document.querySelector('.rows').offsetHeight"
    folded = page.evaluate(height)
    page.locator(".row.fold").first.click()
    assert page.evaluate(height) > folded
    page.reload()
    marker = page.locator(".folded").last
    count = int(marker.inner_text().lstrip("⋯"))
    marker.click()
    assert page.evaluate(height) == folded + 20 * count
    page.locator("#filter").fill("alert")
    expect(page.locator(".row.log").first).to_contain_text("<script>alert(1)</script>")
    page.locator("#shows-logs").uncheck()
    expect(page.locator(".row.log")).to_have_count(0)


def summary_leads_from_a_cause_to_its_smallest_run(page, directory):
    tutorial = (Path(__file__).parents[2] / "docs/tasks/assertions.md").read_text()
    (directory / "bank").mkdir()
    for name, text in re.findall(r"```\w+ file=(\S+)\n(.*?)```", tutorial, re.DOTALL):
        (directory / name).write_text(text.replace("no money", "<img src=x> no money"))
        (directory / name).chmod(0o755)
    options = "bank.toml --nemesis power-loss --seed 4 --seeds 40 --time-limit 8 --shard 1/2 --stop-at-first"
    ran = subprocess.run([PROGRAMS / "checker", "search", *options.split()], cwd=directory, check=False, capture_output=True)
    assert ran.returncode == 1, ran
    with serving(directory, "checker", "serve", "--port", "0") as address:
        page.goto(address)
        page.get_by_role("link", name="Summary").click()
        expect(page.locator("header")).to_contain_text("the shard 2/2 from seed 4 has no results")
        expect(page.locator(".cause h3")).to_contain_text("<img src=x> no money is lost")
        expect(page.locator(".unreached")).to_contain_text("an account is empty")
        expect(page.locator("svg .count").first).to_be_visible()
        expect(page.locator("img")).to_have_count(0)
        look(page, "summary")
        page.locator(".cause a").click()
        expect(page.locator("h1")).to_contain_text("assertion failed: <img src=x>")
        expect(page.locator("#commands")).to_contain_text("serial_driver_transfer")
        expect(page.get_by_text("write outage")).to_have_count(0)
        look(page, "commands")


with sync_playwright() as playwright:
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    expect.set_options(timeout=120_000)
    for test in [
        first_screen_has_competing_leaders,
        one_click_plays_each_example,
        other_bounds_are_searched_on_request,
        link_opens_the_counterexample_at_its_faulty_step,
        printed_command_opens_the_last_step_of_a_counterexample,
        link_of_release_0_8_opens_its_scenario,
        split_with_writes_on_both_sides_heals_in_six_clicks,
        each_lesson_plays_to_its_end,
        lesson_is_left_saved_and_opened_again,
        scenario_stays_text_and_its_wrong_line_is_named,
        stateright_runs_a_search_to_its_end,
        link_opens_after_the_repair_up_to_where_the_paths_part,
        damaged_link_gets_one_line,
        long_link_opens_in_few_requests_and_can_branch,
        handout_shows_the_state_after_each_step,
        list_leads_to_the_messages_of_a_violation,
        timeline_opens_its_folds_and_keeps_markup_as_text,
        summary_leads_from_a_cause_to_its_smallest_run,
    ]:
        page, errors = browser.new_page(viewport=WINDOW), []
        page.set_default_timeout(120_000)
        page.on("pageerror", errors.append)
        with tempfile.TemporaryDirectory() as directory:
            test(page, Path(directory))
        assert not errors, errors
        page.close()
        print(f"ok: {test.__name__}")
