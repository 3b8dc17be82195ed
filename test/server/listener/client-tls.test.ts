// The client port with TLS: which clients may connect, and what the others are told, over HTTP/1.1 and HTTP/2.
import assert from "node:assert/strict";
import { connect as connectHttp2 } from "node:http2";
import { request } from "node:https";
import { type TestContext, test } from "node:test";
import type { SecureContextOptions } from "node:tls";
import { CertificateFolder, makeAuthority } from "../../../src/transport/tls/certificates-for-tests.js";
import { Credentials } from "../../../src/transport/tls/credentials.js";
import { protocolOptions } from "../../../src/transport/tls/protocol-options.js";
import type { ClientTls } from "../../../src/transport/tls/tls-listener.js";
import { freePort } from "../../support/free-port.js";
import { LOOPBACK, run } from "../../support/member-cluster.js";

/** Returns the body, or why the request failed. */
function healthOver1(port: number, options: SecureContextOptions): Promise<string> {
  return new Promise((resolve) => {
    const asked = request(
      { host: "127.0.0.1", port, path: "/health", agent: false, ...options },
      (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (chunk: string) => {
          text += chunk;
        });
        response.on("end", () => resolve(text));
      },
    );
    asked.on("error", (error) => resolve(`failed: ${error.message}`));
    asked.end();
  });
}

function healthOver2(port: number, options: SecureContextOptions): Promise<string> {
  return new Promise((resolve, reject) => {
    const session = connectHttp2(`https://127.0.0.1:${port}`, options);
    session.on("error", reject);
    const stream = session.request({ ":path": "/health" });
    let text = "";
    stream.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
    });
    stream.on("error", reject);
    stream.on("end", () => {
      session.close();
      resolve(text);
    });
  });
}

async function serve(t: TestContext, folder: CertificateFolder, changed: Partial<ClientTls> = {}) {
  const refusals: string[] = [];
  const files = await folder.issueFiles("server", { usages: ["server"] });
  const credentials = await Credentials.open({
    ...files,
    ca: folder.caFile,
    usages: ["server"],
    protocol: protocolOptions({}),
    tell: () => {},
  });
  const metricsPort = await freePort();
  const plainPort = await freePort();
  const { port } = await run(t, {
    tls: { credentials, asksForCertificate: true, ...changed },
    listenClientUrls: [
      { ...LOOPBACK, isSecure: true },
      { ...LOOPBACK, port: plainPort },
    ],
    listenMetricsUrls: [{ ...LOOPBACK, port: metricsPort, isSecure: true }],
    onRefused: (text) => refusals.push(text),
  });
  return { port, metricsPort, plainPort, refusals };
}

test("clients with a valid certificate can connect over HTTP/1.1 and HTTP/2, others are told why not", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { port, metricsPort, refusals } = await serve(t, folder);
  const ca = folder.ca.cert;
  const client = { ca, ...(await folder.issue({ commonName: "client", hosts: [], usages: ["client"] })) };
  assert.equal(await healthOver1(port, client), '{"health":"true"}');
  assert.equal(await healthOver2(port, client), '{"health":"true"}');
  assert.equal(refusals.length, 0);

  const stranger = await folder.issue({
    commonName: "stranger",
    issuer: await makeAuthority("the other CA"),
  });
  const server = await folder.issue({ commonName: "server", usages: ["server"] });
  const issuer = await makeAuthority("for servers", { issuer: folder.ca, usages: ["server"] });
  const restricted = await folder.issue({ issuer });
  const cases: [SecureContextOptions, RegExp][] = [
    [{ ca }, /refused a client at 127\.0\.0\.1: it did not present a certificate/],
    [{ ca, ...stranger }, /\(CN=stranger\) is signed by an untrusted CA \(CN=the other CA\)/],
    [
      { ca, ...server },
      /\(CN=server\) is not issued for this use; its extended key usage must include clientAuth/,
    ],
    [{ ca, ...restricted, cert: restricted.cert + issuer.cert }, /and its CAs must allow clientAuth/],
  ];
  for (const [options, text] of cases) {
    assert.match(await healthOver1(port, options), /^failed/);
    assert.match(refusals.pop() ?? "", text);
  }
  assert.equal(await healthOver1(metricsPort, { ca }), '{"health":"true"}', "metrics need no certificate");
  assert.match(await healthOver1(port, client), /true/);
});

test("TLS on only one side is reported on both sides", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { port, plainPort, refusals } = await serve(t, folder);
  const answer = await fetch(`http://127.0.0.1:${port}/health`);
  assert.deepEqual([answer.status, await answer.text()], [400, "use https:// for this port\n"]);
  assert.match(refusals.pop()!, /refused a client at 127\.0\.0\.1: it does not use TLS, .* to https:/);
  assert.match(await healthOver1(plainPort, { ca: folder.ca.cert }), /^failed: .*wrong version number/);
  assert.match(
    refusals.pop()!,
    /refused a client at 127\.0\.0\.1: it uses TLS, but this port does not; .* http:/,
  );
});

test("client certificates can be restricted to a host name", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { port, refusals } = await serve(t, folder, { allowedHosts: ["client.example"] });
  const ca = folder.ca.cert;
  const right = await folder.issue({ hosts: ["client.example"] });
  assert.match(await healthOver1(port, { ca, ...right }), /true/);
  assert.match(await healthOver1(port, { ca, ...(await folder.issue()) }), /^failed/);
  assert.match(refusals[0]!, /is valid for 127\.0\.0\.1, localhost, not for client\.example/);
});
