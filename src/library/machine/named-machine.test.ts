// State machines with named commands and queries: what their functions get, and what they may do.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { machineContract } from "./contract.js";
import { jsonMachine } from "./json-machine.js";
import type { Stamp, StateMachine } from "./machine.js";
import type { AnyFunctions, CheckedCommands } from "./named-functions.js";
import { makeSlot } from "./slot.js";

const PROTO = "__proto__";
const THEN = "then";

type Job = { id: number; text: string; until: number };

function jobs(version = 1) {
  return jsonMachine({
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
      shuffle: (s, _: undefined, { random, version: inForce }) => {
        for (const job of s.open) job.id = Math.floor(random() * 1000) + 1000 * inForce;
        s.open.sort((a, b) => a.id - b.id);
      },
      fail: (s, text: string) => {
        s.open.push({ id: s.next++, text, until: 0 });
        s.open.reverse();
        throw Object.assign(new RangeError(text, { cause: s.open[0] }), { jobs: s.open });
      },
    },
    queries: {
      waiting: (s, _: undefined, { now }) => s.open.filter((j) => j.until < now).length,
      all: (s) => JSON.stringify(s),
    },
    version,
  });
}

/** Executes a command as if a replica had proposed it. */
function run<C, R>(machine: StateMachine<C, R, never, unknown>, command: C, stamp: Partial<Stamp> = {}): R {
  return machine.apply(machine.decode(machine.encode(command, { now: 1000, seed: 1, ...stamp })), 1);
}

for (const { name, run: check } of machineContract) {
  test(`named machine: ${name}`, () =>
    check({
      make: async () => jobs(),
      commands: Array.from({ length: 30 }, (_, i) => {
        if (i % 10 === 9) return { fail: "no" };
        if (i % 10 === 8) return "shuffle";
        if (i % 3 === 2) return { claim: 1500 };
        return i % 7 === 6 ? { done: 3 } : { add: `job ${i}` };
      }),
      describe: async (machine) => String(await machine.query("all")),
    }));
}

test("named machine: time never goes back, in commands, in queries and after a snapshot", async () => {
  const machine = jobs();
  run(machine, { add: "a" });
  assert.equal((run(machine, { claim: 500 }, { now: 9000 }) as Job).until, 9500);
  run(machine, { add: "b" });
  const again = jobs();
  await again.restore(machine.snapshot());
  for (const each of [machine, again]) {
    assert.equal((run(each, { claim: 10 }, { now: 3 }) as Job).until, 9010, "not 13");
    assert.deepEqual([each.query("waiting", undefined, 7), each.query("waiting", undefined, 9020)], [0, 1]);
  }
});

test("named machine: random numbers come from the seed, the same on every replica", () => {
  const [one, other, third] = [jobs(), jobs(), jobs()];
  for (const machine of [one, other, third]) for (const add of ["a", "b", "c"]) run(machine, { add });
  run(one, "shuffle", { seed: 77 });
  run(other, "shuffle", { seed: 77 });
  run(third, "shuffle", { seed: 78 });
  assert.deepEqual(one.state, other.state);
  assert.notDeepEqual(one.state, third.state);
  assert.equal(new Set(one.state.open.map(({ id }) => id)).size, 3);
});

test("named machine: an error leaves no trace, and shows the state as it was then", () => {
  const machine = jobs();
  run(machine, { add: "a" });
  const [before, digest] = [structuredClone(machine.state), machine.digest!()];
  assert.throws(
    () => run(machine, { fail: "full" }, { now: 99_000 }),
    (error: Error & { jobs: Job[] }) => {
      assert.ok(error instanceof RangeError);
      // This also shows that it has no wrappers: they cannot be cloned.
      assert.deepEqual(
        structuredClone(error.jobs).map(({ id }) => id),
        [2, 1],
      );
      assert.equal((structuredClone(error.cause) as Job).id, 2);
      return true;
    },
  );
  assert.deepEqual(machine.state, before);
  assert.equal(machine.digest!(), digest);
});

