// One replica of the blog, with HTTP. Start three: node server.ts 1, 2 and 3. docs/other-sql/drizzle.md explains the
// rest.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { CommandRefused, createReplica } from "synod";
import { blog } from "./blog.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const replica = createReplica({ id, members, dataDir: `data/blog-${id}`, machine: blog });
await replica.ready({ signal: AbortSignal.timeout(60_000) });
for (const signal of ["SIGINT", "SIGTERM"])
  process.once(signal, () => replica.close().then(() => process.exit()));
replica.crashed.then((error) => {
  console.error(error);
  process.exit(1);
});

const routes: Record<string, (body: string, query: URLSearchParams) => Promise<unknown>> = {
  "POST /users": (name) => replica.commands.join(name),
  "POST /posts": (draft) => replica.commands.post(JSON.parse(draft)),
  "GET /posts": (_, query) => replica.queries.feed(Number(query.get("limit") ?? 10)),
  "GET /search": (_, query) => replica.queries.search(query.get("q") ?? ""),
};

createServer(async (request, response) => {
  const [path, query] = request.url!.split("?");
  const route = routes[`${request.method} ${path}`];
  if (route === undefined) return response.writeHead(404).end();
  try {
    return response.end(`${JSON.stringify(await route(await text(request), new URLSearchParams(query)))}\n`);
  } catch (error) {
    const isBad = error instanceof CommandRefused || error instanceof SyntaxError;
    return response.writeHead(isBad ? 400 : 503).end(`${error}\n`);
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening on port", 7010 + id));
