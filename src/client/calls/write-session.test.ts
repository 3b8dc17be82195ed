// Writes that are repeated in a session. The servers are scripted; the client begins with any of them.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { answerKv, type ScriptedServer, serveScript } from "../../../test/client/scripted-server.js";
import { until } from "../../../test/support/until.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { ServerCall } from "../../transport/grpc/server-call.js";
import { encodeMessage } from "../../transport/proto/encode.js";
import { SessionOpenResponse } from "../../transport/proto/gen/session.js";
import { type Client, connect } from "../index.js";

type Answer = (call: ServerCall, server: ScriptedServer) => void;

const fail =
  (code: number, text: string): Answer =>
  (call) =>
    call.fail(code, text);
const disconnect: Answer = (_, server) => server.disconnect();
const succeed: Answer = (call) => answerKv(call, "Put");
const closed = fail(GrpcCode.notFound, "synod: session not found");

interface Cluster {
  readonly client: Client;
  /** What each attempt to write said of its session. */
  readonly writes: (string | undefined)[];
  /** Answers to the next writes; all others succeed. */
  readonly answers: Answer[];
  opened: number;
}

/** Two servers with sessions, which are numbered from 1 and have a window of 4 writes. */
async function clusterOfTwo(t: TestContext): Promise<Cluster> {
  const writes: (string | undefined)[] = [];
  const answers: Answer[] = [];
  const answer = (call: ServerCall, name: string, server: ScriptedServer): void => {
    if (name === "Open") {
      cluster.opened += 1;
      call.reply(encodeMessage(SessionOpenResponse, { id: cluster.opened, window: 4 }));
      return;
    }
    writes.push(call.metadata("synod-write"));
    (answers.shift() ?? succeed)(call, server);
  };
  const servers = [await serveScript(t, answer, true), await serveScript(t, answer, true)];
  const client = connect({ endpoints: servers.map(({ endpoint }) => endpoint) });
  t.after(() => client.close());
  const cluster: Cluster = { client, writes, answers, opened: 0 };
  return cluster;
}

test("a write that was cut off is repeated with the same number", async (t) => {
  const { client, writes, answers } = await clusterOfTwo(t);
  answers.push(disconnect, fail(GrpcCode.unavailable, "etcdserver: request timed out"));
  answers.push(fail(GrpcCode.resourceExhausted, "etcdserver: too many requests"));
  await client.put("a", "1");
  await client.put("a", "2");
  assert.deepEqual(writes, ["1.1.0", "1.1.0", "1.1.0", "1.1.0", "1.2.1"]);
});

test("a member that is short of memory or corrupt does not decide about a write that was cut off", async (t) => {
  const { client, writes, answers } = await clusterOfTwo(t);
  const shortOfMemory = fail(GrpcCode.resourceExhausted, "etcdserver: member is near its memory limit");
  answers.push(disconnect, shortOfMemory, fail(GrpcCode.dataLoss, "etcdserver: corrupt cluster"));
  await client.put("a", "1");
  assert.deepEqual(writes, ["1.1.0", "1.1.0", "1.1.0", "1.1.0"]);
  answers.push(shortOfMemory);
  await assert.rejects(client.put("a", "2"), { code: "REFUSED", maybeExecuted: false });
  answers.push(disconnect, ...Array<Answer>(1_000).fill(shortOfMemory));
  await assert.rejects(client.put("a", "3", { timeoutMs: 300 }), { code: "OUTCOME_UNKNOWN" });
});

test("an answer that only the state gives is final, also after the write was cut off", async (t) => {
  const { client, answers } = await clusterOfTwo(t);
  answers.push(disconnect, fail(GrpcCode.notFound, "etcdserver: requested lease not found"));
  await assert.rejects(client.put("a", "1", { lease: 5n }), { code: "LEASE_NOT_FOUND" });
});

test("the outcome is unknown if the time is over, or the session was closed, after the write was cut off", async (t) => {
  const cluster = await clusterOfTwo(t);
  const { client, writes, answers } = cluster;
  answers.push(disconnect, closed);
  await assert.rejects(client.put("a", "1"), { code: "OUTCOME_UNKNOWN", message: /its session was closed/ });
  assert.equal(writes.length, 2);
  const isUnknown = { code: "OUTCOME_UNKNOWN", maybeExecuted: true };
  const noLeader = fail(GrpcCode.unavailable, "etcdserver: no leader");
  answers.push(disconnect, ...Array<Answer>(1_000).fill(noLeader));
  await assert.rejects(client.put("a", "1", { timeoutMs: 300 }), isUnknown);
  await assert.rejects(client.put("a", "1", { timeoutMs: 100 }), { code: "UNAVAILABLE" });
  answers.length = 0;
  const abort = new AbortController();
  const reason = new Error("no longer needed");
  answers.push(disconnect, () => abort.abort(reason));
  await assert.rejects(client.put("a", "1", { signal: abort.signal }), { ...isUnknown, cause: reason });
  await client.put("a", "1");
  assert.equal(cluster.opened, 2);
});

test("a write that finds its session closed opens another one", async (t) => {
  const { client, writes, answers } = await clusterOfTwo(t);
  await client.put("a", "1");
  answers.push(closed);
  await client.put("a", "2");
  assert.deepEqual(writes, ["1.1.0", "1.2.1", "2.1.0"]);
});

test("writes wait while too many are not answered, and confirm all answers without a gap", async (t) => {
  const { client, writes, answers } = await clusterOfTwo(t);
  const held: ServerCall[] = [];
  answers.push(...Array<Answer>(4).fill((call) => held.push(call)));
  const all = Array.from({ length: 6 }, (_, i) => client.put("a", `${i}`));
  await until(() => held.length >= 4);
  await assert.rejects(client.put("a", "late", { timeoutMs: 20 }), {
    code: "TIMED_OUT",
    maybeExecuted: false,
  });
  for (const call of [held[1]!, held[2]!]) answerKv(call, "Put");
  await all[1];
  await all[2];
  assert.equal(writes.length, 4);
  answerKv(held[0]!, "Put");
  await all[5];
  assert.deepEqual(new Set(writes.slice(4)), new Set(["1.5.3", "1.6.3"]));
  answerKv(held[3]!, "Put");
  await Promise.all(all);
});
