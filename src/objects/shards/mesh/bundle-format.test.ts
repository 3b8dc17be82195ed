// Messages keep the positions that the previous release sends and expects.
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeBundle, encodeBundle } from "./bundle-format.js";
import { decodeMessage, encodeMessage, type MessageFields } from "./message-format.js";
import type { Message, Request } from "./messages.js";

const bytes = Uint8Array.of(1, 2, 3);
const ticket = { node: 2, incarnation: 3, number: 9, settled: 7 };
const report = { facts: { shards: 4, copies: 3, zone: "a", sum: 5 }, revision: 6, copies: [] };
const request = (request: Request): Message => ({ kind: "request", shard: 1, number: 8, request });

const SAMPLES: [Message, MessageFields][] = [
  [
    request({
      kind: "call",
      id: "cart/ada",
      command: "add",
      argument: "tea",
      once: "o",
      ticket,
      isRetry: false,
      caller: null,
    }),
    ["ask", 1, 8, ["call", "cart/ada", "add", "tea", "o", [2, 3, 9, 7]]],
  ],
  [
    request({ kind: "query", id: "cart/ada", query: "items", argument: 1, freshness: { local: true } }),
    ["ask", 1, 8, ["query", "cart/ada", "items", 1, { local: true }]],
  ],
  [
    request({ kind: "watch", id: "cart/ada", query: "items", argument: 1, options: { distinct: true } }),
    ["ask", 1, 8, ["watch", "cart/ada", "items", 1, { distinct: true }]],
  ],
  [
    request({ kind: "ids", page: { prefix: "cart/", after: "cart/a", limit: 10 }, freshness: {} }),
    ["ask", 1, 8, ["ids", "cart/", "cart/a", 10, {}]],
  ],
  [request({ kind: "snapshot" }), ["ask", 1, 8, ["snapshot"]]],
  [request({ kind: "next" }), ["ask", 1, 8, ["next"]]],
  [request({ kind: "end" }), ["ask", 1, 8, ["end"]]],
  [{ kind: "reply", shard: 1, number: 8, verdict: "done", value: 4 }, ["reply", 1, 8, 0, 4]],
  [{ kind: "reply", shard: 1, number: 8, verdict: "failed", value: bytes }, ["reply", 1, 8, 1, bytes]],
  [{ kind: "reply", shard: 1, number: 8, verdict: "retry", value: "why" }, ["reply", 1, 8, 2, "why"]],
  [{ kind: "reply", shard: 1, number: 8, verdict: "unknown", value: "why" }, ["reply", 1, 8, 3, "why"]],
  [{ kind: "report", report }, ["report", report]],
  [{ kind: "frame", shard: 1, fromRun: 4, toRun: 5, bytes, isBulk: false }, ["frame", 1, 4, 5, bytes]],
];

test("every message has its released fields", () => {
  for (const [message, fields] of SAMPLES) {
    assert.deepEqual(encodeMessage(message), fields);
    assert.deepEqual(decodeMessage(fields), message);
  }
});

test("a bundle keeps its header and its messages, and one that is cut short is refused", () => {
  const bundle = {
    epoch: 1,
    position: 300,
    size: 20,
    acknowledged: 7,
    messages: SAMPLES.map(([message]) => message),
  };
  const decoded = decodeBundle(encodeBundle(bundle));
  assert.deepEqual(
    { ...decoded, messages: new Set(decoded.messages) },
    { ...bundle, messages: new Set(bundle.messages) },
  );
  assert.throws(() => decodeBundle(encodeBundle(bundle).subarray(0, -1)), /malformed/);
});

test("what a later release adds is ignored, or answered as unsupported", () => {
  assert.equal(decodeMessage(["gossip", 1] as never), null);
  assert.deepEqual(decodeMessage(["ask", 1, 8, ["teleport"]] as never), request({ kind: "unsupported" }));
});
