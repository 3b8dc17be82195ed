// The server side of TLS: which clients it trusts, and that it checks its certificate files even while idle.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { connect } from "node:tls";
import { mockTimers } from "../../../test/support/mock-timers.js";
import { CertificateFolder, daysFromNow, makeAuthority } from "./certificates-for-tests.js";
import { Credentials } from "./credentials.js";
import { protocolOptions } from "./protocol-options.js";
import { faultOfShown, serialText } from "./shown-certificate.js";
import { TlsListener } from "./tls-listener.js";

test("a damaged file is reported within ten seconds, even if no client connects", async (t) => {
  const folder = await CertificateFolder.make(t);
  const files = await folder.issueFiles("member");
  const news: string[] = [];
  const credentials = await Credentials.open({
    ...files,
    usages: ["server"],
    protocol: protocolOptions({}),
    tell: ({ text }) => news.push(text),
  });
  mockTimers(t, "setInterval");
  const listener = new TlsListener({
    credentials,
    asksForCertificate: false,
    handshakeMs: 1000,
    onSecure: () => {},
    onFailed: () => {},
  });
  t.after(() => listener.close());
  folder.write("member.key", "");
  assert.deepEqual(news, []);
  t.mock.timers.tick(10_000);
  assert.match(
    news.join(),
    /member\.key is not a private key in PEM format: it is empty; the previous certificates stay in use/,
  );
});

test("an intermediate CA is trusted without its root, also after a reload, but its siblings are not", async (t) => {
  const folder = await CertificateFolder.make(t);
  const first = await makeAuthority("first", { issuer: folder.ca });
  const second = await makeAuthority("second", { issuer: folder.ca });
  const credentials = await Credentials.open({
    ...(await folder.issueFiles("member")),
    ca: folder.write("trusted.crt", first.cert),
    usages: ["server"],
    protocol: protocolOptions({}),
    tell: () => {},
  });
  const listener = new TlsListener({
    credentials,
    asksForCertificate: true,
    handshakeMs: 60_000,
    onSecure: (socket, material) =>
      socket.end(faultOfShown(socket, "client", material, { commonNames: ["Doe, J."] }) ?? "accepted"),
    onFailed: () => {},
  });
  const server = createServer((socket) => listener.accept(socket)).listen(0, "127.0.0.1");
  t.after(() => {
    listener.close();
    server.close();
  });
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const verdict = async (issuer: typeof first, notAfter = daysFromNow(1)): Promise<string> => {
    const { cert, key } = await folder.issue({ commonName: "Doe, J.", issuer, notAfter });
    const chain = cert + issuer.cert + folder.ca.cert;
    const socket = connect({ host: "127.0.0.1", port, cert: chain, key, ca: folder.ca.cert });
    return (await socket.toArray()).join("");
  };
  assert.equal(await verdict(first), "accepted");
  assert.match(await verdict(first, daysFromNow(-1)), /expired/);
  assert.match(await verdict(second), /untrusted CA/);
  folder.write("trusted.crt", `${second.cert}\n\n\n\n\n\n`);
  assert.equal(await verdict(second), "accepted");
  assert.match(await verdict(first), /untrusted CA/);
});

test("a serial number reads the same in a certificate and in a revocation list, even a negative one", () => {
  assert.deepEqual(["80", "-01", "-80", "-81"].map(serialText), ["0080", "ff", "80", "ff7f"].map(serialText));
});
