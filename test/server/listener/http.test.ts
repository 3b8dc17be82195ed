// HTTP/1.1 and HTTP/2 on the client port: probes, version and metrics.

import assert from "node:assert/strict";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { connect as connectSocket } from "node:net";
import test from "node:test";
import { Histogram } from "../../../src/base/histogram.js";
import { OutcomeUnknown } from "../../../src/library/replica/calls/errors.js";
import { packageVersion } from "../../../src/server/etcd/calls/version.js";
import { putRequest } from "../../../src/server/kv/requests/requests-for-tests.js";
import { PutRequest, PutResponse } from "../../../src/transport/proto/gen/rpc.js";
import { freePort } from "../../support/free-port.js";
import { type CallOptions, call, connect, failureOfCall } from "../../support/grpc-calls.js";
import { LOOPBACK, PATIENT_THREE, run } from "../../support/member-cluster.js";
import { fence } from "../../support/replica-mocks.js";

function answerOf(session: ClientHttp2Session, headers: Record<string, string>) {
  return new Promise<Awaited<ReturnType<typeof get>>>((resolve, reject) => {
    const stream = session.request(headers);
    let text = "";
    let head = { status: 0, type: "" };
    stream.on("response", (fields) => {
      head = { status: fields[":status"]!, type: fields["content-type"]! };
    });
    stream.setEncoding("utf8");
    stream.on("data", (chunk: string) => {
      text += chunk;
    });
    stream.on("end", () => resolve({ ...head, text }));
    stream.on("error", reject);
  });
}

async function get(address: string, path: string, method = "GET") {
  const response = await fetch(`http://${address}${path}`, { method, headers: { connection: "close" } });
  return { status: response.status, type: response.headers.get("content-type"), text: await response.text() };
}

test("/health", async (t) => {
  const { address, cluster } = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  const healthy = { status: 200, type: "application/json", text: '{"health":"true"}' };
  assert.deepEqual(await get(address, "/health"), healthy);
  await cluster.cutOff("a");
  assert.deepEqual(await get(address, "/health"), {
    ...healthy,
    status: 503,
    text: '{"health":"false","reason":"RAFT NO LEADER"}',
  });
  assert.deepEqual(await get(address, "/health?serializable=true"), healthy);
  await cluster.reconnect();
  await cluster.lead("a");
  cluster.pauseOthers();
  const stuck = await get(address, "/health");
  assert.equal(stuck.status, 503);
  assert.match(stuck.text, /^\{"health":"false","reason":"QGET ERROR:/);
  assert.deepEqual(await get(address, "/health?serializable=true"), healthy);
  assert.equal((await get(address, "/health", "POST")).status, 405);
});

test("/version returns etcd's version and Synod's", async (t) => {
  const { address } = await run(t);
  const { text } = await get(address, "/version");
  const { etcdserver, etcdcluster, synod } = JSON.parse(text);
  assert.match(etcdserver, /^3\.7\.\d+$/);
  assert.deepEqual([etcdcluster, synod], ["3.7.0", packageVersion()]);
});

test("a member whose state differs from the majority's is unhealthy, also in its metrics", async (t) => {
  const { address, replica } = await run(t);
  fence(t, replica);
  for (const path of ["/health", "/health?serializable=true"]) {
    assert.match((await get(address, path)).text, /"health":"false".*the state differs/, path);
  }
  const { text } = await get(address, "/metrics");
  for (const line of ["synod_fenced 1", "synod_alarms 1"]) assert.ok(text.split("\n").includes(line), line);
});

test("a member with a full disk is ready, but unhealthy unless that alarm is excluded", async (t) => {
  const { address, cluster } = await run(t);
  const isTold = async () =>
    (await get(address, "/metrics")).text.split("\n").includes("synod_out_of_space 1");
  assert.equal(await isTold(), false);
  await cluster.fillDisk("a");
  assert.equal(await isTold(), true);
  for (const path of ["/health", "/health?serializable=true", "/health?exclude=CORRUPT"]) {
    const { status, text } = await get(address, path);
    assert.deepEqual([status, text], [503, '{"health":"false","reason":"ALARM NOSPACE"}'], path);
  }
  for (const path of ["/health?exclude=NOSPACE", "/health?exclude=a&exclude=NOSPACE", "/livez", "/readyz"]) {
    assert.equal((await get(address, path)).status, 200, path);
  }
});

test("/livez and /readyz name the failed checks, and with `verbose` the others too", async (t) => {
  const { address, cluster } = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 50 });
  const type = "text/plain; charset=utf-8";
  for (const path of ["/livez", "/readyz", "/readyz?exclude=nothing_known", "/readyz/linearizable_read"]) {
    assert.deepEqual(await get(address, path), { status: 200, type, text: "ok\n" }, path);
  }
  assert.equal((await get(address, "/livez?verbose")).text, "[+]serializable_read ok\nok\n");
  const readyz = await get(address, "/readyz?verbose&exclude=non_learner&exclude=data_corruption");
  assert.equal(readyz.text, "[+]serializable_read ok\n[+]linearizable_read ok\nok\n");
  cluster.pauseOthers();
  assert.equal((await get(address, "/livez")).status, 200);
  const { status, text } = await get(address, "/readyz");
  assert.equal(status, 503);
  assert.match(text, /^\[\+\]serializable_read ok\n\[-\]linearizable_read failed: .+\n/m);
  assert.equal((await get(address, "/readyz?exclude=linearizable_read")).status, 200);
  assert.equal((await get(address, "/readyz/linearizable_read")).status, 503);
  for (const path of [
    "/readyz/learner",
    "/livez/linearizable_read",
    "/livez/",
    "/constructor",
    "/health/a",
  ]) {
    assert.equal((await get(address, path)).status, 404, path);
  }
});

