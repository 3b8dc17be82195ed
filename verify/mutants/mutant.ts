// A planted bug: a wrong reading of one rule, as a small change of the compiled code, with what must catch it. Its name
// is that of a trap (F1, docs/internals/traps.md) or a rule, or just a number (M1).

import type { Edit } from "../../test/support/patched-tree.js";
import type { SeededName } from "../search/searches.js";

export interface Bug extends Edit {
  readonly name: string;
  /** The wrong reading, in one sentence. */
  readonly what: string;
  /** Further changes, if a second check of the same rule would hide the first one. */
  readonly also?: readonly Edit[];
}

export interface BySearch {
  readonly search: SeededName;
  /** Left out if runs that draw freely catch the bug often enough. */
  readonly scenario?: string;
  /**
   * The invariant that must fail, or several if timing decides which fails first. An assertion without a name is given
   * by words of its message.
   */
  readonly check: string | readonly string[];
}

/** For a race that a search seldom hits, and for what no search runs. */
export interface ByTest {
  /** A file of tests, of which the one whose name begins with the bug's name and a colon must fail. */
  readonly tests: string;
}

export interface Mutant extends Bug {
  readonly caughtBy: BySearch | ByTest;
}

export function editsOf(bug: Bug): Edit[] {
  return [bug, ...(bug.also ?? [])];
}

export function isViolationOf(check: BySearch["check"], violation: string): boolean {
  return [check]
    .flat()
    .some((one) => (/^\w+$/.test(one) ? violation.startsWith(`${one}: `) : violation.includes(one)));
}
