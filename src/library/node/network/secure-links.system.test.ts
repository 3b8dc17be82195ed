// Connections with TLS: the contract for networks, refused certificates, and how a cluster changes to TLS.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { afterEach, beforeEach, describe, type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { TcpLab } from "../../../../test/support/tcp-lab.js";
import {
  CertificateFolder,
  daysFromNow,
  makeAuthority,
  makeRevocationList,
} from "../../../transport/tls/certificates-for-tests.js";
import type { CertificateWishes } from "../../../transport/tls/make-certificate.js";
import type { PeerTls } from "../../../transport/tls/peer-tls.js";
import { NETWORK_CONTRACT, type NetworkRecorder, startRecorder } from "../../replica/network-contract.js";

let lab: TcpLab;
let folder: CertificateFolder;
let good: PeerTls;

beforeEach(async (t) => {
  lab = await TcpLab.open();
  folder = await CertificateFolder.make(t as TestContext);
  good = { ...(await folder.issueFiles("good")), ca: folder.caFile };
});

afterEach(() => lab.close());

function useTls(tls: PeerTls): void {
  for (const id of [1, 2, 3]) lab.tls.set(id, tls);
}

function heard({ faults }: NetworkRecorder, text: RegExp): boolean {
  return faults.some((fault) => text.test(fault.text));
}

describe("the network with TLS", () => {
  for (const { name, run } of NETWORK_CONTRACT) {
    test(name, async () => {
      useTls(good);
      await run(lab);
    });
  }
});

describe("a replica with an invalid certificate cannot connect, and both sides say why", () => {
  const past = { notBefore: daysFromNow(-2), notAfter: daysFromNow(-1) };
  const table: readonly [string, Partial<CertificateWishes>, RegExp][] = [
    [
      "for another host",
      { hosts: ["10.0.0.1", "b.example"] },
      /is valid for 10\.0\.0\.1, b\.example, not for 127\.0\.0\.1/,
    ],
    [
      "for its common name only",
      { commonName: "127.0.0.1", hosts: [] },
      /is valid for no host, not for 127\.0\.0\.1; issue one with the host as a subject alternative name/,
    ],
    ["with a partial wildcard", { hosts: ["db*.example"] }, /; \* counts only as a whole first label/],
  ];
  for (const [what, wishes, text] of table) {
    test(what, async () => {
      lab.tls.set(1, good);
      lab.tls.set(2, { ...(await folder.issueFiles("wrong", wishes)), ca: folder.caFile });
      await refused(text);
    });
  }

  test("by another CA, even one with the same name", async () => {
    for (const name of ["the other CA", "the CA"]) {
      const issuer = await makeAuthority(name);
      lab.tls.set(1, good);
      lab.tls.set(2, { ...(await folder.issueFiles("wrong", { issuer })), ca: folder.caFile });
      await refused(/is signed by an untrusted CA \(CN=the (other )?CA\)/);
      await lab.close();
      lab = await TcpLab.open();
    }
  });

  test("self-signed", async () => {
    const { cert, key } = await makeAuthority("alone", { hosts: ["127.0.0.1"] });
    lab.tls.set(1, good);
    lab.tls.set(2, { cert, key, ca: folder.caFile });
    await refused(/\(CN=alone\) is self-signed and not trusted/);
  });

  test("revoked", async () => {
    const revoked = await folder.issue({ commonName: "thief" });
    const crl = folder.write("ca.crl", await makeRevocationList(folder.ca, [revoked]));
    lab.tls.set(1, { ...good, crl });
    lab.tls.set(2, { ...folder.save("revoked", revoked), ca: folder.caFile });
    await refused(/\(CN=thief\) is revoked/);
  });

  test("by a CA that has expired", async () => {
    const issuer = await makeAuthority("old", past);
    const cas = folder.write("cas.crt", folder.ca.cert + issuer.cert);
    lab.tls.set(1, { ...good, ca: cas });
    lab.tls.set(2, { ...(await folder.issueFiles("wrong", { issuer })), ca: folder.caFile });
    await refused(/expired on .*, or one of its CAs did/);
  });

  test("with a common name that is not allowed", async () => {
    lab.tls.set(1, { ...good, allowedCommonNames: ["a", "b"] });
    lab.tls.set(2, good);
    await refused(/\(CN=good\) does not have the common name a or b/);
  });

  test("without alternative names for connecting, which etcd allows", async () => {
    const { cert, key } = await folder.issue({ hosts: [] });
    lab.tls.set(1, { ...good, clientCert: cert, clientKey: key });
    lab.tls.set(2, { ...good, clientCert: cert, clientKey: key });
    await refused(/is valid for no host.* set skipAddressCheck$/);
  });

  test("without TLS", async () => {
    lab.tls.set(1, good);
    const one = await startRecorder(lab, 1);
    const two = await startRecorder(lab, 2);
    await lab.until("the side without TLS reports it", () =>
      heard(two, /replica 1 refuses .*does not use TLS: give it a certificate/),
    );
    await lab.until("and that the other side uses it", () =>
      heard(two, /the replica at 127\.0\.0\.1 uses TLS, but this one does not/),
    );
    assert.equal(one.count("up 2") + two.count("up 1"), 0);
  });

  async function refused(text: RegExp): Promise<void> {
    const one = await startRecorder(lab, 1);
    const two = await startRecorder(lab, 2);
    await lab.until(`replica 1 says ${text}`, () => heard(one, text));
    await lab.until(`replica 2 says ${text}`, () => heard(two, text));
    assert.ok([one, two].every(({ faults }) => faults.every((fault) => !/peer protocol/.test(fault.text))));
    assert.equal(one.count("up 2") + two.count("up 1"), 0);
  }
});

