// A `sqliteMachine` that executes, commits and restores until it is killed, and prints each slot that it has committed.
import { isNoSpace } from "../../src/base/no-space.js";
import { makeDirectory } from "../../src/library/node/directory/make-directory.js";
import { anySql, execute } from "../../src/sqlite/machines-for-tests.js";

const dataDir = process.argv[2]!;
const mustSync = process.argv[3] === "sync";
const machine = anySql();
const { durable } = machine;

/** As a replica does, after it has waited for space. */
async function withSpace(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isNoSpace(error)) throw error;
    console.log("full");
    await work();
  }
}

async function reinstall(): Promise<void> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshot()) chunks.push(chunk.slice());
  await machine.restore(
    (async function* () {
      yield* chunks;
    })(),
  );
}

await makeDirectory(dataDir);
await withSpace(() => durable.openIn!({ dataDir, mustSync, tell: (fault) => console.log("fault", fault) }));
for (let slot = durable.held().slot + 1; ; slot += 1) {
  execute(machine, { order: "tea ".repeat(1500) });
  execute(machine, { exec: `UPDATE orders SET at = ${slot}` });
  await withSpace(() => durable.commit(slot, Uint8Array.of(1)));
  console.log("committed", slot);
  if (slot % 3 === 0) await withSpace(reinstall);
}
