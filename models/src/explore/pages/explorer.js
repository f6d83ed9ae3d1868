"use strict";
// The result of the search, the table of nodes, and the playing of paths. app.js has the steps.

const STEP_MS = 700;
const POLL_MS = 300;
const COLUMNS = ["role", ...(document.body.dataset.model === "course" ? [] : ["candidate"]), "promised", "accepted_in"];

// --- Requests ---

/** A line about the path that was opened, or about a request that has failed. */
const notice = ko.observable(document.body.dataset.notice);

const addressOf = (hash) => hash.replace("#/steps/", "").split("?")[0];

/** The steps of all paths that were opened, by the path before them and their position. */
const taken = new Map();
let opening = { address: null };

async function openPath(address) {
  let path = "";
  for (const step of await query(`/.path/${address}`)) {
    taken.set(path, { ...taken.get(path), [step.actionIndex]: step });
    path += `/${step.actionIndex}`;
  }
}

// app.js requests absolute paths, but one server has two models. It also requests the next steps of each state of a
// path. It gets only those that were taken, so that one request is enough.
const fetchAbsolute = window.fetch;
window.fetch = async (url, options) => {
  if (!url.startsWith("/.states")) return fetchAbsolute(`.${url}`, options);
  const address = addressOf(location.hash);
  if (address !== opening.address) opening = { address, done: openPath(address) };
  await opening.done;
  return { json: () => Object.values(taken.get(url.slice("/.states".length)) ?? {}) };
};

// The cache of app.js lacks the steps that the new path is the first to take.
addEventListener("hashchange", () => (Step._NEXT_STEPS = {}));

async function query(url) {
  const response = await fetch(url);
  const reply = await response.json();
  if (!response.ok) throw new Error(reply);
  return reply;
}

// --- Links ---

const link = new URLSearchParams(location.search);
const linkedAddress = addressOf(location.hash);
const linkedOffset = location.hash.match(/\?offset=\d+$/)?.[0] ?? "";
let playsCounterexample = link.has("play");
history.replaceState(null, "", `${location.pathname}#/steps/${linkedAddress ? 0 : document.body.dataset.start}`);

/** The digests of a link find its steps again, even if the protocol has changed. */
async function openLink() {
  const address = encodeURI(linkedAddress);
  let opened = { address };
  if (link.has("steps")) {
    opened = await query(`/.reopen/${address}@${encodeURIComponent(link.get("steps"))}`);
  } else {
    await query(`/.steps/${address}`);
  }
  notice(opened.parting ?? (link.has("steps") ? "all steps of the link are possible" : ""));
  location.replace(`#/steps/${opened.address}${opened.parting ? "" : linkedOffset}`);
}
// A link that was cut before its address is damaged, too.
const hasLink = linkedAddress || link.has("steps");
addEventListener("load", () => hasLink && openLink().catch((error) => notice(error.message)));

// app.js fails like this at an address that a user has edited.
addEventListener("unhandledrejection", () => notice("this path cannot be shown; start again, or reload the page"));

function updateLink() {
  const { path, pathSteps } = app.farthestStep();
  if (location.hash.split("?")[0] !== `#/steps${path}`) return;
  const digests = pathSteps().slice(1).map((step) => taken.get(step.prevStep.path)[step.actionIndex].digest).join("");
  history.replaceState(null, "", location.pathname + (digests && `?steps=${digests}`) + location.hash);
}

// --- The search ---

const result = ko.observable(null);
const violation = () => result()?.violation;
const blame = () => violation()?.blame;
/** The path up to the faulty step. Its first part is the initial state. */
const faultyPath = () => blame() && "/" + violation().address.split("/").slice(0, blame().step + 1).join("/");
const hasFault = (step) => Boolean(blame()) && `${step.path}/`.startsWith(`${faultyPath()}/`);

async function loadResult(method = "GET") {
  result(await (await fetch("/.result", { method })).json());
  if (result().status === "searching") setTimeout(loadResult, POLL_MS);
  if (blame()) {
    const rule = `.marked .step-${blame().step} { --mark: var(--fault); font-weight: 700; }`;
    document.getElementById("mark").textContent = rule;
  }
  if (violation() && playsCounterexample) {
    playsCounterexample = false;
    play(violation().address);
  }
}
addEventListener("load", () => loadResult());

// --- The selected step ---

const nodes = ko.observable(null);

/** The next steps of the selected one; null until they are loaded. */
const choices = ko.observable(null);
const hasMessages = () => choices()?.some((choice) => choice.group === "messages");

/** The outcome of a step has its effects, an empty line, and then the state. */
const effectsOf = (outcome) => (outcome ?? "").split("\n\n")[0].split("\n").filter(Boolean);

/** The next steps in the order of their groups. */
function choicesOf(path, nextSteps) {
  const inGroup = (group) => nextSteps.filter((next) => next.group === group);
  const choice = ({ action, group, position }) => ({ action, group, path: `${path}/${position}` });
  return ["clients", "messages", "others"].flatMap(inGroup).map(choice);
}

async function deliverAll() {
  location.assign(`#/steps/${await query(`/.deliver${app.selectedStep().path}`)}`);
}

function entries(node) {
  const all = node.log.map((text, index) => ({ text, decided: node.trimmed + index < node.decided }));
  return node.trimmed ? [{ text: `snapshot of ${node.trimmed}`, decided: true }, ...all] : all;
}

function row(node, before) {
  const cell = (field) => ({ text: node[field] ?? "none", changed: node[field] !== before[field] });
  return {
    name: node.name,
    cells: COLUMNS.map(cell),
    entries: entries(node),
    note: node.note || (entries(node).length ? "" : "empty"),
    hasNewLog: JSON.stringify(entries(node)) !== JSON.stringify(entries(before)) || node.note !== before.note,
  };
}

async function showStep(step) {
  choices(null);
  // app.js passes through all later steps on its way to the selected one.
  await Promise.resolve();
  if (step !== app.selectedStep() || !step.path) return;
  updateLink();
  const [shown, nextSteps] = await Promise.all([query(`/.nodes${step.path}`), query(`/.steps${step.path}`)]);
  if (step !== app.selectedStep()) return;
  const rows = shown.after.map((node, index) => row(node, shown.before[index]));
  nodes({ ...shown, rows, effects: effectsOf(shown.outcome) });
  choices(choicesOf(step.path, nextSteps));

  // The names of the nodes and the latest step of a long path stay in view.
  const drawing = document.querySelector("#drawing svg");
  const names = drawing.cloneNode(true);
  names.replaceChildren(...names.querySelectorAll(".svg-actor-label"));
  document.getElementById("names").replaceChildren(names);
  document.getElementById("diagram").scrollTop = drawing.clientHeight;
  document.querySelector("#path .chosen")?.scrollIntoView({ block: "nearest" });
}

// --- Playing ---

let timer;

/** Shows the steps of a path one after the other, from the step `first` on. */
function play(address, first = 0) {
  const offset = address.split("/").length - 1 - first;
  location.replace(`#/steps/${address}?offset=${offset}`);
  if (offset === 0) return;

  // During a search, the server may need longer than one step.
  const path = "/" + address.split("/").slice(0, first + 1).join("/");
  timer = setTimeout(() => play(address, app.selectedStep().path === path ? first + 1 : first), STEP_MS);
}

// The user takes over with any click or key.
for (const event of ["click", "keydown"]) addEventListener(event, () => clearTimeout(timer), { capture: true });
