// Plants a bug in a temporary copy of the compiled tree.
import { type PatchedTree, patchedTree } from "../../test/support/patched-tree.js";
import type { Mutant } from "./mutant.js";

/** Makes a copy with `mutant`, or without a bug if it is null. */
export function plant(mutant: Mutant | null): PatchedTree {
  return patchedTree(mutant === null ? [] : [mutant, ...(mutant.also ?? [])]);
}
