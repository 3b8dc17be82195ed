// Commits to a store before, during and after a defragmentation, and prints each slot that it has committed.
import { writeSync } from "node:fs";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { STORE_SIZES } from "../../../src/server/kv/sizes.js";
import { LmdbRecordStore } from "../../../src/server/lmdb/record-store.js";
import { executeSlot } from "./slots.js";

/** The copy takes a few steps, with commits between them. */
const SIZES = { ...STORE_SIZES, batchBytes: 30_000, sliceBytes: 10_000 };

const directory = process.argv[2]!;
const records = await LmdbRecordStore.open(directory, undefined, undefined, undefined, SIZES);
const machine = await KvMachine.open(records, SIZES);

async function commit(): Promise<void> {
  const slot = machine.held().slot + 1;
  executeSlot(machine, slot);
  await machine.commit(slot, new Uint8Array(0));
  writeSync(1, `committed ${slot}\n`);
}

await Promise.all([machine.defragment(), commit().then(commit).then(commit)]);
await commit();
await commit();
await machine.close();
