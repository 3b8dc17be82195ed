// Our client over a real socket, with our own server and with @grpc/grpc-js.
import assert from "node:assert/strict";
import { connect as connectSocket, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { Server, ServerCredentials, type ServerUnaryCall, type ServerWritableStream } from "@grpc/grpc-js";
import { until } from "../../../test/support/until.js";
import { GrpcError } from "../grpc/codes.js";
import { MAX_MESSAGE_BYTES, serveCalls } from "./calls-for-tests.js";
import { connectGrpc, type GrpcChannel } from "./grpc-channel.js";

const dial = (port: number, timeoutMs = 20_000): Promise<GrpcChannel> =>
  connectGrpc(connectSocket(port, "127.0.0.1"), { authority: `a:${port}`, timeoutMs, userAgent: "test" });

async function connect(t: TestContext, port: number): Promise<GrpcChannel> {
  const channel = await dial(port);
  t.after(() => channel.close());
  return channel;
}

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text));
const text = (message: Uint8Array): string => Buffer.from(message).toString();

/** Returns how a call failed; rejects if it succeeded. */
async function failureOf(outcome: Promise<unknown>): Promise<[number, string]> {
  const error = await outcome.then(
    () => assert.fail("the call succeeded"),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof GrpcError, String(error));
  return [error.code, error.message];
}

test("many unary calls of every size at once", async (t) => {
  const { port, budget } = await serveCalls(t);
  const { client } = await connect(t, port);
  const sizes = [0, 1, 16_379, 16_380, 70_000, 2 * 1024 * 1024];
  const answers = await Promise.all(
    sizes.map((size) => client.unary("/t.T/Echo", new Uint8Array(size).fill(size))),
  );
  assert.deepEqual(
    answers.map((answer) => answer.length),
    sizes,
  );
  for (const answer of answers) assert.ok(answer.every((byte) => byte === (answer.length & 0xff)));
  await until(() => budget.calls === 0);
  assert.equal(budget.bytes, 0);
});

test("failed calls have the right code and text, also if the transport rejects them", async (t) => {
  const { port, budget } = await serveCalls(t);
  const { client } = await connect(t, port);
  const fail = (path: string, size = 0) => failureOf(client.unary(path, new Uint8Array(size)));
  assert.deepEqual(await fail("/t.T/Fail"), [5, "no “such” thing: 100 %"]);
  assert.deepEqual(await fail("/t.T/Nothing"), [12, "unknown method Nothing for service t.T"]);
  assert.deepEqual(await fail("/t.U/Nothing"), [12, "unknown service t.U"]);
  const tooLarge = "Received message larger than max (2097153 vs 2097152)";
  assert.deepEqual(await fail("/t.T/Echo", 2 * 1024 * 1024 + 1), [8, tooLarge]);
  budget.maxBytes = 1000;
  assert.deepEqual(await fail("/t.T/Echo", 10_000), [8, "too much at once"]);
  assert.equal(text(await client.unary("/t.T/Echo", bytes("on"))), "on");
});

test("metadata can be text or bytes", async (t) => {
  const { port } = await serveCalls(t);
  const { client } = await connect(t, port);
  const metadata = { key: "grüße", "key-bin": Uint8Array.of(0, 255, 10) };
  const answer = await client.unary("/t.T/Metadata", new Uint8Array(0), { metadata, timeoutMs: 20_000 });
  assert.deepEqual(answer, Uint8Array.from([...Buffer.from("grüße "), 0, 255, 10]));
});

test("a server sends as fast as the client reads, without blocking other calls", async (t) => {
  const { port, budget } = await serveCalls(t);
  const { client } = await connect(t, port);
  const call = client.open("/t.T/Repeat");
  const message = new Uint8Array(1024 * 1024).fill(7);
  await call.send(message);
  call.finish();
  assert.deepEqual(await call.next(), message);
  assert.equal(text(await client.unary("/t.T/Echo", bytes("quick"))), "quick");
  assert.equal(budget.calls, 1, "most of the hundred messages have not been sent yet");
  assert.ok(budget.bytes <= 3 * message.length, "only the request and one answer are in memory");
  for (let i = 1; i < 100; i += 1) assert.equal((await call.next())!.length, message.length);
  assert.equal(await call.next(), null);
  await until(() => budget.calls === 0);
  assert.equal(budget.bytes, 0);
});

test("both sides can send messages on one call", async (t) => {
  const { port } = await serveCalls(t);
  const { client } = await connect(t, port);
  const call = client.open("/t.T/EchoAll");
  for (const word of ["one", "two", "x".repeat(3_000_000).slice(0, 2_000_000)]) {
    const sent = call.send(bytes(word));
    assert.equal(text((await call.next())!), word);
    await sent;
  }
  call.finish();
  assert.equal(await call.next(), null);
});

test("a message that is refused ends its call, even if the method is waiting for it", async (t) => {
  const { port, budget } = await serveCalls(t);
  const { client } = await connect(t, port);
  const call = client.open("/t.T/EchoAll");
  void call.send(new Uint8Array(MAX_MESSAGE_BYTES + 1));
  assert.equal((await failureOf(call.next()))[0], 8);
  await until(() => budget.calls === 0);
  assert.equal(budget.bytes, 0);
});

