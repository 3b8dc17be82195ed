// The address of the page names what it shows: `#tour=gap.3`, or a whole run. It follows what happens, so a reload or a
// copied address shows the same again.
import { effect, signal } from "@preact/signals";
import { readRun } from "../../base/run-file.js";
import { readLink, writeLink } from "../model/link.js";
import { type RecordedRun, stepsOf } from "../model/recorded-run.js";
import { TOURS } from "../model/tours/all.js";
import { leave, stopNumber, tour, visit } from "./guide.js";
import { at, isPlaying, openRecorded, openShared, pause, shared } from "./player.js";
import { openSeed } from "./sim-page.js";

/** Browsers refuse to change the address too often. */
const SETTLE_MS = 400;

/** Something to tell about the page itself, for example that a link is copied. */
export const notice = signal("");

/**
 * `live`: a real cluster; `sim`: a seed of the simulator; `recorded`: a run that came with the page; otherwise the page
 * is there to play.
 */
export const mode = signal<"play" | "live" | "sim" | "recorded">("play");

let timer = 0;

export function openAddress(): void {
  const text = location.hash.slice(1);
  const recorded = document.getElementById("recorded-run")?.textContent;
  if (text === "" && recorded !== undefined) {
    mode.value = "recorded";
    openRecorded(stepsOf(readRun(recorded) as RecordedRun));
    return;
  }
  const [, seed] = /^sim=(.*)$/.exec(text) ?? [];
  mode.value = text === "live" ? "live" : seed === undefined ? "play" : "sim";
  if (seed !== undefined) void openSeed(seed);
  if (text === "" || mode.value !== "play") return;
  const [, name, stop = "1"] = /^tour=([^.&]*)(?:\.(\d{1,2}))?$/.exec(text) ?? [];
  if (name === undefined) {
    const found = readLink(text);
    if (typeof found === "string") notice.value = found;
    else {
      leave();
      openShared(found);
    }
    return;
  }
  const named = TOURS.find((each) => each.name === name);
  if (named === undefined) notice.value = `There is no tour named “${name}”.`;
  else visit(named, Math.min(Math.max(Number(stop), 1), named.stops.length) - 1);
}

function linkToRun(): string {
  return new URL(`#${writeLink(shared())}`, location.href).href;
}

function write(): void {
  const { value } = tour;
  const link = value === null ? linkToRun() : `#tour=${value.name}.${stopNumber.value + 1}`;
  history.replaceState(null, "", link);
}

/** Keeps the address up to date whenever the run stands still. */
export function followRun(): void {
  let isFirst = true;
  effect(() => {
    const isStill =
      mode.value === "play" &&
      !isPlaying.value &&
      at.value >= 0 &&
      stopNumber.value >= 0 &&
      tour.value !== undefined;
    clearTimeout(timer);
    if (!isFirst) {
      notice.value = "";
      if (isStill) timer = setTimeout(write, SETTLE_MS);
    }
    isFirst = false;
  });
}

/** Copies a link to the run up to the step that is shown. */
export async function share(): Promise<void> {
  pause();
  clearTimeout(timer);
  const link = linkToRun();
  history.replaceState(null, "", link);
  try {
    await navigator.clipboard.writeText(link);
    notice.value = "The link is copied. It shows this run, step by step, to everyone who opens it.";
  } catch {
    // Browsers only copy for pages that they trust, and only if the person has allowed it.
    notice.value = "The address of this page is now a link to this run: copy it from there.";
  }
}
