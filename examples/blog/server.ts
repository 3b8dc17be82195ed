// One replica of the blog, behind HTTP. Start three: node server.ts 1, 2 and 3. See examples/README.md.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { DrizzleQueryError } from "drizzle-orm";
import { drizzle } from "drizzle-orm/libsql";
import { migrate } from "drizzle-orm/libsql/migrator";
import { openDatabase } from "synod/database";
import { addPost, addUser, latestPosts, searchPosts } from "./blog.ts";
import * as schema from "./schema.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const database = openDatabase({ id, members, dataDir: `data/blog-${id}`, fileName: "synod" });
database.on("leader", ({ leader }) => leader === id && console.log("leading"));
await database.ready({ signal: AbortSignal.timeout(60_000) });
void database.crashed.then((error) => Promise.reject(error)); // ends the process

const db = drizzle({ connection: { url: "http://synod", fetch: database.fetch }, schema });
// Replicas that start together take turns, so each migration runs only once.
await database.exclusively(() => migrate(db, { migrationsFolder: "drizzle" }));

const routes: Record<string, (body: string, query: URLSearchParams) => Promise<unknown>> = {
  "POST /users": (name) => addUser(db, name),
  "POST /posts": (draft) => addPost(db, JSON.parse(draft)),
  "GET /posts": (_, query) => latestPosts(db, Number(query.get("limit") ?? 10)),
  "GET /search": (_, query) => searchPosts(db, query.get("q") ?? ""),
};

function statusOf(error: Error & { code?: string }): number {
  if (error instanceof SyntaxError || error.code?.startsWith("SQLITE_CONSTRAINT")) return 400;
  // After SQLITE_BUSY, nothing was written. After OUTCOME_UNKNOWN, the write may have been committed.
  return error.code === "SQLITE_BUSY" || error.code === "OUTCOME_UNKNOWN" ? 503 : 500;
}

const server = createServer(async (request, response) => {
  const [path, query] = request.url!.split("?");
  const route = routes[`${request.method} ${path}`];
  if (route === undefined) return response.writeHead(404).end();
  try {
    return response.end(`${JSON.stringify(await route(await text(request), new URLSearchParams(query)))}\n`);
  } catch (thrown) {
    const error = (thrown instanceof DrizzleQueryError ? thrown.cause : thrown) as Error;
    return response.writeHead(statusOf(error)).end(`${error}\n`);
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening on port", 7010 + id));

// The replica closes last, so that open requests can finish.
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => {
    server.close(() => database.close().then(() => process.exit()));
    setTimeout(() => server.closeAllConnections(), 2000); // a client may keep its connection busy
  });
