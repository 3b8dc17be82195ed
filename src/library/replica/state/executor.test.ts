// Executing: order, once, refusals, slices, and reading back what did not fit in memory.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Sessions } from "../../../paxos/cluster/sessions.js";
import type { ChosenEntry } from "../../../paxos/terms/message.js";
import { encodeBatch, NOOP } from "../../../paxos/terms/value.js";
import { StateCorrupt, type StateMachine } from "../../machine/machine.js";
import { CommandRefused } from "../calls/errors.js";
import { Executor } from "./executor.js";
import { decodeMeta } from "./meta.js";

type Machine = StateMachine<string, string, null, string>;

function fixture(log: ChosenEntry[] = [], now = () => 0) {
  const applied: string[] = [];
  const outcomes = new Map<number, string | Error>();
  const machine: Machine = {
    encode: (text) => new TextEncoder().encode(text),
    decode(bytes) {
      const text = new TextDecoder().decode(bytes);
      if (text === "undecodable") throw new SyntaxError("no command");
      return text;
    },
    apply(text, slot) {
      if (text === "poison") throw new Error("poison");
      if (text === "damage") throw new StateCorrupt("a record is damaged");
      applied.push(`${slot}:${text}`);
      return text.toUpperCase();
    },
    query: () => applied.join(),
    async *snapshot() {},
    async restore() {},
  };
  const executor = new Executor<string, string, null, string>({
    machine,
    sessions: new Sessions(),
    self: 1,
    incarnation: 2,
    appliedUpTo: 0,
    memberships: null,
    roster: null,
    knownVersion: 4,
    removed: () => new Error("it was removed"),
    noted: null,
    digestInterval: 2,
    isCopying: () => false,
    replies: {
      resolve: (number, result) => outcomes.set(number, result),
      reject: (number, error) => outcomes.set(number, error),
    },
    readChosen: async (fromSlot) => log.filter(({ slot }) => slot >= fromSlot).slice(0, 3),
    now,
  });
  const entry = (slot: number, ...commands: [string, number, number?, number?][]): ChosenEntry => ({
    slot,
    value: encodeBatch(
      commands.map(([text, number, origin = 1, incarnation = 2]) => {
        return { origin, incarnation, number, settled: 0, payload: machine.encode(text) };
      }),
    ),
  });
  return { executor, machine, applied, outcomes, entry };
}

test("commands are executed once, in slot order; only the own life's callers are answered", () => {
  const { executor, applied, outcomes, entry } = fixture();
  executor.enqueue([entry(1, ["a", 1], ["b", 1, 3]), { slot: 2, value: NOOP }, entry(3, ["a", 1], ["c", 2])]);
  executor.run();
  assert.deepEqual(applied, ["1:a", "1:b", "3:c"]);
  assert.deepEqual(
    [...outcomes],
    [
      [1, "A"],
      [2, "C"],
    ],
  );
  assert.equal(executor.appliedUpTo, 3);
  executor.enqueue([entry(4, ["old", 3, 1, 1])]);
  executor.run();
  assert.equal(executor.appliedUpTo, 4);
  assert.equal(applied.length, 3);
});

test("F32: a poison command is a refusal for its caller, and the replica lives on", () => {
  const { executor, applied, outcomes, entry } = fixture();
  executor.enqueue([entry(1, ["poison", 1], ["undecodable", 2], ["fine", 3]), entry(2, ["next", 1, 2, 1])]);
  executor.run();
  assert.deepEqual(applied, ["1:fine", "2:next"]);
  assert.ok(outcomes.get(1) instanceof CommandRefused);
  assert.ok(outcomes.get(2) instanceof CommandRefused);
  assert.equal(outcomes.get(3), "FINE");
  const { executor: other, applied: same } = fixture();
  other.enqueue([{ slot: 1, value: Uint8Array.of(1, 200, 9, 9) }, entry(2, ["poison", 1, 7])]);
  other.run();
  assert.deepEqual([other.appliedUpTo, same], [2, []]);
});

/** One executor for each, as on different replicas; the first one's callers are answered. */
function replicasOf(apply: (command: string) => unknown, sharesNothing = false) {
  return [1, 2].map((self) => {
    const outcomes: unknown[] = [];
    const executor = new Executor<string, unknown, null, null>({
      machine: {
        encode: (text) => new TextEncoder().encode(text),
        decode: (bytes) => new TextDecoder().decode(bytes),
        apply,
        query: () => null,
        async *snapshot() {},
        async restore() {},
        sharesNothing,
      },
      sessions: new Sessions(),
      self,
      incarnation: 2,
      appliedUpTo: 0,
      memberships: null,
      roster: null,
      knownVersion: 4,
      noted: null,
      digestInterval: 0,
      isCopying: () => false,
      replies: { resolve: (_, result) => outcomes.push(result), reject: (_, error) => outcomes.push(error) },
      readChosen: async () => [],
      now: () => 0,
    });
    const value = encodeBatch([
      { origin: 1, incarnation: 2, number: 1, settled: 0, payload: new TextEncoder().encode("go") },
    ]);
    executor.enqueue([{ slot: 1, value }]);
    return { executor, outcomes };
  });
}

