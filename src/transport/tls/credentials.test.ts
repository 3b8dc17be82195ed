// What is reported about unusable certificate files, and how changed files are reloaded.
import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import fs, { rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { CertificateError } from "./certificate-error.js";
import {
  CertificateFolder,
  daysFromNow,
  makeAuthority,
  makeRevocationList,
} from "./certificates-for-tests.js";
import { Credentials } from "./credentials.js";
import { handshakeFault } from "./handshake-fault.js";
import type { Sources } from "./material.js";
import { protocolOptions } from "./protocol-options.js";

interface News {
  readonly isFault: boolean;
  readonly text: string;
}

function open(sources: Sources, news: News[] = []): Promise<Credentials> {
  const tell = (one: News): number => news.push(one);
  return Credentials.open({ ...sources, usages: ["server", "client"], protocol: protocolOptions({}), tell });
}

type Case = readonly [sources: Sources, text: RegExp];

async function refuses(cases: readonly Case[]): Promise<void> {
  for (const [sources, text] of cases) {
    await assert.rejects(open(sources), (error) => {
      assert.ok(error instanceof CertificateError, String(text));
      assert.match(error.message, text);
      return true;
    });
  }
}

test("files that PowerShell has saved in UTF-16 can be used", async (t) => {
  const folder = await CertificateFolder.make(t);
  const { cert, key } = await folder.issue();
  const save = (name: string, pem: string): string =>
    folder.write(name, Buffer.from(`\ufeff${pem.replaceAll("\n", "\r\n")}`, "utf16le"));
  await open({ cert: save("cert", cert), key: save("key", key), ca: save("ca", folder.ca.cert) });
});

test("the error for an unusable certificate names it, the reason and the way out", async (t) => {
  const folder = await CertificateFolder.make(t);
  const good = await folder.issueFiles("good");
  const made = await folder.issue();
  await open({ cert: made.cert, key: Buffer.from(made.key), ca: folder.ca.cert });
  const write = (name: string, content: string | Uint8Array): Sources => ({
    ...good,
    cert: folder.write(name, content),
  });
  await refuses([
    [
      { ...good, cert: join(folder.path, "no.crt") },
      /certificate in .*no\.crt cannot be read \(ENOENT\): no such file/,
    ],
    [write("empty.crt", ""), /empty\.crt is not a certificate in PEM format: it is empty/],
    [
      write("der.crt", Buffer.from(made.certificate.toSchema(true).toBER())),
      /der\.crt is not .* PEM format: it seems to be DER/,
    ],
    [
      { cert: good.key, key: good.cert },
      /good\.key is not a certificate in PEM format: it contains a private key/,
    ],
    [write("cut.crt", made.cert.replace(/^.{64}\n/m, "")), /cut\.crt is damaged/],
    [
      write("half.crt", made.cert.slice(0, 200)),
      /half\.crt is incomplete: the end of a certificate is missing/,
    ],
    [write("chain.crt", made.cert + folder.ca.cert.slice(0, 200)), /chain\.crt is incomplete/],
    [
      await folder.issueFiles("late", { notBefore: daysFromNow(-2), notAfter: daysFromNow(-1) }),
      /late\.crt expired on 20.*; replace it/,
    ],
    [
      await folder.issueFiles("early", { notBefore: daysFromNow(1), notAfter: daysFromNow(2) }),
      /early\.crt is not valid before 20/,
    ],
    [
      await folder.issueFiles("server", { usages: ["server"] }),
      /server\.crt cannot be used by a client; .*clientAuth/,
    ],
  ]);
});

test("so does the error for a key, a list of CAs or a revocation list", async (t) => {
  const folder = await CertificateFolder.make(t);
  const good = await folder.issueFiles("good");
  const { key } = await folder.issue();
  const locked = { format: "pem", cipher: "aes-256-cbc", passphrase: "secret" } as const;
  const write = (name: string, content: string | Uint8Array): Sources => ({
    ...good,
    key: folder.write(name, content),
  });
  const past = { notBefore: daysFromNow(-2), notAfter: daysFromNow(-1) };
  const { cert: oldCa } = await makeAuthority("old", past);
  await refuses([
    [{ ...good, key: folder.path }, /key in .* cannot be read \(EISDIR\): it is a directory/],
    [{ ...good, key: good.cert }, /good\.crt is not a private key in PEM format: it contains a certificate/],
    [
      write("half.key", key.slice(0, 100)),
      /half\.key is not a private key .*: its end is missing; copy it again/,
    ],
    [write("other.key", key), /other\.key does not match the certificate in .*good\.crt/],
    [
      write("new.key", createPrivateKey(key).export({ type: "pkcs8", ...locked })),
      /new\.key is encrypted with a passphrase/,
    ],
    [
      write("old.key", createPrivateKey(key).export({ type: "sec1", ...locked })),
      /old\.key is encrypted with a passphrase/,
    ],
    [{ ...good, ca: folder.write("ca.txt", "hello") }, /trusted CAs in .*ca\.txt is not a certificate/],
    [{ ...good, ca: folder.write("old-ca.crt", oldCa) }, /old-ca\.crt expired on/],
    [
      { ...good, crl: good.cert },
      /revoked certificates in .*good\.crt is not a CRL.*it contains a certificate/,
    ],
  ]);
  const crl = await makeRevocationList(folder.ca, []);
  await refuses([
    [
      { ...good, ca: folder.write("half-ca.crt", folder.ca.cert + oldCa.slice(0, 99)) },
      /half-ca\.crt is incomplete/,
    ],
    [{ ...good, crl: folder.write("half.crl", crl + crl.slice(0, 200)) }, /half\.crl is not a CRL/],
  ]);
  await open({ ...good, ca: folder.write("both.crt", oldCa + folder.ca.cert) });
});

test("files that could not be opened for lack of descriptors are read again", async (t) => {
  const folder = await CertificateFolder.make(t);
  const news: News[] = [];
  const credentials = await open({ ...folder.save("member", await folder.issue()), ca: folder.caFile }, news);
  const before = credentials.current;
  const renewed = await folder.issue();
  folder.save("member", renewed);
  const { mock } = t.mock.method(fs, "readFileSync", () => {
    throw Object.assign(new Error("too many open files"), { code: "EMFILE" });
  });
  syncBuiltinESMExports();
  try {
    assert.equal(credentials.current, before);
    assert.equal(credentials.current, before);
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
  assert.equal(news.length, 1);
  assert.equal(String(credentials.current.options.cert), renewed.cert);
});

test("changed files are used at once; broken ones are reported once and ignored", async (t) => {
  const folder = await CertificateFolder.make(t);
  const first = await folder.issue();
  const files = folder.save("member", first);
  const news: News[] = [];
  const crl = folder.write("ca.crl", await makeRevocationList(folder.ca, [first]));
  const credentials = await open({ ...files, ca: folder.caFile, crl }, news);
  const before = credentials.current;
  assert.equal(before.revoked.size, 1);
  assert.equal(credentials.current, before);
  assert.equal(news.length, 0);

  const second = await folder.issue();
  folder.write("member.crt", second.cert);
  assert.equal(credentials.current, before, "the key is still the old one");
  assert.equal(credentials.current, before);
  assert.equal(news.length, 1);
  assert.equal(news[0]!.isFault, true);
  assert.match(
    news[0]!.text,
    /member\.key does not match .*member\.crt.*; the previous certificates stay in use/,
  );

  folder.write("member.key", second.key);
  const after = credentials.current;
  assert.equal(String(after.options.cert), second.cert);
  assert.equal(news.length, 2);
  assert.equal(news[1]!.isFault, false);

  rmSync(crl);
  assert.equal(credentials.current, after);
  assert.match(news[2]!.text, /ca\.crl cannot be read \(ENOENT\)/);
  folder.write("ca.crl", await makeRevocationList(folder.ca, []));
  assert.equal(credentials.current.revoked.size, 0);
});

test("a failed handshake is reported, unless the other side only disconnected", () => {
  const fault = (code: string, reason: string): string | null =>
    handshakeFault(Object.assign(new Error(`error:0A:SSL routines::${reason}:s3.c:1`), { code, reason }));
  for (const reason of ["tlsv1 alert unknown ca", "sslv3 alert certificate expired"]) {
    assert.match(fault("ERR_SSL_ALERT", reason)!, /it rejected our certificate/);
  }
  assert.equal(fault("ERR_SSL_X", "unsupported protocol"), "the TLS handshake failed (unsupported protocol)");
  assert.equal(fault("ECONNRESET", ""), null);
});

test("TLS versions and cipher suites have the same names as in etcd", () => {
  assert.deepEqual(protocolOptions({}), { minVersion: "TLSv1.2", maxVersion: "TLSv1.3" });
  const { ciphers } = protocolOptions({ cipherSuites: ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"] });
  assert.match(ciphers!, /^ECDHE-RSA-AES128-GCM-SHA256:TLS_/, "TLS 1.3 stays enabled");
  assert.throws(
    () => protocolOptions({ minVersion: "TLS1.0" }),
    /"TLS1.0" is not a supported TLS version; use TLS1.2 or TLS1.3/,
  );
  assert.throws(
    () => protocolOptions({ minVersion: "TLS1.3", maxVersion: "TLS1.2" }),
    /minimum version, TLS1.3/,
  );
  assert.throws(() => protocolOptions({ cipherSuites: ["RC4"] }), /"RC4" is not a supported cipher suite/);
  const of13 = { cipherSuites: ["TLS_AES_128_GCM_SHA256"] };
  assert.equal(protocolOptions(of13).ciphers, "TLS_AES_128_GCM_SHA256");
  assert.throws(() => protocolOptions({ ...of13, maxVersion: "TLS1.2" }), /TLS 1.3, which is disabled/);
});
