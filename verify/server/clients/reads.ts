// Reads of keys, lists and backups, each compared with the truth.

import { concatBytes } from "../../../src/base/bytes.js";
import { bytesOfLatin1, latin1OfBytes } from "../../../src/base/latin1.js";
import { failureOf } from "../../../src/server/etcd/calls/errors.js";
import {
  decodeTrailer,
  HASH_BYTES,
  TRAILER_BYTES,
} from "../../../src/server/kv/persistence/backup-format.js";
import {
  RangeRequest,
  type RangeResponse,
  RangeRequest_SortOrder as SortOrder,
} from "../../../src/transport/proto/gen/rpc.js";
import type { Machine } from "../../world/machine.js";
import { DRIFT } from "../../world/process.js";
import { checkRange, demand } from "../checks/answers.js";
import { prefixOf } from "../checks/naive-rights.js";
import { type Client, isRefusal, KV, MAINTENANCE } from "./client.js";
import { type Ground, someKey, someRange } from "./ground.js";

export function get(ground: Ground, client: Client, at?: Machine): Promise<void> {
  const { dice } = ground.site;
  const request = RangeRequest.fromPartial({ key: someKey(dice), serializable: dice.chance(0.2) });
  return judged(ground, client, request, () => client.call(KV.range, request, at && { at }));
}

/** Often at the pace of a slow client. */
export function list(ground: Ground, client: Client): Promise<void> {
  const { dice, log } = ground.site;
  const { truth } = ground;
  const isStream = dice.chance(0.4);
  const request = RangeRequest.fromPartial({
    ...someRange(dice),
    keysOnly: dice.chance(0.2),
    serializable: dice.chance(0.1),
    limit: dice.chance(0.3) ? dice.below(8) : 0,
    revision: dice.chance(0.3) ? Math.max(1, truth.floor().revision - dice.below(40)) : 0,
    sortOrder: !isStream && dice.chance(0.15) ? SortOrder.DESCEND : SortOrder.NONE,
  });
  const options = { paceMs: dice.pick([0, 5, 40, 200]), timeoutMs: 5000 };
  const inParts = async (): Promise<RangeResponse> => {
    const call = client.open(KV.range, request, options);
    const response = (await call.next())!;
    if (call.raw.parts > 1 && options.paceMs > 0) log.reach("a slow client reads a list in several pieces");
    return response;
  };
  const streamed = async (): Promise<RangeResponse> => {
    const call = client.open(KV.rangeStream, request, options);
    const messages: RangeResponse[] = [];
    for (let message = await call.next(); message !== null; message = await call.next()) {
      demand(message.rangeResponse !== undefined, () => "rightKeys: a stream has an empty message");
      messages.push(message.rangeResponse!);
    }
    if (messages.length > 1) log.reach("a stream of several messages is read");
    return { ...messages.at(-1)!, kvs: messages.flatMap(({ kvs }) => kvs) };
  };
  return judged(ground, client, request, isStream ? streamed : inParts);
}

/** A linearizable read is judged by rights that held while it was open. */
export async function judged(
  { site: { log }, truth }: Ground,
  { user, hasCertificate }: Client,
  request: RangeRequest,
  read: () => Promise<RangeResponse>,
): Promise<void> {
  const floor = truth.floor();
  const prefix = prefixOf(latin1OfBytes(request.key));
  const checkRights = (isAllowed: boolean): void => {
    if (request.serializable) return;
    const isRight = truth.rights.verdicts
      .slice(floor.rights)
      .some((verdict) => verdict(user, "read", prefix) === isAllowed);
    demand(
      isRight,
      () => `followsRights: a read of ${prefix} by ${user} is ${isAllowed ? "allowed" : "denied"}`,
    );
    if (!isAllowed) log.reach("a read is denied");
    else if (user !== "root" && !truth.rights.verdicts.at(-1)!("", "read", prefix))
      log.reach("a read is allowed to a user");
  };
  const response = await read().catch((error: unknown) => {
    // A member without a leader denies a certificate whose user it does not know yet.
    if (isRefusal(error, "permissionDenied") && !hasCertificate) checkRights(false);
    if (isRefusal(error, "compacted")) {
      demand(
        request.revision > 0 && request.revision < truth.history.compactRevision,
        () => `rightKeys: revision ${request.revision} is said to be compacted`,
      );
      log.reach("a read of a compacted revision is refused");
    }
    throw error;
  });
  demand(response.header !== undefined, () => "rightKeys: a list ends without its header");
  const { revision } = response.header!;
  checkRights(true);
  checkRange(truth, request, response, revision, floor);
  if (request.serializable) return;
  truth.confirm({ revision });
  if ((request.revision || revision) < truth.history.compactRevision)
    log.reach("a list goes on after its revision is compacted");
}

/** etcd's API has no such read, so it asks the member's replica, as an embedding program would. */
export async function readWithMaxAge({ site, truth }: Ground): Promise<void> {
  const { process, member } = site.dice.pick(site.machines);
  if (!process?.api || process.life.isPaused) return;
  const maxAgeMs = site.dice.pick([20, 200, 1000]);
  const floor = truth.floor(maxAgeMs / (1 - DRIFT));
  const latest = truth.floor();
  const request = RangeRequest.fromPartial({ key: bytesOfLatin1("a/"), rangeEnd: bytesOfLatin1("a0") });
  const caller = { by: "member", name: "", revision: 0 } as const;
  const answer = await member!.replica
    .read({ kind: "range", request, caller }, { maxAgeMs })
    .catch((error: unknown) => {
      throw failureOf(error, false) ?? error;
    });
  demand(answer.kind === "range", () => `rightKeys: a read with maxAgeMs is ${answer.kind}`);
  if (answer.kind === "range") checkRange(truth, request, answer.response, answer.revision, floor);
  if (answer.revision < latest.revision) site.log.reach("a read with maxAgeMs is behind");
}

export async function saveBackup({ site, backups }: Ground, client: Client): Promise<void> {
  const call = client.open(MAINTENANCE.snapshot, {}, { paceMs: site.dice.pick([0, 20]), timeoutMs: 5000 });
  const pieces: Uint8Array[] = [];
  for (let message = await call.next(); message !== null; message = await call.next())
    pieces.push(message.blob);
  const file = concatBytes(pieces);
  const trailer = decodeTrailer(file.subarray(-HASH_BYTES - TRAILER_BYTES, -HASH_BYTES));
  demand(trailer !== null, () => "rightKeys: a backup ends without its trailer");
  // As in etcd, it has the state of the member that is asked, which may be behind.
  await backups.check(file.slice(0, trailer!.snapshotBytes), { revision: 1, rights: 0 });
  site.log.reach("a client's backup is restored");
}
