// This script counts down leases and refreshes live pages. The pages also work without it.
(() => {
  "use strict";
  const refreshEvery = 5000; // milliseconds
  const loaded = new WeakMap();

  // Store the browser's time zone in a cookie. The server uses it from the next page on.
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  if (zone) document.cookie = `payonce_zone=${zone}; path=/console; max-age=31536000; samesite=strict`;

  const countDown = () => {
    for (const lease of document.querySelectorAll("[data-left]")) {
      if (!loaded.has(lease)) loaded.set(lease, performance.now());
      const passed = Math.floor((performance.now() - loaded.get(lease)) / 1000);
      const left = Math.max(0, Number(lease.dataset.left) - passed);
      lease.textContent = left > 0 ? lease.dataset.text.replace("{n}", String(left)) : lease.dataset.over;
    }
  };

  const live = document.querySelector("[data-live]");
  let paused = false;
  // A refresh must not discard what the user is typing, selecting or has expanded.
  const typed = () => [...live.querySelectorAll("input")].some((field) => field.value !== field.defaultValue);
  const busy = () => document.hidden || live.contains(document.activeElement) || typed() || live.querySelector("details[open]") !== null || String(getSelection()) !== "";

  const refresh = async () => {
    if (paused || busy()) return;
    const response = await fetch(location.href, { headers: { Accept: "text/html" }, redirect: "error" });
    if (!response.ok) return;
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const fresh = page.querySelector("[data-live]");
    if (!fresh || paused || busy()) return;
    const scrolled = [...live.querySelectorAll(".scroll")].map((table) => table.scrollLeft);
    live.replaceChildren(...fresh.childNodes);
    live.querySelectorAll(".scroll").forEach((table, i) => { table.scrollLeft = scrolled[i] || 0; });
    countDown();
  };

  // Cases can be closed together. The button counts the selected ones.
  const all = /** @type {HTMLInputElement} */ (document.getElementById("select-all"));
  if (all) {
    const boxes = /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll("input[form=close-cases]")]);
    all.parentElement.hidden = false;
    document.querySelector(".cases").addEventListener("change", ({ target }) => {
      if (target === all) boxes.forEach((box) => { box.checked = all.checked; });
      const selected = boxes.filter((box) => box.checked).length;
      all.checked = selected === boxes.length;
      document.querySelector("#close-cases output").textContent = `(${selected})`;
    });
  }

  const problems = document.getElementById("problems");
  if (problems) problems.focus();
  if (document.querySelector("[data-left]") || live) {
    countDown();
    setInterval(countDown, 1000);
  }
  if (live) {
    const { pause, resume } = document.body.dataset;
    const button = document.createElement("button");
    button.type = "button";
    button.className = "quiet pause";
    button.textContent = pause;
    button.addEventListener("click", () => {
      paused = !paused;
      button.textContent = paused ? resume : pause;
    });
    document.querySelector("a.refresh").replaceWith(button);
    setInterval(() => refresh().catch(() => {}), refreshEvery);
  }
})();
