// Plants a bug in a temporary copy of the compiled tree.
import { type PatchedTree, patchedTree } from "../../test/support/patched-tree.js";
import { type Bug, editsOf } from "./mutant.js";

/** Makes a copy with `bug`, or without one if it is null. */
export function plant(bug: Bug | null): PatchedTree {
  return patchedTree(bug === null ? [] : editsOf(bug));
}
