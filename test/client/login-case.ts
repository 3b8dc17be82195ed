// Logging in. It turns authentication on, so it runs after the other cases.
import assert from "node:assert/strict";
import { connect } from "../../src/client/index.js";
import { addUser, callGateway, enableAuth, logIn, ROOT } from "../support/gateway-calls.js";
import { type ClientCase, take } from "./cases.js";

const USER = { name: "app", password: "secret" };
const auth = { username: USER.name, password: USER.password };

export const LOGIN_CASE: ClientCase = {
  name: "a user logs in, and again when the login is no longer valid; its watches and locks go on",
  run: async (_, { endpoints }) => {
    const at = endpoints[0]!;
    const client = connect({ endpoints, auth, timeoutMs: 30_000 });
    const stranger = connect({ endpoints });
    const liar = connect({ endpoints, auth: { ...auth, password: "wrong" } });
    try {
      const app = client.namespace("app/");
      const watches = [app.watch("a")];
      await watches[0]!.ready();
      const lock = await app.acquireLock("l", { ttlSeconds: 60 });
      await addUser(at, USER, "app/");
      await enableAuth(at);
      for (const value of ["1", "2"]) {
        watches.push(app.watch("b"));
        await watches.at(-1)!.ready();
        await app.put("a", value);
        // Even the same password ends all logins.
        await callGateway(at, "auth/user/changepw", USER, await logIn(at, ROOT));
      }
      await app.put("b", "3");
      const seen = await Promise.all(watches.map((watch, i) => take(watch, i === 0 ? 2 : 1)));
      assert.deepEqual(
        seen.flat().map(({ kv }) => kv.value),
        ["1", "2", "3", "3"],
      );
      await lock.txn().commit();
      await lock.release();
      for (const each of [client, stranger, liar]) {
        await assert.rejects(each.get("a"), { code: "ACCESS_DENIED" });
        await assert.rejects(each.watch("a").ready(), { code: "ACCESS_DENIED" });
      }
    } finally {
      for (const each of [client, stranger, liar]) each.close();
    }
  },
};
