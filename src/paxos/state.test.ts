// The explorer copies a replica at every branch of a run. If two copies shared anything that changes, one branch would
// disturb the other, and the explorer would check runs that cannot happen.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../../test/core/cluster.js";
import { changingWalkOf, walk, walkOf } from "../../verify/walks/walk.js";
import { HeldCommands } from "./extensions/forwarding/held-commands.js";
import { Paxos } from "./paxos.js";
import { Memberships } from "./terms/membership.js";

/** The paths of the objects that `a` and `b` share, except plain records, lists, values and memberships. */
function sharedObjects(a: unknown, b: unknown, path: string): string[] {
  if (typeof a !== "object" || a === null || a instanceof Uint8Array || a instanceof Memberships) return [];
  const isPlain = Array.isArray(a) || Object.getPrototypeOf(a) === Object.prototype;
  if (a === b && !isPlain) return [path];
  const partsOf = (whole: unknown) => new Map(whole instanceof Map ? whole : Object.entries(whole as object));
  const others = partsOf(b);
  return [...partsOf(a)].flatMap(([key, part]) => sharedObjects(part, others.get(key), `${path}.${key}`));
}

test("a copy is equal to its original, and has its own instance of every class, map and set", () => {
  const cluster = new Cluster({ replicas: 3 });
  cluster.elect(1);
  cluster.propose(1, "in flight");
  for (const id of cluster.ids) {
    const { state } = cluster.core(id);
    const copy = cluster.core(id).copy().state;
    assert.deepEqual(copy, state);
    assert.deepEqual(sharedObjects(state, copy, "state"), []);
    const forgetful = Object.assign(copy, { snapshots: state.snapshots });
    assert.deepEqual(sharedObjects(state, forgetful, "state"), ["state.snapshots"]);
  }
});

test("a copy stays as it was, whatever happens to its original in a random walk", (t) => {
  const copies: { copy: Paxos; before: unknown }[] = [];
  const { endTurn } = Paxos.prototype;
  let turns = 0;
  const takeCopy = (core: Paxos) => {
    const copy = core.copy();
    copies.push({ copy, before: structuredClone(copy) });
  };
  Paxos.prototype.endTurn = function (now, outbox) {
    turns += 1;
    // Some lists are filled by the events of a turn, and emptied by its end.
    if (turns % 7 === 0) takeCopy(this);
    endTurn.call(this, now, outbox);
    if (turns % 7 === 3) takeCopy(this);
  };
  t.after(() => {
    Paxos.prototype.endTurn = endTurn;
  });
  for (let seed = 1; seed <= 12; seed += 1) {
    walk(seed % 2 === 0 ? walkOf(seed) : changingWalkOf(seed));
    assert.ok(copies.length > 50);
    for (const { copy, before } of copies.splice(0)) assert.deepEqual(structuredClone(copy), before);
  }
});

test("a copy of the held commands, whose private field the other tests cannot see, is independent too", () => {
  const command = (number: number) => ({
    origin: 2,
    incarnation: 1,
    number,
    settled: 0,
    payload: Uint8Array.of(),
  });
  const held = new HeldCommands();
  held.add(command(1));
  const copy = held.copy();
  held.add(command(2));
  held.remove(2, 1, [1]);
  assert.deepEqual([copy.add(command(1)), copy.add(command(2))], [false, true]);
});
