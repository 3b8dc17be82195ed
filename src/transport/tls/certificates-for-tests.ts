// For tests: a directory with certificates of every kind, and with revocation lists.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { AlgorithmIdentifier, CertificateRevocationList, RevokedCertificate, Time } from "pkijs";
import { type CertificateWishes, type MadeCertificate, makeCertificate, pemOf } from "./make-certificate.js";

const DAY_MS = 86_400_000;

export function daysFromNow(days: number): Date {
  return new Date(Date.now() + days * DAY_MS);
}

export interface Files {
  readonly cert: string;
  readonly key: string;
}

export class CertificateFolder {
  readonly path: string;
  readonly ca: MadeCertificate;
  readonly caFile: string;

  private constructor(path: string, ca: MadeCertificate) {
    this.path = path;
    this.ca = ca;
    this.caFile = this.write("ca.crt", ca.cert);
  }

  /** Removed when the test ends. */
  static async make(t: Pick<TestContext, "after">): Promise<CertificateFolder> {
    const path = mkdtempSync(join(tmpdir(), "synod-certificates-"));
    t.after(() => rmSync(path, { recursive: true }));
    return new CertificateFolder(path, await makeAuthority("the CA"));
  }

  write(name: string, text: string | Uint8Array): string {
    const path = join(this.path, name);
    writeFileSync(path, text);
    return path;
  }

  /** By default the certificate is signed by the CA, and valid for this machine and for both usages. */
  issue(wishes: Partial<CertificateWishes> = {}): Promise<MadeCertificate> {
    return makeCertificate({
      commonName: "member",
      hosts: ["127.0.0.1", "localhost"],
      usages: ["server", "client"],
      issuer: this.ca,
      notAfter: daysFromNow(1),
      ...wishes,
    });
  }

  /** Writes `NAME.crt` and `NAME.key`. */
  save(name: string, { cert, key }: MadeCertificate): Files {
    return { cert: this.write(`${name}.crt`, cert), key: this.write(`${name}.key`, key) };
  }

  async issueFiles(name: string, wishes: Partial<CertificateWishes> = {}): Promise<Files> {
    return this.save(name, await this.issue({ commonName: name, ...wishes }));
  }
}

export function makeAuthority(commonName: string, wishes: Partial<CertificateWishes> = {}) {
  return makeCertificate({ commonName, isCa: true, notAfter: daysFromNow(1), ...wishes });
}

/** Returns a revocation list of the CA, in PEM. */
export async function makeRevocationList(
  ca: MadeCertificate,
  revoked: readonly MadeCertificate[],
): Promise<string> {
  const list = new CertificateRevocationList({
    version: 1,
    issuer: ca.certificate.subject,
    thisUpdate: new Time({ value: daysFromNow(-2) }),
    // The list is outdated.
    nextUpdate: new Time({ value: daysFromNow(-1) }),
    signature: new AlgorithmIdentifier(),
    revokedCertificates: revoked.map(
      ({ certificate }) =>
        new RevokedCertificate({
          userCertificate: certificate.serialNumber,
          revocationDate: new Time({ value: daysFromNow(-2) }),
        }),
    ),
  });
  await list.sign(ca.privateKey, "SHA-256");
  return pemOf("X509 CRL", list.toSchema(true).toBER());
}
