// Decides which hosts a certificate is valid for, by the rules of Go's crypto/x509. OpenSSL's differ: it accepts
// `db*.example.com`, and refuses `*.local`, a final dot, and underscores under a wildcard.
import type { X509Certificate } from "node:crypto";
import { BlockList, isIP } from "node:net";

const LABEL = /^\w[\w-]*$/;

/** The common name never counts. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  const bare = host.replace(/^\[(.*)\]$/, "$1");
  if (isIP(bare) === 0) return namesOf(certificate, "DNS:").some((name) => matches(name, host));
  // It compares addresses however they are written, also IPv4 addresses in the form of IPv6.
  const addresses = new BlockList();
  for (const address of namesOf(certificate, "IP Address:")) {
    if (isIP(address) !== 0) addresses.addAddress(address, familyOf(address));
  }
  return addresses.check(bare, familyOf(bare));
}

/** The option that tells a server which host is meant. Go's servers refuse a name with a final dot. */
export function serverNameOf(host: string): { servername?: string } {
  return isIP(host) === 0 ? { servername: host.replace(/\.+$/, "") } : {};
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

/** Node.js writes unusual names as JSON strings with their commas escaped, so one name cannot pass for two. */
function namesOf({ subjectAltName = "" }: X509Certificate, prefix: string): string[] {
  return subjectAltName
    .split(", ")
    .filter((entry) => entry.startsWith(prefix))
    .map((entry) => entry.slice(prefix.length))
    .map((name): string => (name.startsWith('"') ? JSON.parse(name) : name));
}

function matches(name: string, host: string): boolean {
  const wanted = lowerCase(host).replace(/\.$/, "").split(".");
  const offered = lowerCase(name).split(".");
  if (!wanted.every((label) => LABEL.test(label)) || offered.at(-1) === "") {
    return /[^.]/.test(host) && lowerCase(name) === lowerCase(host);
  }
  if (offered[0] === "*" && offered.length > 1) offered[0] = wanted[0]!;
  return offered.join(".") === wanted.join(".");
}

/** Only ASCII, because some other letters have ASCII letters as their lower case. */
function lowerCase(text: string): string {
  return text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}
