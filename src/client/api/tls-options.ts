// The TLS options of clients.
import type { PemSource } from "../../transport/tls/peer-tls.js";

/** Values are file paths, or PEM as a string or bytes. Files can be replaced while the client runs. */
export interface TlsOptions {
  /** The CAs that sign the servers' certificates. Default: the public CAs that Node.js trusts. */
  readonly ca?: PemSource | undefined;
  /** The certificate that this client presents, for servers that ask for one. */
  readonly cert?: PemSource | undefined;
  /** The private key of `cert`, without a password. */
  readonly key?: PemSource | undefined;
  /** Accepts any server certificate, so that anyone can pose as the server. Only for tests. */
  readonly skipVerify?: boolean | undefined;
}

/** The server's certificate is not valid. */
export class Untrusted extends Error {}
