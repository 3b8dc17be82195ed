// One node of the wallets, behind HTTP. Start three: node server.ts 1, 2 and 3. docs/objects/messages.md explains the
// rest.
import { createServer, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { CommandRefused, createNode } from "synod/objects";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const objects = new URL("./wallet.ts", import.meta.url);
const node = createNode<typeof import("./wallet.ts")>({ id, members, dataDir: `data/${id}`, objects });
node.on("fault", ({ text }) => console.error(text));
await node.ready({ signal: AbortSignal.timeout(60_000) });
void node.crashed.then((error) => Promise.reject(error)); // ends the process

class BadRequest extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

function name(value: unknown, what: string): string {
  if (typeof value === "string" && /^[\w-]{1,64}$/.test(value)) return value;
  throw new BadRequest(400, `${what} must have 1 to 64 letters, digits, _ and -`);
}

function amount(value: unknown, what: string): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= 1e9) return value;
  throw new BadRequest(400, `${what} must be a whole number from 1 to 1,000,000,000`);
}

async function fieldsOf(request: IncomingMessage): Promise<Record<string, unknown>> {
  const length = request.headers["content-length"];
  if (length === undefined) throw new BadRequest(411, "the request needs a Content-Length");
  if (Number(length) > 4096) throw new BadRequest(413, "the body has more than 4,096 bytes");
  const body = await json(request).catch(() => Promise.reject(new BadRequest(400, "the body is not JSON")));
  return Object(body);
}

async function serve(request: IncomingMessage): Promise<unknown> {
  const [, key, action] = /^\/wallets\/([^/]*)(?:\/([^/]+))?$/.exec(request.url ?? "") ?? [];
  if (key === undefined) throw new BadRequest(404, "there is no such path");
  const { commands, queries } = node.objects.wallet.get(name(key, "a wallet's name"));
  const method = action === undefined ? "GET" : "POST";
  if (request.method !== method) throw new BadRequest(405, `this path needs ${method}`);
  if (action === undefined) return queries.balance();

  const options = { once: name(request.headers["idempotency-key"], "the header Idempotency-Key") };
  const { id, to, cents, ms } = await fieldsOf(request);
  switch (action) {
    case "deposit":
      return commands.deposit(amount(cents, "cents"), options);
    case "pay":
      return commands.pay({ to: name(to, "to"), cents: amount(cents, "cents") }, options);
    case "hold":
      return commands.hold(
        { id: name(id, "id"), cents: amount(cents, "cents"), ms: amount(ms, "ms") },
        options,
      );
    case "capture":
      return commands.capture({ id: name(id, "id"), to: name(to, "to") }, options);
    default:
      throw new BadRequest(404, "unknown action");
  }
}

function failure(error: Error): [status: number, body: object] {
  if (error instanceof BadRequest) return [error.status, { error: error.message }];
  if (error instanceof CommandRefused) {
    const { code, message } = error.cause as Error & { code?: string };
    return [code === undefined ? 500 : 409, { code, error: message }];
  }
  // The command may have run or not. The client repeats it with the same key, through any node.
  return [503, { error: error.message }];
}

createServer((request, response) => {
  const answer = ([status, body]: [number, unknown]) =>
    response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`);
  void serve(request).then(
    (body) => answer([200, body ?? { ok: true }]),
    (error) => answer(failure(error)),
  );
}).listen(7010 + id, "127.0.0.1", () => console.log(`listening on http://127.0.0.1:${7010 + id}`));
