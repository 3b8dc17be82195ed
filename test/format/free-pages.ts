// Checks that a recorded backup of a database has the form without free pages, which only a file with some gets.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { MARKS } from "../../src/database/replica/pages/state/snapshot-format.js";

export function assertOmitsFreePages(backup: string): void {
  assert.ok(readFileSync(backup).includes(MARKS.withOmissions), `${backup} has left out no free pages`);
}
