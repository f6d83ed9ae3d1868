// Moves through a scenario, and adds commands to it. The only state is the latest frame from the server.

import { byId, draw, showNotice } from "./drawing.js";

const READING_MS_PER_CHARACTER = 45;
const FILE_BYTES_MAX = 4 << 20;
/** A browser limits how often a page may change its address. */
const LINK_INTERVAL_MS = 500;

let frame = null;
/** The frame at which the user has left a scenario with captions; null while inside it. */
let departure = null;

// --- Requests ---

async function post(url, body) {
  const response = await fetch(url, { method: "POST", body }).catch(() => {
    throw new Error("the explorer does not reply; start it again, and your path goes on");
  });
  const reply = await response.json();
  if (!response.ok) throw new Error(reply);
  return reply;
}

let latest = Promise.resolve();

/** Shows another frame, after all earlier requests. `request` makes its request from the frame before it. */
function show(request) {
  latest = latest.then(async () => {
    try {
      const wanted = request(frame);
      if (!wanted) return false;
      const before = frame;
      frame = await post("/.play", JSON.stringify(wanted));
      if (wanted.command && before.caption.count > 1 && before.positions.next !== null) departure ??= before;
      if (wanted.isNew) departure = null;
      draw(frame, departure !== null);
      drawNextLesson();
      updateLink();
      return !frame.failure;
    } catch (error) {
      showNotice(error.message);
      return false;
    }
  });
  return latest;
}

/** Goes to the position that `choose` takes from the frame, unless that is null. */
const goTo = (choose) => show((frame) => choose(frame) !== null && { text: frame.text, at: choose(frame) });

const run = (command) => show(({ text, at }) => ({ text, at, command }));

/** Takes the next step of the scenario. At its end, time passes. */
const step = () =>
  show(({ text, at, positions }) => (positions.next === null ? { text, at, command: "play 1" } : { text, at: positions.next }));

function openScenario(text, at = null) {
  stop();
  return show(() => ({ text, at, isNew: true }));
}

// --- Lessons ---

function openLesson(index) {
  byId("lessons").selectedIndex = index;
  return openScenario(byId("lessons").value);
}

function drawNextLesson() {
  const { options, selectedIndex } = byId("lessons");
  const isOffered = selectedIndex > 0 && selectedIndex + 1 < options.length && frame.positions.next === null;
  byId("next-lesson").hidden = !isOffered;
  byId("next-caption").hidden = isOffered;
}

// --- Playing ---

/** Identifies the present run of steps; null while the page is paused. */
let playing = null;

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Takes steps until a step fails, the user pauses, or `isDone` is true of a frame. */
async function playUntil(isDone) {
  const token = (playing = {});
  byId("play").textContent = "Pause";
  while (playing === token) {
    const stepMs = Number(byId("speed").value);
    const [captionBefore, wasInside] = [frame.caption.text, frame.positions.next !== null];
    const started = performance.now();
    document.body.style.setProperty("--step-time", `${stepMs}ms`);
    document.body.classList.add("running");
    if (!(await step()) || isDone(frame, wasInside)) break;

    if (playing === token && wasInside && frame.caption.text !== captionBefore) {
      document.body.classList.remove("running");
      await sleep((frame.caption.text.length * READING_MS_PER_CHARACTER * stepMs) / 500);
    } else {
      await sleep(started + stepMs - performance.now());
    }
  }
  if (playing === token) stop();
}

function stop() {
  playing = null;
  byId("play").textContent = "Play";
  document.body.classList.remove("running");
  if (frame) updateLink();
}

/** A scenario stops at its end. From there, time passes without end. */
function togglePlay() {
  if (playing) stop();
  else playUntil((frame, wasInside) => wasInside && frame.positions.next === null);
}

/** Plays up to the next caption, or jumps there if the page is playing already. */
function nextCaption() {
  const target = frame.caption.next ?? frame.positions.end;
  if (!playing) return playUntil(({ at, positions }) => at >= target || positions.next === null);
  stop();
  goTo(() => target);
}

// --- Links and files ---

let linkedAt = 0;

function updateLink() {
  if (playing && performance.now() < linkedAt + LINK_INTERVAL_MS) return;
  linkedAt = performance.now();
  // With the position last, a link that was cut short is noticed.
  history.replaceState(null, "", `${location.pathname}#${new URLSearchParams({ scenario: frame.text, at: frame.at })}`);
}

