// Checks the option `tls` of `createReplica` before anything starts, so that a mistake is reported clearly.
import type { PeerTls } from "./peer-tls.js";
import { protocolOptions } from "./protocol-options.js";

const PEMS = ["cert", "key", "ca", "crl", "clientCert", "clientKey"];
const LISTS = ["allowedCommonNames", "allowedHosts", "sharedHosts", "cipherSuites"];
const SWITCHES = ["allowPlaintext", "skipAddressCheck"];
const TEXTS = ["minVersion", "maxVersion"];

/** Throws a `TypeError`. The files themselves are read later, when the replica starts. */
export function checkPeerTls(tls: unknown): void {
  if (typeof tls !== "object" || tls === null)
    throw new TypeError("tls must be an object with cert, key and ca");
  const given = tls as Readonly<Record<string, unknown>>;
  for (const name of ["cert", "key", "ca"]) {
    if (given[name] === undefined)
      throw new TypeError(`tls.${name} is missing; set it to PEM text or the path of a PEM file`);
  }
  if ((given.clientCert === undefined) !== (given.clientKey === undefined)) {
    throw new TypeError("tls.clientCert and tls.clientKey must be set together");
  }
  for (const [name, value] of Object.entries(given)) {
    if (value !== undefined) checkPart(name, value);
  }
  try {
    protocolOptions(tls as PeerTls);
  } catch (error) {
    throw new TypeError(`tls: ${(error as Error).message}`, { cause: error });
  }
}

function checkPart(name: string, value: unknown): void {
  const isText = typeof value === "string" && value !== "";
  if (PEMS.includes(name)) {
    if (isText || value instanceof Uint8Array || (name === "ca" && value === null)) return;
    throw new TypeError(`tls.${name} must be PEM, as text or bytes, or the path of a PEM file`);
  }
  if (LISTS.includes(name)) {
    if (Array.isArray(value) && value.every((part) => typeof part === "string")) return;
    throw new TypeError(`tls.${name} must be a list of strings`);
  }
  if (SWITCHES.includes(name)) {
    if (typeof value === "boolean") return;
    throw new TypeError(`tls.${name} must be true or false`);
  }
  if (TEXTS.includes(name) && isText) return;
  const known = [...PEMS, ...LISTS, ...SWITCHES, ...TEXTS];
  if (known.includes(name)) throw new TypeError(`tls.${name} must be a string`);
  throw new TypeError(`tls has no option ${JSON.stringify(name)}; the options are ${known.join(", ")}`);
}
