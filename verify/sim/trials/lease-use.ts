// The whole life of one lease, for a trial. Renewals and the time to live are not commands but questions to the leader,
// so a replica that writes and reads may still fail at them.
import type { Host } from "../world/host.js";
import type { World } from "../world/world.js";

/** Above the ids of the lease holders. */
const FIRST_ID = 2 ** 40;
/** In seconds: longer than any trial waits. */
const TTL = 60;

export interface LeaseUse {
  isOver: boolean;
  /** The step that is in progress or has failed; "": all have succeeded. */
  undone: string;
}

/** Grants a lease, asks about it at all of `at`, and revokes it, so that no expiry disturbs a later trial. */
export function useLease(world: World, at: readonly Host[]): LeaseUse {
  const use: LeaseUse = { isOver: false, undone: "" };
  const ID = BigInt(FIRST_ID + world.queue.events);
  const first = at[0]!;
  const ask = async ({ id, leases }: Host, waiting: Set<number>): Promise<void> => {
    const ttl = await leases!.renew(ID);
    const left = await leases!.remaining(ID);
    if (ttl !== TTL || left === null)
      throw new Error(`replica ${id} tells a TTL of ${ttl}, and ${left} left`);
    waiting.delete(id);
    if (!use.isOver) use.undone = `no lease is renewed at ${[...waiting].join(", ")}`;
  };
  const live = async (): Promise<void> => {
    use.undone = `no lease is granted at ${first.id}`;
    await first.replica!.propose({ kind: "leaseGrant", request: { ID, TTL } });
    const waiting = new Set(at.map(({ id }) => id));
    use.undone = `no lease is renewed at ${[...waiting].join(", ")}`;
    await Promise.all(at.map((host) => ask(host, waiting)));
    use.undone = `no lease is revoked at ${first.id}`;
    await first.replica!.propose({ kind: "leaseRevoke", request: { ID } });
  };
  live().then(
    () => Object.assign(use, { isOver: true, undone: "" }),
    (error: Error) => Object.assign(use, { isOver: true, undone: `${use.undone} (${error.message})` }),
  );
  return use;
}
