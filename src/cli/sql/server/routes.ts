// What `synod sql serve` answers besides SQL. The port for clients may be public, so without the token it tells only
// whether the replica is alive and ready.
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { messageOf } from "../../../base/thrown.js";
import type { ReplicatedDatabase } from "../../../database/program/api.js";

/** Each may see more than the one before. A monitor is whoever reaches the port for metrics. */
export type Caller = "stranger" | "monitor" | "client";

export interface Served {
  readonly database: ReplicatedDatabase;
  readonly metrics: { metrics(): Promise<string> };
}

interface Route {
  readonly callers: readonly Caller[];
  readonly type: string;
  body(served: Served): Promise<string | AsyncIterable<Uint8Array>>;
}

const TEXT = "text/plain; charset=utf-8";
const READY_WAIT_MS = 500;

const ROUTES: Readonly<Record<string, Route>> = {
  "/livez": { callers: ["stranger", "monitor", "client"], type: TEXT, body: async () => "alive\n" },
  "/readyz": {
    callers: ["stranger", "monitor", "client"],
    type: TEXT,
    async body({ database }) {
      await database.ready({ signal: AbortSignal.timeout(READY_WAIT_MS) });
      const { waitsForUpgrade, alarms } = database.status();
      if (waitsForUpgrade) throw new Error(alarms.join("\n") || "the upgrade waits for a replica");
      return "ready\n";
    },
  },
  "/status": {
    callers: ["monitor", "client"],
    type: "application/json",
    body: async ({ database }) =>
      `${JSON.stringify({ ...database.status(), members: database.members() })}\n`,
  },
  "/metrics": {
    callers: ["monitor", "client"],
    type: `${TEXT}; version=0.0.4`,
    body: ({ metrics }) => metrics.metrics(),
  },
  "/backup": {
    callers: ["client"],
    type: "application/octet-stream",
    body: async ({ database }) => (await database.snapshot()).pieces,
  },
};

/** Returns false, and does nothing, if the caller has no such route. */
export function answerRoute(
  served: Served,
  caller: Caller,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const path = request.url!.split("?")[0]!;
  if (!Object.hasOwn(ROUTES, path) || !["GET", "HEAD"].includes(request.method!)) return false;
  const route = ROUTES[path]!;
  if (!route.callers.includes(caller)) return false;
  send(served, route, response).catch((error: unknown) => {
    // The client of a backup sees that the answer is cut short.
    if (response.headersSent) response.destroy();
    else
      response
        .writeHead(503, { "content-type": TEXT })
        .end(`${caller === "stranger" ? "not ready" : messageOf(error)}\n`);
  });
  return true;
}

async function send(served: Served, route: Route, response: ServerResponse): Promise<void> {
  const body = await route.body(served);
  response.writeHead(200, { "content-type": route.type, "cache-control": "no-store" });
  if (typeof body === "string") response.end(body);
  else await pipeline(body, response);
}
