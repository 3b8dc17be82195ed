// Our server with third-party clients: @grpc/grpc-js, and Node's HTTP/2.
import assert from "node:assert/strict";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { until } from "../../../test/support/until.js";
import { MAX_MESSAGE_BYTES, serveCalls } from "./calls-for-tests.js";

const same = (bytes: Buffer): Buffer => bytes;

function connect(t: TestContext, port: number, options: Record<string, string | number> = {}): Client {
  const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
    "grpc.use_local_subchannel_pool": 1,
    "grpc.max_receive_message_length": -1,
    ...options,
  });
  t.after(() => client.close());
  return client;
}

function unary(client: Client, method: string, request: Buffer, metadata = new Metadata()): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(`/t.T/${method}`, same, same, request, metadata, (error, answer) =>
      error === null ? resolve(answer!) : reject(error),
    );
  });
}

test("@grpc/grpc-js: answers, failures, metadata and different deadlines", async (t) => {
  const { port } = await serveCalls(t);
  const client = connect(t, port);
  for (const size of [0, 5, 100_000]) {
    assert.deepEqual(await unary(client, "Echo", Buffer.alloc(size, 1)), Buffer.alloc(size, 1));
  }
  await assert.rejects(unary(client, "Fail", Buffer.alloc(0)), ({ code, details }: ServiceError) => {
    assert.deepEqual([code, details], [5, "no “such” thing: 100 %"]);
    return true;
  });
  const metadata = new Metadata();
  metadata.set("key", "value");
  metadata.set("key-bin", Buffer.of(1, 2));
  assert.deepEqual(
    await unary(client, "Metadata", Buffer.alloc(0), metadata),
    Buffer.from("value \u0001\u0002"),
  );
  const calls = Array.from({ length: 200 }, (_, i) => {
    const deadline = Date.now() + 20_000 + 997 * i;
    return new Promise<Buffer>((resolve, reject) => {
      const request = Buffer.from(String(i));
      client.makeUnaryRequest("/t.T/Echo", same, same, request, { deadline }, (error, answer) =>
        error === null ? resolve(answer!) : reject(error),
      );
    });
  });
  assert.deepEqual(
    (await Promise.all(calls)).map(String),
    calls.map((_, i) => String(i)),
  );
});

test("@grpc/grpc-js: streams in both directions", async (t) => {
  const { port } = await serveCalls(t);
  const client = connect(t, port);
  const message = Buffer.alloc(500_000, 9);
  const repeated: Buffer[] = [];
  for await (const answer of client.makeServerStreamRequest("/t.T/Repeat", same, same, message))
    repeated.push(answer);
  assert.equal(repeated.length, 100);
  assert.ok(repeated.every((answer) => answer.equals(message)));
  const call = client.makeBidiStreamRequest("/t.T/EchoAll", same, same);
  const echoed: string[] = [];
  call.on("data", (answer: Buffer) => {
    echoed.push(String(answer));
    if (echoed.length < 5) call.write(Buffer.from(`m${echoed.length}`));
    else call.end();
  });
  call.write(Buffer.from("m0"));
  await new Promise((resolve) => call.on("end", resolve));
  assert.deepEqual(echoed, ["m0", "m1", "m2", "m3", "m4"]);
});

test("@grpc/grpc-js: compressed requests, limited by their unpacked size", async (t) => {
  const { port } = await serveCalls(t);
  for (const algorithm of [1, 2]) {
    const client = connect(t, port, { "grpc.default_compression_algorithm": algorithm });
    const request = Buffer.alloc(MAX_MESSAGE_BYTES, "a");
    assert.ok((await unary(client, "Echo", request)).equals(request));
    const bomb = unary(client, "Echo", Buffer.alloc(MAX_MESSAGE_BYTES + 1));
    await assert.rejects(bomb, ({ code }: ServiceError) => code === 8);
  }
});

interface Answer {
  readonly status: number | undefined;
  readonly headers: Record<string, string | string[] | undefined>;
  readonly body: string;
}

