// A process that commits to lmdb is killed with SIGKILL again and again. Afterwards the store must have exactly the
// state of the slot that it names, and no reported commit may be missing.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { metaWithVersion } from "../../../test/format/store.js";
import { checkpointing } from "../../../test/support/checkpointing.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { KvMachine } from "../kv/machine.js";
import { MemoryRecordStore } from "../kv/records/memory-record-store.js";
import { compact, del, put } from "../kv/requests/requests-for-tests.js";
import type { KvCommand } from "../kv/state/commands.js";
import { LmdbRecordStore } from "./record-store.js";

const PACE = checkpointing(500, 60, 0, 25);
const KILLS = 6;

/** The command for a slot, which is the same every time. */
function commandOf(slot: number): KvCommand {
  if (slot % 400 === 399) return compact(slot - 300);
  if (slot % 9 === 0) return del(`key-${slot % 71}`, `key-${(slot % 71) + 1}`);
  return put(`key-${(slot * 31) % 311}`, `value of ${slot}`.repeat(1 + (slot % 40)));
}

/** Another one for each slot. Records are packed from the third commit on. */
function metaOf(slot: number): Uint8Array {
  return metaWithVersion(Math.floor(slot / 10));
}

async function defragmentForever(machine: KvMachine): Promise<void> {
  for (;;) await machine.defragment();
}

async function work(directory: string, task: string): Promise<void> {
  const machine = await KvMachine.open(await LmdbRecordStore.open(directory), PACE);
  if (task === "defragmentations") void defragmentForever(machine);
  for (let slot = machine.held().slot + 1; ; slot += 1) {
    machine.apply(commandOf(slot));
    if (slot % 23 !== 0) continue;
    await machine.commit(slot, metaOf(slot));
    process.stdout.write(`${slot}\n`);
  }
}

async function hashOf(machine: KvMachine): Promise<unknown> {
  return machine.query({ kind: "hash" });
}

/** Runs a worker, kills it after `lines` commits, and returns the last slot that it reported. */
async function workAndKill(directory: string, task: string, lines: number): Promise<number> {
  const child = spawn(process.execPath, [fileURLToPath(import.meta.url), "work", directory, task], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let last = 0;
  let left = lines;
  for await (const line of createInterface({ input: child.stdout })) {
    last = Number(line);
    left -= 1;
    if (left === 0) child.kill("SIGKILL");
  }
  if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
  assert.equal(child.signalCode, "SIGKILL");
  return last;
}

if (process.argv[2] === "work") {
  await work(process.argv[3]!, process.argv[4]!);
} else {
  for (const task of ["commits", "defragmentations"]) {
    test(`kill -9 during ${task} loses nothing that was committed, and leaves nothing incomplete`, async () => {
      const directory = scratchFolder();
      const expected = await KvMachine.open(new MemoryRecordStore());
      let applied = 0;
      for (let kill = 1; kill <= KILLS; kill += 1) {
        const reported = await workAndKill(directory, task, 7 * kill + 3);
        const machine = await KvMachine.open(await LmdbRecordStore.open(directory), PACE);
        const { slot, meta } = machine.held();
        assert.ok(slot >= reported, `slot ${reported} was committed, but the store is at ${slot}`);
        assert.deepEqual(Uint8Array.from(meta), metaOf(slot));
        while (applied < slot) {
          applied += 1;
          expected.apply(commandOf(applied));
        }
        assert.deepEqual(await hashOf(machine), await hashOf(expected));
        await machine.close();
      }
    });
  }
}
