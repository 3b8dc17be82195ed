// Writes under a lock: each holder may write as long as no later one has.
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import { del, put } from "../../../src/server/kv/requests/requests-for-tests.js";
import { checkGuardedWrites } from "./guarded-writes.js";
import { KeyHistory } from "./key-history.js";

async function check(...values: string[]): Promise<void> {
  const machine = await KvMachine.open(new MemoryRecordStore());
  const history = new KeyHistory();
  for (const command of [
    ...values.map((value) => put("guarded", value)),
    put("other", "1 a"),
    del("guarded"),
  ])
    history.add(command, machine.apply(command));
  await machine.close();
  checkGuardedWrites(history, "guarded");
}

test("reports a write of an earlier holder after one of a later holder", async () => {
  await check("5 a", "5 b", "12 a");
  await assert.rejects(
    check("5 a", "12 a", "5 b"),
    /^InvariantBroken: guardedWrites: revision 4 is from holder 5/,
  );
});
