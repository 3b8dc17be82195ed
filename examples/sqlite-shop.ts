// An HTTP service on a replicated SQLite database. Start three: node sqlite-shop.ts 1, 2 and 3. Then order with
// `curl -X PUT -d tea 127.0.0.1:7011/a-key`. After an error, repeat that on any process: a key is ordered only once.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { CommandRefused, createReplica } from "synod";
import { sqliteMachine } from "synod/sqlite";

const shop = () =>
  sqliteMachine({
    migrations: [
      "CREATE TABLE orders (key TEXT PRIMARY KEY, item TEXT CHECK (item <> ''), at DEFAULT CURRENT_TIMESTAMP)",
    ],
    commands: {
      order(db, { key, item }: { key: string; item: string }) {
        db.prepare("INSERT INTO orders (key, item) VALUES (?, ?) ON CONFLICT DO NOTHING").run(key, item);
        return db.prepare("SELECT * FROM orders WHERE key = ?").get(key);
      },
    },
    queries: { latest: (db) => db.prepare("SELECT * FROM orders ORDER BY rowid DESC LIMIT 1000").all() },
  });

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = createReplica({ id, members, dataDir: `data/shop-${id}`, machine: shop });
replica.lead(async () => console.log("leading"));
await replica.ready({ signal: AbortSignal.timeout(60_000) });

createServer(async (request, response) => {
  try {
    const order = { key: request.url!.slice(1), item: await text(request) };
    const answer = request.method === "PUT" ? replica.commands.order(order) : replica.queries.latest();
    response.end(`${JSON.stringify(await answer)}\n`);
  } catch (error) {
    response.writeHead(error instanceof CommandRefused ? 400 : 503).end(`${error}\n`);
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening"));
