// Leases, locks and elections.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Client,
  compare,
  connect,
  type Lease,
  LeaseLost,
  LockHeld,
  LockLost,
  op,
} from "../../src/client/index.js";
import type { ClientCase } from "./cases.js";

/** Ends the lease of the only key with this prefix, as if its holder had lost contact. */
async function endLeaseOf(client: Client, prefix: string): Promise<void> {
  const { kvs } = await client.list({ prefix });
  assert.equal(kvs.length, 1);
  await client.revokeLease(kvs[0]!.lease);
}

function lossOf({ signal }: Pick<Lease, "signal">): Promise<unknown> {
  return new Promise((resolve) => {
    signal.addEventListener("abort", () => resolve(signal.reason));
    if (signal.aborted) resolve(signal.reason);
  });
}

export const LOCK_CASES: readonly ClientCase[] = [
  {
    name: "a lease is kept alive, and its keys end with it",
    run: async (client) => {
      const lease = await client.lease({ ttlSeconds: 1 });
      await client.put("a", "1", { lease });
      assert.equal((await client.get("a"))?.lease, lease.id);
      await sleep(lease.ttlSeconds * 2000);
      assert.equal(lease.signal.aborted, false);
      assert.equal((await client.get("a"))?.value, "1");
      await lease.revoke();
      assert.equal(await client.get("a"), null);
      await assert.rejects(client.put("a", "1", { lease }), { code: "LEASE_NOT_FOUND" });
    },
  },
  {
    name: "the holder of a lease that was revoked by someone else is told",
    run: async (client) => {
      const lease = await client.lease({ ttlSeconds: 2 });
      const loss = lossOf(lease);
      await client.revokeLease(lease.id);
      assert.ok((await loss) instanceof LeaseLost);
    },
  },
  {
    name: "the holder of a lease is told in time that no member can be reached",
    run: async (client, cluster) => {
      const lease = await client.lease({ ttlSeconds: 2 });
      const members = cluster.members.map((_, i) => i);
      await Promise.all(members.map((i) => cluster.signal(i, "SIGSTOP")));
      const loss = await lossOf(lease);
      await Promise.all(members.map((i) => cluster.signal(i, "SIGCONT")));
      assert.ok(loss instanceof LeaseLost);
      await cluster.ready();
    },
  },
  {
    name: "one holder at a time has a lock, in the order of their arrival",
    run: async (client) => {
      let holders = 0;
      const revisions: number[] = [];
      const work = async ({ revision }: { readonly revision: number }): Promise<number> => {
        holders += 1;
        assert.equal(holders, 1);
        await sleep(5);
        holders -= 1;
        return revisions.push(revision);
      };
      const results = await Promise.all(Array.from({ length: 10 }, () => client.lock("l", work)));
      assert.deepEqual(
        results.toSorted((a, b) => a - b),
        [1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
      );
      assert.deepEqual(
        revisions,
        revisions.toSorted((a, b) => a - b),
      );
      assert.equal(await client.count({ prefix: "" }), 0);
    },
  },
  {
    name: "a lock that is held can be tried, and waiting for it can be given up",
    run: async (client) => {
      const lock = await client.acquireLock("l");
      await assert.rejects(client.acquireLock("l", { waitMs: 0 }), LockHeld);
      const reason = new Error("no longer needed");
      const signal = AbortSignal.timeout(50);
      await assert.rejects(client.acquireLock("l", { signal }), { name: "TimeoutError" });
      await assert.rejects(client.acquireLock("l", { signal: AbortSignal.abort(reason) }), reason);
      // `l` and `l/inner` are independent locks.
      await client.lock("l/inner", () => client.lock("m", () => {}));
      await lock.release();
      await client.lock("l", () => client.lock("l/inner", () => {}));
    },
  },
  {
    name: "whoever gives up waiting for a lock leaves the queue, even if the client is closed at once",
    run: async (_, { endpoints }) => {
      const holder = connect({ endpoints });
      const lock = await holder.acquireLock("given-up");
      const waiter = connect({ endpoints });
      await assert.rejects(waiter.acquireLock("given-up", { ttlSeconds: 600, waitMs: 0 }), LockHeld);
      waiter.close();
      assert.equal(await holder.count({ prefix: "given-up/" }), 1);
      await lock.release();
      holder.close();
    },
  },
  {
    name: "what an earlier holder of a lock writes has no effect",
    run: async (client) => {
      const lock = await client.acquireLock("l");
      const first = await lock
        .txn()
        .if(compare("a").missing())
        .do(op.put("a", "first"))
        .else(op.get("a"))
        .commit();
      assert.equal(first.succeeded, true);
      await endLeaseOf(client, "l/");
      const next = await client.acquireLock("l");
      assert.ok(next.revision > lock.revision);
      await assert.rejects(lock.txn().do(op.put("a", "late")).commit(), LockLost);
      await next.txn().do(op.put("a", "second")).commit();
      assert.equal((await client.get("a"))?.value, "second");
      await Promise.all([lock.release(), next.release()]);
    },
  },
  {
    name: "the holder of a lock or leadership is told if its key is deleted or its lease revoked, but not of a release",
    run: async (client) => {
      // No renewal comes in time to find out.
      const options = { ttlSeconds: 6000 };
      const released = await client.acquireLock("released", options);
      await released.release();
      const work = async (lock: Pick<Lease, "signal">): Promise<void> => {
        await client.delete({ prefix: "l/" });
        assert.ok((await lossOf(lock)) instanceof LockLost);
      };
      await assert.rejects(client.lock("l", work, options), LockLost);
      const leadership = await client.election("e").campaign("a", options);
      await endLeaseOf(client, "e/");
      assert.ok((await lossOf(leadership)) instanceof LeaseLost);
      const compacted = await client.acquireLock("c", options);
      await client.delete({ prefix: "c/" });
      await client.compact((await client.put("a", "1")).revision);
      assert.ok((await lossOf(compacted)) instanceof LockLost);
      assert.equal(released.signal.aborted, false);
    },
  },
  {
    name: "the candidates of an election with a longer name do not lead",
    run: async (client) => {
      const election = client.election("db");
      const other = await client.election("db/eu").campaign("other");
      assert.equal(await election.leader(), null);
      const observed = election.observe()[Symbol.asyncIterator]();
      const first = observed.next();
      const own = await election.campaign("own");
      assert.equal((await election.leader())?.value, "own");
      assert.equal((await first).value.value, "own");
      await observed.return?.();
      await Promise.all([own.resign(), other.resign()]);
    },
  },
  {
    name: "an election has one leader at a time, and observers see each of them",
    run: async (client) => {
      const election = client.election("e");
      assert.equal(await election.leader(), null);
      const observed = election.observe()[Symbol.asyncIterator]();
      const next = async (): Promise<string> => (await observed.next()).value.value;
      const first = await election.campaign("a");
      const second = election.campaign("b");
      assert.equal((await election.leader())?.value, "a");
      assert.equal(await next(), "a");
      await first.proclaim("a2");
      assert.equal(await next(), "a2");
      await first.resign();
      const leadership = await second;
      assert.equal(await next(), "b");
      await assert.rejects(first.proclaim("late"), LockLost);
      await leadership.proclaim("b2");
      assert.equal(await next(), "b2");
      await observed.return?.();
      await leadership.resign();
    },
  },
];
