// Puts, deletes and transactions, each compared with the truth. A write takes effect after all that was confirmed
// before it began, and a refused one never does.
import { bytesOfLatin1, latin1OfBytes } from "../../../src/base/latin1.js";
import { Compare_CompareResult, Compare_CompareTarget } from "../../../src/transport/proto/gen/rpc.js";
import type { Machine } from "../../world/machine.js";
import { checkKeys, checkRevision, demand, spanOf } from "../checks/answers.js";
import { type Client, ifRefused, isFinal, KV, SESSION } from "./client.js";
import { type Ground, keyAt, newValue, PREFIXES, someKey, someRange } from "./ground.js";

export interface Put {
  readonly key?: Uint8Array;
  readonly lease?: bigint;
  readonly at?: Machine;
}

export async function put(
  ground: Ground,
  client: Client,
  { key = someKey(ground.site.dice), lease = 0n, at }: Put = {},
): Promise<void> {
  const { site, truth } = ground;
  const value = newValue(site.dice);
  const prevKv = site.dice.chance(0.3);
  const floor = truth.floor();
  const request = { key, value: bytesOfLatin1(value), prevKv, lease };
  const response = await client.call(KV.put, request, at && { at }).catch(refusing(ground, [value]));
  const { revision } = response.header!;
  checkWritten(ground, revision, floor.revision, [value]);
  const before = prevKv ? truth.keysAt(revision - 1, ...spanOf({ key, rangeEnd: new Uint8Array(0) })) : [];
  checkKeys(`the put of revision ${revision}`, response.prevKv ? [response.prevKv] : [], before);
}

/** Repeats it at any member until one answers. */
export async function putInSession(ground: Ground, client: Client): Promise<void> {
  const { site, truth } = ground;
  const { id } = await client.call(SESSION.open, {});
  const key = someKey(site.dice);
  const value = newValue(site.dice);
  const floor = truth.floor();
  let answers = 0;
  for (const timeoutMs of [site.dice.pick([1, 3, 500]), 500, 2000]) {
    const options = { timeoutMs, metadata: { "synod-write": `${id}.1.0` } };
    const response = await client
      .call(KV.put, { key, value: bytesOfLatin1(value) }, options)
      .catch(ifRefused);
    if (response === undefined) continue;
    checkWritten(ground, response.header!.revision, floor.revision, [value]);
    answers += 1;
  }
  if (answers > 1) site.log.reach("a write is repeated in its session");
}

export async function deleteRange(
  { site, truth }: Ground,
  client: Client,
  range = someRange(site.dice),
): Promise<void> {
  const prevKv = site.dice.chance(0.5);
  const floor = truth.floor();
  const { header, deleted, prevKvs } = await client.call(KV.deleteRange, { ...range, prevKv });
  const { revision } = header!;
  const what = `the delete of revision ${revision}`;
  checkRevision(truth, what, revision, floor.revision + Math.sign(deleted));
  const before = truth.keysAt(revision - Math.sign(deleted), ...spanOf(range));
  const left = truth.keysAt(revision, ...spanOf(range));
  demand(
    deleted === before.length && left.length === 0,
    () => `rightKeys: ${what} counts ${deleted} of ${before.length} keys`,
  );
  checkKeys(what, prevKvs, prevKv ? before : []);
  truth.confirm({ revision });
  if (deleted > 1) site.log.reach("a range of keys is deleted");
}

/** Puts several keys if one of them is older than a recent revision, and otherwise lists a range. */
export async function txn(ground: Ground, client: Client): Promise<void> {
  const { truth } = ground;
  const { dice } = ground.site;
  const prefix = dice.pick(PREFIXES);
  const first = dice.below(16);
  const floor = truth.floor();
  const key = keyAt(prefix, first);
  const range = someRange(dice, prefix);
  const modRevision = Math.max(1, floor.revision - dice.below(10));
  const values = Array.from({ length: 1 + dice.below(8) }, () => newValue(dice));
  const request = {
    compare: [{ key, target: Compare_CompareTarget.MOD, result: Compare_CompareResult.LESS, modRevision }],
    success: values.map((value, i) => ({
      requestPut: { key: keyAt(prefix, first + i), value: bytesOfLatin1(value) },
    })),
    failure: [{ requestRange: range }],
  };
  const { header, succeeded, responses } = await client.call(KV.txn, request).catch(refusing(ground, values));
  const { revision } = header!;
  const what = `the transaction of revision ${revision}`;
  checkRevision(truth, what, revision, floor.revision);
  const name = latin1OfBytes(key);
  const [compared] = truth.keysAt(revision - Number(succeeded), name, `${name}\0`);
  demand(
    succeeded === (compared?.revision ?? 0) < modRevision,
    () => `rightKeys: ${what} takes the wrong branch`,
  );
  if (succeeded) checkWritten(ground, revision, floor.revision, values);
  else checkKeys(what, responses[0]!.responseRange!.kvs, truth.keysAt(revision, ...spanOf(range)));
}

function checkWritten({ truth }: Ground, revision: number, floor: number, values: readonly string[]): void {
  checkRevision(truth, `the write of ${values[0]}`, revision, floor + 1);
  const written = truth.history.between(revision - 1, revision).map(({ value }) => value);
  demand(
    written.join() === values.join(),
    () => `toldTheTruth: revision ${revision} has ${written}, not ${values}`,
  );
  truth.confirm({ revision });
}

function refusing({ truth }: Ground, values: readonly string[]): (error: unknown) => never {
  return (error) => {
    if (isFinal(error)) for (const value of values) truth.refused(value);
    throw error;
  };
}
