// Clients that hold a lease for a while, with a key or a lock, and then revoke it or let it expire.
import { bytesOfLatin1, latin1OfBytes } from "../../../src/base/latin1.js";
import { isDenial } from "../../../src/server/etcd/calls/errors.js";
import type { GrpcError } from "../../../src/transport/grpc/codes.js";
import { DRIFT } from "../../world/process.js";
import { demand } from "../checks/answers.js";
import { type Client, ifRefused, LEASE, LOCK } from "./client.js";
import type { Ground } from "./ground.js";
import { put } from "./writes.js";

const TTL = 2;
const LOCK_NAME = "a/lock";

export async function holdLease(ground: Ground, client: Client): Promise<void> {
  const { truth } = ground;
  const { log, dice } = ground.site;
  const since = log.now;
  const { ID } = await client.call(LEASE.leaseGrant, { TTL });
  const relyOn = (askedAt: number): void => void truth.leasesHeld.set(ID, askedAt + 1000 * TTL * (1 - DRIFT));
  relyOn(since);
  (dice.chance(0.5) ? put(ground, client, { lease: ID }) : lock(ground, client, ID))
    .catch(ifRefused)
    .catch(log.fail);
  for (let renewals = dice.below(5); renewals > 0; renewals -= 1) {
    await log.sleep(600);
    const askedAt = log.now;
    const call = client.open(LEASE.leaseKeepAlive, { ID });
    const answer = await call.next().catch(ifRefused);
    call.raw.cancel();
    if (answer?.TTL !== TTL) continue;
    relyOn(askedAt);
    log.reach("a lease is renewed");
  }
  if (dice.chance(0.5)) return;
  await client.call(LEASE.leaseRevoke, { ID });
  log.reach("a lease is revoked");
}

/** Whoever gets the lock has the oldest key of its queue. A waiter that is denied has no key any more. */
async function lock({ site, truth }: Ground, client: Client, lease: bigint): Promise<void> {
  const { history } = truth;
  const before = history.revision;
  const call = client.open(LOCK.lock, { name: bytesOfLatin1(LOCK_NAME), lease }, { timeoutMs: 4000 });
  const { key, header } = (await call.next().catch((error: GrpcError) => {
    const own = `${LOCK_NAME}/${lease.toString(16)}`;
    const last = history.between(before, history.revision).findLast((change) => change.key === own);
    if (!isDenial(error) || last === undefined) throw error;
    site.log.reach("a waiting lock ends with its right");
    demand(last.value === null, () => `leavesQueue: ${own} stays in the queue after its call was denied`);
    throw error;
  }))!;
  const queue = truth.keysAt(header!.revision, `${LOCK_NAME}/`, `${LOCK_NAME}0`);
  const [oldest] = queue.sort((a, b) => a.createRevision - b.createRevision);
  const own = latin1OfBytes(key);
  demand(oldest?.key === own, () => `oneHolder: ${own} gets the lock, but the oldest key is ${oldest?.key}`);
  site.log.reach("a lock is taken");
}
