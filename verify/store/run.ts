// One run: two stores on real lmdb execute the same log, and install each other's snapshots. The seed decides the
// commands, the sizes and the mix. lmdb's threads decide when a write ends, so a failure may take several tries to
// show again.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Random } from "../../src/base/random.js";
import { KvMachine } from "../../src/server/kv/machine.js";
import { MemoryRecordStore } from "../../src/server/kv/records/memory-record-store.js";
import { streamOf } from "../dice.js";
import { Commands } from "./commands.js";
import { Member } from "./member.js";
import { Scene, type Situation } from "./scene.js";

export interface Outcome {
  readonly failure: Error | null;
  readonly reached: ReadonlySet<Situation>;
}

export async function runStores(seed: number): Promise<Outcome> {
  const commands = new Commands(new Random(seed), await KvMachine.open(new MemoryRecordStore()));
  const scene = new Scene(streamOf(seed, "scene"), commands);
  const folder = await mkdtemp(join(tmpdir(), "synod-sim-store-"));
  try {
    const [a, b] = ["a", "b"].map((name) => new Member(scene, join(folder, name)));
    void scene.begin("store a", a!.run(b!));
    void scene.begin("store b", b!.run(a!));
    await scene.idle();
  } finally {
    await rm(folder, { recursive: true });
  }
  return { failure: scene.failure, reached: scene.reached };
}
