// Seeds beyond the usual campaign that have found a bug.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runSqlite } from "./run.js";

test("a new leader does not give up a migration that it has tried without the last command", async () => {
  assert.ifError((await runSqlite(8317)).failure);
});
