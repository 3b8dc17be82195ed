// One process of an application that has five libraries on synchronous connections. A path is /part/action/argument.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { inspect } from "node:util";
import { database, id } from "./database.js";
import * as libraries from "./libraries.js";

const { drizzle, kysely } = libraries;

const server = {
  id: () => id,
  leader: () => database.status().leader,
  nativeModules: () =>
    Object.keys(createRequire(import.meta.url).cache).filter((path) => path.endsWith(".node")),
  write(timeout) {
    const db = database.connectSync({ timeout: Number(timeout) });
    try {
      db.exec("INSERT INTO notes VALUES ('written')");
    } finally {
      db.close();
    }
  },
  writeBesideTransaction: () =>
    kysely.add("within", () => {
      assert.throws(() => drizzle.add("beside"), { code: "SQLITE_BUSY", message: /of this process/ });
      assert.ok(drizzle.has("migrated"));
    }),
};
const parts = { ...libraries, server };

createServer(async (request, response) => {
  const [, part, action, argument] = request.url.split("/");
  try {
    response.end(JSON.stringify((await parts[part][action](argument)) ?? null));
  } catch (error) {
    response.writeHead(500).end(inspect(error));
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening"));
