// The JSON machine follows the rules for state machines.
import assert from "node:assert/strict";
import { test } from "node:test";
import { machineContract } from "./contract.js";
import { jsonMachine } from "./json-machine.js";

interface Account {
  readonly to: string;
  readonly add: number;
}

function accounts() {
  return jsonMachine({
    initial: { balances: {} as Record<string, number> },
    apply(state, command: Account) {
      if (typeof command?.add !== "number") throw new TypeError("add must be a number");
      const balance = (state.balances[command.to] ?? 0) + command.add;
      state.balances[command.to] = balance;
      return balance;
    },
    query: (state, to: string | null) => (to === null ? JSON.stringify(state) : (state.balances[to] ?? 0)),
  });
}

for (const { name, run } of machineContract) {
  test(`json machine: ${name}`, () =>
    run({
      make: async () => accounts(),
      commands: Array.from({ length: 40 }, (_, i) => ({ to: `ü${i % 7}`, add: i })),
      describe: async (machine) => String(await machine.query(null)),
    }));
}

test("json machine: a command that is not a JSON value is refused before it is proposed", () => {
  const refusal = (command: unknown) => () => accounts().encode(command as Account);
  assert.throws(refusal(undefined), { name: "TypeError", message: /must be a JSON value, not undefined$/ });
  assert.throws(
    refusal(() => 1),
    { name: "TypeError", message: /must be a JSON value, not a function$/ },
  );
  assert.throws(refusal({ add: 1n }), { name: "TypeError", message: /must be a JSON value: .*BigInt/ });
});

test("json machine: an initial state that JSON would change is refused with its path", () => {
  const refusal = (initial: object) => {
    try {
      jsonMachine({ initial, apply: () => 0, query: () => 0 });
      return "none";
    } catch (error) {
      assert.ok(error instanceof TypeError);
      return error.message.split(",")[0];
    }
  };
  const cyclic: Record<string, unknown> = {};
  cyclic.self = { cyclic };
  assert.equal(refusal({ min: Number.POSITIVE_INFINITY }), "initial.min is Infinity");
  assert.equal(refusal({ "a b": [0, Number.NaN] }), 'initial["a b"][1] is NaN');
  assert.equal(refusal({ at: new Date(0) }), "initial.at is an instance of Date");
  assert.equal(refusal({ users: new Map() }), "initial.users is an instance of Map");
  assert.equal(refusal({ list: [undefined] }), "initial.list[0] is undefined");
  assert.equal(refusal({ total: 1n }), "initial.total is a bigint");
  assert.equal(refusal({ add() {} }), "initial.add is a function");
  assert.equal(refusal(cyclic), "initial.self.cyclic contains itself");
  // Values that 0.1.0 accepted and handled as intended.
  const twice = { n: 0 };
  class Data {
    total = 0;
  }
  assert.equal(refusal({ leader: undefined, a: twice, b: twice, data: new Data(), zero: -0 }), "none");
});

test("json machine: an async apply is refused", () => {
  assert.throws(
    () => jsonMachine({ initial: { n: 0 }, apply: async (state) => state.n, query: () => 0 }),
    /apply must not be an async function/,
  );
  assert.throws(
    () =>
      jsonMachine({
        initial: { n: 0 },
        *apply(state) {
          yield state.n;
        },
        query: () => 0,
      }),
    /apply must not be a generator function/,
  );
});

interface Anything {
  value: unknown;
}

/** The state is changed by the code named in the command. */
function anything() {
  const steps: Record<string, (state: Anything) => unknown> = {
    remove: (state) => (state.value = { ann: undefined }),
    mean: (state) => (state.value = 0 / 0),
    date: (state) => (state.value = new Date(77)),
    map: (state) => (state.value = new Map([["a", -0]])),
    share: (state) => (state.value = ((one) => [one, one])({ n: 0 })),
    cycle: (state) => (state.value = state),
    buffer: (state) => (state.value = Buffer.of(1)),
    code: (state) => (state.value = steps.code),
    countShared: (state) => ((state.value as { n: number }[])[0]!.n += 1),
  };
  return jsonMachine({
    initial: { value: null } as Anything,
    apply: (state, step: string) => steps[step]!(state),
    query: (state, _query: null) => state,
  });
}

