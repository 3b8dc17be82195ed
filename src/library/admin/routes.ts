// The routes of the admin port, which `synod sql serve` also has on its ports. Rules: without a token, a port that may
// be public tells only whether the replica is alive and ready; and only the admin sees SQL, or changes anything.

import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { printableLine } from "../../base/printable.js";
import { messageOf } from "../../base/thrown.js";
import { AILMENT_TEXTS } from "../faults/ailment-text.js";
import { MemberError } from "../replica/members/member-error.js";
import type { Administered } from "./administered.js";
import {
  databaseOf,
  kill,
  moveLeader,
  Refusal,
  removeMember,
  setCommandStopped,
  switchOver,
} from "./commands.js";
import type { Overview } from "./facts.js";
import { STATUS_PAGE } from "./page-source.js";

/** Each may do more than the one before. A monitor is whoever reaches the open port for metrics. */
const CALLERS = ["stranger", "monitor", "reader", "client", "admin"] as const;
export type Caller = (typeof CALLERS)[number];

interface Reply {
  readonly type: string;
  readonly body: string | AsyncIterable<Uint8Array>;
}

interface Route {
  readonly method: "GET" | "POST";
  readonly leastCaller: Caller;
  answer(administered: Administered, query: URLSearchParams): Promise<Reply>;
}

const READY_WAIT_MS = 500;
const HEADERS = {
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
};

const text = (line: string): Reply => ({ type: "text/plain; charset=utf-8", body: `${line}\n` });
const json = (value: object): Reply => ({ type: "application/json", body: `${JSON.stringify(value)}\n` });
const reading = (leastCaller: Caller, answer: Route["answer"]): Route => ({
  method: "GET",
  leastCaller,
  answer,
});

function command(
  parameter: string | null,
  run: (administered: Administered, value: string) => Promise<string>,
): Route {
  return {
    method: "POST",
    leastCaller: "admin",
    async answer(administered, query) {
      const done = await run(administered, (parameter && query.get(parameter)) ?? "");
      administered.logger?.info(
        { replica: administered.control.status().id },
        `admin command: ${printableLine(done)}`,
      );
      return text(done);
    },
  };
}

const ROUTES: Readonly<Record<string, Route>> = {
  // The page itself has no facts. It asks for the token.
  "/": reading("stranger", async () => ({ type: "text/html; charset=utf-8", body: STATUS_PAGE })),
  "/livez": reading("stranger", async (administered) => {
    checkAlive(administered);
    return text("alive");
  }),
  "/readyz": reading("stranger", async (administered) => {
    checkAlive(administered);
    if (administered.isStopping?.()) throw new Error("the replica is shutting down");
    await administered.control.ready({ signal: AbortSignal.timeout(READY_WAIT_MS) });
    const { waitsForUpgrade, alarms } = administered.control.status();
    if (waitsForUpgrade) throw new Error(alarms.join("\n") || "the upgrade waits for a replica");
    const [reason] = administered.volume?.againstServing() ?? [];
    if (reason !== undefined) throw new Error(reason.text);
    return text("ready");
  }),
  "/status": reading("monitor", async ({ control }) =>
    json({ ...control.status(), members: control.members() }),
  ),
  "/overview": reading("monitor", async ({ control, agent, database }) => {
    const { id, clusterId, leader, toleratedFailures, ailingVoters = [] } = control.status();
    const members = await agent.survey();
    return json({
      id,
      clusterId,
      leader,
      toleratedFailures,
      ailingVoters: ailingVoters.map((voter) => ({ ...voter, text: AILMENT_TEXTS[voter.ailment] })),
      members,
      isDatabase: database !== undefined,
    } satisfies Overview);
  }),
  "/metrics": reading("monitor", (administered) => administered.metrics()),
  "/backup": reading("client", async ({ control }) => ({
    type: "application/octet-stream",
    body: (await control.snapshot()).pieces,
  })),
  "/activity": reading("admin", async (administered) => json(await databaseOf(administered).activity())),
  "/kill": command("id", kill),
  "/remove-member": command("member", removeMember),
  "/move-leader": command("member", moveLeader),
  "/switchover": command("member", switchOver),
  "/stop-command": command(null, (administered) => setCommandStopped(administered, true)),
  "/start-command": command(null, (administered) => setCommandStopped(administered, false)),
};

function checkAlive({ database }: Administered): void {
  if (database?.isProgramHung()) throw new Error("the program's event loop is blocked");
}

/** Returns false, and does nothing, if there is no such route, or if it needs a token and the caller has none. */
export function answerRoute(
  administered: Administered,
  caller: Caller,
  request: IncomingMessage,
  response: ServerResponse,
): boolean {
  const [, path = "", query] = /^([^?]*)(.*)$/s.exec(request.url!)!;
  const route = Object.hasOwn(ROUTES, path) ? ROUTES[path] : undefined;
  if (route === undefined || route.method !== (request.method === "HEAD" ? "GET" : request.method))
    return false;
  const isAllowed = CALLERS.indexOf(caller) >= CALLERS.indexOf(route.leastCaller);
  if (!isAllowed && (caller === "stranger" || caller === "monitor")) return false;
  const answer = async (): Promise<void> => {
    if (!isAllowed)
      throw new Refusal(
        403,
        "this needs the admin token, and not this client's: set SYNOD_ADMIN_TOKEN for the server and for this command",
      );
    const { type, body } = await route.answer(administered, new URLSearchParams(query));
    response.writeHead(200, { "content-type": type, ...HEADERS });
    if (typeof body === "string") response.end(body);
    else await pipeline(body, response);
  };
  answer().catch((error: unknown) => {
    // The client of a backup sees that the answer is cut short.
    if (response.headersSent) response.destroy();
    else refuse(response, statusOf(error), caller === "stranger" ? "not ready" : messageOf(error));
  });
  return true;
}

export function refuse(response: ServerResponse, status: number, reason: string): void {
  const { type, body } = text(reason);
  response.writeHead(status, { "content-type": type, ...HEADERS }).end(body);
}

function statusOf(error: unknown): number {
  if (error instanceof Refusal) return error.status;
  return error instanceof MemberError ? 409 : 503;
}
