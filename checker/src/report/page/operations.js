"use strict";
// Operations over time, one lane per client: a client that continues as a new process keeps its
// lane.

const operations = run.operations;
/** The name of the colour of the function at this position. */
const functionColour = (position) => `function-${position % 4}`;
const [OK, FAIL, INDETERMINATE] = [0, 1, 2];

const core = new Set(run.core);
const coreLanes = new Set(run.core.map((index) => operations.lane[index]));

// The longest duration. An operation that started longer ago than this has ended.
const longest = operations.took.reduce((a, b) => Math.max(a, b), 0);

// Position of the first operation that started at `us` or later. Operations are sorted by start.
function firstFrom(us) {
  let [low, high] = [0, operations.started.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (operations.started[middle] < us) low = middle + 1;
    else high = middle;
  }
  return low;
}

// Calls `take` with the position of each visible operation.
function eachShown(take) {
  for (let index = firstFrom(view.from - longest); index < operations.started.length; index++) {
    if (operations.started[index] > view.to) return;
    if (operations.started[index] + operations.took[index] >= view.from) take(index);
  }
}

// Faults that overlap in time are shown in different rows.
const faultRows = [];
for (const fault of faults) {
  let row = faultRows.findIndex((end) => end <= fault.from);
  if (row < 0) row = faultRows.length;
  faultRows[row] = fault.to;
  fault.row = row;
}

// Expectations never overlap, so they share the row below the faults.
const MARKS = { held: ["✓", "good"], failed: ["✕", "bad"], untested: ["?", "doubt"] };
const expectations = run.expectations.map((one) => ({
  from: one.from_ns / 1e3,
  to: one.to_ns / 1e3,
  what: `${MARKS[one.outcome][0]} line ${one.line}: expect ${one.expected}; ${one.measured}`,
  fill: MARKS[one.outcome][1],
  row: faultRows.length,
}));
const bars = [...faults, ...expectations];

// An expectation that holds at once still needs room for its mark.
const MARK_PX = 17;
const FAULT_PX = 17;
const lanesTop = 4 + (faultRows.length + Math.min(expectations.length, 1)) * FAULT_PX;
const lanePx = Math.max(4, Math.min(24, Math.floor(380 / run.lanes.length)));
const lanesBottom = lanesTop + run.lanes.length * lanePx;

function paintOperations(context, place, size) {
  const colour = colours();
  context.font = "11px system-ui, sans-serif";
  drawBands(context, colour, place, lanesTop, lanesBottom - lanesTop);
  drawLanes(context, colour, size);
  context.save();
  context.beginPath();
  context.rect(LEFT_PX, 0, size.right - LEFT_PX, lanesBottom);
  context.clip();
  drawBars(context, colour, place);
  // A success covers a failure in the same pixel, and nothing covers a counterexample.
  const layers = [[], [], []];
  eachShown((index) => layers[core.has(index) ? 2 : Number(operations.outcome[index] === OK)].push(index));
  for (const index of layers.flat()) drawOperation(context, colour, place, index);
  context.restore();
  drawViolation(context, colour, place, lanesTop, lanesBottom - lanesTop, 1);
  drawAxis(context, colour, place, size, lanesBottom);
}

function drawLanes(context, colour, size) {
  const every = Math.ceil(13 / lanePx);
  context.textAlign = "right";
  context.textBaseline = "middle";
  run.lanes.forEach((name, lane) => {
    const y = lanesTop + lane * lanePx;
    context.fillStyle = colour("line");
    if (lane % every === 0) context.fillRect(LEFT_PX, y, size.right - LEFT_PX, 0.5);
    const isCore = coreLanes.has(lane);
    if (lane % every !== 0 && !isCore) return;
    context.fillStyle = colour(isCore ? "core" : "faint");
    context.fillText(name, LEFT_PX - 6, y + lanePx / 2);
  });
}

function drawBars(context, colour, place) {
  context.textAlign = "left";
  context.textBaseline = "middle";
  for (const bar of bars) {
    if (bar.to < view.from || bar.from > view.to) continue;
    const left = place(Math.max(bar.from, view.from));
    const width = Math.max(place(Math.min(bar.to, view.to)) - left - 1, bar.fill ? MARK_PX : 2);
    const top = 2 + bar.row * FAULT_PX;
    context.fillStyle = colour(bar.fill ?? "band-edge");
    context.fillRect(left, top, width, FAULT_PX - 3);
    context.save();
    context.beginPath();
    context.rect(left, top, width - 3, FAULT_PX - 3);
    context.clip();
    context.fillStyle = colour(bar.fill ? "on-colour" : "ink");
    context.fillText(bar.what, left + 4, top + (FAULT_PX - 3) / 2 + 0.5);
    context.restore();
  }
}

