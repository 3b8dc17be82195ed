// TLS between replicas that share a secret instead of certificate files. The secret determines the key of a CA, so
// whoever knows it can issue a certificate that all the others trust, and nobody else can.
import { createECDH, createHash, scrypt, webcrypto } from "node:crypto";
import { promisify } from "node:util";
import type { PeerTls } from "./peer-tls.js";

/** Whoever can connect sees a signature, and can try out secrets against it without limit. */
const MIN_SECRET_LENGTH = 16;
/** Changing one of these would cut off the members of earlier releases. */
const SALT = "synod peer secret";
const HOST = "peer.synod.invalid";
export const SECRET_CA_PREFIX = "peer secret ";
const CURVE = { name: "ECDSA", namedCurve: "P-256" };
/** A secret has no dates, and a machine whose clock has lost its battery starts in 1970. */
const FOREVER = { notBefore: new Date("1960-01-01"), notAfter: new Date("9999-12-31") };

/** What is wrong with the secrets, as the end of a sentence; null if nothing is. It never shows them. */
export function secretsRefusal(secrets: readonly unknown[]): string | null {
  const isGood = (secret: unknown) => typeof secret === "string" && secret.length >= MIN_SECRET_LENGTH;
  if (secrets.length > 0 && secrets.every(isGood)) return null;
  return `must be random text of at least ${MIN_SECRET_LENGTH} characters, such as "openssl rand -hex 32" prints`;
}

/** This replica proves that it knows the first secret, and accepts others that know any of them. */
export async function tlsFromSecrets(secrets: readonly string[]): Promise<PeerTls> {
  const { makeCertificate } = await import("./make-certificate.js");
  const cas = await Promise.all(
    secrets.map(async (secret) => {
      const { keys, mark } = await keysOf(secret);
      return makeCertificate({ ...FOREVER, commonName: SECRET_CA_PREFIX + mark, isCa: true, keys });
    }),
  );
  const { cert, key } = await makeCertificate({
    ...FOREVER,
    commonName: "synod",
    hosts: [HOST],
    usages: ["server", "client"],
    issuer: cas[0]!,
  });
  return { cert, key, ca: cas.map((ca) => ca.cert).join(""), sharedHosts: [HOST] };
}

/** `mark` goes into the CA's name, because OpenSSL tries only one CA of each name. */
async function keysOf(secret: string): Promise<{ keys: webcrypto.CryptoKeyPair; mark: string }> {
  const scalar = (await promisify(scrypt)(secret, SALT, 32)) as Buffer;
  // This keeps it below the order of the curve.
  scalar[0] = scalar[0]! & 0x7f;
  const curve = createECDH("prime256v1");
  curve.setPrivateKey(scalar);
  const point = curve.getPublicKey();
  const x = point.subarray(1, 33).toString("base64url");
  const y = point.subarray(33).toString("base64url");
  const shown = { kty: "EC", crv: "P-256", x, y };
  const d = scalar.toString("base64url");
  const keys = {
    publicKey: await webcrypto.subtle.importKey("jwk", shown, CURVE, true, ["verify"]),
    privateKey: await webcrypto.subtle.importKey("jwk", { ...shown, d }, CURVE, true, ["sign"]),
  };
  return { keys, mark: createHash("sha256").update(point).digest("hex").slice(0, 8) };
}
