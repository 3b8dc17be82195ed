// A program's writes and reads. Each result is compared with what the cluster has executed.
import type { CallOptions } from "../../src/client/api/call-options.js";
import type { KeyValue } from "../../src/client/api/keys.js";
import { compare, op } from "../../src/client/index.js";
import { demand } from "../server/checks/answers.js";
import type { KeyChange } from "../sim/observer/key-history.js";
import type { Outcome, Program } from "./program.js";
import { PREFIX, PREFIX_END, type World } from "./world.js";

/** The same text for a key as a client has it and as the history has it. */
export function textOf(one: KeyValue | KeyChange | null | undefined): string {
  if (!one) return "nothing";
  const revision = "modRevision" in one ? one.modRevision : one.revision;
  return `${one.key}=${one.value} of revision ${revision}, version ${one.version}`;
}

function keyAt({ truth }: World, revision: number, key: string): KeyChange | undefined {
  return truth.keysAt(revision, key, `${key}\0`)[0];
}

/** A call at `revision` must come after all that had ended at `floor`, when it began, and before all later calls. */
function checkOrder({ truth }: World, what: string, floor: number, revision: number): void {
  demand(
    revision >= floor,
    () => `linearizable: ${what} has revision ${revision}, but ${floor} was confirmed`,
  );
  demand(
    revision <= truth.history.revision,
    () => `linearizable: ${what} has the future revision ${revision}`,
  );
  truth.confirm({ revision });
}

/** Returns the change. `Truth` sees to it that there is no second one. */
export function checkWritten(world: World, value: string, floor: number, revision: number): KeyChange {
  checkOrder(world, `the write of ${value}`, floor + 1, revision);
  const change = world.truth.history.between(revision - 1, revision).find((one) => one.value === value);
  demand(change !== undefined, () => `toldTheTruth: revision ${revision} has not written ${value}`);
  return change!;
}

/** A write that is reported as not executed must never be. */
export function checkFailed(
  world: World,
  value: string,
  outcome: Outcome<unknown> & { kind: "failed" },
): void {
  if (outcome.error.message.includes("canceled")) world.reached.add("a write is canceled");
  world.reached.add(
    outcome.maybeExecuted ? "a write has an unknown outcome" : "a write is reported as not executed",
  );
  if (!outcome.maybeExecuted) world.truth.refused(value);
}

export async function put(program: Program, lease?: bigint): Promise<void> {
  const { world, client } = program;
  const key = world.someKey();
  const value = world.newValue();
  const floor = world.truth.floor().revision;
  const outcome = await program.call(`put ${key}=${value}`, (options) =>
    client.put(key, value, { ...options, lease, prevKv: true }),
  );
  if (outcome.kind === "failed") return checkFailed(world, value, outcome);
  const { revision, prevKv } = outcome.result;
  const { before } = checkWritten(world, value, floor, revision);
  demand(
    textOf(prevKv) === textOf(before),
    () => `toldTheTruth: ${value} follows ${textOf(before)}, not ${textOf(prevKv)}`,
  );
}

export async function remove(program: Program): Promise<void> {
  const { world, client } = program;
  const key = world.someKey();
  const floor = world.truth.floor().revision;
  const outcome = await program.call(`delete ${key}`, (options) =>
    client.delete(key, { ...options, prevKv: true }),
  );
  if (outcome.kind === "failed") return;
  const { revision, deleted, prevKvs } = outcome.result;
  checkOrder(world, `the delete of ${key}`, floor + deleted, revision);
  const before = keyAt(world, revision - deleted, key);
  demand(
    keyAt(world, revision, key) === undefined && textOf(prevKvs[0]) === textOf(before),
    () => `toldTheTruth: revision ${revision} has not deleted ${textOf(prevKvs[0])} at ${key}`,
  );
}

/** Writes a key unless it has changed since the last revision that was confirmed. */
export async function compareAndSwap(program: Program): Promise<void> {
  const { world, client } = program;
  const key = world.someKey();
  const value = world.newValue();
  const floor = world.truth.floor().revision;
  const expected = keyAt(world, floor, key)?.revision ?? 0;
  const txn = client
    .txn()
    .if(compare(key).modRevision("=", expected))
    .do(op.put(key, value))
    .else(op.get(key));
  const outcome = await program.call(`swap ${key}=${value}`, (options) => txn.commit(options));
  if (outcome.kind === "failed") return checkFailed(world, value, outcome);
  const { result } = outcome;
  if (result.succeeded) {
    const { before } = checkWritten(world, value, floor, result.revision);
    demand(
      (before?.revision ?? 0) === expected,
      () => `toldTheTruth: ${value} has replaced ${textOf(before)}`,
    );
    return;
  }
  world.reached.add("a comparison fails");
  world.truth.refused(value);
  checkOrder(world, `the swap of ${key}`, floor, result.revision);
  const found = textOf(result.results[0]);
  demand(found === textOf(keyAt(world, result.revision, key)), () => `rightKeys: a swap has found ${found}`);
}

/** A `get` does not tell its revision, so any from its beginning to its end will do. */
export async function get(program: Program): Promise<void> {
  const { world, client } = program;
  const { truth } = world;
  const key = world.someKey();
  let revision = truth.floor().revision;
  const outcome = await program.call(`get ${key}`, (options) => client.get(key, options));
  if (outcome.kind === "failed") return;
  const found = textOf(outcome.result);
  while (textOf(keyAt(world, revision, key)) !== found) {
    revision += 1;
    demand(revision <= truth.history.revision, () => `linearizable: a get of ${key} has found ${found}`);
  }
  truth.confirm({ revision });
}

export async function list(program: Program): Promise<void> {
  const { world, client } = program;
  const floor = world.truth.floor().revision;
  const outcome = await program.call("list", (options: CallOptions) =>
    client.list({ prefix: PREFIX }, options),
  );
  if (outcome.kind === "failed") return;
  const { revision, kvs } = outcome.result;
  checkOrder(world, "a list", floor, revision);
  const found = String(kvs.map(textOf));
  const expected = String(world.truth.keysAt(revision, PREFIX, PREFIX_END).map(textOf));
  demand(
    found === expected,
    () => `rightKeys: a list at revision ${revision} has [${found}], not [${expected}]`,
  );
}
