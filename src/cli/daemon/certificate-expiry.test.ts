// When certificates are warned of, with real files and a clock that the test sets.
import assert from "node:assert/strict";
import { test } from "node:test";
import { CertificateFolder, daysFromNow, makeAuthority } from "../../transport/tls/certificates-for-tests.js";
import { ExpiryWatch } from "./certificate-expiry.js";
import { openTls } from "./open-tls.js";

const HOUR_MS = 3_600_000;

test("certificates and CAs are warned of from 30 days before they expire, daily, until they are renewed", async (t) => {
  const folder = await CertificateFolder.make(t);
  const issue = (name: string, days: number) => folder.issueFiles(name, { notAfter: daysFromNow(days) });
  const own = await issue("own", 31.1);
  const peer = await issue("peer", 100);
  const dialling = await issue("dialling", 2);
  const lasting = await makeAuthority("lasting", { notAfter: daysFromNow(100) });
  const ca = folder.write("all.crt", lasting.cert + folder.ca.cert);
  const lines: string[] = [];
  const log = (level: string) => (_: object, text: string) =>
    lines.push(`${level} ${text.replaceAll(folder.path, "").replace(/ (on|until) \d.*/, "")}`);
  const logger = { info: log("info"), warn: log("warn") };
  const plan = {
    clients: { own, ca, crl: undefined, allowedHosts: undefined },
    peers: { own: peer, ca, clientCert: dialling.cert, clientKey: dialling.key },
  };
  const tls = await openTls(plan, { info() {}, warn() {} });
  t.mock.timers.enable({ apis: ["Date", "setInterval"], now: Date.now() });
  const watch = await ExpiryWatch.start(tls, logger);
  t.after(() => watch.stop());
  const soon = () => watch.check().flatMap(({ use, isSoon }) => (isSoon ? [use] : []));
  const later = (hours: number): string[] => {
    t.mock.timers.setTime(Date.now() + hours * HOUR_MS);
    t.mock.timers.tick(10_000);
    return lines.splice(0);
  };
  assert.deepEqual(later(0), [
    'warn the client CA certificate "CN=the CA" in /all.crt expires',
    'warn the peer CA certificate "CN=the CA" in /all.crt expires',
    'warn the peer client certificate "CN=dialling" in /dialling.crt expires',
  ]);
  assert.deepEqual(soon(), ["client-ca", "peer-ca", "peer-client"]);

  folder.write("all.crt", lasting.cert);
  assert.deepEqual(later(1), [
    'info the client CA certificate is now "CN=lasting" in /all.crt, which is valid',
    'info the peer CA certificate is now "CN=lasting" in /all.crt, which is valid',
  ]);
  const again = 'warn the peer client certificate "CN=dialling" in /dialling.crt expires';
  assert.deepEqual(later(24), [again]);
  assert.deepEqual(later(2), ['warn the client certificate "CN=own" in /own.crt expires']);
  assert.deepEqual(later(21.5), [again.replace("expires", "expired")]);

  folder.write("own.crt", (await folder.issue({ notAfter: daysFromNow(100) })).cert);
  assert.deepEqual(soon(), ["client", "peer-client"], "without its key, the new one is not in use");
  await issue("own", 100);
  await issue("dialling", 100);
  assert.deepEqual(soon(), []);
});
