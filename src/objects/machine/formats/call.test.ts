// Every packed value and every call comes back as it was.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { CallTask } from "../tasks.js";
import { readCall, writeCall } from "./call.js";

const VALUES = [
  ...[undefined, null, true, false],
  ...[0, -0, 127, 128, -1, 0.5, 2 ** 53 - 1, 2 ** 53, Number.NaN, Number.NEGATIVE_INFINITY],
  ...["", "tea", "ÿ", "😀", "half a pair: \ud83d", "x".repeat(4096), `${"x".repeat(63)}€`],
  ...[new Uint8Array(0), Uint8Array.of(1, 255), new Uint8Array(1000).fill(7)],
];

test("a call survives encoding with any argument, and a truncated call is detected", () => {
  for (const argument of VALUES) {
    const ticket = { node: 2, incarnation: 300, number: 2 ** 40, settled: 7 };
    const call: CallTask = {
      kind: "call",
      ticket,
      id: "cart/😀",
      command: "add",
      once: "ü",
      argument,
      isRetry: true,
      caller: null,
    };
    const writer = new ByteWriter(1);
    writeCall(writer, call);
    const reader = new ByteReader(writer.finish());
    assert.deepEqual([readCall(reader), reader.atEnd, reader.failed], [call, true, false]);
    const short = new ByteReader(writer.finish().subarray(0, -2));
    readCall(short);
    assert.ok(short.failed);
  }
});
