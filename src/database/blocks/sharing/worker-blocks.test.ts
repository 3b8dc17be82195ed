// The shared memory with real threads and real files.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { openPageMachine } from "../../../../test/support/page-cluster.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { crc32 } from "../../../base/crc32.js";
import { Random } from "../../../base/random.js";
import type { PageMachine } from "../../replica/pages/machine.js";
import { filling, NO_META, write } from "../../replica/pages/writes-for-tests.js";
import { serveBlocks } from "../../replica/workers/block-server.js";
import { BLOCK_BYTES, type Snapshot } from "../blocks.js";
import { openNodeDisk } from "../files/node-disk.js";
import { PAGE_SIZES } from "../sizes.js";

const SIZES = { ...PAGE_SIZES, memoryBytes: 2 * BLOCK_BYTES, pieceBlocks: 4, stepBlocks: 8, sharedBlocks: 4 };

interface Scanner {
  scan(snapshot: Snapshot): Promise<unknown>;
  /** How many blocks the replica's thread has read for it. */
  served(): number;
  closeLink(): void;
}

async function onRealDisk(t: TestContext): Promise<PageMachine> {
  const disk = await openNodeDisk({ dataDir: scratchFolder(), mustSync: false });
  const machine = await openPageMachine(disk, SIZES);
  t.after(() => machine.durable.close());
  return machine;
}

function startScanner(t: TestContext, { durable }: PageMachine): Scanner {
  let served = 0;
  const { link, close } = serveBlocks({
    share: () => durable.share(),
    readBlock(snapshot, block) {
      served += 1;
      return durable.readBlock(snapshot, block);
    },
  });
  const worker = new Worker(new URL("./scanner-for-tests.js", import.meta.url), {
    workerData: link,
    transferList: [link.port],
  });
  t.after(() => worker.terminate());
  return {
    async scan(snapshot) {
      worker.postMessage(snapshot);
      return (await once(worker, "message"))[0];
    },
    served: () => served,
    closeLink: close,
  };
}

/** The checksum of a file whose blocks are filled with these bytes. */
function sumOf(bytes: readonly number[]): number {
  return bytes.reduce((sum, byte) => crc32(new Uint8Array(BLOCK_BYTES).fill(byte), sum), 0);
}

test("workers read their snapshots while the file is changed, cut, saved and replaced", async (t) => {
  const machine = await onRealDisk(t);
  const { durable } = machine;
  const random = new Random(1);
  const model: number[] = [];
  let isOver = false;
  const change = (): void => {
    const first = random.below(Math.min(model.length, 40) + 1);
    const count = 1 + random.below(6);
    const byte = ((model[first] ?? 0) + 1 + random.below(255)) % 256;
    model.splice(first, random.below(20) === 0 ? model.length : count, ...Array(count).fill(byte));
    write(machine, (file) => {
      filling(first, count, byte)(file);
      file.truncate(model.length * BLOCK_BYTES);
    });
  };
  const keepChanging = async (): Promise<void> => {
    for (let slot = 1; !isOver; slot += 1) {
      if (slot % 8 === 0) await machine.restore(machine.snapshot(), NO_META);
      const saved = durable.commit(slot, NO_META);
      for (let i = 0; i < 10; i += 1) {
        change();
        await setImmediate();
      }
      await saved;
    }
  };
  const keepScanning = async (scanner: Scanner): Promise<void> => {
    for (let i = 0; i < 50 || durable.state.saved.generation.number < 4; i += 1) {
      const snapshot = durable.state.pin("reader");
      const expected = sumOf(model);
      do assert.deepEqual(await scanner.scan(snapshot), [expected]);
      while (random.below(2) === 0);
      durable.release(snapshot);
    }
    assert.ok(scanner.served() > 0);
  };
  const scanners = [startScanner(t, machine), startScanner(t, machine)];
  for (const scanner of scanners) await scanner.scan(durable.state.current);
  const scans = Promise.all(scanners.map(keepScanning)).finally(() => {
    isOver = true;
  });
  await Promise.all([scans, keepChanging()]);
});

test("a worker asks only for a block that is newer than its snapshot, or damaged", async (t) => {
  const machine = await onRealDisk(t);
  const { state } = machine.durable;
  const scanner = startScanner(t, machine);
  write(machine, filling(0, 6, 1));
  await machine.durable.commit(1, NO_META);
  const old = state.pin("reader");
  write(machine, filling(2, 1, 2));
  assert.deepEqual(await scanner.scan(state.pin("reader")), [sumOf([1, 1, 2, 1, 1, 1])]);
  assert.equal(scanner.served(), 0);
  assert.deepEqual(await scanner.scan(old), [sumOf([1, 1, 1, 1, 1, 1])]);
  assert.equal(scanner.served(), 1);
  writeFileSync(state.saved.pages.path, "x", { flag: "r+" });
  await assert.rejects(scanner.scan(old), /state-1\.pages is damaged/);
});

test("a worker whose link is closed does not wait for ever", async (t) => {
  const machine = await onRealDisk(t);
  const scanner = startScanner(t, machine);
  write(machine, filling(0, 1, 1));
  scanner.closeLink();
  assert.deepEqual(await scanner.scan(machine.durable.state.pin("reader")), ["released"]);
});
