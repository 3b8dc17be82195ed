// Runs of the playground can be repeated, changed in the middle and sent as links, and nothing that a person can do
// makes two replicas decide differently.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.js";
import { DEFAULT_SETUP, readLink, writeLink } from "./link.js";
import { BUGS, type Move, readMove, writeMove } from "./moves.js";
import { MAX_STEPS, Run } from "./run.js";
import { holdsLease, type WorldView } from "./view.js";

function advance(run: Run, steps: number): void {
  for (let i = 0; i < steps; i += 1) run.advance();
}

const latest = (run: Run): WorldView => run.steps[run.last]!.view;

test("a run repeats itself up to any step, and can go on differently from there", () => {
  const run = new Run(DEFAULT_SETUP);
  advance(run, 40);
  run.apply({ kind: "propose", at: 2, text: "x" });
  advance(run, 40);
  const half = run.until(60);
  assert.equal(half.last, 60);
  assert.deepEqual(half.steps, run.steps.slice(0, 61));
  half.apply({ kind: "crash", at: 1 });
  assert.equal(latest(half).replicas[0]!.life, "down");
  assert.equal(latest(run).replicas[0]!.life, "up");
});

test("what waits for a frozen replica is lost when its power fails", () => {
  const run = new Run(DEFAULT_SETUP);
  run.apply({ kind: "pause", at: 2 });
  run.apply({ kind: "lead", at: 1 });
  advance(run, 20);
  const waiting = (): number => latest(run).flights.filter(({ arrivesAt }) => arrivesAt === Infinity).length;
  assert.ok(waiting() > 0);
  run.apply({ kind: "crash", at: 2 });
  assert.equal(waiting(), 0);
});

test("a run ends at its longest length", () => {
  const run = new Run({ ...DEFAULT_SETUP, replicas: 3 });
  while (run.advance());
  assert.equal(run.last, MAX_STEPS);
});

/** Any move, sensible or not. */
function anyMove(random: Random, view: WorldView): Move {
  const at = 1 + random.below(view.replicas.length);
  const other = 1 + (at % view.replicas.length);
  const flight = view.flights[random.below(Math.max(1, view.flights.length))]?.id ?? 1;
  const moves: readonly Move[] = [
    { kind: "propose", at, text: `+${random.below(9)}` },
    { kind: "propose", at, text: "a-b ~&,=%.é" },
    { kind: "read", at },
    { kind: "leases", isOn: random.below(4) > 0 },
    { kind: "lead", at },
    { kind: "crash", at },
    { kind: "restart", at },
    { kind: "restart", at: other },
    { kind: "pause", at },
    { kind: "resume", at },
    { kind: "resume", at: other },
    { kind: "disk", at, state: (["quick", "slow", "full"] as const)[random.below(3)]! },
    { kind: "link", a: at, b: other, state: "cut" },
    { kind: "link", a: at, b: other, state: "slow" },
    { kind: "links", at, state: "up" },
    { kind: "group", ids: [at, other] },
    { kind: "voters", ids: [at, other].sort((a, b) => a - b) },
    { kind: "voters", ids: view.replicas.map(({ id }) => id) },
    { kind: "group", ids: view.replicas.map(({ id }) => id) },
    { kind: "deliver", flight },
    { kind: "lose", flight },
  ];
  return moves[random.below(moves.length)]!;
}

test("whatever a person does, no slot gets two values, no replica finds a contradiction, and no read is stale", () => {
  let decisions = 0;
  let reads = 0;
  for (let seed = 1; seed <= 15; seed += 1) {
    const random = new Random(seed);
    const run = new Run({ ...DEFAULT_SETUP, replicas: 3 + (seed % 3), seed });
    for (let i = 0; i < 60; i += 1) {
      advance(run, random.below(20));
      const move = anyMove(random, latest(run));
      assert.deepEqual(readMove(writeMove(move), latest(run).replicas.length), move);
      run.apply(move);
    }
    const view = latest(run);
    assert.equal(view.contradiction, null, `seed ${seed}`);
    for (const { complaint } of view.replicas) assert.equal(complaint, "", `seed ${seed}`);
    decisions += view.decisions.size;
    const readings = run.steps.flatMap((step) => step.readings);
    assert.ok(!readings.some(({ isStale }) => isStale), `seed ${seed}`);
    reads += readings.length;
    const link = readLink(writeLink({ setup: run.setup, moves: run.moves, at: run.last }));
    assert.ok(typeof link === "object", String(link));
    assert.deepEqual(latest(Run.replay(link.setup, link.moves, link.at)), view);
  }
  assert.ok(decisions > 40, `${decisions} slots were decided`);
  assert.ok(reads > 5, `${reads} reads were answered`);
});

test("a replica that has granted a lease cannot be made to lead, which would let the holder read stale values", () => {
  const run = Run.replay(
    DEFAULT_SETUP,
    [
      { step: 1, move: { kind: "leases", isOn: true } },
      { step: 2, move: { kind: "lead", at: 1 } },
    ],
    80,
  );
  assert.ok(holdsLease(latest(run).replicas[0]!, latest(run).now));
  run.apply({ kind: "lead", at: 2 });
  assert.equal(latest(run).replicas[1]!.role, "follower");
});

test("a link that is not a run is refused with the reason", () => {
  const refused = (text: string): string => {
    const found = readLink(text);
    assert.equal(typeof found, "string", text);
    return String(found);
  };
  assert.match(refused("seed=x"), /seed must be a number from 0 to/);
  assert.match(refused("replicas=99"), /replicas must be a number from 1 to 7/);
  assert.match(refused("at=999999"), /at must be/);
  for (const word of [
    "3.fly-1",
    "crash-1",
    "3.crash-6",
    "3.propose-1-",
    "3.link-1-1-up",
    "3.propose-1-%zz",
  ]) {
    assert.ok(refused(`moves=${word}`).includes(word), word);
  }
  assert.match(refused(`moves=3.propose-1-${"x".repeat(41)}`), /unknown move/);
});

test("every planted bug can be switched on by a link", () => {
  for (const bug of BUGS) {
    const link = readLink(`moves=1.bug-${bug}-on&at=3`);
    assert.ok(typeof link === "object");
    assert.deepEqual(latest(Run.replay(link.setup, link.moves, link.at)).bugs, [bug]);
  }
});
