// What becomes of open connections and calls when their certificate is no longer good.
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:https";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { Client, credentials as grpcCredentials } from "@grpc/grpc-js";
import { WebSocket } from "ws";
import { methodPathOf } from "../../../src/server/etcd/listener/gateway-paths.js";
import { jsonMethodOf } from "../../../src/transport/proto/json.js";
import {
  CertificateFolder,
  daysFromNow,
  makeAuthority,
  makeRevocationList,
} from "../../../src/transport/tls/certificates-for-tests.js";
import { Credentials } from "../../../src/transport/tls/credentials.js";
import type { MadeCertificate } from "../../../src/transport/tls/make-certificate.js";
import { protocolOptions } from "../../../src/transport/tls/protocol-options.js";
import { addUser, callGateway, enableAuth, logIn } from "../../support/gateway-calls.js";
import { LOOPBACK, run } from "../../support/member-cluster.js";
import { until } from "../../support/until.js";

const APP = { name: "app", password: "app's password" };
const NAME = btoa("app/queue");

type Access = { host: string; port: number; ca: string; cert: string; key: string };

/** Each opens a call on a connection of its own, and resolves when that ends. */
const TRANSPORTS: Record<
  string,
  (access: Access, token: string, path: string, body: string) => Promise<unknown>
> = {
  // Here the certificate names the user.
  gRPC: async ({ host, port, ca, key, cert }, _, path, body) => {
    const secured = grpcCredentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
    const client = new Client(`${host}:${port}`, secured, { "grpc.ssl_target_name_override": "localhost" });
    const method = methodPathOf(path)!;
    const json = jsonMethodOf(method)!;
    const call = client.makeBidiStreamRequest(
      method,
      (text: string) => Buffer.from(json.encodeRequest(text)),
      String,
    );
    call.resume().write(body);
    if (!json.takesStream) call.end();
    await once(call, "error");
    client.close();
  },
  "HTTP/1.1": (access, authorization, path, body) =>
    new Promise((resolve) => {
      const call = request({ ...access, path, method: "POST", agent: false, headers: { authorization } });
      call
        .on("error", resolve)
        .on("close", () => resolve(null))
        .write(body);
      if (!jsonMethodOf(methodPathOf(path)!)!.takesStream) call.end();
    }),
  WebSocket: (access, token, path, body) => {
    const socket = new WebSocket(`wss://${access.host}:${access.port}${path}`, ["Bearer", token], access);
    return once(
      socket.on("open", () => socket.send(body)),
      "close",
    );
  },
};

async function serve(t: TestContext) {
  const folder = await CertificateFolder.make(t);
  const credentials = await Credentials.open({
    ...(await folder.issueFiles("server")),
    ca: folder.caFile,
    crl: folder.write("ca.crl", await makeRevocationList(folder.ca, [await folder.issue()])),
    usages: ["server"],
    protocol: protocolOptions({}),
    tell: ({ isFault, text }) => assert.ok(!isFault, text),
  });
  const refusals: string[] = [];
  const running = await run(t, {
    tls: { credentials, asksForCertificate: true },
    auth: { hasCertificateUsers: true },
    listenClientUrls: [{ ...LOOPBACK, isSecure: true }, LOOPBACK],
    onRefused: (text) => refusals.push(text),
  });
  const place = { host: "127.0.0.1", port: running.port, ca: folder.ca.cert };
  const revoke = async (certificate: MadeCertificate): Promise<void> => {
    folder.write("ca.crl", await makeRevocationList(folder.ca, [certificate]));
    // Any new connection makes the member look at its files, which saves waiting for its timer.
    await once(connect(place).resume(), "close");
  };
  return { ...running, folder, place, refusals, revoke };
}

for (const [transport, open] of Object.entries(TRANSPORTS)) {
  test(`a revocation ends a watch, renewals, a waiting lock and a campaign over ${transport}`, async (t) => {
    const { folder, place, revoke, server, store, api } = await serve(t);
    const plain = server.addresses[1]!;
    for (const ID of [1, 2, 3]) await callGateway(plain, "lease/grant", { ID, TTL: 3600 });
    await callGateway(plain, "lock/lock", { name: NAME, lease: 1 });
    await addUser(plain, APP, "app/");
    await enableAuth(plain);
    const token = await logIn(plain, APP);
    const queue = { key: NAME, range_end: btoa("app0") };
    const queued = async () => (await callGateway<{ count: string }>(plain, "kv/range", queue, token)).count;

    const stolen = await folder.issue({ commonName: APP.name });
    const ends = Object.entries({
      "/v3/watch": { create_request: queue },
      "/v3/lease/keepalive": { ID: 1 },
      "/v3/lock/lock": { name: NAME, lease: 2 },
      "/v3/election/campaign": { name: NAME, lease: 3 },
    }).map(([path, body]) => open({ ...place, ...stolen }, token, path, JSON.stringify(body)));
    await until(async () => (await queued()) === "3" && api.options.leases.counts.renewed === 1);
    const renewals = api.dispatch.counts.get("/etcdserverpb.Lease/LeaseKeepAlive")!;
    await until(() => api.dispatch.counts.get("/etcdserverpb.Watch/Watch")!.sentBytes > 0);
    assert.equal(renewals.ended.size, 0);

    await revoke(stolen);
    await until(async () => (await queued()) === "1");
    await until(() => store.watches.counts.open === 0 && renewals.ended.size === 1);
    await Promise.all(ends);
  });
}

test("an idle connection ends when its CA is revoked, but not when that is removed or has expired", async (t) => {
  const { folder, place, revoke, refusals } = await serve(t);
  const issuer = await makeAuthority("stolen", { issuer: folder.ca });
  const { cert, key } = await folder.issue({ issuer });
  const other = connect({ ...place, ...(await folder.issue()) });
  const thief = connect({ ...place, cert: cert + issuer.cert, key });
  const isServed = async (socket: typeof other): Promise<void> => {
    socket.write("HEAD /version HTTP/1.1\r\nhost: x\r\n\r\n");
    assert.match(String(await once(socket, "data")), /^HTTP/);
  };
  await Promise.all([other, thief].map(isServed));
  const lasting = { notAfter: daysFromNow(9) };
  folder.write("ca.crt", (await makeAuthority("the next CA", lasting)).cert);
  await folder.issueFiles("server", lasting);
  t.mock.timers.enable({ apis: ["Date"], now: daysFromNow(2) });
  await revoke(issuer);
  t.mock.timers.reset();
  await until(() => thief.closed);
  assert.equal(refusals[0], "disconnected a client at 127.0.0.1: its certificate is revoked");
  await isServed(other);
});
