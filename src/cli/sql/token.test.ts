// The list of tokens, as people type it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTokens } from "./token.js";

const A = "0123456789abcdef";

test("a single token stays what it is, whatever characters it has", () => {
  for (const token of [`#${A}`, `${A},${A}`, `${A}:read-only`, `"${A}"`, `${A}#`])
    assert.deepEqual(parseTokens(`\ufeff ${token}\r\n\n`, "f"), [{ token, isReadOnly: false }]);
});

test("a list has comments and read-only tokens, and a mistake never gives more rights", () => {
  assert.deepEqual(parseTokens(`# ours\n${A} # the shop\r\nb${A}\tread-only`, "f"), [
    { token: A, isReadOnly: false },
    { token: `b${A}`, isReadOnly: true },
  ]);
  assert.equal(parseTokens(`#${A} read-only as-is\nb${A} read-write`, "f").length, 2);
  for (const text of [
    "",
    "# none",
    "short",
    `${A} readonly`,
    `${A} as-is`,
    `read-only ${A}`,
    `${A} ${A}`,
    `${A}\n${A} read-only`,
    `${A} # read-only`,
    `#${A}\nb${A}`,
    `#${A} read-only\nb${A}`,
    `#${A} read-write\nb${A}`,
    `${A},read-only\nb${A}`,
  ])
    assert.throws(
      () => parseTokens(text, "f"),
      (error: Error) => error.name === "UsageError" && !error.message.includes(A),
      text,
    );
});
