"use strict";
// The result of the search, the table of nodes, and the playing of paths. app.js has the steps.

const STEP_MS = 700;
const POLL_MS = 300;
const COLUMNS = ["role", ...(document.body.dataset.model === "course" ? [] : ["candidate"]), "promised", "accepted_in"];

// --- Requests ---

/** A line about the path that was opened, or about a request that has failed. */
const notice = ko.observable(document.body.dataset.notice);

/** The steps as the server has described them, by their paths. app.js keeps only some of their fields. */
const described = new Map();

// app.js requests absolute paths, but one server has two models.
const fetchAbsolute = window.fetch;
window.fetch = async (url, options) => {
  if (!url.startsWith("/.states")) return fetchAbsolute(`.${url}`, options);
  const path = url.slice("/.states".length);
  const steps = await query(`/.steps/${path.slice(1)}`);
  for (const step of steps) described.set(`${path}/${step.actionIndex}`, step);
  return Response.json(steps);
};

async function query(url) {
  const response = await fetch(url);
  const reply = await response.json();
  if (!response.ok) throw new Error(reply);
  return reply;
}

// --- Links ---

const link = new URLSearchParams(location.search);
const linkedAddress = location.hash.replace("#/steps/", "").split("?")[0];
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
addEventListener("load", () => linkedAddress && openLink().catch((error) => notice(error.message)));

// app.js fails like this at an address that a user has edited.
addEventListener("unhandledrejection", () => notice("this path cannot be shown; start again, or reload the page"));

function updateLink() {
  const { path, pathSteps } = app.farthestStep();
  if (location.hash.split("?")[0] !== `#/steps${path}`) return;
  const digests = pathSteps().map((step) => described.get(step.path)?.digest).join("");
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

/** The outcome of a step has its effects, an empty line, and then the state. */
const effects = (step) => (step.outcome ?? "").split("\n\n")[0].split("\n").filter(Boolean);

const groupOf = (step) => described.get(step.path).group;
const hasMessages = (step) => step.nextSteps().some((next) => groupOf(next) === "messages");

/** The next steps in the order of their groups. A message has the step that drops it, if there is one. */
function choices(step) {
  const inGroup = (group) => step.nextSteps().filter((next) => groupOf(next) === group);
  const choice = (next) => ({
    action: next.action,
    path: next.path,
    group: groupOf(next),
    loss: inGroup("losses").find((loss) => loss.actionIndex === next.actionIndex + 1),
  });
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
  // app.js passes through all later steps on its way to the selected one.
  await Promise.resolve();
  if (step !== app.selectedStep() || !step.path) return;
  updateLink();
  const { before, after, violated, detail, diagram } = await query(`/.nodes${step.path}`);
  if (step !== app.selectedStep()) return;
  nodes({ rows: after.map((node, index) => row(node, before[index])), violated, detail, diagram });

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
