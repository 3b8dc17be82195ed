// Upgrades from one machine to the next, in `testCluster` and `simulate`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonMachine } from "../library/machine/json-machine.js";
import { simulate } from "./simulate.js";
import { testCluster } from "./test-cluster.js";

const one = () =>
  jsonMachine({ initial: { total: 0 }, commands: { add: (s, n: number) => (s.total += n) }, queries: {} });

type Second = { total: number; notes: string[] };
const two =
  (migrate: ((state: Second) => void) | null, from = 2) =>
  () =>
    jsonMachine({
      version: 2,
      initial: { total: 0, notes: [] as string[] },
      migrations: migrate === null ? {} : { 2: migrate },
      commands: {
        add: (s, n: number, { version }) => (s.total += version >= from ? 2 * n : n),
        note: (s, text: string) => s.notes.push(text),
      },
      queries: { notes: (s) => s.notes },
    });
const addNotes = (state: Second) => void Object.assign(state, { notes: [] });
const run = { machine: one, commands: () => ({ add: 1 }), seeds: 5, commandsPerSeed: 30 };

test("a test cluster is upgraded one replica at a time, and settles when the version is in force", async () => {
  const world = await testCluster({ machine: one });
  for (const id of [1, 2]) await world.upgrade(id, two(addNotes));
  await world.settled();
  assert.equal(await world.replica(1).commands.add(1), 1);
  const upgraded = await world.upgrade(3, two(addNotes));
  await upgraded.settled();
  assert.equal(await upgraded.replica(2).commands.note("a"), 1);
  assert.equal(await upgraded.replica(3).commands.add(1), 3);
  await world.close();
});

test("a simulation reaches the new commands and the new invariant", async () => {
  let mostNotes = 0;
  const invariant = ({ notes }: Second) => {
    mostNotes = Math.max(mostNotes, notes.length);
    return true;
  };
  await simulate({ ...run, upgrade: { machine: two(addNotes), commands: () => ({ note: "a" }), invariant } });
  assert.ok(mostNotes > 10);
});

test("a simulation finds the mistakes of an upgrade", async () => {
  const fails = (machine: ReturnType<typeof two>, pattern: RegExp) =>
    assert.rejects(simulate({ ...run, seeds: 1, upgrade: { machine } }), pattern);
  await fails(two(null), /initial differs from the cluster's at \.notes/);
  await fails(
    two((state) => void state.notes.push("")),
    /migration 2 has failed.*upgrade: 3/s,
  );
  await fails(
    two((state) => void Object.assign(state, { notes: [String(Math.random())] })),
    /different states|another state/,
  );
  await fails(two(addNotes, 1), /the command .* had the result.*different versions.*upgrade: \{ machine/s);
});