const cyclic: { self?: unknown } = {};
cyclic.self = cyclic;
const RESULTS = [
  undefined,
  12n,
  () => 1,
  Symbol("a"),
  cyclic,
  Object.create(null),
  new Map([[1, new Date(5)]]),
];

test("whatever apply returns, it reaches the caller, and every replica goes on", () => {
  for (const result of RESULTS) {
    const replicas = replicasOf(() => result);
    for (const { executor } of replicas) executor.run();
    assert.deepEqual(
      replicas.map(({ executor }) => executor.appliedUpTo),
      [1, 1],
    );
    assert.deepEqual(replicas[0]!.outcomes, [result]);
    assert.deepEqual(replicas[1]!.outcomes, []);
  }
});

test("whatever apply throws is a refusal, and every replica goes on", () => {
  const untellable = {
    toString() {
      throw new Error("no text");
    },
  };
  const thrown = [
    undefined,
    null,
    "text",
    5n,
    Symbol("s"),
    Object.create(null),
    untellable,
    Promise.reject(new Error()),
  ];
  for (const value of thrown) {
    const replicas = replicasOf(() => {
      throw value;
    });
    for (const { executor } of replicas) executor.run();
    assert.deepEqual(
      replicas.map(({ executor }) => executor.appliedUpTo),
      [1, 1],
    );
    assert.ok(replicas[0]!.outcomes[0] instanceof CommandRefused);
  }
});

test("a promise is refused with the mistake's name, and its rejection ends no process", async () => {
  const method = "then";
  const thenable = { [method]: () => {} };
  for (const make of [() => Promise.reject(new Error("late")), () => Promise.resolve(1), () => thenable]) {
    const replicas = replicasOf(make);
    for (const { executor } of replicas) executor.run();
    assert.match(String(replicas[0]!.outcomes[0]), /apply returned a promise/);
    assert.equal(replicas[1]!.executor.appliedUpTo, 1);
    // An unhandled rejection would fail this file.
    await new Promise((resolve) => setImmediate(resolve));
  }
});

test("promises within a result reach the caller, and their rejections end no process", async () => {
  const late = async () => Promise.reject(new Error("late"));
  const nested = replicasOf(() => ({ ok: true, writes: [{ saved: late() }] }));
  for (const { executor } of nested) executor.run();
  const replicas = replicasOf(() => [1, 2].map(late));
  for (const { executor } of replicas) executor.run();
  await new Promise((resolve) => setImmediate(resolve));
  await assert.rejects((replicas[0]!.outcomes[0] as Promise<void>[])[1]!, /late/);
});

test("what a caller gets is its own, also what it finds in an error", () => {
  const job = { tries: 0, tags: ["a"] };
  const [{ executor, outcomes }] = replicasOf(() => job) as [ReturnType<typeof replicasOf>[0]];
  executor.run();
  const result = outcomes[0] as typeof job;
  result.tries = 9;
  result.tags.push("b");
  assert.deepEqual(job, { tries: 0, tags: ["a"] });
  const [refusing] = replicasOf(() => {
    throw Object.assign(new Error("busy"), { job });
  }) as [ReturnType<typeof replicasOf>[0]];
  refusing.executor.run();
  const { cause } = refusing.outcomes[0] as { cause: { job: typeof job } };
  assert.deepEqual(cause.job, job);
  assert.notEqual(cause.job, job);
  const [sharing] = replicasOf(() => job, true) as [ReturnType<typeof replicasOf>[0]];
  sharing.executor.run();
  assert.equal(sharing.outcomes[0], job, "a machine that shares nothing is not copied from");
});

test("damage of the own state is no refusal: the replica stops before it differs from the others", () => {
  const { executor, applied, outcomes, entry } = fixture();
  executor.enqueue([entry(1, ["fine", 1]), entry(2, ["damage", 2])]);
  assert.throws(() => executor.run(), StateCorrupt);
  assert.deepEqual([executor.appliedUpTo, applied], [1, ["1:fine"]]);
  assert.equal(outcomes.get(2), undefined);
});

