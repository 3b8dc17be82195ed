// Certificate files are also checked while nobody connects.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CertificateFolder } from "./certificates-for-tests.js";
import { Credentials } from "./credentials.js";
import { protocolOptions } from "./protocol-options.js";
import { TlsListener } from "./tls-listener.js";

test("a damaged file is reported within a minute, even if no client connects", async (t) => {
  const folder = await CertificateFolder.make(t);
  const files = await folder.issueFiles("member");
  const news: string[] = [];
  const credentials = await Credentials.open({
    ...files,
    usages: ["server"],
    protocol: protocolOptions({}),
    tell: ({ text }) => news.push(text),
  });
  t.mock.timers.enable({ apis: ["setInterval"] });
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
  t.mock.timers.tick(60_000);
  assert.match(
    news.join(),
    /member\.key is not a private key in PEM format: it is empty; the previous certificates stay in use/,
  );
});
