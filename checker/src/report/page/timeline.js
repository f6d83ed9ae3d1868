"use strict";
// The timeline: a vertical line for each node, and a row for each event. Only the rows in view are in
// the document. `drawing` is the data from `timeline/view.rs`; none of it is ever interpreted as HTML.

function showTimeline(drawing) {
  const ROW_PX = 20;
  const TIME_PX = 125;
  const FRAME_PX_MIN = 240;
  const TEXT_PX_MIN = 560;
  // Fewer hidden rows get no line, which would take more room than they do. The next row has their number.
  const FOLDED_MIN = 20;
  // Of more log lines in a row than this, as at a start, only the first and last ones and new warnings are shown.
  const LOG_LINES_MAX = 12;
  const WARNING = /warn|error|fatal|panic|exception|fail/i;
  // A click on a fold opens at most this many rows at each of its ends.
  const OPENED_MAX = 150;

  const frame = document.querySelector(".timeline");
  const body = frame.querySelector(".rows");
  const filter = document.getElementById("filter");
  const isChecked = (name) => document.getElementById(`shows-${name}`)?.checked ?? true;
  const seconds = (us) => (us / 1e6).toFixed(6);

  const all = drawing.rows.map(([us, kind, from, to, fate, label, text, isRoutine, omitted]) => {
    const source = [from, to].filter((column) => column !== null);
    const names = source.map((column) => drawing.columns[column]).join(" -> ");
    return { us, kind, from, to, fate, label, text, isRoutine, omitted, names, isOpened: false };
  });
  // The lines in view: rows, and folds with their hidden rows.
  let lines = [];
  let chosen = null;
  let columnPx = 0;
  const xOf = (column) => TIME_PX + column * columnPx;

  function element(tag, className, text = "", style = {}) {
    const made = document.createElement(tag);
    made.className = className;
    made.textContent = text;
    for (const [name, px] of Object.entries(style)) made.style[name] = `${px}px`;
    return made;
  }

  // Appends a text, with a mark on each value of the counterexample.
  const escaped = drawing.values.map((value) => value.replace(/[^\w]/g, "\\$&"));
  const valuePattern = new RegExp(`(?<![\\d#]|\\d\\.|[" >][nc]|(?:_id|_to)": ?)(${escaped.join("|")})(?!\\d|\\.\\d)`);
  const hasValue = (text) => escaped.length > 0 && valuePattern.test(text);
  function appendMarked(parent, text) {
    const parts = hasValue(text) ? text.split(valuePattern) : [text];
    parts.forEach((part, at) => parent.append(at % 2 ? element("mark", "", part) : part));
  }

  // Whether a row has all words of the filter, and none of those with a minus.
  function matcher() {
    const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const isExcluding = (word) => word.startsWith("-") && word !== "->" && word.length > 1;
    const hasWanted = !words.every(isExcluding);
    const matches = (row) => {
      const text = `${row.kind} ${row.names} ${row.fate} ${row.label} ${row.text}`.toLowerCase();
      // The name of a column may also occur by chance in a payload.
      const has = (word) => (drawing.columns.includes(word) ? row.names.split(" ").includes(word) : text.includes(word));
      return words.every((word) => (isExcluding(word) ? !has(word.slice(1)) : has(word)));
    };
    return { hasWanted, matches };
  }

  // The log lines in the middle of long sequences of them.
  function innerLogLines() {
    const inner = new Set();
    const known = new Set();
    const isNew = (text) => known.size < known.add(text.replace(/\d/g, "")).size;
    let sequence = [];
    for (const row of [...all.filter((row) => !row.isRoutine), { kind: "end" }]) {
      if (row.kind === "log" || row.kind === "status") {
        sequence.push(row);
        continue;
      }
      const middle = sequence.length > LOG_LINES_MAX ? sequence.slice(1, -3) : [];
      for (const line of middle) {
        const isNotable = (WARNING.test(line.text) && isNew(line.text)) || hasValue(line.text);
        if (!isNotable) inner.add(line);
      }
      sequence = [];
    }
    return inner;
  }
  const inner = innerLogLines();

  function selectLines() {
    const { hasWanted, matches } = matcher();
    const showsRoutine = hasWanted || isChecked("routine");
    const showsKind = {
      log: isChecked("logs"),
      status: isChecked("logs"),
      message: isChecked("messages"),
      arrival: isChecked("messages"),
      disk: isChecked("writes"),
    };

    lines = [];
    let fold = { hidden: [], omitted: 0 };
    const endFold = (next) => {
      const count = fold.hidden.length + fold.omitted;
      const needsLine = !next || count > FOLDED_MIN || fold.hidden.some((row) => inner.has(row));
      if (count > 0 && needsLine) lines.push(fold);
      if (next) next.foldAbove = count > 0 && !needsLine ? fold : null;
      fold = { hidden: [], omitted: 0 };
    };
    for (const row of all) {
      fold.omitted += row.omitted;
      const isCentral = !(row.kind in showsKind) && !row.isRoutine;
      if (!isCentral && (showsKind[row.kind] === false || !matches(row))) continue;
      if ((row.isRoutine || inner.has(row)) && !showsRoutine && !row.isOpened) {
        fold.hidden.push(row);
        continue;
      }
      endFold(row);
      lines.push(row);
    }
    fold.omitted += drawing.omitted_after;
    endFold();
    body.style.height = `${lines.length * ROW_PX}px`;
  }

  function placeColumns() {
    const count = drawing.columns.length;
    const roomPx = frame.clientWidth - TIME_PX - TEXT_PX_MIN;
    columnPx = Math.min(Math.max(roomPx / Math.max(count - 1, 1), 24), 130);
    const titles = drawing.columns.map((name, at) => name + (drawing.roles[at - 1] ?? ""));
    const names = titles.map((title, at) => element("span", "", title, { left: xOf(at) }));
    names[0].style.left = `${xOf(0) - (columnPx < 44 ? 16 : 0)}px`;
    const head = frame.querySelector(".columns");
    head.replaceChildren(element("span", "", "s", { left: 60 }), ...names);
    for (const part of [head, body]) part.style.minWidth = `${xOf(count - 1) + TEXT_PX_MIN - 20}px`;
  }

  function stopOf(column, us) {
    return drawing.stops.find(([node, from, to]) => node === column && from <= us && us < to)?.[3];
  }

  function drawLifelines(line, us) {
    drawing.columns.forEach((_, column) => {
      line.append(element("span", `life ${stopOf(column, us) ?? ""}`, "", { left: xOf(column) }));
    });
  }

  function drawText(line, leftPx) {
    const text = element("span", "text", "", { left: leftPx });
    text.style.maxWidth = `calc(100% - ${leftPx}px)`;
    line.append(text);
    return text;
  }

  function drawRow(row) {
    const states = [row.isRoutine ? "routine" : "", row === chosen ? "chosen" : ""];
    const line = element("div", ["row", row.kind, row.fate, ...states].join(" "));
    line.append(element("span", "time", seconds(row.us)));
    if (row.foldAbove) line.append(drawSmallFold(row.foldAbove));
    drawLifelines(line, row.us);

    if (row.to !== null) {
      const width = Math.abs(xOf(row.to) - xOf(row.from)) - (row.fate === "dropped" ? 14 : 0);
      const left = row.to < row.from ? xOf(row.from) - width : xOf(row.from);
      line.append(element("span", row.to < row.from ? "arrow left" : "arrow", "", { left, width }));
    } else if (row.from !== null) {
      line.append(element("span", "dot", "", { left: xOf(row.from) }));
    }

    const text = drawText(line, row.from === null ? 112 : xOf(Math.max(row.from, row.to ?? 0)) + 8);
    // The arrow already says that a message was delivered.
    const label = row.label.replace(/^delivered(?:( after )|, )?/, (_, after) => (after ? "+" : ""));
    if (label) text.append(element("b", "", `${label} `));
    appendMarked(text, row.text);
    line.addEventListener("click", () => choose(row));
    return line;
  }

  function describeFold({ hidden, omitted }) {
    const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;
    const logLines = hidden.filter((row) => inner.has(row)).length;
    const writes = hidden.filter((row) => row.kind === "disk").length;
    const others = hidden.length - logLines - writes;
    const parts = [];
    if (logLines) parts.push(counted(logLines, "log line"));
    if (writes) parts.push(counted(writes, "disk write"));
    if (others) parts.push(counted(others, "routine row"));
    if (omitted) parts.push(`${counted(omitted, "row")} only in timeline.txt`);
    if (hidden.length) parts.push("click to open");
    return parts.join(" · ");
  }

  function openFold({ hidden }) {
    // The log lines come first, because they say more.
    const logLines = hidden.filter((row) => inner.has(row));
    const rows = logLines.length ? logLines : hidden;
    for (const row of [...rows.slice(0, OPENED_MAX), ...rows.slice(-OPENED_MAX)]) row.isOpened = true;
    selectLines();
    draw();
  }

  function drawFold(fold, us) {
    const line = element("div", "row fold");
    drawLifelines(line, us);
    drawText(line, xOf(drawing.columns.length - 1) + 8).textContent = `⋯ ${describeFold(fold)}`;
    line.addEventListener("click", () => openFold(fold));
    return line;
  }

  function drawSmallFold(fold) {
    const marker = element("span", "folded", `⋯${fold.hidden.length + fold.omitted}`);
    marker.title = describeFold(fold);
    marker.addEventListener("click", () => openFold(fold));
    return marker;
  }

  function draw() {
    const first = Math.max(Math.floor(frame.scrollTop / ROW_PX) - 5, 0);
    const shown = lines.slice(first, first + Math.ceil(frame.clientHeight / ROW_PX) + 10);
    const drawn = shown.map((line, at) => {
      const made = line.hidden ? drawFold(line, lines[first + at - 1]?.us ?? 0) : drawRow(line);
      made.style.top = `${(first + at) * ROW_PX}px`;
      return made;
    });
    body.replaceChildren(...drawn);
  }

  // Shows all of a row below the timeline.
  function choose(row) {
    chosen = row;
    const text = element("code", "");
    appendMarked(text, row.text);
    const title = element("p", "");
    title.append(element("b", "", `${seconds(row.us)} s  ${row.names}  ${row.label} `), text);

    const active = faults.filter((fault) => fault.from <= row.us && row.us < fault.to);
    const what = active.map((fault) => fault.what).join(" · ") || "none";
    const parts = [title, element("p", "note", `active faults: ${what}`)];
    if (drawing.replay && row.us >= 0) {
      const command = element("p", "again", "stop a replay here: ");
      command.append(element("code", "", `${drawing.replay} --stop-at ${seconds(row.us)}`));
      parts.push(command);
    }
    document.getElementById("chosen-row").replaceChildren(...parts);
    draw();
  }

  // Chooses a row, with `share` of the view above it.
  function jumpTo(row, share = 0.75) {
    if (!row) return;
    frame.scrollTop = lines.indexOf(row) * ROW_PX - share * frame.clientHeight;
    choose(row);
  }

  const lastUntil = (us) => lines.findLast((line) => line.us <= us) ?? lines.find((line) => !line.hidden);
  const isKind = (kind) => (line) => line.kind === kind && !line.isRoutine;
  const before = (kind) => lines.slice(0, Math.max(lines.indexOf(chosen), 0)).findLast(isKind(kind));
  const after = (kind) => lines.slice(lines.indexOf(chosen) + 1).find(isKind(kind));
  const atFocus = (line) => line.kind === "finding" && line.us === drawing.focus_us;
  // The cause of an outage may follow its start.
  const focusShare = drawing.looks_ahead ? 0.15 : 0.85;
  const JUMPS = {
    focus: () => jumpTo(lines.findLast(atFocus) ?? lastUntil(drawing.focus_us), focusShare),
    "finding-before": () => jumpTo(before("finding"), 0.5),
    "finding-after": () => jumpTo(after("finding"), 0.5),
    "fault-before": () => jumpTo(before("fault"), 0.5),
    "fault-after": () => jumpTo(after("fault"), 0.5),
  };
  for (const button of document.querySelectorAll("[data-jump]")) {
    button.addEventListener("click", JUMPS[button.dataset.jump]);
  }

  for (const input of document.querySelectorAll("#timeline input")) {
    input.addEventListener("input", () => {
      selectLines();
      jumpTo(lines.includes(chosen) ? chosen : lastUntil(chosen?.us ?? drawing.focus_us));
      draw();
    });
  }

  for (const listed of document.querySelectorAll("#values tr, #last-trace tr")) {
    listed.addEventListener("click", () => {
      const us = Number(listed.dataset.time);
      for (const row of all) row.isOpened ||= row.us === us;
      selectLines();
      // Several rows may have one time. The text of a message or a write starts with its number.
      const [number] = listed.querySelector("code").textContent.split(/[ :]/);
      const isListed = (line) => line.us === us && line.text.split(/[ :]/)[0] === number;
      jumpTo(lines.find(isListed) ?? lastUntil(us), 0.5);
      document.getElementById("timeline").scrollIntoView();
    });
  }

  for (const code of document.querySelectorAll("#last-trace code")) {
    const text = code.textContent;
    code.replaceChildren();
    appendMarked(code, text);
  }

  // A long header must not push the violation and its last trace off the first screen.
  const excessPx = document.getElementById("chosen-row").getBoundingClientRect().bottom + scrollY - innerHeight;
  if (excessPx > 0) frame.style.height = `${Math.max(frame.clientHeight - excessPx, FRAME_PX_MIN)}px`;

  frame.addEventListener("scroll", draw);
  new ResizeObserver(() => {
    placeColumns();
    draw();
  }).observe(frame);
  placeColumns();
  selectLines();
  JUMPS.focus();
}

const drawingElement = document.getElementById("drawing");
if (drawingElement) showTimeline(JSON.parse(drawingElement.textContent));
