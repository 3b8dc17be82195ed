// State machines with named commands and queries: what their functions get, and what they may do.
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { types } from "node:util";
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
  const one = jobs();
  const other = jobs();
  const third = jobs();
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
  const before = structuredClone(machine.state);
  const digest = machine.digest!();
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

test("named machine: what the state cannot hold is refused at once, with its path", () => {
  class Account {
    close(): void {}
  }
  const values: Record<string, [unknown, string]> = {
    code: [() => 1, "state.value is a function"],
    nested: [{ deep: [{ run: () => 1 }] }, "state.value.deep[0].run is a function"],
    instance: [new Map([["ann", new Account()]]), 'state.value.get("ann") is an instance of Account'],
    symbol: [new Set([Symbol("x")]), "a value of state.value is a symbol"],
    symbolKey: [[{ [Symbol("x")]: 1 }], "state.value[0] has a symbol as a key"],
    match: ["abc".match(/b/), 'state.value is an array with a property named "index"'],
    getter: [
      Object.defineProperty({}, "x", { get: () => 1, enumerable: true }),
      'state.value has a getter named "x"',
    ],
    hidden: [
      Object.defineProperty({}, "x", { value: 1 }),
      "state.value has a property that is not enumerable",
    ],
    sparse: [new Array(2 ** 32 - 1), "state.value is an array with too many elements that were never set"],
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
          native: () => Map.prototype.set.call(s.users, "ann", 1),
          far: () => Object.assign(s.list as object, { [2 ** 31]: 1 }),
          transfer: () => structuredClone(0, { transfer: [(s.bytes as Uint8Array<ArrayBuffer>).buffer] }),
          getter: () => Object.defineProperty(s.map, "x", { get: () => 1 }),
          field: () => Object.assign(s.users as object, { ann: 1 }),
        };
        actions[name]!();
      },
      addUsers: (s) => void Object.assign(s, { users: new Map(), list: [], bytes: Uint8Array.of(7) }),
    },
    queries: {},
  });
  for (const [name, [, message]] of Object.entries(values)) {
    assert.throws(
      () => run(machine, { put: name }),
      (error) => error instanceof TypeError && error.message.startsWith(message),
      message,
    );
    assert.deepEqual(machine.state, { map: {} });
  }
  assert.throws(() => run(machine, { wrong: "proto" }), /cannot have the key "__proto__"/);
  assert.throws(() => run(machine, { wrong: "protoOf" }), TypeError);
  assert.equal(({} as { admin?: boolean }).admin, undefined);
  assert.throws(() => run(machine, { wrong: "getter" }), /state\.map can have only plain fields/);
  run(machine, "addUsers");
  assert.throws(
    () => run(machine, { wrong: "field" }),
    /state\.users is a Map with a property named "ann": use set\(key, value\)/,
  );
  assert.throws(() => run(machine, { wrong: "native" }), /state\.users was changed without its own methods/);
  assert.throws(() => run(machine, { wrong: "far" }), /state\.list is an array with too many elements/);
  assert.throws(() => run(machine, { wrong: "transfer" }), /state\.bytes has changed its length/);
  assert.deepEqual(machine.state, { map: {}, users: new Map(), list: [], bytes: Uint8Array.of(7) });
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
      copied: (s) => ({ list: s.list.filter(Boolean).sort((a, b) => a.n - b.n), first: s.list[0] }),
    },
  });
  for (let i = 0; i < 200; i += 1) {
    assert.throws(() => machine.query("sorted"), /the state can be changed only by a command/);
    assert.deepEqual(machine.state.list, [{ n: 3 }, { n: 1 }]);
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
  refusal({ claim: Number.NaN }, /the argument of claim is NaN, but it can have only JSON, bigints, Date/);
  refusal({ add: { at: [/a/] } }, /the argument of add\.at\[0\] is an instance of RegExp/);
  refusal({ add: new Set([new Date(Number.NaN)]) }, /the argument of add\[0\] is an invalid Date/);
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
  Names<{ at: (state: object, at: symbol) => number }>,
  Names<{ at: (state: object, span: { from: number; to?: () => void }) => number }>,
  Names<{ add: () => Promise<number> }>,
] = [
  "this name cannot be used: choose another",
  "this name cannot be used: choose another",
  "the argument of a command can have only JSON, bigints, Date, Map, Set and Uint8Array",
  "the argument of a command can have only JSON, bigints, Date, Map, Set and Uint8Array",
  "a command must not be async",
];