test("a member that is replacing its state is not ready, but should not be restarted", async (t) => {
  const { address, replica } = await run(t);
  fence(t, replica);
  const { status, text } = await get(address, "/readyz");
  assert.equal(status, 503);
  assert.match(text, /^\[-\]data_corruption failed: alarm activated: CORRUPT$/m);
  assert.match(text, /^\[-\]serializable_read failed: the state differs$/m);
  assert.equal((await get(address, "/livez")).status, 200);
});

test("a member that cannot vote yet is neither healthy nor ready, but should not be restarted", async (t) => {
  const { address, replica } = await run(t);
  const status = { ...replica.status(), waitsToVote: true };
  t.mock.method(replica, "status", () => status);
  for (const path of ["/health", "/readyz"]) assert.match((await get(address, path)).text, /cannot vote/);
  assert.equal((await get(address, "/livez")).status, 200);
});

test("HEAD is answered like GET, without the body", async (t) => {
  const { address, cluster } = await run(t, { size: 3 });
  for (const path of ["/metrics", "/health", "/livez", "/readyz", "/version"]) {
    const { status, text } = await get(address, path, "HEAD");
    assert.deepEqual([status, text], [200, ""], path);
  }
  await cluster.cutOff("a");
  assert.equal((await get(address, "/health", "HEAD")).status, 503);
  assert.equal((await get(address, "/nothing", "HEAD")).status, 404);
  const refused = await fetch(`http://${address}/metrics`, { method: "DELETE" });
  assert.deepEqual([refused.status, refused.headers.get("allow")], [405, "GET, HEAD"]);
});

test("HTTP/2 gives the same answers, on the client port and on ports for metrics", async (t) => {
  const metricsPort = await freePort();
  const { address } = await run(t, { listenMetricsUrls: [{ ...LOOPBACK, port: metricsPort }] });
  for (const authority of [address, `127.0.0.1:${metricsPort}`]) {
    const session = connectHttp2(`http://${authority}`);
    const ask = (path: string, method = "GET") => answerOf(session, { ":path": path, ":method": method });
    for (const path of ["/health", "/version", "/livez?verbose", "/readyz", "/nothing"]) {
      assert.deepEqual(await ask(path), await get(address, path), path);
    }
    assert.match((await ask("/metrics")).text, /^etcd_server_has_leader 1$/m);
    assert.deepEqual(await ask("/health", "HEAD"), { ...(await get(address, "/health")), text: "" });
    assert.equal((await ask("/health", "POST")).status, 405);
    session.close();
  }
  const metricsOnly = connect(`127.0.0.1:${metricsPort}`);
  t.after(() => metricsOnly.close());
  const put = call(metricsOnly, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("a", ""));
  assert.equal((await failureOfCall(put)).code, 12, "no calls are served there");
});

test("anything else is not found", async (t) => {
  const { address } = await run(t);
  for (const path of ["/", "/v2/keys", "/health/x", "//"]) {
    assert.equal((await get(address, path)).status, 404, path);
  }
});

