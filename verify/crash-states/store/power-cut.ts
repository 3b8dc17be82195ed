// One power failure during a defragmentation, and the recovery from it.
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../../src/base/random.js";
import { STORE_NAME } from "../../../src/library/node/directory/whole-directory.js";
import { KvMachine } from "../../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../../src/server/kv/records/memory-record-store.js";
import { openKv } from "../../../src/server/lmdb/kv-opening.js";
import { ROOT } from "../../../test/support/checkout.js";
import { start } from "../../../test/support/process.js";
import { losePower } from "../../chaos/crash-image.js";
import { compileLossyDisk, watchedEnvironment, watchedIn } from "../../chaos/lossy-disk.js";
import { executeSlot } from "./slots.js";

const WRITER = join(ROOT, "dist/verify/crash-states/store/writer.js");
/** The store has these before the writer starts. */
const FIRST_SLOTS = 4;
const BEFORE = "before";

/** A store that is set aside as damaged has lost everything. */
const open = (dataDir: string): Promise<KvMachine> => openKv(dataDir, { isAlone: false, tell: assert.fail });

export class PowerCuts {
  readonly #folder: string;
  readonly #library: string;

  private constructor(folder: string) {
    this.#folder = folder;
    this.#library = compileLossyDisk(folder);
  }

  /** Throws `Unsuitable`. */
  static async in(folder: string): Promise<PowerCuts> {
    const machine = await open(join(folder, BEFORE));
    for (let slot = 1; slot <= FIRST_SLOTS; slot += 1) executeSlot(machine, slot);
    await machine.commit(FIRST_SLOTS, new Uint8Array(0));
    await machine.close();
    return new PowerCuts(folder);
  }

  /** Cuts the power before the writer's sync with this number. Resolves with false if it ended before, without one. */
  async before(sync: number, random: Random): Promise<boolean> {
    const place = mkdtempSync(join(this.#folder, "cut-"));
    const watched = watchedIn(place, "data");
    cpSync(join(this.#folder, BEFORE), watched.root, { recursive: true });
    const env = watchedEnvironment(this.#library, watched, [`power-cut:${sync}`]);
    const writer = start(process.execPath, [WRITER, join(watched.root, STORE_NAME)], { env });
    const end = await writer.ended;
    assert.ok(end === "SIGKILL" || end === 0, `the writer has failed: ${writer.output}`);
    losePower(watched, random);
    const told = FIRST_SLOTS + writer.lines.filter((line) => line.startsWith("committed")).length;
    await check(watched.root, told);
    rmSync(place, { recursive: true });
    return end !== 0;
  }
}

async function check(dataDir: string, told: number): Promise<void> {
  const machine = await open(dataDir);
  try {
    const { slot } = machine.held();
    assert.ok(slot >= told, `slot ${told} was committed, but the store opens at slot ${slot}`);
    const model = await KvMachine.open(new MemoryRecordStore());
    for (let next = 1; next <= slot; next += 1) executeSlot(model, next);
    const [found, expected] = await Promise.all([machine, model].map((one) => one.query({ kind: "hash" })));
    assert.deepEqual(found, expected, `the store does not have the state of slot ${slot}`);
    while (!machine.scrub(() => false).isEnd);
  } finally {
    await machine.close();
  }
}