test("json machine: values other than JSON survive a snapshot, and digests distinguish them", async () => {
  const seen = new Set([anything().digest!()]);
  for (const step of ["remove", "mean", "date", "map", "share", "cycle"]) {
    const from = anything();
    const into = anything();
    from.apply(step, 1);
    await into.restore(from.snapshot());
    assert.deepStrictEqual(await into.query(null), await from.query(null));
    assert.equal(into.digest!(), from.digest!());
    seen.add(from.digest!());
  }
  assert.equal(seen.size, 7);
});

test("json machine: an object that occurs twice in the state is still a single one after a snapshot", async () => {
  const from = anything();
  const into = anything();
  from.apply("share", 1);
  await into.restore(from.snapshot());
  for (const machine of [from, into]) machine.apply("countShared", 2);
  assert.deepEqual(await into.query(null), { value: [{ n: 1 }, { n: 1 }] });
  assert.deepEqual(await from.query(null), { value: [{ n: 1 }, { n: 1 }] });
});

test("json machine: for a state that cannot be written, the error names the value", () => {
  const machine = anything();
  machine.apply("code", 1);
  for (const write of [() => machine.snapshot(), () => machine.digest!()]) {
    assert.throws(write, { name: "StateNotWritable", message: "state.value is a function" });
  }
});

test("json machine: a Buffer is written only when no member runs Synod 0.2.0, which cannot read it", () => {
  const machine = anything();
  machine.apply("buffer", 1);
  assert.throws(() => [...machine.snapshotInSteps!(4)], { message: "state.value is an instance of Buffer" });
  assert.equal([...machine.snapshotInSteps!(5)].length, 1);
});

test("json machine: the JSON text of 0.1.0 can be read, however it is split", async () => {
  const text = new TextEncoder().encode('{"balances":{"ü":5}}');
  for (const cut of [1, 7, text.length]) {
    const machine = accounts();
    async function* chunks() {
      for (let at = 0; at < text.length; at += cut) yield text.slice(at, at + cut);
    }
    await machine.restore(chunks());
    assert.equal(await machine.query("ü"), 5);
  }
});

test("json machine: a wrapper with its own snapshots does not inherit any others", async () => {
  const inner = accounts();
  const wrapped = {
    ...inner,
    async *snapshot() {
      yield Uint8Array.of(77);
      yield* inner.snapshot();
    },
  };
  assert.ok(inner.snapshotInSteps !== undefined && inner.digestInSteps !== undefined);
  assert.deepEqual([wrapped.snapshotInSteps, wrapped.digestInSteps], [undefined, undefined]);
});

test("json machine: the initial state is not shared", () => {
  const initial = { total: 0 };
  const options = { initial, apply: (state: { total: number }) => (state.total += 1), query: () => 0 };
  jsonMachine(options).apply(null, 1);
  assert.equal(initial.total, 0);
});

test("json machine: the error for a missing or wrong option names it", () => {
  const right = { initial: { n: 0 }, apply: () => 1, query: () => 1 };
  const wrong: [unknown, RegExp][] = [
    [undefined, /needs an object with the options initial, commands and queries/],
    ["counter-1", /needs an object with the options initial, commands and queries/],
    [{ ...right, initial: undefined }, /needs the option initial/],
    [{ ...right, initial: () => ({ n: 0 }) }, /initial must be the state itself/],
    [{ ...right, apply: undefined }, /needs the option commands/],
    [{ ...right, query: "n" }, /query must be a function/],
  ];
  for (const [options, message] of wrong) {
    assert.throws(() => jsonMachine(options as typeof right), { name: "TypeError", message });
  }
});

test("json machine: without a query it executes commands, and a read says what is missing", () => {
  const machine = jsonMachine({ initial: { n: 0 }, apply: (state: { n: number }) => ++state.n } as never);
  assert.equal(machine.apply(null as never, 1), 1);
  assert.throws(() => machine.query(null as never), /give jsonMachine the option query/);
});
