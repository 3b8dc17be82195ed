// After a cycle, all replicas must be up to date with identical data, byte for byte, and every acknowledged write must
// be there, at the revision that its client was told.

import { setTimeout as sleep } from "node:timers/promises";
import { type Client, status } from "@grpc/grpc-js";
import {
  RangeRequest,
  RangeResponse,
  StatusRequest,
  StatusResponse,
} from "../../src/transport/proto/gen/rpc.js";
import { type Codec, unary } from "../../test/system/cluster/unary.js";
import { isBusy, LARGE_WRITES } from "./busy-cycle.js";
import { keyOf, type Load, valueUnder } from "./load.js";
import type { Member } from "./member.js";

const LEVEL_WITHIN_MS = 20_000;

/** Avoids a copy, because after a busy cycle each comparison reads hundreds of megabytes. */
const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

const RAW: Codec<Uint8Array> = {
  encode: (message) => ({ finish: () => message }),
  decode: (bytes) => bytes,
};

interface Asked {
  readonly from: string;
  readonly to: string;
  readonly serializable: boolean;
  readonly countOnly?: boolean;
}

/** The answer without its header, which says who answered, and the revision from the header. */
interface Answer {
  readonly revision: number;
  readonly body: Buffer;
}

async function ask(client: Client, { from, to, ...options }: Asked): Promise<Answer> {
  const request = RangeRequest.fromPartial({ key: Buffer.from(from), rangeEnd: Buffer.from(to), ...options });
  const bytes = asBuffer(await unary(client, "/etcdserverpb.KV/Range", RangeRequest, RAW, request));
  // Field 1 is the header. Its length is below 128, so it takes one byte.
  const end = bytes[0] === 0x0a ? 2 + bytes[1]! : 0;
  const { header } = RangeResponse.decode(bytes.subarray(0, end));
  return { revision: Number(header!.revision), body: bytes.subarray(end) };
}

function clientOf(member: Member): Client {
  if (member.client === null) {
    throw Object.assign(new Error(`${member.name} does not run`), { code: status.UNAVAILABLE });
  }
  return member.client;
}

/**
 * Waits until all replicas are at the same revision, at least `floor`, and none has an alarm, for example about damage
 * without an intact copy. Returns null, or a sentence if they do not get there.
 */
export async function level(members: readonly Member[], floor: number): Promise<string | null> {
  const end = performance.now() + LEVEL_WITHIN_MS;
  const asked = { from: "c", to: "d", serializable: true, countOnly: true };
  for (;;) {
    const answers = await Promise.all(members.map((member) => ask(clientOf(member), asked)));
    const revisions = answers.map(({ revision }) => revision);
    const isLevel = revisions.every((revision) => revision >= floor && revision === revisions[0]);
    const alarms = isLevel ? await alarmsOf(members) : [];
    if (isLevel && alarms.length === 0) return null;
    if (alarms.length > 0 && performance.now() > end) return `alarms do not go away: ${alarms.join("; ")}`;
    if (performance.now() > end) {
      return `after ${LEVEL_WITHIN_MS / 1000} s the replicas are at revisions ${revisions.join(", ")}, the highest acknowledged is ${floor}`;
    }
    await sleep(10);
  }
}

async function alarmsOf(members: readonly Member[]): Promise<string[]> {
  const path = "/etcdserverpb.Maintenance/Status";
  const answers = await Promise.all(
    members.map((member) => unary(clientOf(member), path, StatusRequest, StatusResponse, {})),
  );
  return answers.flatMap(({ errors, alarms }, i) =>
    [...errors, ...alarms].map((text) => `${members[i]!.name}: ${text}`),
  );
}

interface Cycles {
  readonly from: number;
  readonly to: number;
}

/** Large values that are asked for at once. */
const LARGE_AT_ONCE = 8;

/** The keys of these cycles in ranges, [from, to), that fit into an answer each. */
function rangesOf({ from, to }: Cycles): { readonly from: string; readonly to: string }[] {
  const borders = [keyOf(from, 0)];
  for (let cycle = from; cycle <= to; cycle += 1) {
    if (!isBusy(cycle)) continue;
    for (let number = 0; number <= LARGE_WRITES; number += LARGE_AT_ONCE) borders.push(keyOf(cycle, number));
  }
  borders.push(keyOf(to + 1, 0));
  return borders.slice(1).map((border, i) => ({ from: borders[i]!, to: border }));
}

/** Compares what was written in these cycles, and checks a linearizable read at `reader` against `load`. */
export async function compare(
  members: readonly Member[],
  reader: Member,
  load: Load,
  cycles: Cycles,
): Promise<string[]> {
  const wrong: string[] = [];
  for (const keys of rangesOf(cycles)) wrong.push(...(await compareKeys(members, reader, load, keys)));
  return wrong;
}

async function compareKeys(
  members: readonly Member[],
  reader: Member,
  load: Load,
  asked: { readonly from: string; readonly to: string },
): Promise<string[]> {
  const [truth, ...copies] = await Promise.all([
    ask(clientOf(reader), { ...asked, serializable: false }),
    ...members.map((member) => ask(clientOf(member), { ...asked, serializable: true })),
  ]);
  const wrong = copies.flatMap(({ body }, i) => {
    const differs = !body.equals(truth!.body);
    return differs ? [`${members[i]!.name} holds other than ${reader.name} answers`] : [];
  });
  const { kvs } = RangeResponse.decode(truth!.body);
  const found = new Map(kvs.map((kv) => [Buffer.from(kv.key).toString(), kv]));
  for (const [key, kv] of found) {
    if (asBuffer(kv.value).toString() !== valueUnder(key)) wrong.push(`${key} has a value that nobody put`);
    if (Number(kv.version) !== 1) wrong.push(`${key} was put once, and has version ${kv.version}`);
    if (!load.acknowledged.has(key) && !load.unknown.has(key)) wrong.push(`${key} was put by nobody`);
  }
  for (const [key, revision] of load.acknowledged) {
    if (key < asked.from || key >= asked.to) continue;
    const kv = found.get(key);
    if (kv === undefined) wrong.push(`lost: ${key}, acknowledged at revision ${revision}`);
    else if (Number(kv.modRevision) !== revision) {
      wrong.push(`${key} was acknowledged at revision ${revision}, and is there at ${kv.modRevision}`);
    }
  }
  return wrong;
}
