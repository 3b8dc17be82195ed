// States with values that JSON cannot represent are the same on every replica, whether they come from the log, a
// restart, or another replica's snapshot. If a state cannot be written, the log is enough.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../../src/library/machine/json-machine.js";
import { MemoryCluster } from "../support/memory-cluster.js";

interface State {
  users: Record<string, { name: string; at: Date; score: number } | undefined>;
  last: { score: number } | null;
  run: (() => number) | null;
  seen: Map<string, number> | null;
}

type Command = { readonly add: string } | { readonly remove: string } | "score" | "code" | "data" | "pad";

function machine() {
  return jsonMachine({
    initial: { users: {}, last: null, run: null, seen: null } as State,
    apply(state, { command }: { command: Command; pad: string }) {
      if (command === "code") state.run = () => 5;
      else if (command === "data") state.run = null;
      else if (command === "score") state.last!.score += state.run?.() ?? 1;
      else if (command !== "pad" && "add" in command) {
        const user = { name: command.add, at: new Date(7), score: Number.NaN };
        user.score = 0;
        state.users[command.add] = user;
        state.last = user;
        state.seen ??= new Map();
        state.seen.set(command.add, 0 / 0);
      } else if (command !== "pad") state.users[command.remove] = undefined;
    },
    query: ({ users, last, seen }, _query: null) => [
      Object.keys(users),
      Object.values(users).map((user) => user && `${user.at.getTime()} ${user.score}`),
      last?.score,
      seen && [...seen],
    ],
  });
}

function newCluster() {
  const small = { segmentBytes: 1 << 16, tailBytes: 0, snapshotBytes: 1 << 16, digestInterval: 16 };
  const c = new MemoryCluster({ replicas: 3, machine, ...small });
  const propose = async (at: number, ...commands: Command[]) => {
    for (const command of commands) {
      await c.clock.settle(c.replica(at).propose({ command, pad: "x".repeat(4000) }));
    }
  };
  const assertSame = async (expected: unknown) => {
    await c.level();
    for (const id of c.ids) {
      assert.deepEqual(await c.replica(id).read(null, { local: true }), expected, `replica ${id}`);
      assert.equal(c.replica(id).status().isFenced, false);
    }
  };
  return { c, propose, assertSame };
}

const PADS = new Array<Command>(60).fill("pad");

test("values that JSON would change are the same after a restart, and on a replica that received a snapshot", async () => {
  const { c, propose, assertSame } = newCluster();
  await c.startAll();
  const leader = await c.leader();
  const [behind, other] = c.ids.filter((id) => id !== leader) as [number, number];
  c.crash(behind);
  await propose(leader, { add: "ann" }, { add: "bob" }, { remove: "ann" }, ...PADS, ...PADS);
  await c.start(behind);
  await c.level();
  assert.equal(c.replica(behind).status().counters.snapshotsInstalled, 1);
  c.crash(other);
  await c.start(other);
  // Bob is referenced twice: as a user, and as the last one.
  await propose(leader, "score", ...PADS);
  await assertSame([
    ["ann", "bob"],
    [undefined, "7 1"],
    1,
    [
      ["ann", Number.NaN],
      ["bob", Number.NaN],
    ],
  ]);
  await c.closeAll();
});

test("a state that cannot be written causes an alarm, and every replica rebuilds it from its log", async () => {
  const { c, propose, assertSame } = newCluster();
  await c.startAll();
  const leader = await c.leader();
  await propose(leader, { add: "ann" }, "code", ...PADS, "score");
  for (const id of c.ids) {
    await c.level();
    assert.match(c.replica(id).status().alarms.join(), /state\.run is a function/);
  }
  const other = await c.follower();
  c.crash(other);
  await c.start(other);
  await propose(leader, ...PADS, "score");
  const state = [["ann"], ["7 10"], 10, [["ann", Number.NaN]]];
  await assertSame(state);
  await propose(leader, "data", ...PADS);
  await assertSame(state);
  for (const id of c.ids) {
    assert.deepEqual(c.replica(id).status().alarms, []);
    assert.ok(
      c.disks
        .get(id)!
        .names()
        .some((name) => name.startsWith("snapshot-")),
    );
  }
  await c.closeAll();
});
