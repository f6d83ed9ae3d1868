// Draws a frame from the server. All text of a scenario enters the page as text nodes or attribute values.

const CARD = { width: 236, height: 114 };
const SVG_TAGS = new Set(["g", "line", "polygon", "circle", "text", "title", "foreignObject"]);

export const byId = (id) => document.getElementById(id);

/** Describes an element. A child is such a description, or a text. */
const tag = (name, attributes, ...children) => ({ name, attributes, children });

/** Updates the children of `parent` in place. A button that is replaced during a click would lose that click. */
function patch(parent, children) {
  children.forEach((child, index) => {
    let element = parent.childNodes[index];
    if (element?.nodeName.toLowerCase() !== (child.name ?? "#text").toLowerCase()) {
      const created = create(child);
      if (element) element.replaceWith(created);
      else parent.append(created);
      element = created;
    }
    if (child.name) update(element, child);
    else if (element.data !== child) element.data = child;
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

function create({ name }) {
  if (!name) return document.createTextNode("");
  return SVG_TAGS.has(name) ? document.createElementNS("http://www.w3.org/2000/svg", name) : document.createElement(name);
}

function update(element, { attributes, children }) {
  for (const name of element.getAttributeNames()) {
    if (!(name in attributes)) element.removeAttribute(name);
  }
  for (const [name, value] of Object.entries(attributes)) {
    if (value === false || value === null) element.removeAttribute(name);
    else if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value);
  }
  patch(element, children);
}

const classes = (names) => Object.keys(names).filter((name) => names[name]).join(" ");

// --- Geometry ---

/** The size of the stage, and the centres of the nodes on it: clockwise, from the top or the top left. */
function layout(count) {
  const scale = Math.max(1, count / 4.6 - 0.1);
  const size = { width: 860 * scale, height: 540 * scale };
  const angles = Array.from({ length: count }, (_, index) => (2 * Math.PI * (index - (count % 2 ? 0 : 0.5))) / count);
  const spread = (values, length, margin) => {
    const [low, high] = [Math.min(...values), Math.max(...values)];
    return values.map((value) => (high - low < 0.01 ? length / 2 : margin + ((value - low) / (high - low)) * (length - 2 * margin)));
  };
  const inset = count < 5 ? 36 : 2;
  const xs = spread(angles.map(Math.sin), size.width, CARD.width / 2 + inset);
  const ys = spread(angles.map((angle) => -Math.cos(angle)), size.height, CARD.height / 2 + inset);
  return { size, centres: xs.map((x, index) => ({ x, y: ys[index] })) };
}

/** The point at `share` of the way between the borders of two cards, moved `aside` to the right of that way. */
function along(from, to, share, aside = 0) {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const hidden = Math.min(CARD.width / 2 / Math.abs(dx), CARD.height / 2 / Math.abs(dy));
  const part = hidden + share * (1 - 2 * hidden);
  const length = Math.hypot(dx, dy);
  return { x: from.x + dx * part - (dy / length) * aside, y: from.y + dy * part + (dx / length) * aside };
}

// --- The cluster ---

function link({ ends, is_cut, command }, centres, nodes) {
  const [from, to] = ends.map((end) => centres[end]);
  const [one, other] = ends.map((end) => nodes[end].name);
  const corners = [[0, 11], [1, 11], [1, -11], [0, -11]].map(([share, aside]) => along(from, to, share, aside));
  const isCut = is_cut.includes(true);
  const direction = is_cut.includes(false) ? (is_cut[0] ? `${one}→${other} ` : `${other}→${one} `) : "";
  // Two diagonals of four nodes cross in their middles.
  const label = along(from, to, nodes.length === 4 && ends[1] - ends[0] === 2 ? 0.7 : 0.5);
  return tag(
    "g",
    { class: classes({ link: true, cut: isCut }), "data-command": command, role: "button", tabindex: 0, "aria-label": command },
    tag("title", {}, `Click to ${isCut ? "heal" : "cut"} the link between ${one} and ${other}`),
    tag("line", { class: "wire", x1: from.x, y1: from.y, x2: to.x, y2: to.y }),
    tag("polygon", { class: "reach", points: corners.map(({ x, y }) => `${x},${y}`).join(" ") }),
    tag("text", { x: label.x, y: label.y + 4 }, isCut ? `${direction}cut` : ""),
  );
}

function timer({ peer, silence_ticks, timeout_ticks, is_suspected }) {
  const title = `The ticks since the last reply of ${peer}: ${silence_ticks}. Its timeout: ${timeout_ticks}`;
  if (is_suspected) return tag("div", { class: "timer suspected", title }, `suspects ${peer}`);
  const bar = tag("progress", { max: timeout_ticks, value: silence_ticks });
  return tag("div", { class: "timer", title }, peer, bar, `${silence_ticks}/${timeout_ticks}`);
}

function card(node, centre) {
  const button = ({ label, command, help }) => tag("button", { "data-command": command, disabled: !command, title: help }, label);
  return tag(
    "foreignObject",
    { x: centre.x - CARD.width / 2, y: centre.y - CARD.height / 2, ...CARD },
    tag(
      "div",
      { id: node.name, class: classes({ card: true, [node.role]: true, paused: node.is_paused }) },
      tag("div", {}, tag("b", { class: "name" }, node.name), tag("b", { class: "role" }, node.role_text)),
      tag("div", { class: "facts" }, `promised ${node.promised} · `, node.is_paused ? tag("b", {}, "paused") : node.remark),
      tag("div", { class: classes({ timers: true, many: node.timers.length > 4 }) }, ...node.timers.map(timer)),
      tag("div", { class: "buttons" }, ...node.buttons.map(button)),
    ),
  );
}

/** One dot for the heartbeats of each direction of a link, and one for its other messages. */
function dots(messages, centres) {
  const groups = Map.groupBy(messages, (message) => [message.from, message.to, message.is_heartbeat, !message.pattern].join());
  return [...groups.values()].map((group) => {
    const { from, to, is_heartbeat, is_moving, pattern } = group[0];
    const point = (share) => {
      const { x, y } = along(centres[from], centres[to], share, is_heartbeat ? 5 : 9);
      return `${x}px, ${y}px`;
    };
    const rest = is_moving ? (is_heartbeat ? 0.12 : 0.3) : is_heartbeat ? 0.92 : 0.72;
    const names = [...new Set(group.map((message) => message.name))].join(", ");
    return tag(
      "g",
      {
        class: classes({ dot: true, heartbeat: is_heartbeat, lost: !pattern, moving: is_moving }),
        style: `--from: ${point(0)}; --to: ${point(pattern ? 1 : 0.45)}; --rest: ${point(rest)}`,
      },
      tag("circle", { r: is_heartbeat ? 3.5 : 7 }),
      tag("text", { y: -11 }, is_heartbeat ? "" : names + (pattern ? "" : " ✕")),
    );
  });
}

function drawCluster({ nodes, links, messages, tick }) {
  const { size, centres } = layout(nodes.length);
  byId("stage").setAttribute("viewBox", `0 0 ${size.width} ${size.height}`);
  patch(byId("links"), links.map((each) => link(each, centres, nodes)));
  patch(byId("cards"), nodes.map((node, index) => card(node, centres[index])));
  // New elements start their animation again.
  byId("dots").replaceChildren();
  patch(byId("dots"), dots(messages, centres));
  byId("clock").textContent = `tick ${tick}`;
  byId("heal").disabled = !links.some(({ is_cut }) => is_cut.includes(true));
}

// --- The panels ---

function drawLogs({ nodes, positions }) {
  const entry = (entry) =>
    entry ? tag("span", { class: classes({ entry: true, decided: entry.is_decided }), title: entry.detail }, entry.text) : "";
  const head = tag("tr", {}, tag("th", { class: "owner" }), ...positions.map((position) => tag("th", {}, String(position))));
  const row = (node) =>
    tag(
      "tr",
      { id: `log-${node.name}` },
      tag("th", { class: "owner" }, node.name, tag("i", {}, `accepted in ${node.accepted_in}`)),
      ...node.entries.map((each) => tag("td", {}, entry(each))),
    );
  const scroll = byId("log-scroll");
  const isAtEnd = scroll.scrollLeft + scroll.clientWidth >= scroll.scrollWidth - 8;
  patch(byId("log-table"), [head, ...nodes.map(row)]);
  if (isAtEnd) scroll.scrollLeft = scroll.scrollWidth;
}

function drawMessages(messages) {
  const inTransit = messages.filter((message) => message.pattern).sort((one, other) => one.is_heartbeat - other.is_heartbeat);
  const item = ({ text, pattern, is_heartbeat }) =>
    tag(
      "li",
      { class: classes({ heartbeat: is_heartbeat }) },
      tag("span", {}, text),
      ...["deliver", "drop"].map((verb) => tag("button", { "data-command": `${verb} ${pattern}` }, verb)),
    );
  patch(byId("messages"), inTransit.map(item));
}

let drawnDiagram = "";

function drawDiagram(diagram) {
  if (diagram === drawnDiagram) return;
  drawnDiagram = diagram;
  // diagram.rs has escaped its labels.
  byId("drawing").innerHTML = diagram;
  const names = byId("drawing").firstChild.cloneNode(true);
  names.replaceChildren(...names.querySelectorAll(".svg-actor-label"));
  byId("names").replaceChildren(names);
}

function drawPath(path) {
  const current = path.findLast((line) => line.is_started);
  const item = (line) =>
    tag("li", {}, tag("a", { "data-at": line.end, class: classes({ chosen: line === current, later: !line.is_started }) }, line.text));
  patch(byId("path"), path.map(item));
  if (!byId("scenario").querySelector("details").open) byId("path").querySelector(".chosen")?.scrollIntoView({ block: "nearest" });
}

/** `hasLeft`: whether the user has left the steps that the captions describe. */
function drawCaption({ title, caption, positions, at }, hasLeft) {
  const hasSeveral = caption.count > 1 && !hasLeft;
  byId("title").textContent = title;
  patch(byId("caption"), caption.text.split("`").map((text, index) => (index % 2 ? tag("code", {}, text) : text)));
  byId("return").hidden = !hasLeft;
  byId("progress").textContent = hasSeveral ? `${caption.number} of ${caption.count}` : "";
  byId("captions").hidden = !hasSeveral;
  byId("previous-caption").disabled = at === positions.start;
  byId("next-caption").disabled = positions.next === null;
  byId("back").disabled = positions.previous === null;
}

export function draw(frame, hasLeft) {
  const { requests, notes, messages, diagram } = frame.cluster;
  // A list follows its end, unless the user has scrolled up in it.
  const atEnd = [...document.querySelectorAll(".follows")].filter((list) => list.scrollTop + list.clientHeight >= list.scrollHeight - 30);
  drawCaption(frame, hasLeft);
  drawCluster(frame.cluster);
  drawLogs(frame.cluster);
  const request = ({ text, outcome, status }) => tag("li", { class: status }, tag("b", {}, text), " ", tag("span", {}, outcome));
  patch(byId("requests"), requests.map(request));
  const note = ({ text, kind, tick, is_latest }) =>
    tag("li", { class: classes({ [kind]: true, latest: is_latest }) }, tag("i", { title: "tick" }, String(tick)), tag("span", {}, text));
  patch(byId("notes"), notes.map(note));
  drawMessages(messages);
  drawDiagram(diagram);
  drawPath(frame.path);
  for (const list of atEnd) list.scrollTop = list.scrollHeight;

  const isViolated = Boolean(frame.failure?.is_violation);
  byId("oracle").textContent = isViolated ? "the next step breaks an invariant" : "all invariants have held";
  byId("oracle").className = isViolated ? "violation" : "";
  if (frame.failure) showNotice(frame.failure.text, isViolated);
}

export function showNotice(text, isViolation = false) {
  byId("notice").hidden = !text;
  byId("notice").textContent = text ?? "";
  byId("notice").className = isViolation ? "violation" : "";
}
