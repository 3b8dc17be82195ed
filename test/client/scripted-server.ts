// A server whose answers are written by the test.
import { createServer, type Socket } from "node:net";
import type { TestContext } from "node:test";
import type { ServerCall } from "../../src/transport/grpc/server-call.js";
import { DEFAULT_CONNECTION_LIMITS } from "../../src/transport/http2/limits.js";
import { encodeMessage } from "../../src/transport/proto/encode.js";
import { AuthDefinition } from "../../src/transport/proto/gen/auth.js";
import { KVDefinition, LeaseDefinition, WatchDefinition } from "../../src/transport/proto/gen/rpc.js";
import { SessionDefinition } from "../../src/transport/proto/gen/session.js";
import { BudgetForTests } from "../../src/transport/sockets/calls-for-tests.js";
import { GrpcConnections } from "../../src/transport/sockets/grpc-connections.js";

export interface ScriptedServer {
  readonly endpoint: string;
  /** The names of the methods that were called, in order. */
  readonly called: string[];
  /** Breaks all connections. */
  disconnect(): void;
  /** Its connections stay open, but it reads nothing more from them, like a paused process. */
  pause(): void;
}

const { put, range } = KVDefinition.methods;
const { open } = SessionDefinition.methods;
const HEADER = { clusterId: 1n, memberId: 1n, revision: 1, raftTerm: 1 };

/** Answers like an empty store. */
export function answerKv(call: ServerCall, name: string): void {
  const { requestType: _, responseType } = name === "Put" ? put : range;
  call.reply(
    encodeMessage(responseType as typeof range.responseType, {
      header: HEADER,
      kvs: [],
      more: false,
      count: 0,
    }),
  );
}

/** Closed at the end of the test. With `hasSessions`, clients can also call `Open`, which etcd does not have. */
export async function serveScript(
  t: TestContext,
  answer: (call: ServerCall, name: string, server: ScriptedServer, request: Uint8Array) => void,
  hasSessions = false,
): Promise<ScriptedServer> {
  const called: string[] = [];
  const sockets = new Set<Socket>();
  const served = [KVDefinition, LeaseDefinition, WatchDefinition, AuthDefinition].flatMap(
    ({ fullName, methods }) =>
      Object.values(methods).map(({ name }): { service: string; name: string } => ({
        service: fullName,
        name,
      })),
  );
  if (hasSessions) served.push({ service: SessionDefinition.fullName, name: open.name });
  const methods = new Map(
    served.map(({ service, name }) => [
      `/${service}/${name}`,
      {
        takesStream: name === "Watch",
        timeLimitMs: 60_000,
        serve: (call: ServerCall, request: Uint8Array) => {
          called.push(name);
          answer(call, name, server, request);
        },
      },
    ]),
  );
  const connections = new GrpcConnections({
    methods,
    budget: new BudgetForTests(),
    maxMessageBytes: 1_000_000,
    arrivalTimeoutMs: 20_000,
    limits: DEFAULT_CONNECTION_LIMITS,
    acceptPlain: () => null,
  });
  const listener = createServer((socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    connections.accept(socket);
  });
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const server: ScriptedServer = {
    endpoint: `127.0.0.1:${(listener.address() as { port: number }).port}`,
    called,
    disconnect: () => {
      for (const socket of sockets) socket.destroy();
    },
    pause: () => {
      for (const socket of sockets) socket.removeAllListeners("data");
    },
  };
  t.after(() => {
    listener.close();
    server.disconnect();
  });
  return server;
}
