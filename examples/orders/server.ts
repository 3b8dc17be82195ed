// One replica of a live list of orders. Start three: node server.ts 1, 2 and 3. See docs/database/live-queries.md.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { desc } from "drizzle-orm";
import { drizzle } from "drizzle-orm/libsql";
import { migrate } from "drizzle-orm/libsql/migrator";
import { openDatabase } from "synod/database";
import { orders } from "./schema.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const database = openDatabase({ id, members, dataDir: `data/orders-${id}`, fileName: "synod" });
database.on("leader", ({ leader }) => leader === id && console.log("leading"));
await database.ready({ signal: AbortSignal.timeout(60_000) });
void database.crashed.then((error) => Promise.reject(error)); // ends the process

const db = drizzle({ connection: { url: "http://synod", fetch: database.fetch } });
await database.exclusively(() => migrate(db, { migrationsFolder: "drizzle" }));
const newest = () => db.select().from(orders).orderBy(desc(orders.number)).limit(20);
const page = readFileSync("index.html");

async function sendOrders(response: ServerResponse) {
  const left = new AbortController();
  const { signal } = left;
  response.on("close", () => left.abort()).setHeader("content-type", "text/event-stream");
  for await (const rows of database.watch(newest, { tables: ["orders"], signal })) {
    const event = `retry: 500\ndata: ${JSON.stringify({ replica: id, rows })}\n\n`;
    if (!response.write(event)) await once(response, "drain", { signal });
  }
}

async function answer(request: IncomingMessage, response: ServerResponse) {
  const { pathname, searchParams } = new URL(request.url!, "http://orders");
  if (pathname !== "/orders") return response.setHeader("content-type", "text/html").end(page);
  if (request.method !== "PUT") return sendOrders(response);
  const { key, item } = Object.fromEntries(searchParams);
  if (!key || !item) return response.writeHead(400).end("an order needs a key and an item");
  await db.insert(orders).values({ key, item, takenBy: id }).onConflictDoNothing();
  return response.end();
}

createServer((request, response) => {
  answer(request, response).catch((error) => {
    if (error.name !== "AbortError") console.error(error);
    response.destroy(); // the page tries again
  });
}).listen(7010 + id, "127.0.0.1", () => console.log(`open http://127.0.0.1:${7010 + id}`));