async function openLink() {
  // Such a link names the steps of a model.
  if (location.hash.startsWith("#/steps") || new URLSearchParams(location.search).has("steps")) {
    return location.replace(`/steps${location.search}${location.hash}`);
  }
  const link = new URLSearchParams(location.hash.slice(1));
  const hasLink = location.hash.length > 1;
  let cause = "the link is damaged; copy all of it";
  if (link.has("scenario") && /^\d{1,9}$/.test(link.get("at"))) {
    const before = frame;
    await openScenario(link.get("scenario"), Number(link.get("at")));
    if (frame !== before) return;
    cause = byId("notice").textContent;
  }
  if (!frame) await openScenario(document.body.dataset.start);
  if (!frame) {
    cause = byId("notice").textContent;
    await openScenario(document.querySelector("[data-scenario]").dataset.scenario);
  } else if (!hasLink) {
    return;
  }
  showNotice(cause);
}

async function save() {
  const url = URL.createObjectURL(new Blob([await post("/.save", frame.text)], { type: "text/plain" }));
  Object.assign(document.createElement("a"), { href: url, download: "scenario.txt" }).click();
  URL.revokeObjectURL(url);
}

async function openFile(input) {
  const [file] = input.files;
  input.value = "";
  if (file.size > FILE_BYTES_MAX) return showNotice(`the file has more than ${FILE_BYTES_MAX >> 20} MiB; choose a scenario`);
  const text = await file.text();
  if (/[\0\uFFFD]/.test(text)) return showNotice(`${file.name} is not text in UTF-8; choose a scenario`);
  byId("lessons").selectedIndex = 0;
  if (await openScenario(text)) showNotice(`${file.name} is at its start. Play replays it, and Scenario lists its lines.`);
}

// --- The user ---

function showTab(button) {
  for (const other of document.querySelectorAll("[data-tab]")) {
    other.classList.toggle("chosen", other === button);
    byId(other.dataset.tab).hidden = other !== button;
  }
  byId("diagram").scrollTop = byId("diagram").scrollHeight;
}

function paused(action) {
  return () => {
    stop();
    action();
  };
}

const stepBack = paused(() => goTo(({ positions }) => positions.previous));
const BUTTONS = {
  play: togglePlay,
  step: paused(step),
  back: stepBack,
  "next-caption": nextCaption,
  "previous-caption": paused(() =>
    goTo(({ at, caption, positions }) => (at > caption.start ? caption.start : (caption.previous ?? positions.start))),
  ),
  "next-lesson": () => openLesson(byId("lessons").selectedIndex + 1),
  return: () => openScenario(departure.text, departure.at),
  save: () => save().catch((error) => showNotice(error.message)),
  open: () => byId("file").click(),
};

function activate(target) {
  const element = target.closest("[data-command], [data-scenario], [data-at], [data-tab], button, #notice");
  if (!element || !frame) return;
  const { command, scenario, at, tab } = element.dataset;
  // A notice stays until the user does something else than to copy it.
  if (getSelection().isCollapsed || element.id !== "notice") showNotice(null);
  if (scenario) byId("lessons").selectedIndex = 0;
  if (command) run(command);
  else if (scenario) openScenario(scenario);
  else if (at) paused(() => goTo(() => Number(at)))();
  else if (tab) showTab(element);
  else BUTTONS[element.id]?.();
}

addEventListener("click", ({ target }) => activate(target));
addEventListener("keydown", (event) => {
  if (!frame || event.target.closest("input, select") || event.altKey || event.ctrlKey || event.metaKey) return;
  const actions = { ArrowLeft: stepBack, ArrowRight: BUTTONS.step };
  if (event.target.matches(".link:focus-visible")) actions.Enter = actions[" "] = () => activate(event.target);
  else if (!event.target.matches("button, summary")) actions[" "] = togglePlay;
  if (!actions[event.key]) return;
  event.preventDefault();
  showNotice(null);
  actions[event.key]();
});
// After a click with the mouse, the keys control time, and not the element that was clicked.
let usesMouse = false;
addEventListener("keydown", () => (usesMouse = false), { capture: true });
addEventListener("pointerdown", () => (usesMouse = true));
addEventListener("pointerup", ({ target }) => target.closest("button, .link")?.blur());
addEventListener("change", ({ target }) => usesMouse && target.matches("select") && target.blur());
byId("lessons").addEventListener("change", ({ target }) => {
  showNotice(null);
  if (target.value) openLesson(target.selectedIndex);
});
byId("file").addEventListener("change", ({ target }) => openFile(target));
byId("typed").addEventListener("submit", async (event) => {
  event.preventDefault();
  if (byId("command").value.trim() && (await run(byId("command").value))) byId("command").value = "";
});
addEventListener("hashchange", openLink);
openLink();
