// Options that `tls.connect` drops still reach the socket.
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { CertificateFolder } from "../../../transport/tls/certificates-for-tests.js";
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
  const [noDelay, keepAlive] = [t.mock.method(socket, "setNoDelay"), t.mock.method(socket, "setKeepAlive")];
  await once(socket, "secureConnect");
  assert.deepEqual(noDelay.mock.calls[0]?.arguments, [true]);
  assert.deepEqual(keepAlive.mock.calls[0]?.arguments, [true, 7000]);
});
