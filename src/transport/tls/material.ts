// Reads a certificate, its key, the trusted CAs and the revocation list together, and checks them before they are used.
// Every error names the file, the reason and the way out.
import { constants, createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { CertificateError } from "./certificate-error.js";
import type { PemSource } from "./peer-tls.js";
import { nameOf, readSource } from "./pem-source.js";
import type { ProtocolOptions } from "./protocol-options.js";

export interface Sources {
  /** This side's certificate, with any intermediate CAs. Requires `key`. */
  readonly cert?: PemSource | undefined;
  readonly key?: PemSource | undefined;
  /** The CAs that sign the other side's certificates. Default: those of the platform. */
  readonly ca?: PemSource | undefined;
  readonly crl?: PemSource | undefined;
}

export interface Material {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  /** Serial numbers in the format of `serialText`. */
  readonly revoked: ReadonlySet<string>;
  /** The first to expire of this side's certificate with its intermediate CAs, and of the trusted CAs. */
  readonly expiries: { readonly cert: Expiry | undefined; readonly ca: Expiry | undefined };
}

export interface Expiry {
  /** Its subject and its file. */
  readonly name: string;
  /** In milliseconds since 1970. */
  readonly at: number;
}

export type ReadRevocations = (bytes: Uint8Array) => ReadonlySet<string>;

const BEGINNING = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/g;
const CERTIFICATE = new RegExp(`${BEGINNING.source}[^-]*-----END (?:TRUSTED |X509 )?CERTIFICATE-----`, "g");

/** `usages` says how the certificate will be used. Throws a `CertificateError`. */
export function readMaterial(
  sources: Sources,
  usages: readonly Usage[],
  protocol: ProtocolOptions,
  readRevocations: ReadRevocations | null,
): Material {
  const { cert, key, ca, crl } = sources;
  const options: SecureContextOptions = {
    ...protocol,
    // Resumed sessions would skip the check of the certificate, which may have been revoked since.
    secureOptions: constants.SSL_OP_NO_TICKET,
    // As in Go, every CA in the file is trusted, even one that was signed by another CA.
    allowPartialTrustChain: true,
    // What `tls.Server` would add to a context of its own.
    honorCipherOrder: true,
    sessionIdContext: "synod",
  };
  if (cert !== undefined && key !== undefined) Object.assign(options, readPair(cert, key, usages));
  if (ca !== undefined) options.ca = readAuthorities(ca);
  let context: SecureContext;
  try {
    context = createSecureContext(options);
  } catch (error) {
    const what = cert === undefined ? "the TLS settings" : nameOf("the certificate", cert);
    throw new CertificateError(`${what} cannot be used: ${(error as Error).message}`, { cause: error });
  }
  const revoked = crl === undefined ? new Set<string>() : revokedIn(crl, readRevocations!);
  const expiries = { cert: firstToExpire(options.cert, cert), ca: firstToExpire(options.ca, ca) };
  return { options, context, revoked, expiries };
}

/** `bytes` were read from `source`, and have been checked. */
function firstToExpire(bytes: unknown, source: PemSource | undefined): Expiry | undefined {
  if (!Buffer.isBuffer(bytes) || source === undefined) return undefined;
  const all = certificatesIn(bytes, nameOf("the certificate", source)).map(({ subject = "", validTo }) => ({
    name: nameOf(`"${subject.replaceAll("\n", ", ")}"`, source),
    at: Date.parse(validTo),
  }));
  return all.reduce((first, one) => (one.at < first.at ? one : first));
}

function readPair(cert: PemSource, key: PemSource, usages: readonly Usage[]): { cert: Buffer; key: Buffer } {
  const certName = nameOf("the certificate", cert);
  const certBytes = readSource("the certificate", cert);
  const keyBytes = readSource("the key", key);
  const own = certificatesIn(certBytes, certName)[0]!;
  checkTime(own, certName);
  for (const usage of usages) {
    if (mayServeAs(usage, own.keyUsage)) continue;
    throw new CertificateError(
      `${certName} cannot be used by a ${usage}; issue one whose extended key usage includes ${usage}Auth`,
    );
  }
  const keyName = nameOf("the key", key);
  if (!own.checkPrivateKey(readKey(keyBytes, keyName))) {
    throw new CertificateError(
      `${keyName} does not match ${certName}; use a certificate and key that were created together`,
    );
  }
  return { cert: certBytes, key: keyBytes };
}

function readKey(bytes: Buffer, name: string) {
  const text = bytes.toString("latin1");
  if (/-----BEGIN ENCRYPTED|^Proc-Type: 4,ENCRYPTED/m.test(text)) {
    throw new CertificateError(
      `${name} is encrypted with a passphrase; decrypt it (openssl pkey -in KEY -out NEW) and restrict access to the file`,
    );
  }
  try {
    return createPrivateKey(bytes);
  } catch (error) {
    throw new CertificateError(`${name} is not a private key in PEM format${hintOf(bytes)}`, {
      cause: error,
    });
  }
}

function readAuthorities(source: PemSource): Buffer {
  const bytes = readSource("the list of trusted CAs", source);
  const name = nameOf("the list of trusted CAs", source);
  const certificates = certificatesIn(bytes, name);
  // Some CAs in the list may have expired: they stay until the last certificate that they signed is replaced.
  if (certificates.every((one) => Date.parse(one.validTo) < Date.now())) checkTime(certificates[0]!, name);
  return bytes;
}

/** Returns at least one certificate. */
function certificatesIn(bytes: Buffer, name: string): X509Certificate[] {
  const text = bytes.toString("latin1");
  const begun = text.match(BEGINNING) ?? [];
  const blocks = text.match(CERTIFICATE) ?? [];
  if (begun.length > blocks.length) {
    throw new CertificateError(`${name} is incomplete: the end of a certificate is missing; copy it again`);
  }
  if (blocks.length === 0) {
    throw new CertificateError(`${name} is not a certificate in PEM format${hintOf(bytes)}`);
  }
  return blocks.map((block) => {
    try {
      return new X509Certificate(block);
    } catch (error) {
      throw new CertificateError(`${name} is damaged; copy it again`, { cause: error });
    }
  });
}

function hintOf(bytes: Buffer): string {
  if (bytes.length === 0) return ": it is empty";
  // The first bytes of every DER file longer than 255 bytes.
  if (bytes[0] === 0x30 && bytes[1] === 0x82) return ": it seems to be DER; convert it with openssl";
  const text = bytes.toString("latin1");
  const [, label] = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(text) ?? [];
  if (label !== undefined && !text.includes(`-----END ${label}-----`)) {
    return ": its end is missing; copy it again";
  }
  return label === undefined ? "" : `: it contains a ${label.toLowerCase()}`;
}

function checkTime(certificate: X509Certificate, name: string): void {
  const from = new Date(certificate.validFrom);
  const to = new Date(certificate.validTo);
  if (to.getTime() < Date.now()) {
    throw new CertificateError(`${name} expired on ${to.toISOString()}; replace it`);
  }
  if (from.getTime() > Date.now()) {
    throw new CertificateError(
      `${name} is not valid before ${from.toISOString()}; check this machine's clock or replace it`,
    );
  }
}

function revokedIn(source: PemSource, readRevocations: ReadRevocations): ReadonlySet<string> {
  const bytes = readSource("the list of revoked certificates", source);
  try {
    return readRevocations(bytes);
  } catch (error) {
    const name = nameOf("the list of revoked certificates", source);
    throw new CertificateError(`${name} is not a CRL in PEM or DER format${hintOf(bytes)}`, { cause: error });
  }
}

/** What a certificate may be used for, according to its "extended key usage". */
export type Usage = "server" | "client";

export const USAGES: Readonly<Record<Usage, string>> = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
};
const ANY = "2.5.29.37.0";

/** `listed` are the object identifiers in the certificate. Without any, it may be used for everything. */
export function mayServeAs(usage: Usage, listed: readonly string[] | undefined): boolean {
  return (
    listed === undefined || listed.length === 0 || listed.includes(USAGES[usage]) || listed.includes(ANY)
  );
}
