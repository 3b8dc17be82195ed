// A replica of a machine with named commands and queries: its methods, their types, and its errors.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryCluster } from "../../../test/support/memory-cluster.js";
import { jsonMachine } from "../machine/json-machine.js";
import { embed } from "./embed.js";
import type { NamedReplica, ReplicaOf } from "./named.js";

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
      jump: (s, count = 1) => (s.next += count),
      reset: (s) => {
        s.open = [];
        throw new Error("not today");
      },
    },
    queries: {
      waiting: (s, _: undefined, { now }) => s.open.filter((j) => j.until < now).length,
      job: (s, id: number) => s.open.find((j) => j.id === id),
    },
  });

type Jobs = ReplicaOf<ReturnType<typeof jobs>>;

async function startCluster() {
  const cluster = new MemoryCluster({ replicas: 3, machine: jobs });
  await cluster.startAll();
  const measurements = () => assert.fail("nobody asks");
  const replicas = cluster.ids.map((id) => embed(cluster.replica(id), { measurements }) as unknown as Jobs);
  return { cluster, clock: cluster.clock, replicas: replicas as [Jobs, Jobs, Jobs] };
}

test("commands and queries are methods of the replica, and can be given as data", async () => {
  const { cluster, clock, replicas } = await startCluster();
  const [one, two, three] = replicas;
  await clock.settle(one.commands.add("a"));
  await clock.settle(two.propose({ add: "b" }));
  const job = await clock.settle(three.commands.claim(60_000));
  assert.deepEqual([job?.text, job?.id], ["a", 1]);
  assert.equal(await clock.settle(two.queries.waiting()), 1);
  assert.equal(await clock.settle(two.read("waiting")), 1);
  assert.equal((await clock.settle(one.queries.job(2)))?.text, "b");
  await clock.settle(two.commands.done(job!.id));
  assert.equal(await clock.settle(one.read({ job: 1 })), undefined);
  assert.deepEqual(
    [await clock.settle(one.commands.jump()), await clock.settle(one.commands.jump(5))],
    [4, 9],
  );
  await clock.pass(60_000);
  assert.equal(await clock.settle(three.queries.waiting(undefined, { local: true })), 1);
  await cluster.closeAll();
});

test("a command that throws is refused, and leaves no trace on any replica", async () => {
  const { cluster, clock, replicas } = await startCluster();
  await clock.settle(replicas[0].commands.add("a"));
  await assert.rejects(clock.settle(replicas[1].commands.reset()), {
    code: "COMMAND_REFUSED",
    message: "not today",
  });
  for (const replica of replicas) assert.equal(await clock.settle(replica.queries.waiting()), 1);
  await cluster.closeAll();
});

test("an unknown name is an error that has the known ones; the methods are no promise", async () => {
  const { cluster, clock, replicas } = await startCluster();
  const [one] = replicas as unknown as [
    Record<"commands" | "queries", Record<string, () => Promise<unknown>>>,
  ];
  await assert.rejects(
    clock.settle(one.commands.clam!()),
    /there is no command "clam": this machine has add, claim/,
  );
  await assert.rejects(
    clock.settle(one.queries.wating!()),
    /there is no query "wating": this machine has waiting, job/,
  );
  assert.equal(await one.commands, one.commands);
  await cluster.closeAll();
});

test("a machine without names is not called by name", async () => {
  const machine = () =>
    jsonMachine({
      initial: { seen: [] as unknown[] },
      apply: (state, command: unknown) => state.seen.push(command),
      query: (state, _query: unknown) => state.seen,
    });
  const cluster = new MemoryCluster({ replicas: 1, machine });
  const starting = cluster.start(1);
  const one = embed(cluster.replica(1), { measurements: () => assert.fail("nobody asks") });
  const { commands, queries } = one as unknown as Jobs;
  const early = commands.add("a");
  await assert.rejects(cluster.clock.settle(early), {
    name: "TypeError",
    message:
      "replica.commands needs a jsonMachine with the option commands: use replica.propose with this machine",
  });
  await starting;
  await assert.rejects(cluster.clock.settle(queries.waiting()), /option queries: use replica.read with/);
  assert.deepEqual(await cluster.clock.settle(one.read(null)), []);
  await cluster.closeAll();
});

test("an older program stops when a newer version is in force, and says what to do", async () => {
  const counter = (version: number) =>
    jsonMachine({
      initial: { n: 0 },
      commands: { add: (s, _: undefined, context) => (s.n += context.version) },
      queries: {},
      version,
    });
  const versions = [3, 3, 2];
  const cluster = new MemoryCluster({ replicas: 3, machine: (id) => counter(versions[id - 1]!) });
  const { clock } = cluster;
  await cluster.startAll();
  const [one, , three] = cluster.ids.map((id) => cluster.replica(id));
  assert.equal(await clock.settle(one!.propose("add")), 1);
  await clock.settle(one!.proposeEncoded(counter(3).control!.raise(3)));
  assert.equal(await clock.settle(one!.propose("add")), 4);
  const { message } = await clock.settle(three!.crashed);
  assert.match(message, /the cluster runs version 3 .* has version 2: start the newer program here/);
  await cluster.closeAll();
});

/** Never called: it must only compile. */
export async function checkTypes(queue: Jobs): Promise<void> {
  const job: Job | null = await queue.commands.claim(1);
  const count: number = await queue.read("waiting");
  const found: Job | undefined = await queue.read({ job: 1 });
  const next: number = await queue.propose("jump");
  for await (const waiting of queue.watch("waiting", { everyMs: 1000 })) waiting.toFixed();
  const same: NamedReplica<ReturnType<typeof jobs>["commands"], ReturnType<typeof jobs>["queries"]> = queue;
  void [job, count, found, next, same];
}

type Takes<Method extends (...given: never) => unknown, Given> =
  Given extends Parameters<Method> ? true : false;
type Claim = Jobs["commands"]["claim"];
type Propose = Jobs["propose"];
type Read = Jobs["read"];

/** It only compiles if the types allow these calls and no others. */
export const allowed: readonly [
  Takes<Claim, [5]>,
  Takes<Claim, ["a"]>,
  Takes<Claim, []>,
  Takes<Propose, [{ claim: 1 }]>,
  Takes<Propose, [{ claim: "1" }]>,
  Takes<Propose, [{ clam: 1 }]>,
  Takes<Read, ["waiting"]>,
  Takes<Read, ["job"]>,
  "clam" extends keyof Jobs["commands"] ? true : false,
] = [true, false, false, true, false, false, true, false, false];
