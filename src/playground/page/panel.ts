// What the header can open beside the ring.
import { computed, signal } from "@preact/signals";
import { seen } from "./player.js";

type Panel = "tours" | "challenge" | "none";

/** What the person has opened or closed; null: nothing yet in this run. */
const asked = signal<Panel | null>(null);

/** A new run begins with the list of tours, which makes room as soon as something happens. */
export const panel = computed<Panel>(() => asked.value ?? (seen.value === 0 ? "tours" : "none"));

export function toggle(name: Panel): void {
  asked.value = panel.value === name ? "none" : name;
}

export function resetPanel(): void {
  asked.value = null;
}
