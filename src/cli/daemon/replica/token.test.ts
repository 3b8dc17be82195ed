// The list of tokens, as people type it.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { isCutOff, parseTokens, tokensIn } from "./token.js";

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

test("a file is cut off wherever it ends within a line that it had, and otherwise needs no final newline", () => {
  const whole = `${A}\r\nb${A} read-only`;
  for (let length = A.length + 3; length < whole.length; length += 1)
    assert.ok(isCutOff(whole.slice(0, length), whole), `${length}`);
  for (const text of [A, whole, `${A}\nb${A}\n`, `${A}\nb${A} read-write`, `${whole}\nc${A}`])
    assert.ok(!isCutOff(text, whole), text);
});

test("a file from Windows has the same tokens, or an error that names its encoding", () => {
  const file = join(scratchFolder(), "tokens");
  const read = (bytes: Buffer): unknown => {
    writeFileSync(file, bytes);
    return tokensIn(file, "UNUSED");
  };
  const text = `\ufeff${A} read-only\r\n`;
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(text, "utf16le"),
    Buffer.from(text, "utf16le").swap16(),
  ])
    assert.deepEqual(read(bytes), [{ token: A, isReadOnly: true }]);
  assert.throws(() => read(Buffer.from(A, "utf16le")), /UTF-16.*save it as UTF-8/);
});
