// An HTTP service on replicated SQLite, with the API of better-sqlite3. Start three: node sqlite-shop.ts 1, 2 and 3.
// Place an order with `curl -X PUT -d tea 127.0.0.1:7011/a-key`. The path is an idempotency key, so a failed request
// can be retried on any process without creating a second order.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { openDatabase } from "synod/database";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const database = openDatabase({ id, members, dataDir: `data/shop-${id}`, fileName: "synod" });
database.on("leader", ({ leader }) => leader === id && console.log("leading"));
await database.ready({ signal: AbortSignal.timeout(60_000) });
void database.crashed.then((error) => Promise.reject(error)); // ends the process

const db = database.connectSync();
await database.exclusively(async () => {
  db.exec(`CREATE TABLE IF NOT EXISTS orders (
    key TEXT PRIMARY KEY,
    item TEXT CHECK (item <> ''),
    at DEFAULT CURRENT_TIMESTAMP
  )`);
});

const insert = db.prepare("INSERT INTO orders (key, item) VALUES (?, ?) ON CONFLICT DO NOTHING");
const find = db.prepare("SELECT * FROM orders WHERE key = ?");
const latest = db.prepare("SELECT * FROM orders ORDER BY rowid DESC LIMIT 1000");
const order = db.transaction((key: string, item: string) => {
  insert.run(key, item);
  return find.get(key);
});

createServer(async (request, response) => {
  try {
    const item = await text(request);
    const result = request.method === "PUT" ? order(request.url!.slice(1), item) : latest.all();
    response.end(`${JSON.stringify(result)}\n`);
  } catch (error) {
    const isBadRequest = (error as { code?: string }).code === "SQLITE_CONSTRAINT_CHECK";
    response.writeHead(isBadRequest ? 400 : 503).end(`${error}\n`);
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening"));