test("named machine: results are plain values", () => {
  const machine = jsonMachine({
    initial: { list: [{ n: 1 }], box: {} as Record<string, unknown> },
    commands: {
      one: (s) => s.list[0],
      inside: (s) => ({ deep: [new Map([[s.list[0], new Set(s.list)]])], first: s.list[0] }),
      frozen: (s) => Object.freeze([1, s.list.length]),
      error: (s) => Object.assign(new Error("as a value"), { n: s.list.length }),
      both: (s) => {
        const made = { from: s.list };
        s.box.made = made;
        return made;
      },
    },
    queries: {},
  });
  assert.equal(run(machine, "one"), machine.state.list[0]);
  assert.equal((run(machine, "both") as { from: unknown }).from, machine.state.list);
  assert.deepEqual(structuredClone(run(machine, "inside")), {
    deep: [new Map([[{ n: 1 }, new Set([{ n: 1 }])]])],
    first: { n: 1 },
  });
  assert.deepEqual(run(machine, "frozen"), [1, 1]);
  assert.equal((run(machine, "error") as Error).message, "as a value");
  assert.equal((machine.state.box.made as { from: unknown }).from, machine.state.list);
});

test("named machine: what the state cannot hold is refused at once, by name", () => {
  class Account {
    close(): void {}
  }
  const values: Record<string, [unknown, RegExp]> = {
    code: [() => 1, /cannot put a function into the state/],
    nested: [{ deep: [{ run: () => 1 }] }, /cannot put a function into the state \(as "run"\)/],
    instance: [new Account(), /cannot put an instance of Account into the state/],
    buffer: [Buffer.from("a"), /an instance of Buffer/],
    symbol: [Symbol("x"), /a symbol/],
    frozen: [Object.freeze({ a: 1 }), /cannot be frozen/],
    frozenPart: [{ part: Object.freeze([1]) }, /cannot be frozen/],
  };
  type State = Record<string, unknown> & { map: Record<string, unknown> };
  const machine = jsonMachine({
    initial: { map: {} } as State,
    commands: {
      put: (s, name: string) => {
        s.before = 1;
        s.value = values[name]![0];
      },
      wrong: (s, name: string) => {
        const actions: Record<string, () => unknown> = {
          proto: () => Object.assign(s.map, { [PROTO]: { admin: true } }),
          protoOf: () => Object.assign(s.map[PROTO] as object, { admin: true }),
          freeze: () => Object.freeze(s.map),
          getter: () => Object.defineProperty(s.map, "x", { get: () => 1 }),
          field: () => Object.assign(s.users as object, { ann: 1 }),
        };
        actions[name]!();
      },
      addUsers: (s) => void Object.assign(s, { users: new Map() }),
    },
    queries: {},
  });
  for (const [name, [, message]] of Object.entries(values)) {
    assert.throws(() => run(machine, { put: name }), { name: "TypeError", message });
    assert.deepEqual(machine.state, { map: {} });
  }
  assert.throws(() => run(machine, { wrong: "proto" }), /cannot have the key "__proto__"/);
  assert.throws(() => run(machine, { wrong: "protoOf" }), TypeError);
  assert.equal(({} as { admin?: boolean }).admin, undefined);
  assert.throws(() => run(machine, { wrong: "freeze" }), /cannot be frozen/);
  assert.throws(() => run(machine, { wrong: "getter" }), /only have plain fields/);
  run(machine, "addUsers");
  assert.throws(
    () => run(machine, { wrong: "field" }),
    /cannot set the field ann of a Map: use set\(key, value\)/,
  );
});

test("named machine: a command cannot change the state after it has returned", async () => {
  let later = () => {};
  const machine = jsonMachine({
    initial: { n: 0, list: [1], map: {} },
    commands: {
      keep: (s) => {
        later = () => void s.list.push(2);
      },
      // It passes the checks for async functions, since it is none.
      wait: (s) => {
        s.n = 1;
        return Promise.resolve().then(() => s.list.push(3)) as unknown;
      },
    },
    queries: {},
  });
  run(machine, "keep");
  assert.throws(later, /only by a command, and only while it runs/);
  assert.throws(() => run(machine, "wait"), /returned a promise/);
  await new Promise(setImmediate);
  assert.deepEqual(machine.state, { n: 0, list: [1], map: {} });
});

test("named machine: a query that changes the state is refused, and answers have no wrappers", () => {
  const machine = jsonMachine({
    initial: { list: [{ n: 3 }, { n: 1 }] },
    commands: {},
    queries: {
      sorted: (s) => s.list.sort((a, b) => a.n - b.n),
      copied: (s) => ({ list: [...s.list].sort((a, b) => a.n - b.n), first: s.list[0] }),
    },
  });
  assert.throws(() => machine.query("sorted"), /the state can be changed only by a command/);
  assert.deepEqual(machine.state.list, [{ n: 3 }, { n: 1 }]);
  for (let i = 0; i < 200; i += 1) {
    assert.deepEqual(structuredClone(machine.query("copied")), {
      list: [{ n: 1 }, { n: 3 }],
      first: { n: 3 },
    });
  }
});