test("a slice ends after its time, at the end of a slot", () => {
  const { executor, entry } = timed(2);
  executor.enqueue([entry(1, ["a", 1], ["b", 2]), entry(2, ["c", 3]), entry(3, ["d", 4])]);
  executor.run();
  assert.equal(executor.appliedUpTo, 2);
  assert.equal(executor.canRun, true);
  executor.isPaused = true;
  assert.equal(executor.canRun, false);
  executor.run();
  assert.equal(executor.appliedUpTo, 2);
  executor.isPaused = false;
  executor.run();
  assert.equal(executor.appliedUpTo, 3);
});

test("a gap is our bug", () => {
  const { executor, entry } = fixture();
  assert.throws(() => executor.enqueue([entry(2, ["a", 1])]), /without gaps/);
});

test("what does not fit in memory is read back from the log", async () => {
  const { entry: make } = fixture();
  const log: ChosenEntry[] = [{ slot: 1, value: new Uint8Array(65 << 20) }];
  for (let slot = 2; slot <= 9; slot += 1) log.push(make(slot, [`c${slot}`, slot]));
  const { executor, applied } = fixture(log);
  executor.enqueue(log.slice(0, 8));
  executor.run();
  assert.deepEqual([executor.appliedUpTo, executor.chosenUpTo, executor.needsLog], [1, 8, true]);
  const refill = executor.refill();
  assert.equal(executor.needsLog, false);
  executor.enqueue(log.slice(8));
  while (await (executor.appliedUpTo === 1 ? refill : executor.refill())) executor.run();
  assert.deepEqual([executor.appliedUpTo, executor.chosenUpTo, executor.needsLog], [9, 9, false]);
  assert.deepEqual(
    applied,
    [2, 3, 4, 5, 6, 7, 8, 9].map((slot) => `${slot}:c${slot}`),
  );
});

test("a listener gets every executed command, own or not, and is told when a snapshot replaces the state", () => {
  const { executor, entry } = fixture();
  const heard: string[] = [];
  executor.listener = {
    executed: (slot, index, payload, result) =>
      heard.push(`${slot}.${index} ${new TextDecoder().decode(payload)} ${result}`),
    replaced: (slot) => heard.push(`replaced ${slot}`),
  };
  executor.enqueue([entry(1, ["a", 1], ["b", 1, 3], ["a", 1]), entry(2, ["poison", 2])]);
  executor.run();
  const before = executor.revision;
  executor.jump(5, { sessions: new Sessions(), noted: null });
  assert.ok(executor.revision > before);
  assert.deepEqual(heard, ["1.0 a A", "1.1 b B", "replaced 5"]);
});

test("a digest is noted after each slot that the interval divides, and told once; a fenced state stands still", () => {
  const { executor, entry } = fixture();
  executor.enqueue([entry(1, ["a", 1]), entry(2, ["b", 2]), entry(3, ["c", 3])]);
  executor.run();
  const [event, ...none] = executor.take();
  assert.deepEqual(none, []);
  assert.ok(event?.kind === "digest" && event.slot === 2);
  assert.deepEqual(executor.take(), []);
  assert.deepEqual(decodeMeta(executor.meta())!.noted, { slot: 2, digest: event.digest });
  executor.isFenced = true;
  executor.enqueue([entry(4, ["d", 4]), entry(5, ["e", 5])]);
  executor.run();
  assert.deepEqual([executor.appliedUpTo, executor.canRun, executor.needsLog], [3, false, false]);
  // A state of the same slot takes its place, with what belongs to it; then it goes on.
  executor.jump(3, { sessions: new Sessions(), noted: { slot: 2, digest: 7 } });
  executor.isFenced = false;
  assert.deepEqual(executor.take(), [{ kind: "digest", slot: 2, digest: 7 }]);
  assert.deepEqual(decodeMeta(executor.meta())!.noted, { slot: 2, digest: 7 });
  executor.run();
  assert.equal(executor.appliedUpTo, 5);
  assert.deepEqual(
    executor.take().map((told) => told.kind === "digest" && told.slot),
    [4],
  );
  assert.throws(() => executor.jump(5, { sessions: new Sessions(), noted: null }), /void/);
});

/** A command pauses once for each of its dots. */
function stepped() {
  const made = fixture();
  made.machine.applyInSteps = function* (text, slot) {
    for (const character of text) if (character === ".") yield;
    return made.machine.apply(text.replaceAll(".", ""), slot);
  };
  return made;
}

