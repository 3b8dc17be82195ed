// How TLS settings are applied, and errors for combinations that do not work.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { unusedCertificates } from "../../daemon/tls-plan.js";
import { planServe } from "./serve-plan.js";
import { gatherSettings } from "./settings-sources.js";

const settingsOf = (flags: Record<string, string>) => gatherSettings(new Map(Object.entries(flags)), {}).now;
const plan = (flags: Record<string, string>) => planServe(settingsOf(flags)).tls;

const CLIENTS = { "listen-client-urls": "http://127.0.0.1:1,https://10.0.0.1:1" };
const OWN = { "cert-file": "a.crt", "key-file": "a.key" };
const PEERS = {
  "initial-cluster": "default=https://10.0.0.1:2,b=https://10.0.0.2:2",
  "peer-cert-file": "p.crt",
  "peer-key-file": "p.key",
  "peer-trusted-ca-file": "ca.crt",
};

test("TLS depends on the URLs of each port, and unused certificates are reported", () => {
  const { clients, peers } = plan({ ...CLIENTS, ...OWN, "trusted-ca-file": "ca.crt" });
  assert.deepEqual([clients?.own, clients?.ca, peers], [{ cert: "a.crt", key: "a.key" }, "ca.crt", null]);
  const both = plan({ ...PEERS, "peer-cert-allowed-cn": "a, b", "peer-allow-plaintext": "true" });
  assert.equal(both.clients, null);
  assert.deepEqual(both.peers?.allowedCommonNames, ["a", "b"]);
  assert.deepEqual([both.peers?.ca, both.peers?.allowPlaintext], ["ca.crt", true]);
  assert.equal(plan({ ...CLIENTS, "auto-tls": "true" }).clients?.own, "auto");
  const unused = settingsOf({ ...OWN, "peer-cert-file": "p.crt", "cipher-suites": "any" });
  const texts = unusedCertificates(unused, planServe(unused).tls);
  assert.equal(texts.length, 2);
  assert.match(texts[0]!, /--cert-file is not used: clients connect without TLS/);
});

test("the error for an invalid combination says what to do", () => {
  const cases: [Record<string, string>, RegExp][] = [
    [
      CLIENTS,
      /https:\/\/10\.0\.0\.1:1 requires a certificate: set --cert-file and --key-file, or --auto-tls/,
    ],
    [{ ...CLIENTS, "cert-file": "a" }, /--cert-file and --key-file must be set together/],
    [{ ...CLIENTS, ...OWN, "client-cert-auth": "true" }, /--client-cert-auth requires --trusted-ca-file/],
    [
      { ...CLIENTS, ...OWN, "auto-tls": "maybe", "client-cert-auth": "maybe" },
      /"maybe" is not valid; use true or false/,
    ],
    [
      { ...CLIENTS, ...OWN, "tls-min-version": "TLS1.1" },
      /--tls-min-version: "TLS1\.1" is not a supported TLS version/,
    ],
    [
      { ...PEERS, "peer-trusted-ca-file": "" },
      /requires --peer-trusted-ca-file, which members use to verify each other/,
    ],
    [
      { ...PEERS, "peer-client-cert-file": "c" },
      /--peer-client-cert-file and --peer-client-key-file must be set together/,
    ],
    [
      { ...PEERS, "initial-cluster": "default=https://10.0.0.1:2,b=http://10.0.0.2:2" },
      /listens for the others on https:\/\/10\.0\.0\.1:2, but the URL of b is http:\/\/10\.0\.0\.2:2; .*--peer-allow-plaintext/,
    ],
  ];
  for (const [flags, text] of cases) {
    const given = Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== ""));
    assert.throws(() => plan(given), { name: "UsageError", message: text });
  }
});

test("the sections of etcd's configuration file work like the flags", () => {
  const directory = scratchFolder();
  const file = join(directory, "etcd.yaml");
  const read = (text: string) => {
    writeFileSync(file, text);
    return settingsOf({ "config-file": file });
  };
  const settings = read(`
client-transport-security: { cert-file: a.crt, key-file: a.key, client-cert-auth: true, trusted-ca-file: ca.crt }
peer-transport-security:
  cert-file: p.crt
  auto-tls: false
  allowed-cn: [a, b]
  typo: 1
`);
  assert.equal(settings.get("cert-file")?.text, "a.crt");
  assert.equal(settings.get("client-cert-auth")?.text, "true");
  assert.equal(settings.get("peer-cert-allowed-cn")?.text, "a,b");
  assert.deepEqual(settings.get("peer-cert-file"), {
    text: "p.crt",
    source: `cert-file of peer-transport-security in ${file}`,
  });
  assert.ok(settings.has("peer-transport-security.typo"), "which is refused as an unknown setting");
});
