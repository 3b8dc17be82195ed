// What a student could not see on the page: whatever is cut off, covered, or in need of scrolling.
import type { Browser } from "./browser.js";

/** Runs in the page, once it has settled. */
const FIND_FAULTS = `async (slots) => {
  await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
  const faults = [];
  const all = (selector) => [...document.querySelectorAll(selector)];
  const boxOf = (element) => element.getBoundingClientRect();
  const isWithin = (a, b) =>
    a.top >= b.top - 1 && a.bottom <= b.bottom + 1 && a.left >= b.left - 1 && a.right <= b.right + 1;
  const within = (selector, frame) => {
    for (const each of all(selector)) {
      if (!isWithin(boxOf(each), boxOf(each.closest(frame)))) faults.push("cut off: " + each.textContent);
    }
  };
  if (document.documentElement.scrollHeight > innerHeight) faults.push("the page scrolls");
  within("section:not(.time), .ring", "main");
  within(".log tr", ".log");
  within(".present", ".sheet");
  within(".flight rect, .face", ".ring");
  for (const slot of slots) {
    if (!all(".log tbody th").some((row) => row.textContent === slot)) faults.push("no row for slot " + slot);
  }
  for (const group of [".flight rect, .face", ".card text.detail, .card text.amount", ".note rect"]) {
    const parts = all(group).map((each) => ({ box: boxOf(each), text: each.parentNode.textContent }));
    for (const [i, { box: a, text }] of parts.entries()) {
      for (const { box: b, text: other } of parts.slice(0, i)) {
        const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
        const down = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
        if (across > 1 && down > 3) faults.push(text + " covers " + other);
      }
    }
  }
  return faults;
}`;

/** `slots`: the rows that the log must show. */
export function faultsOnScreen(browser: Browser, slots: readonly string[] = []): Promise<string[]> {
  return browser.value(`(${FIND_FAULTS})(${JSON.stringify(slots)})`);
}
