// Logging in to an etcd that has users. Synod has none.
import assert from "node:assert/strict";
import { connect } from "../../src/client/index.js";
import { type ClientCase, take } from "../client/cases.js";
import { runEtcdctl } from "./command-lines.js";

const auth = { username: "root", password: "secret" };

export const LOGIN_CASE: ClientCase = {
  name: "a user logs in, and again when the login is no longer valid",
  run: async (_, { endpoints }) => {
    const etcdctl = async (...args: string[]): Promise<void> => {
      const { status, output } = await runEtcdctl([`--endpoints=${endpoints}`, ...args]);
      assert.equal(status, 0, output);
    };
    const client = connect({ endpoints, auth });
    const stranger = connect({ endpoints });
    const liar = connect({ endpoints, auth: { ...auth, password: "wrong" } });
    await client.put("before", "users exist");
    await etcdctl("user", "add", "root:secret");
    await etcdctl("user", "grant-role", "root", "root");
    await etcdctl("auth", "enable");
    try {
      await client.put("a", "1");
      const watch = client.watch("a");
      await watch.ready();
      // Every change of a user makes earlier logins invalid.
      await etcdctl("--user=root:secret", "user", "add", "other:secret");
      const later = client.watch("a");
      await later.ready();
      await client.put("a", "2");
      assert.equal((await take(watch, 1))[0]!.kv.value, "2");
      assert.equal((await take(later, 1))[0]!.kv.value, "2");
      await client.lock("l", (lock) => lock.txn().commit());
      for (const each of [stranger, liar]) {
        await assert.rejects(each.get("a"), { code: "ACCESS_DENIED" });
        await assert.rejects(each.watch("a").ready(), { code: "ACCESS_DENIED" });
      }
    } finally {
      await etcdctl("--user=root:secret", "auth", "disable");
      for (const each of [client, stranger, liar]) each.close();
    }
  },
};
