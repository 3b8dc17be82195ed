// The error for an address on which it is impossible to listen.

/** The server cannot listen on its address. The message says why and what to do; `code` is the system's error code. */
import { hostPortText } from "../../../base/host-port.js";

export class ListenError extends Error {
  override readonly name = "ListenError";
  readonly code: string;

  constructor(what: string, host: string, port: number, cause: Error & { code?: string | undefined }) {
    const code = cause.code ?? "UNKNOWN";
    super(
      `cannot listen for ${what} at ${hostPortText({ host, port })} (${code}): ${wayOut(code, host, port)}`,
      { cause },
    );
    this.code = code;
  }
}

function wayOut(code: string, host: string, port: number): string {
  switch (code) {
    case "EADDRINUSE":
      return `the port is in use, by another process or by another replica in this one: stop it or choose another port (\`ss -ltnp 'sport = :${port}'\` shows it)`;
    case "EACCES":
      return "this user may not use the port: choose 1024 or a higher one";
    case "EADDRNOTAVAIL":
      return `${host} is not an address of this machine: use one that is, or 0.0.0.0 for all`;
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return `the name ${host} cannot be resolved: correct it or use an IP address`;
    default:
      return "correct the address";
  }
}
