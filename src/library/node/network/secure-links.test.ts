// Options that `tls.connect` drops still reach the socket, and revocations reach open connections.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { mockTimers } from "../../../../test/support/mock-timers.js";
import { until } from "../../../../test/support/until.js";
import { CertificateFolder, makeRevocationList } from "../../../transport/tls/certificates-for-tests.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import { SecureLinks } from "./secure-links.js";

test("a link with TLS gets noDelay and keepAlive", async (t) => {
  const folder = await CertificateFolder.make(t);
  const tls = { ...(await folder.issueFiles("member")), ca: folder.caFile };
  const links = await SecureLinks.open({ tls, handshakeMs: 60_000, tell() {}, onConnection() {} });
  const server = createServer((socket) => links.accept(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const options = { host: "127.0.0.1", port, noDelay: true, keepAlive: true, keepAliveInitialDelay: 7000 };
  const socket = links.connect(2, options, () => {});
  t.after(() => {
    socket.destroy();
    links.close();
    server.close();
  });
  const noDelay = t.mock.method(socket, "setNoDelay");
  const keepAlive = t.mock.method(socket, "setKeepAlive");
  await once(socket, "secureConnect");
  assert.deepEqual(noDelay.mock.calls[0]?.arguments, [true]);
  assert.deepEqual(keepAlive.mock.calls[0]?.arguments, [true, 7000]);
});

test("a revocation ends incoming and outgoing connections", async (t) => {
  const folder = await CertificateFolder.make(t);
  const stolen = await folder.issue();
  const crl = folder.write("ca.crl", await makeRevocationList(folder.ca, [await folder.issue()]));
  const sockets: Socket[] = [];
  const onConnection = (socket: Socket, fault: string | null): void => {
    assert.equal(fault, null);
    sockets.push(socket.resume());
    t.after(() => socket.destroy());
  };
  const listen = async (tls: PeerTls) => {
    const links = await SecureLinks.open({ tls, handshakeMs: 60_000, tell: () => {}, onConnection });
    const server = createServer((socket) => links.accept(socket)).listen(0, "127.0.0.1");
    t.after(() => {
      links.close();
      server.close();
    });
    await once(server, "listening");
    return { links, port: (server.address() as AddressInfo).port };
  };
  mockTimers(t, "setInterval");
  const member = await listen({ ...(await folder.issueFiles("member")), ca: folder.caFile, crl });
  const thief = await listen({ ...folder.save("thief", stolen), ca: folder.caFile });
  for (const [{ links }, { port }] of [
    [member, thief],
    [thief, member],
  ] as const) {
    const socket = links.connect(1, { host: "127.0.0.1", port }, (fault) => onConnection(socket, fault));
  }
  await until(() => sockets.length === 4);
  folder.write("ca.crl", await makeRevocationList(folder.ca, [stolen]));
  t.mock.timers.tick(10_000);
  await until(() => sockets.every(({ closed }) => closed));
});
