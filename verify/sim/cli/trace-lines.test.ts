// The columns of a trace.

import assert from "node:assert/strict";
import { test } from "node:test";
import { directed } from "../../search/current-run.js";
import { tellLines } from "./trace-lines.js";

test("replicas that join later have columns of their own", async () => {
  const columns: number[] = [];
  await directed({ trace: (line) => columns.push(line.indexOf("x")) }, async () => {
    for (const id of [1, 3, 5]) tellLines(3)(1500, id, "x");
  });
  assert.deepEqual(columns, [11, 11 + 2 * 26, 11 + 4 * 26]);
});