test("/metrics has metrics of the process and of calls, etcd's and Synod's own", async (t) => {
  const { address, client, replica, cluster } = await run(t, { size: 3 });
  const changes = "etcd_server_leader_changes_seen_total";
  const changesBefore = Number(
    (await firstMetrics(address)).find((line) => line.startsWith(changes))!.split(" ")[1],
  );
  const put = (key: string) =>
    call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest(key, "v"));
  await put("a");
  await put("b");
  await failureOfCall(put(""));
  await cluster.lead("b");
  await replica.catchUp();
  const status = replica.status();
  t.mock.method(replica, "status", () => ({ ...status, counters: { ...status.counters, badFrames: 3 } }));
  const { text, type } = await get(address, "/metrics");
  assert.match(type!, /^text\/plain/);
  const calls = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  for (const line of [
    "etcd_server_has_leader 1",
    "etcd_server_is_leader 0",
    `${changes} ${changesBefore + 1}`,
    `etcd_server_proposals_committed_total ${status.chosenUpTo}`,
    `etcd_server_proposals_applied_total ${status.appliedUpTo}`,
    "etcd_server_proposals_pending 0",
    "etcd_server_proposals_failed_total 0",
    "etcd_debugging_mvcc_keys_total 2",
    "etcd_debugging_lease_granted_total 0",
    "etcd_debugging_lease_revoked_total 0",
    "etcd_debugging_lease_renewed_total 0",
    "etcd_debugging_lease_ttl_total_count 0",
    "etcd_debugging_mvcc_current_revision 3",
    "synod_replica_bad_frames_total 3",
    `synod_round ${status.round}`,
    "# TYPE nodejs_eventloop_lag_p999_seconds gauge",
    "# TYPE nodejs_eventloop_lag_max_seconds gauge",
    "synod_calls 0",
    "synod_call_bytes 0",
    `grpc_server_started_total{${calls}} 3`,
    `grpc_server_handled_total{${calls},grpc_code="OK"} 2`,
    `grpc_server_handled_total{${calls},grpc_code="InvalidArgument"} 1`,
  ]) {
    assert.ok(text.split("\n").includes(line), `${line}\n${text}`);
  }
  for (const name of [
    "process_resident_memory_bytes",
    "etcd_mvcc_db_total_size_in_bytes",
    "process_cpu_seconds_total",
  ]) {
    assert.match(text, new RegExp(`^${name} \\d`, "m"));
  }
});

/** Returns the lines of /metrics at the start, without comments. */
async function firstMetrics(address: string): Promise<string[]> {
  return (await get(address, "/metrics")).text.split("\n").filter((line) => !line.startsWith("#"));
}

test("durations of requests are counted by type and outcome", async (t) => {
  const { address, client } = await run(t);
  const put = (key: string) =>
    call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest(key, "v"));
  await Promise.all([put("a"), put("b"), failureOfCall(put(""))]);
  const name = "etcd_server_request_duration_seconds_count";
  assert.deepEqual(
    (await firstMetrics(address)).filter((line) => line.startsWith(name) && !line.endsWith(" 0")),
    [`${name}{success="true",type="Put"} 2`, `${name}{success="false",type="Put"} 1`],
  );
});

test("every method has all codes and durations from the start", async (t) => {
  const { address } = await run(t);
  const lines = await firstMetrics(address);
  const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  const snapshot = 'grpc_type="server_stream",grpc_service="etcdserverpb.Maintenance",grpc_method="Snapshot"';
  const started = lines.filter((line) => line.startsWith("grpc_server_started_total{"));
  for (const labels of [put, snapshot]) {
    assert.ok(started.includes(`grpc_server_started_total{${labels}} 0`), labels);
    for (const code of ["OK", "Unavailable", "DeadlineExceeded", "DataLoss", "Unauthenticated"]) {
      const line = `grpc_server_handled_total{${labels},grpc_code="${code}"} 0`;
      assert.ok(lines.includes(line), line);
    }
    for (const le of ["0.005", "2.5", "+Inf"]) {
      const line = `grpc_server_handling_seconds_bucket{${labels},le="${le}"} 0`;
      assert.ok(lines.includes(line), line);
    }
  }
  const handled = lines.filter((line) => line.startsWith("grpc_server_handled_total{"));
  assert.equal(handled.length, 17 * started.length);
});

