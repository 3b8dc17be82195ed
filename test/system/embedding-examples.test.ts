// The short examples of the library's guides that use the variable `replica` run, most of them on an in-memory replica.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { createReplica, jsonMachine } from "../../src/index.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { MemoryCluster } from "../support/memory-cluster.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { until } from "../support/until.js";

type Example = (...values: unknown[]) => Promise<void>;

const AsyncFunction = Object.getPrototypeOf(async () => {}).constructor as new (
  ...parts: string[]
) => Example;

/** Runs an example with the variables that it uses. */
function run(code: string, variables: Readonly<Record<string, unknown>>): Promise<void> {
  return new AsyncFunction(...Object.keys(variables), code)(...Object.values(variables));
}

const machine = () =>
  jsonMachine({
    initial: { total: 0 },
    apply: (state, command: { add: number }) => {
      state.total += command.add;
      return state.total;
    },
    query: (state, _query: "total") => state.total,
  });

test("Adding and replacing replicas", async () => {
  const scratch = scratchFolder();
  const port = await freePorts([1, 2, 3, 4]);
  const members = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${port + id}`]));
  const replicas = [1, 2, 3].map((id) =>
    createReplica({ id, members, dataDir: join(scratch, `${id}`), machine: machine() }),
  );
  const [replica, , third] = replicas;
  await replica!.ready();
  let fourth = replica!;
  const start = (options: Parameters<typeof createReplica>[0]) => {
    fourth = createReplica({ ...options, dataDir: join(scratch, "4"), machine: machine() });
  };
  for (const block of blocksOf("docs/library/members.md", "ts", "## Replace a replica")) {
    const code = block.replaceAll(/:700(\d)/g, (_, digit) => `:${port + Number(digit)}`);
    await run(code, { replica, createReplica: start, counter: null });
  }
  assert.equal((await third!.crashed).name, "MemberRemoved");
  await until(() => fourth.members().length === 3);
  assert.deepEqual(
    fourth.members().map(({ id, isVoter }) => [id, isVoter]),
    [1, 2, 4].map((id) => [id, true]),
  );
  await Promise.all([...replicas, fourth].map((each) => each.close()));
});

test("Reacting to changes", async () => {
  const c = new MemoryCluster({ replicas: 1, machine });
  await c.startAll();
  const replica = c.embedded(1);
  const examples = blocksOf("docs/state-machines/watching.md", "ts");
  const logs: unknown[][][] = examples.map(() => []);
  const runs = examples.map((code, i) => {
    const log = (...values: unknown[]) => logs[i]!.push(values);
    return run(code, { replica, console: { log } });
  });
  for (const add of [2, 3]) await c.clock.settle(replica.propose({ add }));
  await c.closeAll();
  await Promise.all(runs);
  const [totals, commands] = logs;
  assert.deepEqual(totals, [[0], [2], [5]]);
  assert.deepEqual(
    commands!.map(([, , command, result]) => [command, result]),
    [
      [{ add: 2 }, 2],
      [{ add: 3 }, 5],
    ],
  );
});

test("Work for one process at a time", async () => {
  const reports = () =>
    jsonMachine({
      initial: { sent: [] as number[] },
      commands: { sent: (state, id: number) => void state.sent.push(id) },
      queries: { sent: (state) => state.sent },
    });
  const c = new MemoryCluster({ replicas: 1, machine: reports });
  await c.startAll();
  const replica = c.embedded(1);
  const nextReport = async (signal: AbortSignal) => {
    const sent = await replica.read("sent", { signal });
    if (sent.length === 3) await new Promise((_, reject) => signal.addEventListener("abort", reject));
    return { id: sent.length };
  };
  const ballots: number[] = [];
  const send = async (_report: unknown, { ballot }: { ballot: number }) => void ballots.push(ballot);
  const [example] = blocksOf("docs/state-machines/leading.md", "ts");
  await run(example!, { replica, nextReport, send });
  await c.clock.until(() => ballots.length === 3);
  await c.clock.pass(100);
  const { leadingBallot } = c.replica(1);
  assert.deepEqual(ballots, [leadingBallot, leadingBallot, leadingBallot]);
  assert.deepEqual(await c.clock.settle(replica.read("sent")), [0, 1, 2]);
  await c.closeAll();
});
