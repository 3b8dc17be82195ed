// Calls whose client sends a stream: messages both ways with backpressure, and every way in which they end.

import assert from "node:assert/strict";
import { connect, createServer } from "node:net";
import test, { type TestContext } from "node:test";
import { until } from "../../../../test/support/until.js";
import { NodeClock } from "../../../library/node/node-clock.js";
import type { ClientCall } from "../../../transport/grpc/client-call.js";
import type { GrpcError } from "../../../transport/grpc/codes.js";
import { SnapshotResponse } from "../../../transport/proto/gen/rpc.js";
import { connectGrpc } from "../../../transport/sockets/grpc-channel.js";
import { Accounts } from "../../kv/state/accounts.js";
import { Dispatch } from "../calls/dispatch.js";
import { DEFAULT_LIMITS } from "../calls/limits.js";
import { type CallContext, type Exchange, exchange } from "../calls/service.js";
import { SharedBudget } from "../calls/shared-budget.js";
import { UserCounts } from "../calls/user-counts.js";
import { GrpcTransport } from "./grpc-transport.js";
import { NO_ROUTES } from "./routes.js";

const PATH = "/etcdserverpb.Watch/Watch";
/** Any message with a number in it. */
type Messages = Exchange<SnapshotResponse, SnapshotResponse>;

async function echo(messages: Messages): Promise<void> {
  for (let message = await messages.next(); message !== null; message = await messages.next()) {
    await messages.send(message);
  }
}

/** A server with one method, and a client. */
async function serve(
  t: TestContext,
  handle: (messages: Messages, call: CallContext) => Promise<void> = echo,
) {
  const dispatch = new Dispatch([exchange(PATH, SnapshotResponse, SnapshotResponse, handle)], {
    gate: {
      admitAtOnce: () => undefined,
      identify: async () => undefined,
      denial: () => null,
      ended() {},
      follow: () => ({ caller: () => undefined, useToken: () => true }),
    },
    ofUsers: new UserCounts({ accounts: new Accounts() }, () => 0),
    clock: new NodeClock(),
    isLearner: () => false,
    refusalWithoutLeader: () => null,
    onBug: (error) => assert.ifError(error),
  });
  const budget = new SharedBudget(DEFAULT_LIMITS);
  const transport = new GrpcTransport({
    dispatch,
    served: dispatch.methods,
    budget,
    gateway: null,
    routes: NO_ROUTES,
    limits: DEFAULT_LIMITS,
    requestTimeoutMs: 10,
  });
  const server = createServer((socket) => transport.accept(socket));
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const { client, close } = await connectGrpc(connect(port, "127.0.0.1"), {
    authority: "a",
    userAgent: "test",
    timeoutMs: 10_000,
  });
  t.after(() => {
    close();
    server.close();
  });
  const open = (): ClientCall => client.open(PATH, {});
  return { dispatch, budget, open, counts: dispatch.counts.get(PATH)! };
}

const request = (number: number): Uint8Array =>
  SnapshotResponse.encode(SnapshotResponse.fromPartial({ remainingBytes: number })).finish();

async function reply(call: ClientCall): Promise<number | null> {
  const message = await call.next();
  return message && SnapshotResponse.decode(message).remainingBytes;
}

async function endOf(call: ClientCall): Promise<string> {
  return call.next().then(
    (message) => (message === null ? "ok" : "a message"),
    ({ code, message }: GrpcError) => `${code} ${message}`,
  );
}

test("messages go both ways, for longer than any request may take, until the client has no more", async (t) => {
  const { open, counts, budget } = await serve(t);
  const call = open();
  for (let id = 1; id <= 3; id += 1) {
    await call.send(request(id));
    assert.equal(await reply(call), id);
    await new Promise((resolve) => setTimeout(resolve, 15));
  }
  call.finish();
  assert.equal(await endOf(call), "ok");
  assert.deepEqual([...counts.ended], [[0, 1]]);
  assert.deepEqual([budget.streams, budget.bytes], [0, 0]);
});

test("a server that closes ends the stream, whatever its handler waits for", async (t) => {
  const { open, dispatch } = await serve(t);
  const call = open();
  await call.send(request(1));
  await reply(call);
  dispatch.close();
  assert.equal(await endOf(call), "14 etcdserver: server stopped");
  assert.equal(await endOf(open()), "14 etcdserver: server stopped");
});

test("a client that cancels ends the handler", async (t) => {
  const { open, counts, budget } = await serve(t);
  const call = open();
  await call.send(request(1));
  await reply(call);
  call.cancel();
  await until(() => budget.streams === 0);
  assert.deepEqual([...counts.ended], [[1, 1]]);
});

test("a message that is none ends the call", async (t) => {
  const { open } = await serve(t);
  const call = open();
  await call.send(Uint8Array.of(0xff, 0xff));
  assert.match(await endOf(call), /^13 grpc: failed to unmarshal the received message: /);
});

test("a client that does not read holds the handler back", async (t) => {
  const blob = new Uint8Array(10_000);
  let sent = 0;
  const { open, budget } = await serve(t, async (messages, { signal }) => {
    while (!signal.aborted) {
      await messages.send(SnapshotResponse.fromPartial({ remainingBytes: sent, blob }));
      sent += 1;
    }
  });
  const call = open();
  // The client's window opens only as messages are read.
  let before = -1;
  while (before !== sent || sent === 0) {
    before = sent;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  assert.ok(budget.bytes < 2 * blob.length, `${budget.bytes} bytes are held`);
  for (let next = 0; sent === before; next += 1) assert.equal(await reply(call), next);
  call.cancel();
  await until(() => budget.streams === 0);
});
