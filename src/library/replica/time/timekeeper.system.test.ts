// The time and the random numbers that commands get. `npm run sim -- deploys` tries wrong clocks together with faults.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../../test/support/free-port.js";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { until } from "../../../../test/support/until.js";
import { jsonMachine, type ReplicaOf } from "../../../index.js";
import { createReplicaWith } from "../../create-replica.js";
import { NodeClock } from "../../node/node-clock.js";
import { NODE_PLATFORM } from "../../node/platform.js";

const YEAR_MS = 365 * 86_400_000;

const diary = () =>
  jsonMachine({
    initial: { notes: [] as number[] },
    commands: {
      note(state, number: number, { now }) {
        state.notes.push(number);
        return now;
      },
      draw: (_state, _: undefined, { random }) => random(),
    },
    queries: { notes: (state) => state.notes, time: (_state, _: undefined, { now }) => now },
  });

/** A replica for each entry of `errorsMs`, which says how far its clock is ahead and may be changed later. */
async function clusterWith(t: TestContext, errorsMs: number[], restore?: string) {
  const ids = errorsMs.map((_, i) => i + 1);
  const port = await freePorts(ids);
  const members = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${port + id}`]));
  const faults: { text: string; code?: string; members?: readonly number[] }[] = [];
  const replicas = ids.map((id) => {
    const clock = Object.assign(new NodeClock(), { wallNow: () => Date.now() + errorsMs[id - 1]! });
    const options = { id, members, dataDir: scratchFolder(), machine: diary(), restore };
    const replica = createReplicaWith({ platform: { ...NODE_PLATFORM, clock } }, options);
    t.after(() => replica.close());
    return replica.on("fault", (fault) => faults.push(fault)) as ReplicaOf<ReturnType<typeof diary>>;
  });
  await Promise.all(replicas.map((replica) => replica.ready()));
  return { replicas, faults };
}

/** To the nearest year. */
const yearsAhead = (time: number): number => Math.abs(Math.round((time - Date.now()) / YEAR_MS));

test("a clock that jumps a year ahead moves neither commands nor queries, which keep their order", async (t) => {
  const errorsMs = [0, 0, 0];
  const { replicas, faults } = await clusterWith(t, errorsMs);
  const third = replicas[2]!;
  await third.commands.note(0);
  errorsMs[2] = YEAR_MS;
  const times = await Promise.all([1, 2, 3].map((number) => third.commands.note(number)));
  assert.deepEqual([...times, await third.queries.time()].map(yearsAhead), [0, 0, 0, 0]);
  assert.deepEqual(await third.queries.notes(), [0, 1, 2, 3]);
  const told = /^the clock of replica 3 is 365 days ahead of the others, so the cluster ignores it/;
  await until(() => faults.some(({ text }) => told.test(text)));
  assert.deepEqual(
    faults.filter(({ text }) => told.test(text)).map(({ code, members }) => [code, members])[0],
    ["CLOCK", [3]],
  );
  errorsMs[2] = 0;
  assert.equal(yearsAhead(await third.commands.note(4)), 0);
  await until(() => !third.status().alarms.some((text) => told.test(text)));
});

test("a time that all clocks have moved ahead stays until it is reset, and a restore does not take it along", async (t) => {
  const errorsMs = [YEAR_MS, YEAR_MS, YEAR_MS];
  const { replicas, faults } = await clusterWith(t, errorsMs);
  const [first, second] = replicas;
  // The third is corrected before the others, and goes by their clocks meanwhile.
  errorsMs[2] = 0;
  assert.equal(yearsAhead(await replicas[2]!.commands.note(1)), 1);
  errorsMs.fill(0);
  assert.equal(yearsAhead(await first!.commands.note(2)), 1);
  await until(() => faults.some(({ code }) => code === "TIME_AHEAD"));
  const backup = join(scratchFolder(), "backup");
  await writeFile(backup, (await first!.snapshot()).pieces);

  await second!.resetTime();
  // The third goes by its old readings of the others until it has executed the reset.
  await replicas[2]!.queries.notes();
  for (const replica of replicas) assert.equal(yearsAhead(await replica.commands.note(3)), 0);

  const restored = await clusterWith(t, [0, 0, 0], backup);
  assert.equal(yearsAhead(await restored.replicas[1]!.commands.note(3)), 0);
  assert.deepEqual(await restored.replicas[0]!.queries.notes(), [1, 2, 3]);
  assert.match(restored.faults.map(({ text }) => text).join(), /the backup is 365 days ahead .* is set back/);
});

test("300,000 commands draw 300,000 different numbers", async (t) => {
  const { replicas } = await clusterWith(t, [0]);
  const numbers = new Set<unknown>();
  const draws = Array.from({ length: 300_000 }, () => "draw" as const);
  for await (const number of replicas[0]!.proposeAll(draws)) numbers.add(number);
  // With 32 bits, about ten would repeat; with 53, one does in 200,000 runs.
  assert.equal(numbers.size, draws.length);
});
