// What the person at the page has picked in the ring: the buttons for actions work on this.
import { computed, signal } from "@preact/signals";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { isHandsOn, tour } from "./guide.js";

export type Selection =
  | { readonly kind: "replica"; readonly id: ReplicaId }
  | { readonly kind: "link"; readonly a: ReplicaId; readonly b: ReplicaId }
  | { readonly kind: "flight"; readonly id: number };

export const selection = signal<Selection>({ kind: "replica", id: 1 });
/** The last replica that was picked. The buttons return to it when a picked message has arrived. */
export const lastReplica = signal<ReplicaId>(1);

/** A tour needs the room, until the person picks something. */
export const areActionsShown = computed(() => tour.value === null || isHandsOn.value);

export function pick(target: Selection): void {
  isHandsOn.value = true;
  selection.value = target;
  if (target.kind === "replica") lastReplica.value = target.id;
}

/**
 * For those who have only a keyboard: goes to what can be done with the selection. That is drawn first, in a microtask,
 * too.
 */
export function focusActions(): void {
  queueMicrotask(() => document.querySelector<HTMLElement>(".actions :is(input, button):enabled")?.focus());
}
