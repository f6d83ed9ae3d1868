"use strict";
// Scrolls pictures that are wider than the page to their counterexample.

function showCounterexample(picture) {
  const bar = picture.querySelector(".op.offending") ?? picture.querySelector(".op.marked");
  if (!bar) return;
  const [outer, inner] = [picture, bar].map((one) => one.getBoundingClientRect());
  if (inner.right <= outer.right) return;
  picture.scrollLeft += inner.right - outer.left - outer.width * 0.8;
}

document.querySelectorAll(".picture").forEach(showCounterexample);
for (const details of document.querySelectorAll("details")) {
  details.addEventListener("toggle", () =>
    details.querySelectorAll(".picture").forEach(showCounterexample),
  );
}

// An order ends with the call that cannot be placed.
for (const order of document.querySelectorAll(".order")) {
  const steps = order.querySelector(".steps");
  order.addEventListener("toggle", () => (steps.scrollTop = steps.scrollHeight));
}
