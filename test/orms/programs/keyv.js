// Keyv on two replicas. The test adds guide.js, which is the code in docs/database/orms.md, for the first.
import assert from "node:assert/strict";
import KeyvSqlite, { createSqlite3Driver } from "@keyv/sqlite";
import Keyv from "keyv";
import { keyv } from "./guide.js";
import { closeAll, databases } from "./replicas.js";

const other = new Keyv(
  new KeyvSqlite({ uri: "sqlite://synod", driver: createSqlite3Driver(databases[1].sqlite3) }),
);
for (const each of [keyv, other]) each.on("error", assert.ifError);
await keyv.set("user", { name: "Ada" }, 3_600_000);
await keyv.setMany([{ key: "n", value: 1 }]);
assert.deepEqual(await other.get(["user", "n", "none"]), [{ name: "Ada" }, 1, undefined]);
assert.equal(await other.delete("user"), true);
assert.deepEqual(await Array.fromAsync(keyv.iterator()), [["n", 1]]);
await Promise.all([keyv.disconnect(), other.disconnect()]);
await closeAll();
