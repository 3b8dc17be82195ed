// Keys and ranges as they are sent, with and without a namespace.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Keys } from "../api/keys.js";
import { spanOf } from "./key-spans.js";

/** The span in Latin-1, as `key..end`. */
function span(keys: Keys, namespace = ""): string {
  const { key, rangeEnd } = spanOf(keys, Buffer.from(namespace, "latin1"));
  return [key, rangeEnd].map((bytes) => Buffer.from(bytes).toString("latin1")).join("..");
}

test("keys and ranges", () => {
  assert.equal(span("a"), "a..");
  assert.equal(span(Uint8Array.of(0x61)), "a..");
  assert.equal(span({ prefix: "ab" }), "ab..ac");
  assert.equal(span({ prefix: "" }), "\0..\0");
  assert.equal(span({ prefix: Uint8Array.of(0x61, 0xff) }), "a\xff..b");
  assert.equal(span({ prefix: Uint8Array.of(0xff) }), "\xff..\0");
  assert.equal(span({ from: "a", to: "c" }), "a..c");
  assert.equal(span({ from: "a" }), "a..\0");
  assert.equal(span({ from: "" }), "\0..\0");
});

test("within a namespace, no range reaches beyond it", () => {
  assert.equal(span("a", "n/"), "n/a..");
  assert.equal(span({ prefix: "a" }, "n/"), "n/a..n/b");
  assert.equal(span({ prefix: "" }, "n/"), "n/..n0");
  assert.equal(span({ from: "a" }, "n/"), "n/a..n0");
  assert.equal(span({ from: "a", to: "c" }, "n/"), "n/a..n/c");
  assert.equal(span({ from: "" }, "n/"), "n/..n0");
});

test("what is not a key says why", () => {
  const bad: [unknown, RegExp][] = [
    ["", /the key is empty/],
    ["\ud800", /not valid Unicode; use a Uint8Array/],
    [1, /keys must be a string, a Uint8Array/],
    [null, /keys must be a string, a Uint8Array/],
    [{ prefix: 1 }, /the prefix must be a string or a Uint8Array, not number/],
    [{ from: "a", to: "" }, /to is empty/],
  ];
  for (const [keys, message] of bad) {
    assert.throws(() => span(keys as Keys), { name: "InvalidArgument", message });
  }
});
