// What the test cases for state machines report for the most common mistakes.
import assert from "node:assert/strict";
import { test } from "node:test";
import { machineContract } from "./contract.js";
import { type JsonMachineOptions, jsonMachine } from "./json-machine.js";
import type { StateMachine } from "./machine.js";

interface State {
  total: number;
  at?: number | string;
}
interface Add {
  readonly add: number;
}
type Machine = StateMachine<Add, unknown, null, number>;

const right: JsonMachineOptions<State, Add, unknown, null, number> = {
  initial: { total: 0 },
  apply(state, { add }) {
    state.total += add;
    return state.total;
  },
  query: (state) => state.total,
};

const applying = (apply: (state: State, command: Add) => unknown) => () => jsonMachine({ ...right, apply });

/** The messages of the cases that fail for machines from `make`, one per line. */
async function complaints(make: () => Machine): Promise<string> {
  const told: string[] = [];
  for (const { run } of machineContract) {
    try {
      await run({
        make: async () => make(),
        commands: Array.from({ length: 20 }, (_, i) => ({ add: i + 1 })),
        describe: async (machine) => String(await machine.query(null)),
      });
    } catch (error) {
      told.push((error as Error).message);
    }
  }
  return told.join("\n");
}

let outside = 0;
const shared = jsonMachine(right);
const CLOCK =
  /^the same commands must lead to the same state on two machines: apply may use only the state.*not the clock/;

const LATE_COPY =
  /^a snapshot must not contain commands applied after .*: copy the state before the first await/;

/** `copy` takes the state at the time of its call. */
function withSnapshot(snapshot: (copy: () => AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>) {
  const machine = jsonMachine(right);
  return { ...machine, snapshot: () => snapshot(() => machine.snapshot()) };
}

const MISTAKES: readonly [string, () => Machine, RegExp][] = [
  [
    "the time in milliseconds",
    applying((state) => (state.at = Date.now())),
    /^the same commands must have the same results on two machines/,
  ],
  [
    "the time as a date",
    applying((state, { add }) => {
      state.total += add;
      state.at = new Date().toISOString();
    }),
    CLOCK,
  ],
  [
    "the time as text",
    applying((state, { add }) => {
      state.total += add;
      state.at = Date();
    }),
    CLOCK,
  ],
  [
    "random numbers",
    applying((state) => (state.total = Math.random())),
    /not the clock, random numbers, the time zone/,
  ],
  ["a variable outside", applying((state, { add }) => (state.total = outside += add)), /or other variables/],
  [
    "steps that show half a command",
    () => {
      const machine = jsonMachine(right);
      return Object.assign(machine, {
        *applyInSteps({ add }: Add, slot: number) {
          machine.apply({ add: add / 2 }, slot);
          yield;
          return machine.apply({ add: add / 2 }, slot);
        },
      });
    },
    /^between two steps, a query must see the state before the command/,
  ],
  [
    "a snapshot that reads the state after an await",
    () =>
      withSnapshot(async function* (copy) {
        await null;
        yield* copy();
      }),
    LATE_COPY,
  ],
  [
    "a snapshot that reads the state after a yield",
    () =>
      withSnapshot(async function* (copy) {
        yield new Uint8Array(0);
        yield* copy();
      }),
    LATE_COPY,
  ],
  ["one machine for all", () => shared, /^make\(\) must return a new machine each time/],
  [
    "apply as a reducer",
    applying((state, { add }) => ({ total: state.total + add })),
    /^commands must change the state.*its return value is only the result$/,
  ],
  [
    "a query that counts",
    () => jsonMachine({ ...right, query: (state) => ++state.total }),
    /^a query must not change the state$/m,
  ],
  [
    "a refusal that comes too late",
    applying((state, { add }) => {
      state.total += add;
      if (add === 7) throw new Error("not 7");
    }),
    /^a command that makes apply throw must not change the state/,
  ],
];

for (const [what, make, message] of MISTAKES) {
  test(`the contract detects the mistake: ${what}`, async () =>
    assert.match(await complaints(make), message));
}

test("a correct machine passes, even if it works with dates from its commands", async () => {
  const apply = (state: State, { add }: Add): string => {
    state.total += add;
    state.at = new Date(add).toISOString();
    return `${new Date(2026, 11, add).getFullYear()} ${Date.UTC(2026, 1)} ${Date.parse(state.at)}`;
  };
  assert.equal(await complaints(applying(apply)), "");
  assert.ok(Math.abs(Date.now() - performance.timeOrigin - performance.now()) < 1_800_000);
});

test("a snapshot may be an async generator that copies the state in its first step", async () => {
  const make = () =>
    withSnapshot(async function* (copy) {
      yield* copy();
    });
  assert.equal(await complaints(make), "");
});
