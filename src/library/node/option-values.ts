// Helpers for checking the options of `createReplica`: they parse addresses, and describe values in error messages.
import { type HostPort, parseHostPort } from "../../base/host-port.js";
import { describeKind, isPlain } from "../machine/plain.js";

export function parseAddress(text: unknown, what: string): HostPort {
  const address = typeof text === "string" ? parseHostPort(text) : null;
  if (address !== null) return address;
  const isUrl = typeof text === "string" && text.includes("://");
  throw new TypeError(
    `${what} must be "host:port", with a port up to 65535, not ${JSON.stringify(text)}` +
      (isUrl ? ": write it without the scheme and without a path" : ""),
  );
}

/** Describes a value for an error message, shortened if it is long. */
export function shown(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value.slice(0, 80))}`;
  if (typeof value === "function") return "a function";
  if (Array.isArray(value)) return value.length === 0 ? "an empty array" : "an array";
  if (typeof value !== "object" || value === null) return String(value);
  if (!isPlain(value)) return describeKind(value);
  return Object.keys(value).length > 0 ? "an object" : "{}";
}
