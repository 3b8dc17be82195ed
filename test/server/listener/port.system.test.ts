// The client port under bad input: it closes and counts invalid, silent and too many connections, and keeps serving.

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import test, { type TestContext } from "node:test";
import { startEtcdServer } from "../../../src/server/etcd/server.js";
import { putRequest } from "../../../src/server/kv/requests/requests-for-tests.js";
import { PutRequest, PutResponse } from "../../../src/transport/proto/gen/rpc.js";
import { call } from "../../support/grpc-calls.js";
import { LOOPBACK, PATIENT_THREE, type Running, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/** Sends `chunks`, and resolves with everything received when the server closes the connection. */
function exchange({ port }: Running, ...chunks: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const socket = connectTcp(port, "127.0.0.1");
    let answer = "";
    socket.on("data", (data) => {
      answer += data.toString("latin1");
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(answer));
    const next = (at: number): void => {
      if (at >= chunks.length || socket.destroyed) return;
      socket.write(Buffer.from(chunks[at]!, "latin1"), () => setTimeout(() => next(at + 1), 5));
    };
    next(0);
  });
}

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n`;

async function metric(running: Running, name: string): Promise<number> {
  const match = new RegExp(`^${name} (\\S+)$`, "m").exec(await exchange(running, get("/metrics")));
  assert.ok(match, `no metric ${name}`);
  return Number(match[1]);
}

const put = ({ client }: Running) =>
  call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("k", "v"));

test("invalid bytes close and count the connection, and the server goes on", async (t) => {
  const running = await run(t);
  const garbage = ["\0\0\0\0\0\0", "hello\r\n", "\xff".repeat(100_000), "PRI /\r\n"];
  for (const bytes of garbage) assert.equal(await exchange(running, bytes), "");
  assert.equal(await metric(running, "synod_client_garbage_total"), garbage.length);
  await put(running);
});

test("invalid bytes after HTTP/2's preface close only that connection", async (t) => {
  const running = await run(t);
  await exchange(running, `${PREFACE}${"\xff".repeat(1000)}`);
  await exchange(running, PREFACE, "\0\0\x04\x01\x05\0\0\0\x01\xff\xff\xff\xff");
  await put(running);
  assert.equal(await metric(running, "synod_client_garbage_total"), 0);
});

test("the first bytes may arrive one by one", async (t) => {
  const running = await run(t);
  const answer = await exchange(running, ...get("/version"));
  assert.match(answer, /^HTTP\/1\.1 200 OK/);
});

test("a connection that sends nothing times out", async (t) => {
  const running = await run(t, { limits: { headerTimeoutMs: 300 } });
  assert.equal(await exchange(running), "");
  assert.equal(await exchange(running, "PRI"), "");
  assert.equal(await metric(running, "synod_client_silent_total"), 2);
  await exchange(running, "GET /health HTTP/1.1\r\n");
  await put(running);
});

test("an answer may take longer than a header may", async (t) => {
  const running = await run(t, {
    ...PATIENT_THREE,
    limits: { headerTimeoutMs: 1000 },
    requestTimeoutMs: 1500,
  });
  running.cluster.pauseOthers();
  assert.match(await exchange(running, get("/health")), /^HTTP\/1\.1 503 /);
});

test("a header that arrives byte by byte times out too", async (t) => {
  const running = await run(t, { limits: { headerTimeoutMs: 300 } });
  const start = "GET /health HTTP/1.1\r\nhost: ";
  const end = "\r\nconnection: close\r\n\r\n";
  assert.equal(await exchange(running, start, ..."x".repeat(400), end), "");
});

test("at the limit, idle connections make room for new ones, and those with an open call stay", async (t) => {
  const running = await run(t, { limits: { maxConnections: 4 } });
  const answered = async (request: string): Promise<Socket> => {
    const [socket] = crowdOf(t, running, 1) as [Socket];
    socket.write(request);
    await once(socket, "data");
    return socket;
  };
  const create = '{"create_request":{"key":"aw=="}}';
  const watch = (): Promise<Socket> =>
    answered(`POST /v3/watch HTTP/1.1\r\nhost: x\r\ncontent-length: ${create.length}\r\n\r\n${create}`);
  const watches = [await watch()];
  const http1 = await answered("GET /version HTTP/1.1\r\nhost: x\r\n\r\n");
  const http2 = connectHttp2(`http://127.0.0.1:${running.port}`);
  t.after(() => http2.destroy());
  await once(http2, "remoteSettings");
  const [silent] = crowdOf(t, running, 1) as [Socket];
  await once(silent, "connect");
  for (let i = 0; i < 3; i += 1) watches.push(await watch());
  await until(() => http1.closed && http2.closed && silent.closed);
  assert.equal(await exchange(running, get("/version")), "");
  assert.ok(watches.every((socket) => !socket.closed));
  for (const socket of watches) socket.destroy();
  await until(async () => (await exchange(running, get("/version"))) !== "");
  assert.ok((await metric(running, "synod_client_turned_away_total")) >= 1);
});

function crowdOf(t: TestContext, { port }: Running, size: number): Socket[] {
  const crowd = Array.from({ length: size }, () =>
    connectTcp(port, "127.0.0.1")
      .on("error", () => {})
      .resume(),
  );
  t.after(() => {
    for (const socket of crowd) socket.destroy();
  });
  return crowd;
}

test("closing ends all idle connections", async (t) => {
  const running = await run(t);
  await put(running);
  const crowd = crowdOf(t, running, 3);
  crowd[0]!.write(PREFACE);
  crowd[1]!.write("GET /version HTTP/1.1\r\nhost: x\r\n\r\n");
  await new Promise((resolve) => crowd[1]!.once("data", resolve));
  await running.server.close();
  await until(() => crowd.every((socket) => socket.closed));
});

test("listens on several addresses, and reports a port that is in use", async (t) => {
  const { server, port, api } = await run(t, { listenClientUrls: [LOOPBACK, LOOPBACK] });
  assert.equal(new Set(server.addresses).size, 2);
  await assert.rejects(
    startEtcdServer(api, { listenClientUrls: [LOOPBACK, { ...LOOPBACK, port }] }),
    ({ name, message }) =>
      name === "ListenError" &&
      message.startsWith(`cannot listen for clients at 127.0.0.1:${port} (EADDRINUSE)`),
  );
});

test("silent clients are pinged, and disconnected if they do not answer", async (t) => {
  const pings = { minPingIntervalMs: 5_000, pingIntervalMs: 100, pingTimeoutMs: 100 };
  const { port } = await run(t, { pings });
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  t.after(() => session.destroy());
  await new Promise((resolve) => session.once("ping", resolve));
  assert.equal(session.destroyed, false, "Node.js answers pings by itself");
  const silent = connectTcp(port, "127.0.0.1");
  silent.write(`${PREFACE}\0\0\0\u0004\0\0\0\0\0`);
  await new Promise((resolve) => silent.resume().once("close", resolve));
});
