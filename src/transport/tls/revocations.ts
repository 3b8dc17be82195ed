// Reads certificate revocation lists (CRLs). As in etcd, a certificate is revoked if its serial number is on the list.
// This also holds for an outdated list, because one that nobody renewed must not lock everybody out.
import { CertificateRevocationList } from "pkijs";
import { serialText } from "./shown-certificate.js";

/** Also matches a truncated block, so that reading it fails. */
const BLOCK = /-----BEGIN X509 CRL-----([^-]*)/g;

/**
 * Returns serial numbers in the format of `serialText`. Accepts DER, or PEM with one or more lists; throws for anything
 * else.
 */
export function readRevocations(bytes: Uint8Array): ReadonlySet<string> {
  const blocks = [...Buffer.from(bytes).toString("latin1").matchAll(BLOCK)];
  const lists = blocks.length > 0 ? blocks.map(([, text]) => Buffer.from(text!, "base64")) : [bytes];
  const serials = new Set<string>();
  for (const list of lists) {
    // Copied, because the parser ignores the offset of a view and would read its buffer from the beginning.
    const { revokedCertificates = [] } = CertificateRevocationList.fromBER(Uint8Array.from(list).buffer);
    for (const { userCertificate } of revokedCertificates) {
      serials.add(serialText(Buffer.from(userCertificate.valueBlock.valueHexView).toString("hex")));
    }
  }
  return serials;
}
