// The bytes of an entry, as docs/internals/format.md has them. Logs keep them, so they must never change.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MachineMismatch } from "../../../library/machine/machine.js";
import { decodeEntry, type Entry, encodeEntry } from "./entry.js";

const ENTRY: Entry = {
  base: 300,
  hasForeignKeys: true,
  grows: true,
  transactions: [
    {
      rowid: 7n,
      steps: [
        {
          kind: "rows",
          sql: "A",
          now: 1,
          seed: [1, 2, 3, 4],
          fails: false,
          values: [null, -1n, 1.5, "ü", Uint8Array.of(9)],
        },
        { kind: "schema", sql: "A", now: 2, seed: null, fails: true, values: [] },
      ],
    },
  ],
};
const PARTS = [
  "ff535101 03 ac02 01",
  "0107 02",
  "20 00 0141 01 01000000020000000300000004000000",
  "05 00 02ffffffffffffffff 03000000000000f83f 0402c3bc 050109",
  "11 00 02 00",
];
const BYTES = Uint8Array.from(Buffer.from(PARTS.join("").replaceAll(" ", ""), "hex"));

test("an entry has the documented bytes", () => {
  assert.deepEqual(encodeEntry(ENTRY), BYTES);
  assert.deepEqual(decodeEntry(BYTES), ENTRY);
});

test("anything else stops the replica, instead of counting as a refused command", () => {
  for (let length = 0; length < BYTES.length; length += 1)
    assert.throws(() => decodeEntry(BYTES.subarray(0, length)), MachineMismatch);
  assert.throws(() => decodeEntry(BYTES.with(3, 2)), MachineMismatch);
});
