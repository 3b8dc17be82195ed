// Hono's server replaces `Request` and `Response`. With the argument "first", it does so before Synod is loaded.
import assert from "node:assert/strict";
import { once } from "node:events";
import { serve } from "@hono/node-server";
import { createClient } from "@libsql/client";
import { Hono } from "hono";
import { cors } from "hono/cors";

const app = new Hono();
async function listen() {
  const started = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 });
  await once(started, "listening");
  return started;
}

let server = process.argv[2] === "first" ? await listen() : null;
const { openDatabase } = await import("synod/database");
const database = openDatabase({ dataDir: ":memory:" });
await database.ready();
const client = createClient({ url: "http://synod", fetch: database.fetch });
await client.execute("CREATE TABLE visits (at)");
app.post("/visit", async (c) => c.json((await client.execute("INSERT INTO visits VALUES (7)")).rowsAffected));
app.use("/v3/*", cors());
app.all("/*", (c) => database.fetch(c.req.raw));
server ??= await listen();

const url = `http://127.0.0.1:${server.address().port}`;
assert.equal(await (await fetch(`${url}/visit`, { method: "POST" })).text(), "1");
assert.equal((await createClient({ url }).execute("SELECT at FROM visits")).rows[0].at, 7);
const refused = await fetch(`${url}/v3/pipeline`, { method: "POST", body: "{" });
assert.deepEqual([refused.status, (await refused.json()).code], [400, "PROTO_ERROR"]);
server.close();
await database.close();