function drawOperation(context, colour, place, index) {
  const isCore = core.has(index);
  const left = place(operations.started[index]);
  const right = place(operations.started[index] + operations.took[index]);
  // Operations of a counterexample are wider and fill the lane, so that they are easy to find.
  const width = Math.max(right - left, isCore ? 5 : 1);
  const gap = isCore ? 0 : lanePx > 8 ? 2 : 0.5;
  const top = lanesTop + operations.lane[index] * lanePx + gap;
  const height = lanePx - 2 * gap;
  const outcome = operations.outcome[index];
  // A narrow bar has no room for stripes, and must not look like a success either.
  const isGrey = outcome === FAIL || (outcome === INDETERMINATE && width < 6);
  const fill = colour(isCore ? "core" : isGrey ? "failed" : functionColour(operations.function[index]));
  context.fillStyle = fill;
  if (outcome === OK || width < 6) {
    context.fillRect(left, top, width, height);
  } else if (outcome === FAIL) {
    context.strokeStyle = fill;
    context.lineWidth = 1.5;
    context.strokeRect(left + 0.75, top + 0.75, width - 1.5, height - 1.5);
  } else {
    stripe(context, left, top, width, height);
  }
  if (width > 60 && height > 9) name(context, colour, index, left, top, width, height);
}

// Stripes have fixed positions on the page, so that they do not move with the operation. They are
// pale, because indeterminate operations often last long and mean little.
function stripe(context, left, top, width, height) {
  const right = Math.min(left + width, innerWidth);
  context.globalAlpha = 0.45;
  for (let x = Math.max(left, 0) - (Math.max(left, 0) % 4); x < right; x += 4) {
    context.fillRect(Math.max(x, left), top, Math.min(2, right - x), height);
  }
  context.globalAlpha = 1;
  context.fillRect(left, top, 1.5, height);
}

function name(context, colour, index, left, top, width, height) {
  context.save();
  context.beginPath();
  context.rect(left, top, width - 2, height);
  context.clip();
  const isFilled = operations.outcome[index] === OK;
  const text = `${operations.call[index]} → ${operations.result[index]}`;
  const from = Math.max(left, LEFT_PX) + 4;
  if (!isFilled) {
    context.fillStyle = colour("paper");
    context.fillRect(from - 2, top, context.measureText(text).width + 4, height);
  }
  context.fillStyle = isFilled ? colour("on-colour") : colour("ink");
  context.textAlign = "left";
  context.textBaseline = "middle";
  context.fillText(text, from, top + height / 2 + 0.5);
  context.restore();
}

const OUTCOMES = ["ok", "did not happen", "indeterminate"];

function describe(index) {
  const [started, took] = [operations.started[index], operations.took[index]];
  const seconds = (us) => (us / 1e6).toFixed(6);
  const node = operations.node[index] === null ? "" : ` on n${operations.node[index]}`;
  const lines = [
    `${operations.call[index]} → ${operations.result[index]}`,
    `process ${operations.process[index]}${node}: ${OUTCOMES[operations.outcome[index]]}`,
    `${seconds(started)} to ${seconds(started + took)} s, ${duration(took)}`,
  ];
  if (index === run.offending) lines.push("inconsistent");
  else if (core.has(index)) lines.push("part of the counterexample");
  return lines.join("\n");
}

function operationAt(us, y) {
  if (y < lanesTop) {
    const row = Math.floor((y - 2) / FAULT_PX);
    const markUs = ((view.to - view.from) / innerWidth) * MARK_PX;
    const there = bars.findLast((one) => one.row === row && one.from <= us && us <= Math.max(one.to, one.from + markUs));
    return there ? `${there.what}\n${duration(there.to - there.from)}` : "";
  }
  const lane = Math.floor((y - lanesTop) / lanePx);
  // Finds operations up to four pixels from the pointer.
  let distance = ((view.to - view.from) / innerWidth) * 4;
  let found = null;
  eachShown((index) => {
    if (operations.lane[index] !== lane) return;
    const started = operations.started[index];
    const away = Math.max(started - us, us - started - operations.took[index], 0);
    // At equal distance, an operation of a counterexample has priority, then the later one.
    if (away < distance || (away === distance && !core.has(found)))
      [distance, found] = [away, index];
  });
  return found === null ? "" : describe(found);
}

chart(document.getElementById("operations"), lanesBottom + 24, paintOperations, operationAt);
