// The options for TLS between replicas. Types only, because users of the library may not have installed those of
// Node.js.

/** PEM as a string or bytes, or the path of a PEM file. */
export type PemSource = string | Uint8Array;

/** TLS between replicas. Files can be replaced while the replica runs: new connections use the new ones. */
export interface PeerTls {
  /** This replica's certificate. Must be valid for its host in `members`, and for both server and client use. */
  readonly cert: PemSource;
  /** The private key of `cert`, without a password. */
  readonly key: PemSource;
  /**
   * The CAs that sign the certificates of the other replicas. With null any certificate is accepted, so anyone can
   * connect.
   */
  readonly ca: PemSource | null;
  /** A list of revoked certificates. A file can also be DER. */
  readonly crl?: PemSource | undefined;
  /** Used instead of `cert` when this replica connects to another one. */
  readonly clientCert?: PemSource | undefined;
  /** The private key of `clientCert`. */
  readonly clientKey?: PemSource | undefined;
  /** Also allows connections without TLS. Use it only while you switch a running cluster to TLS. */
  readonly allowPlaintext?: boolean | undefined;
  /** If given, the certificates of other replicas must have one of these common names. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** If given, the certificates of other replicas must be valid for one of these host names. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Host names that stand for all replicas: a certificate that is valid for one of them is accepted at any address. */
  readonly sharedHosts?: readonly string[] | undefined;
  /** Accepts incoming connections even if the certificate is not valid for the replica's address in `members`. */
  readonly skipAddressCheck?: boolean | undefined;
  /** `TLS1.2` (the default) or `TLS1.3`. */
  readonly minVersion?: string | undefined;
  readonly maxVersion?: string | undefined;
  /** IANA names of the allowed cipher suites. Default: those of Node.js. */
  readonly cipherSuites?: readonly string[] | undefined;
}
