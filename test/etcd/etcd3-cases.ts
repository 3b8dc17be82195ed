// The npm package `etcd3` as its users write it, with Synod and, to test the cases themselves, with etcd.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type Etcd3, EtcdLockFailedError, type IKeyValue, type Namespace } from "etcd3";

export interface Etcd3Case {
  readonly name: string;
  /** The namespace is the case's own. `whole` is root's client. */
  readonly run: (client: Namespace, whole: Etcd3) => Promise<void>;
}

const text = ({ key, value }: IKeyValue): string => `${key}=${value}`;

const WATCHES: readonly Etcd3Case[] = [
  {
    name: "watches of a key and of a prefix",
    run: async (client) => {
      const key = await client.watch().key("a").create();
      const prefix = await client.watch().prefix("").withPreviousKV().create();
      const seen: string[] = [];
      key.on("put", (kv) => seen.push(`key ${text(kv)}`));
      prefix.on("put", (kv, before) => seen.push(`${text(kv)} was ${before && text(before)}`));
      prefix.on("delete", (kv, before) => seen.push(`-${kv.key} was ${before && text(before)}`));
      await client.put("a").value("1");
      await client.put("b").value("2");
      const over = once(prefix, "delete");
      await client.delete().key("a");
      await over;
      assert.deepEqual(seen.sort(), ["-a was a=1", "a=1 was null", "b=2 was null", "key a=1"]);
      await Promise.all([key.cancel(), prefix.cancel()]);
    },
  },
  {
    name: "a watch from an earlier revision, of deletes only",
    run: async (client) => {
      const { header } = await client.put("a").value("1");
      await client.put("a").value("2");
      await client.delete().all();
      const all = await client.watch().key("a").startRevision(header.revision).create();
      const values: string[] = [];
      all.on("put", ({ value }) => values.push(value.toString()));
      await once(all, "delete");
      assert.deepEqual(values, ["1", "2"]);
      const deletes = client.watch().key("a").only("delete").startRevision(header.revision).watcher();
      deletes.on("put", () => assert.fail("a put"));
      await once(deletes, "delete");
      await Promise.all([all.cancel(), deletes.cancel()]);
    },
  },
  {
    name: "a watch of compacted revisions fails",
    run: async (client, whole) => {
      const { header } = await client.put("a").value("1");
      const last = await client.put("a").value("2");
      await whole.kv.compact({ revision: last.header.revision });
      const watcher = client.watch().key("a").startRevision(header.revision).watcher();
      const [error] = await once(watcher, "error").catch((failure) => [failure]);
      assert.match(String(error), /compacted|canceled/i);
    },
  },
];

const LEASES: readonly Etcd3Case[] = [
  {
    name: "a lease keeps its keys until it is revoked",
    run: async (client) => {
      const lease = client.lease(10);
      await lease.put("server/a").value("10.0.0.1");
      const response = await lease.keepaliveOnce();
      assert.equal(response.TTL, "10");
      assert.equal(await client.get("server/a"), "10.0.0.1");
      await lease.revoke();
      assert.equal(await client.get("server/a"), null);
    },
  },
  {
    name: "a lease that nobody renews ends with its keys, and its owner hears of it",
    run: async (client, whole) => {
      const lease = client.lease(2, { autoKeepAlive: false });
      await lease.put("a").value("1");
      const watcher = await client.watch().key("a").create();
      await once(watcher, "delete");
      await watcher.cancel();

      const kept = client.lease(2);
      const lost = once(kept, "lost");
      const ID = await kept.grant();
      await whole.leaseClient.leaseRevoke({ ID });
      await lost;
      assert.equal(kept.revoked(), true);
    },
  },
];

const LOCKS: readonly Etcd3Case[] = [
  {
    name: "one holds a lock at a time",
    run: async (client) => {
      let inside = 0;
      const lock = client.lock("resource").ttl(10);
      await lock.acquire();
      await assert.rejects(client.lock("resource").acquire(), EtcdLockFailedError);
      await lock.release();
      const enter = async (): Promise<void> => {
        for (;;) {
          try {
            await client.lock("resource").do(async () => {
              inside += 1;
              assert.equal(inside, 1);
              await new Promise((resolve) => setTimeout(resolve, 5));
              inside -= 1;
            });
            return;
          } catch (error) {
            if (!(error instanceof EtcdLockFailedError)) throw error;
          }
        }
      };
      await Promise.all([enter(), enter(), enter()]);
    },
  },
  {
    name: "candidates lead one after the other, and observers see it",
    run: async (client) => {
      const election = client.election("boss", 10);
      assert.equal(await election.leader(), undefined);
      const observer = await election.observe();
      const changes: (string | undefined)[] = [];
      const leads = (name: string): Promise<void> =>
        new Promise((resolve) => {
          observer.on("change", (leader) => leader === name && resolve());
        });
      observer.on("change", (leader) => changes.push(leader));
      const [first, second, third] = ["first", "second", "renamed"].map(leads);
      const one = election.campaign("first");
      await Promise.all([one.wait(), first]);
      const two = election.campaign("second");
      await once(two, "_isWaiting");
      assert.equal(await election.leader(), "first");
      const elected = once(two, "elected");
      await one.resign();
      await Promise.all([second, elected]);
      await two.proclaim("renamed");
      await third;
      assert.equal(await election.leader(), "renamed");
      assert.deepEqual(changes.filter(Boolean), ["first", "second", "renamed"]);
      await observer.cancel();
      await two.resign();
    },
  },
];

/**
 * The values of the package's `Isolation`, which TypeScript cannot import here, without the level that allows lost
 * updates.
 */
const ISOLATION = { serializableSnapshot: 0, serializable: 1, repeatableReads: 2 };

const TRANSACTIONS: readonly Etcd3Case[] = [
  {
    name: "a conditional transaction",
    run: async (client) => {
      const create = () =>
        client.if("a", "Create", "==", 0).then(client.put("a").value("1")).else(client.get("a")).commit();
      assert.equal((await create()).succeeded, true);
      const { succeeded, responses } = await create();
      assert.deepEqual([succeeded, responses[0]!.response_range!.kvs[0]!.value.toString()], [false, "1"]);
    },
  },
  ...Object.entries(ISOLATION).map(
    ([level, isolation]): Etcd3Case => ({
      name: `software transactions, ${level}`,
      run: async (client) => {
        // At the same revision, otherwise the package sees a conflict in every transaction of the strictest level.
        await client
          .if("to", "Create", "==", 0)
          .then(client.put("from").value(100), client.put("to").value(0))
          .commit();
        const transfer = (amount: number) =>
          client.stm({ isolation, retries: 100 }).transact(async (tx) => {
            const [from, to] = await Promise.all([tx.get("from").number(), tx.get("to").number()]);
            await tx.put("from").value(from! - amount);
            await tx.put("to").value(to! + amount);
            assert.equal(await tx.get("to").number(), to! + amount);
          });
        await Promise.all([1, 2, 3, 4].map(transfer));
        assert.deepEqual(await client.getAll().numbers(), { from: 90, to: 10 });
      },
    }),
  ),
];

export const ETCD3_CASES: readonly Etcd3Case[] = [...WATCHES, ...LEASES, ...LOCKS, ...TRANSACTIONS];
