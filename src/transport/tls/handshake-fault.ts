// Explains why a TLS handshake has failed.

const SILENT = ["ECONNRESET", "EPIPE", "ERR_TLS_HANDSHAKE_TIMEOUT"];

/** Node.js reports TLS errors with their own codes when reading, and as EPROTO when writing. */
export function isOfTls(code: string): boolean {
  return code === "EPROTO" || code.startsWith("ERR_SSL_");
}

/**
 * Returns the reason from the server's point of view, such as "it rejected our certificate". Null if the other side
 * only disconnected, as port scans and health checks do.
 */
export function handshakeFault(
  error: NodeJS.ErrnoException & { readonly reason?: string | undefined },
): string | null {
  const { code = "", message, reason = message } = error;
  if (SILENT.includes(code)) return null;
  if (/alert (?:unknown ca|bad certificate|certificate)/.test(message)) {
    return "it rejected our certificate; check that it trusts our CA and that the certificate is valid for our address";
  }
  return `the TLS handshake failed (${reason})`;
}
