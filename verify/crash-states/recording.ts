// What a workload did to its disk, in order. Every state that a power failure may leave is derived from these steps.
// Between them are the facts that the workload was told. Rule: it contains only what the disk was asked to do.
import type { Fact } from "./fact.js";

/** A directory with its files; the bytes are never changed. */
export type Image = ReadonlyMap<string, Uint8Array>;

/**
 * Files are numbered from 0, starting with those of the image, because a name may refer to different files over time.
 */
export type Step =
  | { readonly kind: "create"; readonly name: string; readonly file: number }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly file: number }
  | { readonly kind: "remove"; readonly name: string; readonly file: number }
  | { readonly kind: "write"; readonly file: number; readonly position: number; readonly bytes: Uint8Array }
  /** Everything before step `begun` is durable from here on. Until this step, that was up to chance. */
  | { readonly kind: "synced"; readonly file: number; readonly begun: number }
  | { readonly kind: "directory synced"; readonly begun: number }
  /**
   * A separate store begins a commit, which happens completely or not at all. `version` is the result, once it is
   * known.
   */
  | { readonly kind: "storing"; version: number | null }
  | { readonly kind: "stored"; readonly version: number }
  | { readonly kind: "told"; readonly fact: Fact };

export interface Recording {
  readonly image: Image;
  readonly steps: Step[];
}

export function recordingOf(image: Image): Recording {
  return { image, steps: [] };
}

/** The process is killed before step `at`: its pending syncs never finish, and what it wrote still has to be synced. */
export function killedAt({ image, steps }: Recording, at: number): Recording {
  return { image, steps: steps.slice(0, at) };
}
