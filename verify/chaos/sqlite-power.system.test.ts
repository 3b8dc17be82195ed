// The files of `sqliteMachine` after power failures, with a disk that is sometimes full.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Random } from "../../src/base/random.js";
import { anySql, column, opened } from "../../src/sqlite/machines-for-tests.js";
import { ROOT } from "../../test/support/checkout.js";
import { start } from "../../test/support/process.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { losePower } from "./crash-image.js";
import { compileLossyDisk, dataDirIn, watchedEnvironment, watchedIn } from "./lossy-disk.js";

const CYCLES = Number(process.env.CYCLES ?? 6);
const folder = scratchFolder();
const library = compileLossyDisk(folder);

/** Returns how often the disk was full. */
async function campaign(mode: "sync" | "no-sync"): Promise<number> {
  const watched = watchedIn(folder, mode);
  const dataDir = dataDirIn(watched.root);
  const random = new Random(1);
  let held = 0;
  let full = 0;
  for (let cycle = 0; cycle < CYCLES; cycle += 1) {
    const env = watchedEnvironment(library, watched, [`write-enospc:${1 + random.below(30)}`]);
    const writer = start(
      process.execPath,
      [join(ROOT, "dist/verify/chaos/sqlite-writer.js"), dataDir, mode],
      { env },
    );
    await writer.line(`committed ${held + 4}`);
    await sleep(random.below(20));
    assert.equal(await writer.stop(), "SIGKILL", writer.output);
    losePower(watched, random);
    if (writer.lines.includes("full")) full += 1;
    const told = Number(writer.lines.findLast((line) => line.startsWith("committed"))!.split(" ")[1]);
    const faults: string[] = [];
    const machine = await opened(anySql(), dataDir, faults);
    held = machine.durable.held().slot;
    assert.ok(held >= told && faults.length === 0, `slot ${told} is lost: ${faults}`);
    const rows = `SELECT count(*) FROM orders UNION ALL SELECT sum(at = ${held}) FROM orders`;
    assert.deepEqual(column(machine.query({ all: rows })), [held, held]);
    assert.deepEqual(column(machine.query({ all: "SELECT * FROM pragma_integrity_check" })), ["ok"]);
    await machine.durable.close();
  }
  return full;
}

test("every commit survives a power failure, with exactly the rows of its slot", async () => {
  assert.ok((await campaign("sync")) > 0);
});

test("without syncs it does not, so the test can fail", () => assert.rejects(campaign("no-sync")));
