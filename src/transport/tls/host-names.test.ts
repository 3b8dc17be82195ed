// Host names in certificates are judged as by `VerifyHostname` of Go's crypto/x509.
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { test } from "node:test";
import { daysFromNow } from "./certificates-for-tests.js";
import { isValidFor, serverNameOf } from "./host-names.js";
import { makeCertificate } from "./make-certificate.js";

const CASES: readonly (readonly [name: string, host: string, isValid: boolean])[] = [
  ["db.example.com", "DB.Example.com", true],
  ["db.example.com", "db.example.com.", true],
  ["db.example.com.", "db.example.com", false],
  ["db.example.com.", "db.example.com.", true],
  ["db.example.com", ".example.com", false],
  ["*.example.com", "db.example.com", true],
  ["*.example.com", "db_1.example.com", true],
  ["*.example.com", "*.example.com", true],
  ["*.example.com", "a.db.example.com", false],
  ["*.example.com", "example.com", false],
  ["*.example.com", "-db.example.com", false],
  ["*.etcd", "db.etcd", true],
  ["*.my_net.local", "db.my_net.local", true],
  ["*", "db", false],
  ["db*.example.com", "db1.example.com", false],
  ["db.*.com", "db.example.com", false],
  ["other, DNS:db", "db", false],
  ["other", "common", false],
  ["127.0.0.1", "127.0.0.1", true],
  ["127.0.0.1", "::ffff:127.0.0.1", true],
  ["127.0.0.1", "127.0.0.2", false],
  ["*.0.0.1", "127.0.0.1", false],
  ["::1", "[0:0::1]", true],
  ["::1", "127.0.0.1", false],
];

for (const [name, host, isValid] of CASES) {
  test(`a certificate for ${name} is ${isValid ? "" : "not "}valid for ${host}`, async () => {
    const { cert } = await makeCertificate({ commonName: "common", hosts: [name], notAfter: daysFromNow(1) });
    assert.equal(isValidFor(new X509Certificate(cert), host), isValid);
  });
}

test("a server is told a name without its final dot, and no address", () => {
  assert.deepEqual(["db.example.com.", "::1"].map(serverNameOf), [{ servername: "db.example.com" }, {}]);
});