function request(
  session: ClientHttp2Session,
  headers: Record<string, string>,
  body?: Buffer,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const stream = session.request(headers, { endStream: body === undefined });
    let answer: Answer = { status: undefined, headers: {}, body: "" };
    stream.on("response", (fields) => {
      answer = { status: fields[":status"], headers: { ...fields } as Answer["headers"], body: "" };
    });
    stream.on("trailers", (fields) => {
      answer = { ...answer, headers: { ...answer.headers, ...fields } as Answer["headers"] };
    });
    const chunks: Buffer[] = [];
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    stream.on("error", reject);
    stream.on("close", () => resolve({ ...answer, body: Buffer.concat(chunks).toString() }));
    if (body !== undefined) stream.end(body);
  });
}

test("Node.js: plain requests, unusual authorities, and invalid requests", async (t) => {
  const { port } = await serveCalls(t);
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  t.after(() => session.close());
  const plain = await request(session, { ":path": "/health" });
  assert.deepEqual([plain.status, plain.body], [200, "plain /health"]);
  const grpc = { ":method": "POST", "content-type": "application/grpc+proto", te: "trailers" };
  const message = Buffer.from("\0\0\0\0\u0002hi", "latin1");
  for (const authority of [
    "#initially=[http://127.0.0.1:1;http://127.0.0.1:2]",
    "http://host:2379",
    "",
    "a b",
  ]) {
    const answer = await request(
      session,
      { ...grpc, ":path": "/t.T/Echo", ":authority": authority },
      message,
    );
    assert.deepEqual([answer.headers["grpc-status"], answer.body], ["0", message.toString()], authority);
  }
  // The server does not wait for the end of a request that has too many messages.
  const endless = session.request({ ...grpc, ":path": "/t.T/Echo" }, { endStream: false });
  endless.write(Buffer.concat([message, message]));
  const ended = new Promise((resolve) =>
    endless.once("response", (fields) => resolve(fields["grpc-status"])),
  );
  assert.equal(await ended, "13");
  const statusOf = async (headers: Record<string, string>, body: Buffer) =>
    (await request(session, { ...grpc, ":path": "/t.T/Echo", ...headers }, body)).headers["grpc-status"];
  assert.equal(await statusOf({}, Buffer.alloc(0)), "13", "no message");
  assert.equal(await statusOf({}, message.subarray(0, 6)), "13", "half a message");
  assert.equal(await statusOf({}, Buffer.concat([message, message])), "13", "two messages");
  assert.equal(await statusOf({ "grpc-timeout": "soon" }, message), "13");
  assert.equal(await statusOf({ "grpc-encoding": "br" }, message), "12");
  const packed = gzipSync("hi");
  const compressed = Buffer.concat([Buffer.of(1, 0, 0, 0, packed.length), packed]);
  assert.equal(await statusOf({}, compressed), "13", "compressed without naming the encoding");
  assert.equal(
    await statusOf({ "grpc-encoding": "deflate" }, compressed),
    "13",
    "in another encoding than named",
  );
  assert.equal(await statusOf({ "grpc-encoding": "gzip" }, compressed), "0");
});

test("Node.js: compressed requests count with their unpacked size", async (t) => {
  const { port, budget, held } = await serveCalls(t);
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  t.after(() => session.close());
  const size = 2_000_000;
  const packed = gzipSync(Buffer.alloc(size));
  const prefix = Buffer.of(1, 0, 0, packed.length >> 8, packed.length & 255);
  const headers = { ":method": "POST", "content-type": "application/grpc", "grpc-encoding": "gzip" };
  const codes: unknown[] = [];
  const calls = Array.from({ length: 20 }, async () => {
    const answer = await request(
      session,
      { ...headers, ":path": "/t.T/Hold" },
      Buffer.concat([prefix, packed]),
    );
    codes.push(answer.headers["grpc-status"]);
  });
  await until(() => held.length + codes.length === calls.length);
  assert.deepEqual([held.length, new Set(codes)], [4, new Set(["8"])]);
  for (const call of held) call.reply(new Uint8Array(0));
  await Promise.all(calls);
  assert.deepEqual([budget.calls, budget.bytes], [0, 0]);
});
