// The names of snapshot files (docs/internals/format.md).
import type { Slot } from "../../../paxos/terms/ballot.js";

export const NAME = /^snapshot-\d{16}$/;
/** Being written. */
export const NEW = /^snapshot-\d{16}\.new$/;
/** Being received. */
export const PART = /^snapshot-\d{16}\.part$/;
/** Set aside because it is damaged. */
export const DAMAGED = /^snapshot-\d{16}\.damaged$/;
/** A state that differed from the majority's, kept by version 0.1.0. */
export const DIVERGED = /^snapshot-\d{16}\.diverged$/;

export function snapshotName(slot: Slot): string {
  return `snapshot-${String(slot).padStart(16, "0")}`;
}

export function partName(slot: Slot): string {
  return `${snapshotName(slot)}.part`;
}
