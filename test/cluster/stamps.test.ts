// The time and the seed that a replica adds to commands, and commands that are tied to a ballot.
import assert from "node:assert/strict";
import { test } from "node:test";
import { NotLeading, type StateMachine } from "../../src/library/machine/machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

interface Stamped {
  readonly now: number;
  readonly seed: number;
  readonly ballot: number;
}

const encoder = new TextEncoder();
const encode = (value: unknown) => encoder.encode(JSON.stringify(value));

/** Its results show the stamps, its answers the clock. */
function stamped(): StateMachine<string, Stamped, null, number> {
  let begun = 0;
  return {
    encode: (_command, stamp) => encode({ now: stamp!.now, seed: stamp!.seed, ballot: stamp!.ballot ?? 0 }),
    decode: (bytes) => new TextDecoder().decode(bytes),
    apply: (command) => {
      const { begin = 0, ...stamp } = JSON.parse(command) as Stamped & { begin?: number };
      begun = Math.max(begun, begin);
      if (stamp.ballot > 0 && stamp.ballot < begun) throw new NotLeading(`ballot ${begun} has begun`);
      return stamp;
    },
    query: (_query, _signal, now) => now!,
    async *snapshot() {
      yield encode(begun);
    },
    async restore(chunks) {
      for await (const chunk of chunks) begun = Number(new TextDecoder().decode(chunk));
    },
    control: {
      begin: (ballot) => encode({ begin: ballot }),
      version: 1,
      inForce: () => 1,
      raise: () => encode({}),
    },
  };
}

test("commands get the time and a seed where they are proposed, and queries the time where they are answered", async () => {
  const cluster = new MemoryCluster({ replicas: 3, machine: stamped });
  const { clock } = cluster;
  await cluster.startAll();
  const seeds = new Set<number>();
  for (const id of cluster.ids) {
    for (let i = 0; i < 3; i += 1) {
      const before = clock.wallNow();
      const { now, seed } = await clock.settle(cluster.replica(id).propose("a"));
      assert.ok(before <= now && now <= clock.wallNow());
      assert.ok(Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32);
      seeds.add(seed);
    }
    assert.equal(await cluster.replica(id).read(null, { local: true }), clock.wallNow());
  }
  assert.equal(seeds.size, 9);
  await cluster.closeAll();
});

test("a command with a lower ballot than that of a leader that has begun is rejected with NotLeading", async () => {
  const cluster = new MemoryCluster({ replicas: 3, machine: stamped });
  const { clock } = cluster;
  await cluster.startAll();
  const one = cluster.replica(1);
  const two = cluster.replica(2);
  assert.equal((await clock.settle(one.propose("a", { ballot: 7 }))).ballot, 7);
  await clock.settle(two.proposeEncoded(stamped().control!.begin(8)));
  await assert.rejects(clock.settle(one.propose("a", { ballot: 7 })), { code: "NOT_LEADING" });
  assert.equal((await clock.settle(one.propose("a", { ballot: 8 }))).ballot, 8);
  for (const ballot of [0, -1, 1.5, "8" as never]) {
    await assert.rejects(one.propose("a", { ballot }), /ballot must be the positive integer/);
  }
  await cluster.closeAll();
});

test("a machine without control rejects commands with a ballot, for it would ignore it", async () => {
  const cluster = new MemoryCluster({ replicas: 1, machine: () => ({ ...stamped(), control: undefined }) });
  await cluster.startAll();
  await assert.rejects(cluster.replica(1).propose("a", { ballot: 7 }), /cannot tie commands to a ballot/);
  await cluster.closeAll();
});
