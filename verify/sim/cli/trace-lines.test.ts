// The columns of a trace.
import assert from "node:assert/strict";
import { test } from "node:test";
import { tellLines } from "./trace-lines.js";

test("replicas that join later have columns of their own", (t) => {
  const log = t.mock.method(console, "log", () => {});
  const tell = tellLines(3);
  for (const id of [1, 3, 5]) tell(1500, id, "x");
  const columns = log.mock.calls.map(({ arguments: [line] }) => line.indexOf("x"));
  assert.deepEqual(columns, [11, 11 + 2 * 26, 11 + 4 * 26]);
});
