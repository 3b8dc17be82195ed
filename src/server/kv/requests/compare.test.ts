// Comparisons of revisions and versions, which Kubernetes makes with every write.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkpointing } from "../../../../test/support/checkpointing.js";
import { type Compare, Compare_CompareTarget as Target } from "../../../transport/proto/gen/rpc.js";
import { KvMachine } from "../machine.js";
import { MemoryMedium, MemoryRecordStore } from "../records/memory-record-store.js";
import { bytes, compare, del, put, txn } from "./requests-for-tests.js";

const WITH_CHECKPOINT = checkpointing(1, 100, 4, 2);

for (const pace of [undefined, WITH_CHECKPOINT]) {
  test(`no record is read for them, after a start ${pace ? "from" : "without"} a checkpoint`, async (t) => {
    const medium = new MemoryMedium();
    const first = await KvMachine.open(new MemoryRecordStore(medium), pace);
    for (const command of [put("a", "1"), del("a"), put("a", "2"), put("a", "3"), put("a", "4")]) {
      first.apply(command);
    }
    await first.commit(1, new Uint8Array(0));
    await first.close();
    const records = new MemoryRecordStore(medium);
    const machine = await KvMachine.open(records);
    const reads = t.mock.method(records, "read");
    const holds = (more: Partial<Compare>) => {
      const result = machine.apply(txn([compare("a", more)], []));
      return result.kind === "txn" && result.response.succeeded;
    };
    for (const rangeEnd of [bytes(""), bytes("b")]) {
      for (const off of [0, 1]) {
        assert.equal(holds({ rangeEnd, target: Target.CREATE, createRevision: 4 + off }), off === 0);
        assert.equal(holds({ rangeEnd, target: Target.MOD, modRevision: 6 + off }), off === 0);
        assert.equal(holds({ rangeEnd, target: Target.VERSION, version: 3 + off }), off === 0);
      }
    }
    assert.equal(reads.mock.callCount(), 0);
    assert.ok(holds({ target: Target.VALUE, value: bytes("4") }));
    assert.equal(reads.mock.callCount(), 1);
    await machine.close();
  });
}