type Json = string | Json[] | { [key: string]: Json };

/** It only compiles if the types accept these arguments. */
export const accepted: readonly [
  Names<{ put: (state: object, value: Json) => number }>,
  Names<{ put: (state: object, value: { parsed: ReturnType<typeof JSON.parse> }) => number }>,
  Names<{ put: (state: object, value: { at: Date; all: Map<bigint, Uint8Array> }[]) => number }>,
] = [0, 0, 0];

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
      'there is no query "total": this machine has none, because it got no functions in the option queries',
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
  const old = jobs(1);
  const present = jobs(3);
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

test("named machine: ids from a migration's random() repeat neither within it nor in the next one", () => {
  const ids: number[] = [];
  const draw = (_: object, { random }: { random(): number }) => {
    for (let count = 0; count < 200_000; count += 1) ids.push(random());
  };
  const first = { initial: {}, commands: {}, queries: {} };
  const machine = jsonMachine({ ...first, migrations: { 2: draw, 3: draw } });
  const control = machine.control!;
  machine.apply(machine.decode(jsonMachine(first).control!.first!.command()), 1);
  const raise = (version: number): number[] => {
    const command = machine.decode(control.raise(version, 0, []));
    ids.length = 0;
    machine.apply(command, version);
    return [...ids];
  };
  assert.equal(new Set([...raise(2), ...raise(3)]).size, 400_000);
});

test("named machine: a logged migration that returns a new state is replayed as it has run", () => {
  const first = { initial: { count: 0 }, commands: {}, queries: { all: (state: object) => state } };
  const returning = (state: { count: number }) => ({ count: ++state.count + 10 });
  const machine = jsonMachine({ ...first, migrations: { 2: returning } });
  const lenient = jsonMachine({ ...first, migrations: { 2() {} } });
  for (const one of [machine, lenient])
    one.apply(one.decode(jsonMachine(first).control!.first!.command()), 1);
  machine.apply(machine.decode(lenient.control!.raise(2, 0, [])), 2);
  assert.deepEqual(machine.state, { count: 1 });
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
  const one = makeSlot<number>();
  const other = makeSlot<number>();
  const holder = Object.freeze({ a: 1 });
  assert.equal(one.get(holder), undefined);
  one.set(holder, 1);
  one.set(holder, 2);
  assert.deepEqual([one.get(holder), other.get(holder)], [2, undefined]);
  assert.deepEqual([Reflect.ownKeys(holder), { ...holder }], [["a"], { a: 1 }]);
});

function withData() {
  const twice = { n: -0, none: undefined };
  return {
    at: new Date(5),
    big: 2n ** 70n,
    bytes: [Uint8Array.of(1), Buffer.of(2)],
    all: new Map([[1n, new Set([twice])]]),
    twice,
  };
}

test("named machine: initial and arguments can have data besides JSON, and are trees like JSON", () => {
  const machine = jsonMachine({
    initial: withData(),
    commands: { echo: (_s, given: ReturnType<typeof withData>) => given, add: (_s, n: bigint) => n + 1n },
    queries: {},
  });
  const expected = { ...withData(), all: new Map([[1n, new Set([{ n: 0 }])]]), twice: { n: 0 } };
  for (const value of [
    machine.state,
    run(machine, { echo: withData() }, { ballot: 3 }) as typeof machine.state,
  ]) {
    assert.deepEqual(value, expected);
    assert.ok(!value.all.get(1n)!.has(value.twice));
  }
  assert.equal(run(machine, { add: 1n }), 2n);
  const bytes = machine.encode({ echo: withData() });
  for (let cut = 0; cut < bytes.length; cut += 1) assert.throws(() => machine.decode(bytes.slice(0, cut)));
});

test("named machine: an initial state or an argument that shares its parts very often is refused at once", () => {
  let value: unknown[] = [];
  for (let i = 0; i < 100; i += 1) value = [value, value];
  assert.throws(
    () => jsonMachine({ initial: value, commands: {}, queries: {} }),
    /initial would be too large/,
  );
  assert.throws(() => jobs().encode({ add: value } as never), /the argument of add would be too large/);
});

