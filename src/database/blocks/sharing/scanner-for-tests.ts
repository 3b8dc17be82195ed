// A worker that reads each snapshot that it is sent several times, and replies with the checksums that it has got.
import { parentPort, workerData } from "node:worker_threads";
import { crc32 } from "../../../base/crc32.js";
import { blockCount, type Snapshot, Unreadable } from "../blocks.js";
import type { BlockLink } from "./link.js";
import { askThrough, WorkerBlocks } from "./worker-blocks.js";

const SCANS = 4;
const blocks = new WorkerBlocks(askThrough(workerData as BlockLink));

function scan(snapshot: Snapshot): number | string {
  let sum = 0;
  try {
    for (let block = 0; block < blockCount(snapshot.size); block += 1)
      sum = crc32(blocks.readBlock(snapshot, block), sum);
  } catch (error) {
    if (error instanceof Unreadable) return error.reason;
    throw error;
  }
  return sum;
}

parentPort!.on("message", (snapshot: Snapshot) => {
  parentPort!.postMessage([...new Set(Array.from({ length: SCANS }, () => scan(snapshot)))]);
});
