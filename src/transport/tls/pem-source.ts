// Reads certificates, keys and lists from files, which may change while the process runs, or from text.

import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { asUtf8 } from "./as-utf8.js";
import { CertificateError } from "./certificate-error.js";
import type { PemSource } from "./peer-tls.js";

/** Returns null if the source is text. */
function pathOf(source: PemSource): string | null {
  return typeof source === "string" && !source.includes("-----BEGIN") ? source : null;
}

const PEM_OPTIONS = ["cert", "key", "ca", "crl", "clientCert", "clientKey"];

/** The files are read again when they are renewed, and the working directory may have changed by then. */
export function withAbsolutePemPaths<Tls>(tls: Tls): Tls {
  if (typeof tls !== "object" || tls === null) return tls;
  const paths = Object.entries(tls).flatMap(([name, source]) => {
    const path = PEM_OPTIONS.includes(name) ? pathOf(source) : null;
    return path === null || path === "" ? [] : [[name, resolve(path)]];
  });
  return paths.length === 0 ? tls : { ...tls, ...Object.fromEntries(paths) };
}

/** `what` describes the content, such as "the certificate". */
export function nameOf(what: string, source: PemSource): string {
  const path = pathOf(source);
  return path === null ? `${what} that was given as text` : `${what} in ${path}`;
}

/** Throws a `CertificateError`. */
export function readSource(what: string, source: PemSource): Buffer {
  const path = pathOf(source);
  if (path === null) return asUtf8(Buffer.from(source));
  try {
    return asUtf8(readFileSync(path));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CertificateError(`${nameOf(what, source)} cannot be read (${code}): ${wayOut(code)}`, {
      cause: error,
    });
  }
}

function wayOut(code: string | undefined): string {
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "no such file; correct the path";
    case "EACCES":
      return "give the user who runs this process permission to read the file, and to enter the directories above it";
    case "EISDIR":
      return "it is a directory; specify a file";
    case "EMFILE":
    case "ENFILE":
      return "too many files are open; close some, or raise the limit (ulimit -n)";
    default:
      return "check the file and its disk";
  }
}

/** A value that changes whenever the file's content may have changed. */
export function versionOf(source: PemSource | undefined): string {
  const path = source === undefined ? null : pathOf(source);
  if (path === null) return "";
  try {
    const stat = statSync(path, { bigint: true });
    return [stat.dev, stat.ino, stat.size, stat.mtimeNs, stat.ctimeNs].join(" ");
  } catch (error) {
    // Reading the file fails too, and reports the reason.
    return String((error as NodeJS.ErrnoException).code);
  }
}
