// A range that is encoded in steps must give the same bytes as the generated code gives for the whole answer.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../../../test/support/seeded.js";
import { concatBytes } from "../../../base/bytes.js";
import {
  RangeResponse,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "../../../transport/proto/gen/rpc.js";
import { loadStore } from "../persistence/loader.js";
import { MemoryRecordStore } from "../records/memory-record-store.js";
import { applyCommand } from "../requests/apply.js";
import { del, put, range } from "../requests/requests-for-tests.js";
import { EncodedRange } from "./encoded-range.js";
import { RangeRead } from "./range.js";

const KEYS = 60;
const keyOf = (i: number): string => `key-${String(i).padStart(2, "0")}`;

// Three puts for most keys, with some equal and some different values, and a few deletes.
const { store } = await loadStore(new MemoryRecordStore());
for (let i = 0; i < 3 * KEYS; i += 1) {
  const at = (i * 7) % KEYS;
  applyCommand(store, put(keyOf(at), "v".repeat((i * 5) % 11)));
  if (i % 13 === 0) applyCommand(store, del(keyOf(at)));
}
const aRevision = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: store.revision }));

const aRequest = fc
  .record({
    key: fc.constantFrom("\0", keyOf(0), keyOf(20), "none"),
    rangeEnd: fc.constantFrom("", "\0", keyOf(40), keyOf(KEYS)),
    limit: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: KEYS + 5 })),
    revision: aRevision,
    sortOrder: fc.constantFrom(SortOrder.NONE, SortOrder.ASCEND, SortOrder.DESCEND),
    sortTarget: fc.constantFrom(
      SortTarget.KEY,
      SortTarget.VERSION,
      SortTarget.CREATE,
      SortTarget.MOD,
      SortTarget.VALUE,
    ),
    keysOnly: fc.boolean(),
    countOnly: fc.boolean(),
    minModRevision: aRevision,
    maxModRevision: aRevision,
    minCreateRevision: aRevision,
    maxCreateRevision: aRevision,
  })
  .map(({ key, ...more }) => range(key, more));

test("the bytes are the same however the read is divided into steps", async () => {
  await fc.assert(
    fc.property(
      aRequest,
      fc.array(fc.integer({ min: 1, max: 500 }), { minLength: 1 }),
      (request, budgets) => {
        const read = new EncodedRange(new RangeRead(store, request));
        for (let i = 0; !read.step({ left: budgets[i % budgets.length]! }); i += 1) {
          assert.ok(i < 1_000, "it ends");
        }
        const whole = new RangeRead(store, request);
        whole.step({ left: Number.POSITIVE_INFINITY });
        const expected = RangeResponse.encode(whole.finish()).finish();
        assert.deepEqual(concatBytes(read.parts), new Uint8Array(expected));
      },
    ),
    { numRuns: 1_000 },
  );
});

test("a step reads and encodes no more than its budget allows, sorted or not", () => {
  for (const sortTarget of [SortTarget.KEY, SortTarget.VALUE]) {
    const read = new EncodedRange(new RangeRead(store, range("\0", { rangeEnd: "\0", sortTarget })));
    const sizes: number[] = [];
    for (let isDone = false; !isDone;) {
      isDone = read.step({ left: 100 });
      sizes.push(RangeResponse.decode(read.parts.at(-1)!).kvs.length);
    }
    assert.ok(Math.max(...sizes) <= 5, sizes.join(" "));
  }
});
