// A planted bug: a wrong reading of one rule, as a small change of the compiled code. It names the rule that it breaks,
// but not how to find it. Its name is that of a trap (F1, docs/internals/traps.md) or a rule, or just a number (M1).

import type { Edit } from "../../test/support/patched-tree.js";
import type { SeededName } from "../search/searches.js";

export interface Mutant extends Edit {
  readonly name: string;
  /** The wrong reading, in one sentence. */
  readonly what: string;
  /** For what the simulator does not run: a file of quick tests, of which the one with the bug's name must fail. */
  readonly tests?: string;
  /** For what has a search of its own. */
  readonly search?: SeededName;
  /** It can show only with leader leases, so the campaign has only runs with those. */
  readonly hasLeaderLease?: boolean;
  /** It cannot be planted without `node:sqlite` or another driver in TEST_SQLITE_DRIVER. */
  readonly needsSqlite?: boolean;
  /** Further changes, if a second check of the same rule would hide the first one. */
  readonly also?: readonly Edit[];
}