test("a run ends when a command pauses, and again with the end of that slot, whatever else waits", () => {
  const { executor, applied, outcomes, entry } = stepped();
  executor.enqueue([entry(1, ["a", 1], ["poison.", 2], ["b.", 3]), entry(2, ["c", 4])]);
  executor.run();
  assert.deepEqual([applied, executor.appliedUpTo, executor.isInSlot], [["1:a"], 0, true]);
  assert.throws(() => executor.meta(), /within a slot/);
  const seen: number[] = [];
  executor.afterSlot(() => seen.push(executor.appliedUpTo));
  executor.enqueue([entry(3, ["d", 5])]);
  executor.isReplacing = true;
  executor.run();
  assert.deepEqual([seen, executor.canRun, outcomes.size], [[], true, 0]);
  executor.isReplacing = false;
  executor.run();
  assert.deepEqual([applied, seen, outcomes.get(3), executor.isInSlot], [["1:a", "1:b"], [1], "B", false]);
  assert.ok(outcomes.get(2) instanceof CommandRefused);
  executor.run();
  assert.deepEqual([applied.slice(2), executor.executed], [["2:c", "3:d"], 5]);
});

test("nobody waits for the end of a slot once the replica has stopped", () => {
  const { executor, entry } = stepped();
  executor.enqueue([entry(1, ["a.", 1])]);
  executor.run();
  const seen: boolean[] = [];
  executor.afterSlot(() => seen.push(executor.isInSlot));
  executor.stop();
  executor.afterSlot(() => seen.push(executor.isInSlot));
  assert.deepEqual(seen, [true, true]);
});

test("a newer protocol version stops a member as too old, unless it was removed", () => {
  const { executor } = fixture();
  const rosterOf = (id: number) => ({ roster: { version: 5, nextId: 3, members: [{ id }] } }) as never;
  assert.throws(() => executor.checkVersion(rosterOf(1)), /too old/);
  assert.throws(() => executor.checkVersion(rosterOf(2)), /it was removed/);
});

/** Each command takes `time.commandMs`. */
function timed(commandMs: number) {
  const time = { now: 0, commandMs };
  const made = fixture([], () => time.now);
  const { apply } = made.machine;
  made.machine.apply = (text, slot) => {
    time.now += time.commandMs;
    return apply(text, slot);
  };
  return { ...made, time };
}

test("a slow slot pauses between its commands, and nobody gets a reply before its end", () => {
  const { executor, applied, outcomes, entry } = timed(3);
  executor.enqueue([entry(1, ["a", 1], ["poison", 2], ["b", 3], ["c", 4], ["d", 5]), entry(2, ["e", 6])]);
  executor.run();
  assert.deepEqual([applied, executor.appliedUpTo, executor.begunUpTo], [["1:a"], 0, 1]);
  executor.run();
  assert.deepEqual([applied.length, outcomes.size], [3, 0]);
  executor.run();
  assert.deepEqual([executor.appliedUpTo, executor.begunUpTo], [1, 1]);
  assert.deepEqual([...outcomes.keys()], [1, 2, 3, 4, 5]);
  assert.ok(outcomes.get(2) instanceof CommandRefused);
});

test("a fast slot does not pause, however little is left of the run", () => {
  const { executor, entry } = timed(1);
  executor.enqueue(
    [1, 2, 3].map((slot) => entry(slot, ...[1, 2, 3, 4].map((i): [string, number] => ["a", 4 * slot + i]))),
  );
  executor.run();
  assert.deepEqual([executor.appliedUpTo, executor.isInSlot], [2, false]);
});

test("a listener that comes within a slot gets the rest of its commands, with their positions", () => {
  const { executor, entry } = timed(5);
  executor.enqueue([entry(1, ["a", 1], ["poison", 2], ["b", 3])]);
  executor.run();
  const heard: number[][] = [];
  executor.listener = { executed: (slot, index) => heard.push([slot, index]), replaced: () => {} };
  while (executor.canRun) executor.run();
  assert.deepEqual(heard, [[1, 1]]);
});

test("the core is told to keep slots short while commands are slow, and only so long", () => {
  const { executor, entry, time } = timed(10);
  let number = 0;
  const limitsAfter = (commands: number): number[] => {
    const numbered = Array.from({ length: commands }, (): [string, number] => ["a", ++number]);
    executor.enqueue([entry(executor.chosenUpTo + 1, ...numbered)]);
    while (executor.canRun) executor.run();
    return executor.take().flatMap((told) => (told.kind === "slotLimit" ? told.commands : []));
  };
  assert.deepEqual([limitsAfter(3), limitsAfter(9), limitsAfter(12)], [[], [5], []]);
  time.commandMs = 1000;
  assert.deepEqual(limitsAfter(1), [1]);
  time.commandMs = 0;
  assert.deepEqual([limitsAfter(64), limitsAfter(4096), limitsAfter(4096)], [[64], [4096], []]);
});