test("a cluster can change to TLS one replica at a time, and stays connected", async () => {
  const both = { ...good, allowPlaintext: true };
  const now = new Map<number, NetworkRecorder>();
  const restart = async (id: number, tls: PeerTls | null, run: number): Promise<void> => {
    await now.get(id)?.network.close();
    if (tls === null) lab.tls.delete(id);
    else lab.tls.set(id, tls);
    now.set(id, await startRecorder(lab, id, { run, incarnation: run }));
    const all = [...now.entries()];
    await lab.until(`all are connected after ${id} has started as ${run}`, () =>
      all.every(([one, recorder]) => all.every(([other]) => one === other || recorder.isUp(other))),
    );
  };
  for (const id of [1, 2, 3]) await restart(id, null, 10 + id);
  for (const id of [1, 2, 3]) await restart(id, both, 20 + id);
  assert.ok(
    heard(now.get(1)!, /the connection with replica \d .* does not use TLS/),
    "with those that do not use it yet",
  );
  assert.ok(heard(now.get(3)!, /connections without TLS are allowed: remove/));
  for (const id of [1, 2, 3]) await restart(id, good, 30 + id);
  for (const recorder of now.values()) assert.ok(!heard(recorder, /without TLS|not use TLS/));
});

test("a replaced certificate is used for the next connection", async () => {
  const old = folder.save("own", await folder.issue({ commonName: "old" }));
  lab.tls.set(1, { ...old, ca: folder.caFile });
  lab.tls.set(2, { ...good, allowedCommonNames: ["new"] });
  const one = await startRecorder(lab, 1);
  const two = await startRecorder(lab, 2);
  await lab.until("the old one is refused", () => heard(two, /CN=old/));
  folder.save("own", await folder.issue({ commonName: "new" }));
  await lab.until("they are connected", () => one.isUp(2) && two.isUp(1));
});

test("if listening on the peer port fails, nothing keeps the process running", async () => {
  const network = fileURLToPath(new URL("./tcp-network.js", import.meta.url));
  const script = `
    const { TcpNetwork } = await import(${JSON.stringify(network)});
    const { networkCounters } = await import(${JSON.stringify(import.meta.resolve("./network-options.js"))});
    const members = new Map([[1, { host: "127.0.0.1", port: 1 }]]);
    const tls = ${JSON.stringify({ ...good, allowPlaintext: true })};
    // An address that no machine has.
    const listen = { host: "192.0.2.1", port: 0 };
    const network = new TcpNetwork({ listen, members, counters: networkCounters(), tls });
    const identity = { clusterId: "0".repeat(16), diskId: "0".repeat(32) };
    Object.assign(identity, { replica: 1, incarnation: 1, run: 1, knownVersion: 4 });
    await network.start(identity, { onFault() {} }).catch(({ code }) => console.log(code));`;
  const options = { timeout: 60_000 };
  const run = promisify(execFile)(process.execPath, ["--input-type=module", "-e", script], options);
  assert.equal((await run).stdout, "EADDRNOTAVAIL\n");
});
