// The playground's state machine: a value that commands replace or calculate with.
import assert from "node:assert/strict";
import { test } from "node:test";
import { calculate } from "./replica.js";

test("commands calculate with the value or replace it", () => {
  const after = (...commands: string[]): string => commands.reduce(calculate, "");
  assert.equal(after("+1", "*2", "+3"), "5");
  assert.equal(after("7", "-10"), "-3");
  assert.equal(after("x", "+1"), "1", "a text counts as 0");
  assert.equal(after("5", "hello"), "hello");
  assert.equal(after("<b>"), "<b>");
});