test("metrics of disk and members have etcd's names, labels and meaning", async (t) => {
  const { address, api, cluster } = await run(t);
  const logSyncs = new Histogram([0.001, 0.002]);
  const roundTrips = new Histogram([0.001]);
  for (const seconds of [0.0005, 0.0015, 3]) logSyncs.observe(seconds);
  const peers = [{ id: 2, sentBytes: 10, receivedBytes: 20, failedSends: 3, roundTrips }];
  t.mock.method(api.options, "measurements", () => ({ logSyncs, peers }));
  const lines = await firstMetrics(address);
  const size = Number(
    lines.find((line) => line.startsWith("etcd_mvcc_db_total_size_in_bytes"))!.split(" ")[1],
  );
  const syncs = "etcd_disk_wal_fsync_duration_seconds";
  const member = cluster.idOf(2).toString(16);
  for (const line of [
    `${syncs}_bucket{le="0.001"} 1`,
    `${syncs}_bucket{le="0.002"} 2`,
    `${syncs}_bucket{le="+Inf"} 3`,
    `${syncs}_count 3`,
    `${syncs}_sum 3.002`,
    'etcd_disk_backend_commit_duration_seconds_bucket{le="+Inf"} 0',
    `etcd_server_quota_backend_bytes ${size + 2 ** 30}`,
    `etcd_network_peer_sent_bytes_total{To="${member}"} 10`,
    `etcd_network_peer_received_bytes_total{From="${member}"} 20`,
    `etcd_network_peer_sent_failures_total{To="${member}"} 3`,
    `etcd_network_peer_round_trip_time_seconds_bucket{To="${member}",le="+Inf"} 0`,
  ]) {
    assert.ok(lines.includes(line), `${line}\n${lines.join("\n")}`);
  }
});

test("only commands whose outcome is unknown count as failed proposals", async (t) => {
  const { address, client, replica, cluster } = await run(t);
  const failed = async () =>
    (await firstMetrics(address)).find((line) => line.startsWith("etcd_server_proposals_failed_total"));
  const put = () =>
    failureOfCall(
      call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], {
        ...putRequest("none", ""),
        ignoreValue: true,
      }),
    );
  assert.equal((await put()).text, "etcdserver: key not found");
  await cluster.fillDisk("a");
  assert.match((await put()).text, /space/);
  assert.equal(await failed(), "etcd_server_proposals_failed_total 0");
  t.mock.method(replica, "propose", () => Promise.reject(new OutcomeUnknown("no quorum")));
  await put();
  assert.equal(await failed(), "etcd_server_proposals_failed_total 1");
});

test("a client that waits until its deadline counts as a timeout, one that cancels earlier does not", {
  timeout: 60_000,
}, async (t) => {
  const { address, client, machine } = await run(t);
  // A single member, because no time is skipped for its election: its clock agrees with the deadlines.
  machine.disk.manners.slowness = 1e9;
  const put = (options: CallOptions) =>
    failureOfCall(
      call(client, "/etcdserverpb.KV/Put", [PutRequest, PutResponse], putRequest("a", ""), options),
    );
  /** On a busy machine the client may cancel before the call is sent; then try again. */
  const untilCounted = async (code: string, giveUp: () => Promise<unknown>) => {
    const line = new RegExp(`grpc_method="Put",grpc_code="${code}"} [1-9]`);
    do await giveUp();
    while (!(await firstMetrics(address)).some((one) => line.test(one)));
  };
  await untilCounted("Unavailable", () => put({ deadline: new Date(Date.now() + 80) }));
  await untilCounted("Canceled", () =>
    put({ deadline: new Date(Date.now() + 600_000), onCall: (cancel) => setTimeout(cancel, 100) }),
  );
});

test("a client that closes its side after the request gets its health check, but its watch ends", async (t) => {
  const { port, cluster } = await run(t, { ...PATIENT_THREE, requestTimeoutMs: 200 });
  const ask = async (request: string): Promise<string> =>
    (await connectSocket(port, "127.0.0.1").end(request).toArray()).join("");
  cluster.pauseOthers();
  assert.match(await ask("GET /health HTTP/1.0\r\n\r\n"), /QGET ERROR/);
  const body = '{"create_request":{"key":"aw=="}}';
  await ask(`POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
});
