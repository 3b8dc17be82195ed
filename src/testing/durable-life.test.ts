// A machine with files of its own, in `testCluster` and `simulate`.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { jsonMachine } from "../library/machine/json-machine.js";
import type { DurableState } from "../library/machine/machine.js";
import { simulate } from "./simulate.js";
import { testCluster } from "./test-cluster.js";

/** Every start of a machine. */
const starts: { readonly dataDir: string; readonly slot: number }[] = [];

/** Its disk takes a random real time. `isForgetful`: it commits the slot without the state. */
const sumOnDisk =
  (isForgetful = false) =>
  async (dataDir: string) => {
    const path = join(dataDir, "state");
    let held = { slot: 0, meta: [] as number[], total: 0 };
    if (existsSync(path)) held = JSON.parse(await readFile(path, "utf8")) as typeof held;
    starts.push({ dataDir, slot: held.slot });
    const machine = jsonMachine({
      initial: { total: held.total },
      apply: (state, { add }: { add: number; text?: string }) => (state.total += add),
      query: (state, _query: "total") => state.total,
    });
    const durable: DurableState = {
      held: () => ({ slot: held.slot, meta: Uint8Array.from(held.meta) }),
      async commit(slot, meta) {
        held = { slot, meta: [...meta], total: isForgetful ? held.total : machine.state.total };
        await sleep(Math.random() * 2);
        await writeFile(path, JSON.stringify(held));
      },
      uncommittedBytes: () => 0,
      close: () => writeFile(join(dataDir, "closed"), ""),
    };
    return Object.assign(machine, { durable });
  };

test("a crash leaves the files of the last commit, and a close leaves all", async () => {
  const world = await testCluster({ machine: sumOnDisk(), replicas: 1 });
  await world.replica(1).propose({ add: 1 });
  await world.sleep(1000);
  const committed = world.replica(1).status().appliedUpTo;
  await world.replica(1).propose({ add: 2 });
  await writeFile(join(starts.at(-1)!.dataDir, "state"), "written, but not committed");
  world.crash(1);
  await world.restart(1);
  assert.equal(starts.at(-1)!.slot, committed);
  assert.ok(!existsSync(join(starts.at(-1)!.dataDir, "closed")));
  assert.equal(await world.replica(1).read("total"), 3);
  await world.restart(1);
  assert.ok(existsSync(join(starts.at(-1)!.dataDir, "closed")));
  await world.close();
  assert.deepEqual(
    starts.filter(({ dataDir }) => existsSync(dataDir)),
    [],
  );
});

test("a seed gives the same run, however long the real disk takes, also with a snapshot", async () => {
  const run = async () => {
    const world = await testCluster({ machine: sumOnDisk(), seed: 5 });
    world.crash(3);
    for (let i = 0; i < 50; i += 1) await world.replica(1).propose({ add: 1, text: "x".repeat(1000) });
    await world.sleep(1000);
    await world.restart(3);
    await world.settled();
    assert.equal(world.replica(3).status().counters.snapshotsInstalled, 1);
    await world.close();
    return `${world.history()} ${world.now()}`;
  };
  assert.equal(await run(), await run());
});

test("a simulation finds a commit that does not save the state, and leaves no files", async () => {
  const options = { commands: () => ({ add: 1 }), seeds: 3, commandsPerSeed: 20 };
  await simulate({ ...options, machine: sumOnDisk() });
  const steps = [
    { propose: { add: 1 }, on: 1 },
    { after: 1000, crash: 2 },
  ];
  await assert.rejects(simulate({ machine: sumOnDisk(true), steps }), /different states/);
  assert.deepEqual(
    starts.filter(({ dataDir }) => existsSync(dataDir)),
    [],
  );
});