function accounts() {
  const DEFAULTS = { roles: [] as string[] };
  const machine = jsonMachine({
    initial: { users: {} as Record<string, typeof DEFAULTS>, other: null as unknown },
    commands: {
      signUp: (s, name: string) => void Object.assign(s.users, { [name]: { ...DEFAULTS } }),
      grant: (s, name: string) => s.users[name]!.roles.push("admin"),
      both: (s, name: string) => {
        s.users[name] = { ...DEFAULTS };
        s.users[name].roles.push("admin");
        if (name === "") throw new Error("no name");
        return s.users[name];
      },
      buffer: (s) => void Object.assign(s, { other: Buffer.of(1) }),
      frozen: (s) => void Object.assign(s, { other: Object.freeze([]) }),
      match: (s) => void Object.assign(s, { other: "a".match(/a/) }),
      at: (_s, at: Date) => at,
    },
    queries: {},
  });
  return { machine, DEFAULTS };
}

test("named machine: commands do not change a constant of the program through the state", () => {
  const { machine, DEFAULTS } = accounts();
  run(machine, { signUp: "ann" });
  run(machine, { grant: "ann" });
  assert.deepEqual(run(machine, { both: "bob" }), { roles: ["admin"] });
  assert.throws(() => run(machine, { both: "" }), /no name/);
  run(machine, { signUp: "cid" });
  assert.deepEqual(machine.state.users, {
    ann: { roles: ["admin"] },
    bob: { roles: ["admin"] },
    cid: { roles: [] },
  });
  assert.deepEqual(DEFAULTS, { roles: [] });
});

test("named machine: in a replica it executes like Synod 0.2.0 until the first state is recorded", () => {
  const { machine, DEFAULTS } = accounts();
  const { first } = machine.control!;
  first!.attach();
  assert.throws(() => run(machine, "buffer"), /cannot put an instance of Buffer into the state/);
  assert.throws(() => run(machine, "frozen"), /cannot be frozen/);
  run(machine, "match");
  run(machine, { signUp: "ann" });
  run(machine, { grant: "ann" });
  assert.deepEqual(DEFAULTS.roles, ["admin"]);
  machine.apply(machine.decode(first!.command()), 1);
  assert.equal(run(machine, { grant: "ann" }), 2);
  assert.deepEqual(DEFAULTS.roles, ["admin"]);
  for (const command of ["buffer", "frozen", { at: new Date(0) }] as const) run(machine, command);
  assert.throws(() => run(machine, "match"), /state\.other is an array with a property/);
});

test("named machine: methods that later versions of JavaScript give to maps work, or are refused", (t) => {
  // Only the names matter, and that the engine seems to have made them.
  for (const name of ["getOrInsert", "getOrInsertComputed", "unheardOf"].filter(
    (one) => !(one in Map.prototype),
  )) {
    Object.defineProperty(Map.prototype, name, { value: Map.prototype.get, configurable: true });
    t.after(() => Reflect.deleteProperty(Map.prototype, name));
  }
  type Later = Record<string, (key: string, value: unknown) => number[]>;
  const machine = jsonMachine({
    initial: { lists: new Map<string, number[]>() },
    commands: {
      call: (s, name: string) =>
        (s.lists as unknown as Later)[name]!(name, name === "getOrInsert" ? [] : () => []).push(1),
    },
    queries: {},
  });
  for (const call of ["getOrInsert", "getOrInsertComputed"]) {
    assert.deepEqual([run(machine, { call }), run(machine, { call })], [1, 2]);
  }
  assert.throws(
    () => run(machine, { call: "unheardOf" }),
    /unheardOf does not work on a Map or Set of the state/,
  );
});

test("named machine: only a query that has often read much and never tried a change gets the state itself", () => {
  type State = { list: number[] };
  const search = (s: State, sorts: boolean) =>
    sorts ? s.list.sort() : s.list.some((n) => n < 0) || types.isProxy(s);
  const machine = jsonMachine({
    initial: { list: [1] },
    commands: { grow: (s) => s.list.push(...new Array<number>(2000).fill(1)) },
    queries: { harmless: search, caught: search },
  });
  const areChecked = () => [machine.query({ harmless: false }), machine.query({ caught: false })];
  for (let i = 0; i < 150; i += 1) assert.deepEqual(areChecked(), [true, true]);
  run(machine, "grow");
  assert.throws(() => machine.query({ caught: true }), /only by a command/);
  for (let i = 0; i < 150; i += 1) assert.deepEqual(areChecked(), [i < 100, true]);
});
