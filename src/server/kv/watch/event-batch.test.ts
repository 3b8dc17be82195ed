// Events that are encoded by hand.
import assert from "node:assert/strict";
import test from "node:test";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { WatchResponse } from "../../../transport/proto/gen/rpc.js";
import { bytes } from "../requests/requests-for-tests.js";
import { EventBatch, encodeEvent } from "./event-batch.js";

test("an event has the same bytes as from the generated codec", () => {
  const deleted = { createRevision: 0, version: 0, value: bytes(""), lease: 0n };
  const kvs: KeyValue[] = [
    { key: bytes("k"), createRevision: 2, modRevision: 2, version: 1, value: bytes("v"), lease: 0n },
    {
      key: bytes("k"),
      createRevision: 2,
      modRevision: 300,
      version: 128,
      value: bytes(""),
      lease: 1n << 62n,
    },
    {
      key: bytes("k".repeat(200)),
      createRevision: 5,
      modRevision: 2 ** 52,
      version: 9,
      value: bytes("x"),
      lease: -7n,
    },
    { key: bytes("k"), modRevision: 77, ...deleted },
  ];
  for (const kv of kvs) {
    for (const prevKv of [undefined, ...kvs.slice(0, 3)]) {
      const type = kv.version === 0 ? 1 : 0;
      const response = { ...WatchResponse.create(), events: [{ type, kv, prevKv }] } as WatchResponse;
      assert.deepEqual(
        Buffer.from(encodeEvent(kv, prevKv)),
        Buffer.from(WatchResponse.encode(response).finish()),
      );
    }
  }
});

test("a long batch is sent from where its events are, without those of other watches between them", () => {
  const eventOf = (i: number) => {
    const value = bytes(String(i % 10).repeat(3_000));
    return encodeEvent(
      { key: bytes("k"), createRevision: 1, modRevision: i, version: i, value, lease: 0n },
      undefined,
    );
  };
  const all = new EventBatch();
  const some = new EventBatch();
  const few = new EventBatch();
  for (let i = 1; i <= 200; i += 1) {
    const event = eventOf(i);
    all.add(i, event);
    if (i % 3 > 0) some.add(i, event);
    if (i % 100 === 0) few.add(i, event);
  }
  for (const { parts, events } of [all, some, few])
    assert.deepEqual(Buffer.concat(parts), Buffer.concat(events));
  assert.ok(all.parts.length < 10);
  assert.equal(all.parts[0]!.buffer, all.events[0]!.buffer);
  assert.notEqual(few.parts[0]!.buffer, few.events[0]!.buffer);
});
