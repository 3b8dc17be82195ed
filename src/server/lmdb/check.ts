// Reads a whole store in a separate process, because lmdb may crash: `node check.js DIRECTORY`. Prints a line per
// slice to show progress. Exit status: 3 if the store is damaged (with the reason in the last line), 4 if it has
// another version.

import { StateCorrupt } from "../../library/machine/machine.js";
import { DataDirectoryError } from "../../library/wal/data-directory-error.js";
import { UnknownStoreFormat } from "../kv/records/record-store.js";
import { DAMAGED_STATUS, giveUp, UNKNOWN_STATUS } from "./reader-process.js";
import { LmdbRecordStore } from "./record-store.js";
import { UNWATCHED } from "./store-watch.js";

/** Maximum duration of a slice. */
const SLICE_MS = 100;

async function check(directory: string): Promise<void> {
  const { KvMachine } = await import("../kv/machine.js");
  const { decodeHead } = await import("../kv/persistence/head.js");
  const goesOn = () => process.stdout.write("opening\n");
  const records = await LmdbRecordStore.open(directory, { ...UNWATCHED, goesOn }, decodeHead);
  const machine = await KvMachine.open(records);
  process.stdout.write("loaded\n");
  for (let part = 0; part < 1; ) {
    const until = performance.now() + SLICE_MS;
    const step = machine.scrub(() => performance.now() >= until);
    part += step.part;
    process.stdout.write(`${step.checked}\n`);
    if (step.isEnd) break;
  }
  await machine.close();
}

try {
  await check(process.argv[2]!);
} catch (error) {
  if (error instanceof DataDirectoryError) giveUp(error);
  const isUnknown = error instanceof UnknownStoreFormat;
  if (!(error instanceof StateCorrupt || isUnknown)) throw error;
  process.stdout.write(`${error.message}\n`);
  process.exit(isUnknown ? UNKNOWN_STATUS : DAMAGED_STATUS);
}
