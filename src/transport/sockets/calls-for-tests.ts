// For tests: a gRPC server with a few methods, on a free port of the loopback interface.
import { createServer } from "node:net";
import type { TestContext } from "node:test";
import { GrpcCode, GrpcError } from "../grpc/codes.js";
import type { CallBudget, GrpcMethod, ServerCall } from "../grpc/server-call.js";
import { encodeHeaders } from "../http2/header-encoder.js";
import { type ConnectionLimits, DEFAULT_CONNECTION_LIMITS } from "../http2/limits.js";
import { GrpcConnections } from "./grpc-connections.js";

export class BudgetForTests implements CallBudget {
  maxBytes = 10_000_000;
  calls = 0;
  bytes = 0;

  begin(): null {
    this.calls += 1;
    return null;
  }

  end(): void {
    this.calls -= 1;
  }

  hold(bytes: number): boolean {
    if (this.bytes + bytes > this.maxBytes) return false;
    this.bytes += bytes;
    return true;
  }

  holdAnswer(bytes: number): void {
    this.bytes += bytes;
  }

  allows(): boolean {
    return true;
  }

  tooMuch(): GrpcError {
    return new GrpcError(GrpcCode.resourceExhausted, "too much at once");
  }
}

export interface Calls {
  readonly port: number;
  readonly budget: BudgetForTests;
  /** Calls of `/t.T/Hold` and `/t.T/HoldBriefly`, which wait until the test ends them. */
  readonly held: ServerCall[];
  readonly connections: GrpcConnections;
}

export const MAX_MESSAGE_BYTES = 2 * 1024 * 1024;

/** Runs until the test ends. */
export async function serveCalls(t: TestContext, limits: Partial<ConnectionLimits> = {}): Promise<Calls> {
  const budget = new BudgetForTests();
  const held: ServerCall[] = [];
  const methods = new Map<string, GrpcMethod>();
  const unary = (name: string, serve: GrpcMethod["serve"], timeLimitMs = 20_000): void => {
    methods.set(`/t.T/${name}`, { takesStream: false, timeLimitMs, serve });
  };
  unary("Echo", (call, request) => call.reply(request));
  unary("Hold", (call) => held.push(call));
  unary("HoldBriefly", (call) => held.push(call), 100);
  unary("Fail", (call) => call.fail(GrpcCode.notFound, "no “such” thing: 100 %"));
  unary("Metadata", (call) => {
    const bytes = call.binaryMetadata("key-bin") ?? new Uint8Array(0);
    call.reply(Buffer.concat([Buffer.from(`${call.metadata("key")} `), bytes]));
  });
  unary("Repeat", async (call, request) => {
    for (let i = 0; i < 100; i += 1) await call.send(request);
    call.end();
  });
  methods.set("/t.T/EchoAll", {
    takesStream: true,
    timeLimitMs: Number.POSITIVE_INFINITY,
    serve: async (call) => {
      for (let message = await call.next(); message !== null; message = await call.next())
        await call.send(message);
      call.end();
    },
  });
  const connections = new GrpcConnections({
    methods,
    budget,
    maxMessageBytes: MAX_MESSAGE_BYTES,
    arrivalTimeoutMs: 20_000,
    limits: { ...DEFAULT_CONNECTION_LIMITS, ...limits },
    acceptPlain: (stream, list) => {
      stream.sendHeaders(encodeHeaders([":status", "200", "content-type", "text/plain"]));
      stream.sendData(Buffer.from(`plain ${list.get(":path")}`));
      stream.sendEnd(null);
      return null;
    },
  });
  const server = createServer((socket) => connections.accept(socket));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    connections.close();
    server.close();
  });
  return { port: (server.address() as { port: number }).port, budget, held, connections };
}