test("named machine: the error for a call that is not one says what there is", () => {
  const machine = jobs();
  const refusal = (command: unknown, message: RegExp) =>
    assert.throws(() => machine.encode(command as never), { name: "TypeError", message });
  refusal({ ad: "x" }, /there is no command "ad": this machine has add, claim, done, shuffle, fail/);
  refusal({ toString: "x" }, /there is no command "toString"/);
  refusal("wait", /there is no command "wait"/);
  refusal(undefined, /a command must be its name, or an object .* not undefined/);
  refusal({ add: "x", done: 1 }, /not an object with 2 keys/);
  refusal([1], /not \[1\]/);
  refusal({ claim: Number.NaN }, /the argument of claim is NaN, but commands must be JSON/);
  refusal({ add: { at: [new Date()] } }, /the argument of add\.at\[0\] is an instance of Date/);
  assert.throws(
    () => machine.query({ wating: 1 } as never),
    /there is no query "wating": this machine has waiting, all/,
  );
  assert.deepEqual(machine.decode(machine.encode("shuffle")), { shuffle: undefined });
});

test("named machine: a command of any length is decoded as it was, with its stamp", () => {
  const machine = jobs();
  for (const add of ["", "ü", "\u0000", "x".repeat(42), "x".repeat(43), "x".repeat(5000), "€".repeat(50)]) {
    for (const stamp of [
      { now: 1.5, seed: 2 ** 32 - 1 },
      { now: 0, seed: 0, ballot: 2 ** 40 },
    ]) {
      const bytes = machine.encode({ add }, stamp);
      assert.deepEqual(machine.decode(bytes), { add });
      assert.deepEqual(machine.encode(machine.decode(bytes)), bytes);
    }
  }
});

type Names<Functions extends AnyFunctions> = CheckedCommands<Functions>[keyof Functions];

/** It only compiles if the types refuse these commands, and say why. */
export const refused: readonly [
  Names<{ then: () => number }>,
  Names<{ constructor: () => number }>,
  Names<{ at: (state: object, at: Date) => number }>,
  Names<{ at: (state: object, span: { from: number; to?: Map<string, string> }) => number }>,
  Names<{ add: () => Promise<number> }>,
] = [
  "this name cannot be used: choose another",
  "this name cannot be used: choose another",
  "the argument of a command must be JSON",
  "the argument of a command must be JSON",
  "a command must not be async",
];

test("named machine: wrong options are refused by name", () => {
  const right = { initial: { n: 0 }, commands: { add: () => 1 }, queries: {} };
  const wrong: [object, RegExp][] = [
    [{ ...right, initial: undefined }, /needs the option initial/],
    [{ ...right, initial: 5 }, /initial must be an object/],
    [{ ...right, apply: () => 1 }, /with commands has no option apply: its options are initial, commands/],
    [{ ...right, commands: [] }, /commands must be an object of functions/],
    [{ ...right, queries: undefined }, /needs the option queries, .* or \{\} for none/],
    [{ ...right, queries: [] }, /queries must be an object of functions/],
    [{ ...right, version: 0 }, /version must be a positive integer/],
    [{ ...right, grows: true }, /grows must be a function/],
    [{ ...right, commands: { add: 1 } }, /commands\.add must be a function/],
    [{ ...right, commands: { add: async () => 1 } }, /commands\.add must not be an async function/],
    [{ ...right, commands: { *add() {} } }, /commands\.add must not be a generator function/],
    [{ ...right, queries: { all: async () => 1 } }, /queries\.all must not be an async function/],
    [{ ...right, commands: { [THEN]: () => 1 } }, /a command cannot have the name "then"/],
    [{ ...right, queries: { constructor: () => 1 } }, /a query cannot have the name "constructor"/],
  ];
  for (const [options, message] of wrong) {
    assert.throws(() => jsonMachine(options as typeof right), { name: "TypeError", message });
  }
});

test("named machine: a query of a machine without queries says which option is missing", () => {
  const machine = jsonMachine({ initial: {}, commands: { add: () => 1 }, queries: {} });
  assert.throws(() => machine.query("total" as never), {
    message:
      'there is no query "total": this machine has none, because its jsonMachine got no functions in the option queries',
  });
});