test("a method is told that its client has canceled, and the call counts until the method ends it", async (t) => {
  const { port, budget, held } = await serveCalls(t);
  const { client } = await connect(t, port);
  const call = client.open("/t.T/Hold");
  await Promise.all([call.send(bytes("a")), call.finish(), until(() => held.length === 1)]);
  const heard: boolean[] = [];
  held[0]!.onCancel((isGone) => heard.push(isGone));
  call.cancel();
  assert.deepEqual(await failureOf(call.next()), [1, "the call was canceled"]);
  await until(() => heard.length === 1);
  assert.deepEqual([heard, budget.calls], [[true], 1]);
  held[0]!.reply(new Uint8Array(10));
  assert.deepEqual([budget.calls, budget.bytes], [0, 0]);
});

test("thousands of calls can be canceled at once without affecting the connection", async (t) => {
  const { port, budget, held } = await serveCalls(t);
  const { client } = await connect(t, port);
  for (let round = 0; round < 2; round += 1) {
    const calls = Array.from({ length: 3000 }, () => client.open("/t.T/Hold"));
    for (const call of calls) {
      void call.send(bytes("a"));
      call.finish();
    }
    await until(() => held.length === calls.length);
    const other = client.unary("/t.T/Echo", bytes("still here"));
    for (const call of calls) call.cancel();
    assert.equal(text(await other), "still here");
    assert.equal(budget.calls, calls.length, "their methods are still running");
    for (const call of held.splice(0)) call.fail(14, "given up");
    assert.equal(budget.calls, 0);
  }
});

test("after its time limit a call is answered by its method, never as late or canceled", async (t) => {
  const { port, held } = await serveCalls(t);
  const { client } = await connect(t, port);
  const answer = failureOf(client.unary("/t.T/HoldBriefly", bytes("a")));
  await until(() => held.length === 1);
  const isGone = await new Promise((resolve) => held[0]!.onCancel(resolve));
  assert.equal(isGone, false);
  held[0]!.fail(14, "request timed out");
  assert.deepEqual(await answer, [14, "request timed out"]);
  const late = failureOf(client.unary("/t.T/Hold", bytes("a"), { timeoutMs: 10 }));
  assert.equal((await late)[0], 4, "the client cancels by itself");
});

test("when the server closes, it answers calls in progress and refuses new ones", async (t) => {
  const { port, held, connections } = await serveCalls(t);
  const channel = await connect(t, port);
  const answer = channel.client.unary("/t.T/Hold", bytes("a"));
  await until(() => held.length === 1);
  connections.close();
  await until(() => !channel.isOpen);
  assert.throws(() => channel.client.open("/t.T/Echo"), GrpcError);
  held[0]!.reply(bytes("done"));
  assert.equal(text(await answer), "done");
});

test("the error tells a port without HTTP/2 from one where nothing listens", async (t) => {
  const silent = createServer((socket) => socket.resume().end("HTTP/1.1 400 Bad Request\r\n\r\n"));
  await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
  const { port } = silent.address() as { port: number };
  await assert.rejects(dial(port), /does not speak HTTP\/2/);
  await new Promise((resolve) => silent.close(resolve));
  await assert.rejects(dial(port), /ECONNREFUSED/);
  const mute = createServer(() => {});
  await new Promise<void>((resolve) => mute.listen(0, "127.0.0.1", resolve));
  t.after(() => mute.close());
  const { port: mutePort } = mute.address() as { port: number };
  await assert.rejects(dial(mutePort, 50), /no reply in time/);
});

test("works with a server of @grpc/grpc-js", async (t) => {
  const server = new Server();
  const same = (value: Buffer) => value;
  server.register(
    "/t.T/Echo",
    (call: ServerUnaryCall<Buffer, Buffer>, callback: (error: object | null, value?: Buffer) => void) => {
      if (call.request.length > 0) callback(null, call.request);
      else callback({ code: 9, details: "nothing to “echo”" });
    },
    same,
    same,
    "unary",
  );
  server.register(
    "/t.T/Repeat",
    (call: ServerWritableStream<Buffer, Buffer>) => {
      for (let i = 0; i < 3; i += 1) call.write(call.request);
      call.end();
    },
    same,
    same,
    "serverStream",
  );
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    ),
  );
  t.after(() => server.forceShutdown());
  const { client } = await connect(t, port);
  const large = new Uint8Array(1_000_000).fill(3);
  assert.deepEqual(await client.unary("/t.T/Echo", large, { timeoutMs: 20_000 }), large);
  assert.deepEqual(await failureOf(client.unary("/t.T/Echo", new Uint8Array(0))), [9, "nothing to “echo”"]);
  const call = client.open("/t.T/Repeat");
  await call.send(bytes("again"));
  call.finish();
  for (let i = 0; i < 3; i += 1) assert.equal(text((await call.next())!), "again");
  assert.equal(await call.next(), null);
});
