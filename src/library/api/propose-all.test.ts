// Many commands at a time: order, limits, errors, and what is left behind when the caller stops.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PassingTime } from "../../testing/passing-time.js";
import type { ProposeOptions } from "../replica/calls/call-options.js";
import { OutcomeUnknown, Overloaded } from "../replica/calls/errors.js";
import { type Proposer, proposeAll } from "./propose-all.js";

/** Executes every command after a second, and has room for `most` at a time. */
class SlowReplica implements Proposer<number, string> {
  readonly clock = new PassingTime();
  readonly executed: number[] = [];
  inFlight = 0;
  highest = 0;
  overloads = 0;
  readonly #most: number;
  readonly #refused: number | null;

  constructor(most: number, refused: number | null = null) {
    this.#most = most;
    this.#refused = refused;
  }

  async propose(command: number, { signal }: ProposeOptions = {}): Promise<string> {
    if (this.inFlight >= this.#most) {
      this.overloads += 1;
      throw new Overloaded("too many");
    }
    this.inFlight += 1;
    this.highest = Math.max(this.highest, this.inFlight);
    await new Promise((resolve, reject) => {
      this.clock.at(this.clock.now() + 1000, () => resolve(null));
      signal?.addEventListener("abort", () => reject(new OutcomeUnknown("aborted")));
    }).finally(() => {
      this.inFlight -= 1;
    });
    if (command === this.#refused) throw new Error(`not ${command}`);
    this.executed.push(command);
    return `did ${command}`;
  }
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

async function collect(iterable: AsyncIterable<string>, into: string[] = []): Promise<string[]> {
  for await (const result of iterable) into.push(result);
  return into;
}

test("results come in the order of the commands, and up to 1,000 are in flight", async () => {
  const replica = new SlowReplica(5000);
  const results = await replica.clock.settle(collect(proposeAll(replica, numbers(5000))));
  assert.deepEqual(
    results,
    numbers(5000).map((i) => `did ${i}`),
  );
  assert.equal(replica.highest, 1000);
  // It begins with a few and doubles.
  assert.ok(replica.clock.now() <= 11_000, `${replica.clock.now()} ms`);
});

test("an overloaded replica gets fewer commands, and every one is executed once", async () => {
  const replica = new SlowReplica(50);
  const results = await replica.clock.settle(collect(proposeAll(replica, numbers(2000))), 200_000);
  assert.equal(results.length, 2000);
  assert.deepEqual(
    replica.executed.sort((a, b) => a - b),
    numbers(2000),
  );
  assert.ok(replica.overloads < 300, `${replica.overloads} of 2000 were rejected`);
  assert.ok(replica.clock.now() < 100_000, "most of the room is used");
});

test("a replica that others overload is asked again after a while", async () => {
  const replica = new SlowReplica(1);
  const other = replica.propose(-1);
  const results = replica.clock.settle(collect(proposeAll(replica, numbers(3))));
  assert.deepEqual(await results, ["did 0", "did 1", "did 2"]);
  assert.equal(await other, "did -1");
  assert.ok(replica.overloads < 60, `asked ${replica.overloads} times`);
});

test("a command that fails ends the loop after the earlier results, when no other is in flight", async () => {
  const replica = new SlowReplica(5000, 100);
  const results: string[] = [];
  await assert.rejects(
    replica.clock.settle(collect(proposeAll(replica, numbers(5000)), results)),
    /^Error: not 100$/,
  );
  assert.equal(results.length, 100);
  assert.equal(replica.inFlight, 0);
  assert.ok(replica.executed.length < 1000, "no more are sent");
});

test("a loop that is left ends the source, and waits for what is in flight", async () => {
  const replica = new SlowReplica(5000);
  let isClosed = false;
  function* source() {
    try {
      for (let i = 0; ; i += 1) yield i;
    } finally {
      isClosed = true;
    }
  }
  const leave = async () => {
    for await (const result of proposeAll(replica, source())) return result;
    return "";
  };
  assert.equal(await replica.clock.settle(leave()), "did 0");
  assert.ok(isClosed);
  assert.equal(replica.inFlight, 0);
});

test("results do not wait for a source that is slow, and an error of the source comes after them", async () => {
  const replica = new SlowReplica(5000);
  async function* source() {
    yield 1;
    await new Promise((resolve) => replica.clock.at(5000, () => resolve(null)));
    yield 2;
    throw new Error("no more input");
  }
  const at: number[] = [];
  const run = async () => {
    for await (const _ of proposeAll(replica, source())) at.push(replica.clock.now());
  };
  await assert.rejects(replica.clock.settle(run()), /no more input/);
  assert.deepEqual(at, [1000, 6000]);
});

test("an abort ends the loop, also while it waits for the source", async () => {
  const replica = new SlowReplica(5000);
  async function* source() {
    yield 1;
    await new Promise(() => {});
  }
  const controller = new AbortController();
  const results: string[] = [];
  const run = collect(proposeAll(replica, source(), { signal: controller.signal }), results);
  replica.clock.at(2000, () => controller.abort(new Error("enough")));
  await assert.rejects(replica.clock.settle(run), /^Error: enough$/);
  assert.deepEqual(results, ["did 1"]);
  await assert.rejects(collect(proposeAll(replica, [1], { signal: controller.signal })), /^Error: enough$/);
  assert.deepEqual(replica.executed, [1]);
});

test("what is not a list of commands is refused at once", () => {
  const replica = new SlowReplica(1);
  for (const commands of ["abc", 5, { add: 1 }, undefined])
    assert.throws(() => proposeAll(replica, commands as never), /^TypeError: proposeAll takes an array/);
  assert.throws(
    () => proposeAll(replica, [], { sginal: null } as never),
    /proposeAll has no option "sginal"/,
  );
});
