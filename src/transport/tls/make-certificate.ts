// Creates certificates, for `--auto-tls`, for shared secrets and for tests.
import { webcrypto } from "node:crypto";
import { isIP } from "node:net";
import { Integer, OctetString, Utf8String } from "asn1js";
import {
  AttributeTypeAndValue,
  BasicConstraints,
  Certificate,
  Extension,
  ExtKeyUsage,
  GeneralName,
  GeneralNames,
  RelativeDistinguishedNames,
  TimeType,
} from "pkijs";
import { USAGES, type Usage } from "./material.js";

export interface CertificateWishes {
  readonly commonName: string;
  /** Host names and IP addresses that the certificate is valid for. */
  readonly hosts?: readonly string[];
  readonly usages?: readonly Usage[];
  /** Whether the certificate may sign others. */
  readonly isCa?: boolean;
  /** The certificate that signs this one. Default: it signs itself. */
  readonly issuer?: MadeCertificate;
  /** For ECDSA with P-256. Default: new ones. */
  readonly keys?: webcrypto.CryptoKeyPair;
  readonly notBefore?: Date;
  readonly notAfter: Date;
}

export interface MadeCertificate {
  /** In PEM. */
  readonly cert: string;
  /** In PEM, not encrypted. */
  readonly key: string;
  readonly certificate: Certificate;
  readonly privateKey: webcrypto.CryptoKey;
}

const COMMON_NAME = "2.5.4.3";
const DNS_NAME = 2;
const IP_ADDRESS = 7;

export async function makeCertificate(wishes: CertificateWishes): Promise<MadeCertificate> {
  const { commonName, issuer, notBefore = new Date(), notAfter } = wishes;
  const curve = { name: "ECDSA", namedCurve: "P-256" };
  const { publicKey, privateKey } =
    wishes.keys ?? (await webcrypto.subtle.generateKey(curve, true, ["sign", "verify"]));
  const certificate = new Certificate();
  certificate.version = 2;
  // The first byte keeps the number positive.
  const serial = Uint8Array.of(1, ...webcrypto.getRandomValues(new Uint8Array(15)));
  certificate.serialNumber = new Integer({ valueHex: serial.buffer });
  certificate.subject = nameOf(commonName);
  certificate.issuer = issuer?.certificate.subject ?? certificate.subject;
  certificate.notBefore.value = notBefore;
  certificate.notAfter.value = notAfter;
  // Years of two digits end with 2049.
  if (notAfter.getUTCFullYear() >= 2050) certificate.notAfter.type = TimeType.GeneralizedTime;
  certificate.extensions = extensionsOf(wishes);
  await certificate.subjectPublicKeyInfo.importKey(publicKey);
  await certificate.sign(issuer?.privateKey ?? privateKey, "SHA-256");
  return {
    cert: pemOf("CERTIFICATE", certificate.toSchema(true).toBER()),
    key: pemOf("PRIVATE KEY", await webcrypto.subtle.exportKey("pkcs8", privateKey)),
    certificate,
    privateKey,
  };
}

export function pemOf(label: string, der: ArrayBuffer): string {
  const lines = Buffer.from(der)
    .toString("base64")
    .match(/.{1,64}/g)!;
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

function nameOf(commonName: string): RelativeDistinguishedNames {
  const value = new Utf8String({ value: commonName });
  return new RelativeDistinguishedNames({
    typesAndValues: [new AttributeTypeAndValue({ type: COMMON_NAME, value })],
  });
}

function extensionsOf({ hosts = [], usages = [], isCa = false }: CertificateWishes): Extension[] {
  const extensions = [
    new Extension({
      extnID: "2.5.29.19",
      critical: true,
      extnValue: new BasicConstraints({ cA: isCa }).toSchema().toBER(),
    }),
  ];
  if (usages.length > 0) {
    const keyPurposes = usages.map((usage) => USAGES[usage]);
    extensions.push(
      new Extension({ extnID: "2.5.29.37", extnValue: new ExtKeyUsage({ keyPurposes }).toSchema().toBER() }),
    );
  }
  if (hosts.length > 0) {
    const names = new GeneralNames({ names: hosts.map(generalNameOf) });
    extensions.push(new Extension({ extnID: "2.5.29.17", extnValue: names.toSchema().toBER() }));
  }
  return extensions;
}

function generalNameOf(host: string): GeneralName {
  const version = isIP(host);
  if (version === 0) return new GeneralName({ type: DNS_NAME, value: host });
  const bytes = version === 4 ? host.split(".").map(Number) : bytesOfIpv6(host);
  return new GeneralName({
    type: IP_ADDRESS,
    value: new OctetString({ valueHex: Uint8Array.from(bytes).buffer }),
  });
}

function bytesOfIpv6(address: string): number[] {
  // URL normalizes the address to groups of hexadecimal digits.
  const [head = "", tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const groupsOf = (text: string): string[] => (text === "" ? [] : text.split(":"));
  const first = groupsOf(head);
  const last = groupsOf(tail ?? "");
  const groups = [...first, ...new Array<string>(8 - first.length - last.length).fill("0"), ...last];
  return groups.flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255]);
}