test("named machine: commands with a lower ballot than that of the last leader have no effect", async () => {
  const machine = jobs();
  const { begin } = machine.control!;
  machine.apply(machine.decode(begin(20)), 1);
  machine.apply(machine.decode(begin(10)), 2);
  run(machine, { add: "a" }, { ballot: 20 });
  run(machine, { add: "b" });
  const again = jobs();
  await again.restore(machine.snapshot());
  for (const each of [machine, again]) {
    assert.throws(() => run(each, { add: "c" }, { ballot: 19 }), { code: "NOT_LEADING" });
    assert.equal(each.state.open.length, 2);
  }
  assert.notEqual(machine.digest!(), jobs().digest!());
  assert.deepEqual([machine.proposed!(begin(1)), machine.grows!(machine.decode(begin(1)))], [null, false]);
});

test("named machine: a version is in force when it is raised, and older programs stop", async () => {
  const [old, present] = [jobs(1), jobs(3)];
  assert.deepEqual([present.control!.version, present.control!.inForce()], [3, 1]);
  run(present, { add: "a" });
  run(present, "shuffle");
  assert.equal(Math.floor(present.state.open[0]!.id / 1000), 1);
  present.apply(present.decode(present.control!.raise(2)), 1);
  run(present, "shuffle");
  assert.equal(Math.floor(present.state.open[0]!.id / 1000), 2);
  const mismatch = {
    code: "MACHINE_MISMATCH",
    message: /runs version 2 .* has version 1: start the newer program/,
  };
  assert.throws(() => old.apply(old.decode(present.control!.raise(2)), 1), mismatch);
  await assert.rejects(old.restore(present.snapshot()), mismatch);
  await jobs(2).restore(present.snapshot());
});

test("named machine: commands of another program stop the replica instead of being skipped", () => {
  const plain = jsonMachine({ initial: {}, apply: () => 1, query: () => 1 });
  const mismatch = { code: "MACHINE_MISMATCH" };
  assert.throws(() => jobs().decode(plain.encode({ add: 1 } as never)), mismatch);
  assert.throws(() => plain.decode(jobs().encode({ add: "x" })), mismatch);
  const newer = jsonMachine({ initial: {}, commands: { archive: () => 1 }, queries: {} });
  assert.throws(() => jobs().apply(jobs().decode(newer.encode("archive")) as never, 1), mismatch);
});

test("named machine: it can take over the state of a machine with apply", async () => {
  const plain = jsonMachine({
    initial: { next: 1, open: [] as Job[] },
    apply: (s, id: number) => s.open.push({ id, text: "", until: 0 }),
    query: () => 1,
  });
  plain.apply(5, 1);
  const machine = jobs();
  await machine.restore(plain.snapshot());
  assert.equal((run(machine, { claim: 10 }) as Job).id, 5);
});

test("named machine: a state with a hundred thousand records is saved and hashed in short steps", async () => {
  type State = { users: Map<number, object> | null };
  const make = () =>
    jsonMachine({
      initial: { users: null } as State,
      commands: {
        fill: (s, count: number) => {
          s.users = new Map();
          for (let id = 0; id < count; id += 1) s.users.set(id, { id, name: `user ${id}`, tags: ["a"] });
        },
        rename: (s, id: number) => void Object.assign(s.users?.get(id) ?? {}, { name: "ann" }),
      },
      queries: { user: (s, id: number) => s.users?.get(id) },
    });
  const machine = make();
  run(machine, { fill: 100_000 });
  run(machine, { rename: 99_999 });
  const chunks = Array.from(machine.snapshotInSteps!(), (chunk) => chunk.slice());
  assert.ok(chunks.length > 20);
  // A chunk has 64 KiB, and may end with one long text.
  assert.ok(chunks.every(({ length }) => length < 200_000));
  let steps = 0;
  const digest = machine.digestInSteps!();
  while (digest.next().done !== true) steps += 1;
  assert.ok(steps > 20);
  const again = make();
  await again.restore(Readable.from(chunks));
  assert.deepEqual(again.query({ user: 99_999 }), { id: 99_999, name: "ann", tags: ["a"] });
  assert.equal(again.digest!(), machine.digest!());
});

test("a slot keeps a value for each object, and nobody else sees it", () => {
  const [one, other] = [makeSlot<number>(), makeSlot<number>()];
  const holder = Object.freeze({ a: 1 });
  assert.equal(one.get(holder), undefined);
  one.set(holder, 1);
  one.set(holder, 2);
  assert.deepEqual([one.get(holder), other.get(holder)], [2, undefined]);
  assert.deepEqual([Reflect.ownKeys(holder), { ...holder }], [["a"], { a: 1 }]);
});
