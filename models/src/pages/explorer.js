"use strict";
// The result of the search, the table of nodes, and the playing of paths. app.js has the steps.

const STEP_MS = 700;
const POLL_MS = 300;

// app.js requests absolute paths, but one server has two models.
const fetchAbsolute = window.fetch;
window.fetch = (path, options) => fetchAbsolute(`.${path}`, options);

let playsCounterexample = location.search === "?play";
history.replaceState(null, "", location.pathname + (location.hash || `#/steps/${document.body.dataset.start}`));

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

/** A walk has many other actions, which would push its messages out of view. */
const messagesFirst = (one, other) => other.action.includes("->") - one.action.includes("->");

function entries(node) {
  const all = node.log.map((text, index) => ({ text, decided: node.trimmed + index < node.decided }));
  return node.trimmed ? [{ text: `snapshot of ${node.trimmed}`, decided: true }, ...all] : all;
}

function row(node, before) {
  const cell = (field) => ({ text: node[field] ?? "none", changed: node[field] !== before[field] });
  return {
    name: node.name,
    cells: ["role", "promised", "accepted_in"].map(cell),
    entries: entries(node),
    note: node.note || (entries(node).length ? "" : "empty"),
    hasNewLog: JSON.stringify(entries(node)) !== JSON.stringify(entries(before)) || node.note !== before.note,
  };
}

async function showStep(step) {
  // app.js passes through all later steps on its way to the selected one.
  await Promise.resolve();
  if (step !== app.selectedStep() || !step.path) return;
  const { before, after, violated, detail } = await (await fetch(`/.nodes${step.path}`)).json();
  if (step !== app.selectedStep()) return;
  nodes({ rows: after.map((node, index) => row(node, before[index])), violated, detail });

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
