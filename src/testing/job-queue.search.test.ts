// A job queue with named commands on the simulated cluster: jobs are claimed for a time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../library/machine/json-machine.js";
import { simulate } from "./simulate.js";
import { testCluster } from "./test-cluster.js";

type Job = { id: number; text: string; until: number };

const jobs = () =>
  jsonMachine({
    initial: { next: 1, open: [] as Job[] },
    commands: {
      add: (s, text: string) => void s.open.push({ id: s.next++, text, until: 0 }),
      claim: (s, ms: number, { now }) => {
        const job = s.open.find((j) => j.until < now);
        if (job) job.until = now + ms;
        return job ?? null;
      },
      done: (s, id: number) => {
        s.open = s.open.filter((j) => j.id !== id);
      },
    },
    queries: { waiting: (s, _: undefined, { now }) => s.open.filter((j) => j.until < now).length },
  });

test("a job survives a cut and a crash, and waits again when its claim has expired", async () => {
  await using world = await testCluster({ replicas: 3, machine: jobs, seed: 7 });
  world.cut([1], [2, 3]);
  await world.replica(2).commands.add("a");
  world.crash(2);
  world.heal();
  await world.restart(2);
  await world.settled();
  const job = await world.replica(2).commands.claim(60_000);
  assert.equal(job?.text, "a");
  assert.equal(await world.replica(1).queries.waiting(), 0);
  await world.sleep(61_000);
  assert.equal(await world.replica(3).queries.waiting(), 1);
  assert.match(world.history(), /\{ add: "a" \} -> undefined\n/);
});

test("whatever happens, no two jobs have the same id", async () => {
  await simulate({
    machine: jobs,
    seeds: 10,
    commands: (random) => (random() < 0.5 ? { add: "x" } : { claim: 10 }),
    invariant: (state) => new Set(state.open.map((j) => j.id)).size === state.open.length,
  });
});

test("a command that loses its leader has the error of the library", async () => {
  await using world = await testCluster({ machine: jobs });
  const { leader } = world.replica(1).status();
  const adding = world.replica(leader).commands.add("a");
  world.crash(leader);
  await assert.rejects(adding, { code: "OUTCOME_UNKNOWN" });
});

test("a command that reads the clock is told where to get the time", async () => {
  const machine = () =>
    jsonMachine({
      initial: { at: 0 },
      commands: {
        touch: (s) => {
          s.at = Date.now();
        },
      },
      queries: {},
    });
  const run = simulate({ machine, commands: () => "touch" as const });
  await assert.rejects(
    run,
    /after the command .*touch.*: a command may use only .* `now` and `random` in its third/,
  );
});
