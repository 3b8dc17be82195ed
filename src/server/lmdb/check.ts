// Reads a whole store in a separate process, because lmdb may crash: `node check.js DIRECTORY`. Prints a line per
// slice to show progress, and then its verdict.

import { StateCorrupt } from "../../library/for-products/errors.js";
import { UnknownStoreFormat } from "../kv/records/record-store.js";
import { answerWith } from "./reader-process.js";
import { LmdbRecordStore } from "./record-store.js";
import { UNWATCHED } from "./store-watch.js";

export interface Verdict {
  /** What is wrong with the store, or null. */
  readonly fault: string | null;
  /** The store is intact, but belongs to another version. */
  readonly isUnknown: boolean;
}

/** Maximum duration of a slice. */
const SLICE_MS = 100;

async function check(directory: string): Promise<void> {
  const { KvMachine } = await import("../kv/machine.js");
  const { decodeHead } = await import("../kv/persistence/head.js");
  const goesOn = () => process.stdout.write("opening\n");
  const records = await LmdbRecordStore.open(directory, { ...UNWATCHED, goesOn }, decodeHead);
  const machine = await KvMachine.open(records);
  process.stdout.write("loaded\n");
  for (let part = 0; part < 1;) {
    const until = performance.now() + SLICE_MS;
    const step = machine.scrub(() => performance.now() >= until);
    part += step.part;
    process.stdout.write(`${step.checked}\n`);
    if (step.isEnd) break;
  }
  await machine.close();
}

await answerWith(async (): Promise<Verdict> => {
  try {
    await check(process.argv[2]!);
    return { fault: null, isUnknown: false };
  } catch (error) {
    const isUnknown = error instanceof UnknownStoreFormat;
    if (!(error instanceof StateCorrupt || isUnknown)) throw error;
    return { fault: error.message, isUnknown };
  }
});
