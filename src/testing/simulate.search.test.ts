// Simulated runs find the usual mistakes, shrink them, and print a call that repeats them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { blocksOf } from "../../test/support/document-examples.js";
import { readRun } from "../base/run-file.js";
import { jsonMachine } from "../library/machine/json-machine.js";
import type { RecordedRun } from "../playground/model/recorded-run.js";
import {
  type Add,
  sum,
  sumOf,
  withChance,
  withClock,
  withLocale,
  withTimeZone,
  withVariable,
  withYear,
} from "./machines-for-tests.js";
import { simulate } from "./simulate.js";

const commands = (random: () => number): Add => ({ add: Math.floor(random() * 10) });

async function failureOf(run: Promise<void>): Promise<string> {
  const error = await run.then(
    () => assert.fail("it must find something"),
    (found: Error) => found,
  );
  return error.message;
}

test("a correct machine passes", async () => {
  await simulate({ machine: sum, commands, seeds: 10, invariant: (state) => state.total >= 0 });
});

for (const [what, machine] of Object.entries({
  withClock,
  withYear,
  withChance,
  withVariable,
  withTimeZone,
  withLocale,
})) {
  test(`a machine ${what} is caught within the first seeds, with the command`, async () => {
    const text = await failureOf(simulate({ machine, commands, seeds: 3 }));
    assert.match(text, /the command \{ add: \d \}.*: apply may use only the state and the command/);
  });
}

/** The parts of an error that names the shortest run: what went wrong, the call that repeats it, the recorded run. */
function partsOf(text: string): string[] {
  const [summary = "", call = ""] = text.split("\n\nTo repeat this run, which seed 1 has found:\n\n");
  return [summary, ...call.split("\n\nTo watch it, step by step:\n\nnpx synod playground --run ")];
}

test("the shortest failing run is printed as a call, which fails in the same way", async () => {
  const invariant = (state: { total: number }) => state.total < 25;
  const text = await failureOf(simulate({ machine: sum, commands, invariant }));
  const [summary, call] = partsOf(text);
  assert.match(summary!, /^the invariant does not hold after \{ add: \d \}: it got \{ total: \d+ \}$/);
  assert.match(
    call!,
    /^await simulate\(\{\n {2}machine: sum,\n {2}invariant: \(state\) => state.total < 25,\n {2}seed: 1,\n {2}steps: \[\n/,
  );
  assert.ok(call!.split("\n").length < 15, call);
  const repeat = new Function("simulate", "sum", "invariant", `return (async () => { ${call} })()`) as (
    ...names: unknown[]
  ) => Promise<void>;
  const [again] = (await failureOf(repeat(simulate, sum, invariant))).split("\n\n");
  assert.equal(again, summary);
});

test("the shortest failing run is recorded up to the failure, with commands, results and states", async () => {
  const text = await failureOf(simulate({ machine: sum, commands, invariant: ({ total }) => total < 25 }));
  const [summary, , file] = partsOf(text);
  const { steps } = readRun(readFileSync(file!, "utf8")) as RecordedRun;
  const { cause, view } = steps.at(-1)!;
  assert.ok(cause.kind === "note" && cause.isFailure);
  assert.equal(cause.text.slice(1), summary!.slice(1));
  const total = /total: (\d+)/.exec(summary!)![1]!;
  const broken = view.replicas.find(({ register }) => register === `{ total: ${total} }`)!;
  const last = broken.open.get(broken.executedUpTo)!;
  assert.match(last.text, /\{ add: \d \}$/);
  assert.ok(last.result!.endsWith(total));
  assert.ok(steps.some(({ sent }) => sent.some(({ message }) => message.kind === "accept")));
});

test("the printed call has no gaps where Node.js has removed types", async () => {
  const invariant = new Function("return (state            ) => state.total < 25")() as () => boolean;
  const text = await failureOf(simulate({ machine: sum, commands, invariant }));
  assert.match(text, /\n {2}invariant: \(state\) => state\.total < 25,\n/);
});

test("for other machines, the invariant gets the answer to a query", async () => {
  const plain = () => {
    const { state: _, ...machine } = sum();
    return machine;
  };
  const invariant = (total: number) => total < 25;
  const text = await failureOf(simulate({ machine: plain, commands, query: "total", invariant }));
  assert.match(text, /does not hold after .*: it got \d+\n/);
  const { steps } = readRun(readFileSync(partsOf(text)[2]!, "utf8")) as RecordedRun;
  assert.ok(steps.at(-1)!.view.replicas.some(({ register }) => Number(register) >= 25));
  await assert.rejects(
    simulate({ machine: plain, commands, invariant }),
    /needs the option query for this machine/,
  );
});

test("an invariant may change what it gets", async () => {
  const invariant = (state: { total: number }) => {
    state.total = -1;
    return true;
  };
  await simulate({ machine: sum, commands, seeds: 1, invariant });
});

test("a state that cannot be saved is found", async () => {
  const machine = sumOf((state) => void Object.assign(state, { listener: () => {} }));
  assert.match(await failureOf(simulate({ machine, commands })), /listener/);
});

test("a command that is refused every time is an error, but one that is refused at times is not", async () => {
  const machineWith = (take: (state: { left: number }) => void) => () =>
    jsonMachine({
      initial: { left: 20 },
      commands: {
        put: (state) => {
          state.left += 1;
        },
        take,
      },
      queries: {},
    });
  const either = (random: () => number) => (random() < 0.5 ? "put" : "take");
  const mistyped = machineWith((state) => (state as unknown as { lefts: number[] }).lefts.pop());
  assert.match(
    await failureOf(simulate({ machine: mistyped, commands: either, seeds: 5 })),
    /^the command "take" was refused every time \(\d+ times\).*TypeError: Cannot read properties of undefined/,
  );
  const strict = machineWith((state) => {
    if (state.left === 0) throw new Error("nothing is left");
    state.left -= 1;
  });
  await simulate({ machine: strict, commands: () => "take", seeds: 5 });
});

test("mistakes get a sentence that says what to do", async () => {
  const one = sum();
  for (const [options, message] of [
    [{ machine: one, commands }, /machine must be a function that makes a new state machine/],
    [{ machine: sum }, /simulate needs the option commands, a function that returns a random command/],
    [{ machine: sum, commands, invariant: async () => true }, /invariant must not be async/],
    [{ machine: sum, commands, invariant: () => {} }, /invariant must return true or false, not undefined/],
    [{ machine: sum, commands, seeds: 0 }, /seeds must be a whole number from 1/],
    [{ machine: sum, commands, runs: 5 }, /simulate has no option "runs"/],
  ] as const) {
    await assert.rejects(simulate(options as never), message);
  }
});

test("the guide shows the call that is printed for its counter", async () => {
  const counter = () => sum();
  const text = await failureOf(
    simulate({ machine: counter, commands, invariant: (state) => state.total < 10 }),
  );
  const [call] = blocksOf("docs/state-machines/testing.md", "js", "## When a simulation fails");
  assert.equal(`${text.split("\n\n")[2]}\n`, call);
});
