"use strict";
// Buttons, keys, and the first drawing of the charts.

// Shows the next fault after, or before, the middle of the visible time.
function showFault(isLater) {
  const middle = (view.from + view.to) / 2;
  const centre = (fault) => (fault.from + fault.to) / 2;
  const others = faults.filter((fault) =>
    isLater ? centre(fault) > middle + 1 : centre(fault) < middle - 1,
  );
  others.sort((a, b) => centre(a) - centre(b));
  const next = isLater ? others[0] : others[others.length - 1];
  if (next) view.showAround(next.from, next.to);
}

const ACTIONS = {
  whole: () => view.show(0, run.end_us),
  in: () => view.scale(0.5),
  out: () => view.scale(2),
  left: () => view.move(-0.5),
  right: () => view.move(0.5),
  "fault-before": () => showFault(false),
  "fault-after": () => showFault(true),
};

for (const button of document.querySelectorAll("button[data-action]")) {
  button.addEventListener("click", ACTIONS[button.dataset.action]);
}

for (const button of document.querySelectorAll("button[data-from]")) {
  button.addEventListener("click", () => {
    view.showAround(button.dataset.from / 1e3, button.dataset.to / 1e3);
    document.getElementById("charts").scrollIntoView();
  });
}

for (const button of document.querySelectorAll("button[data-copies]")) {
  const source = document.getElementById(button.dataset.copies);
  button.addEventListener("click", () => {
    // Browsers may refuse the clipboard for local files. The selected text can be copied by hand.
    getSelection().selectAllChildren(source);
    navigator.clipboard?.writeText(source.textContent).catch(() => {});
  });
}

const KEYS = {
  "+": "in",
  "=": "in",
  "-": "out",
  ArrowLeft: "left",
  ArrowRight: "right",
  0: "whole",
};
document.addEventListener("keydown", (event) => {
  const action = KEYS[event.key];
  if (!action || event.target.matches("input") || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  ACTIONS[action]();
});

new ResizeObserver(view.draw).observe(document.body);
for (const media of ["(prefers-color-scheme: dark)", "print"]) {
  matchMedia(media).addEventListener("change", view.draw);
}
view.draw();
