// Plants a bug in a temporary copy of the compiled tree.
import { type PatchedTree, patchedTree } from "../../test/support/patched-tree.js";
import type { Mutant } from "./mutant.js";
import { SMALL_LIMITS } from "./small-limits.js";

/** Makes a copy with small limits and `mutant`, or without a bug if it is null. */
export function plant(mutant: Mutant | null): PatchedTree {
  return patchedTree([...SMALL_LIMITS, ...(mutant === null ? [] : [mutant, ...(mutant.also ?? [])])]);
}
