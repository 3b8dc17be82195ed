// Turns settings into a TLS plan for both ports: which certificates are presented and required. Reads no files.
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import { type ProtocolWishes, protocolOptions } from "../../transport/tls/protocol-options.js";
import { UsageError } from "../failures.js";
import { splitList } from "../format/lists.js";
import { type Given, isOn } from "./settings.js";
import type { SharedName, SharedSettings } from "./shared-settings.js";
import type { HostUrl } from "./urls.js";

/** Paths of the certificate and its key. `auto`: both are generated at startup. */
export type OwnCertificate = { readonly cert: string; readonly key: string } | "auto";

export interface ClientTlsPlan extends ProtocolWishes {
  readonly own: OwnCertificate;
  /** The CAs that must have signed the clients' certificates. Undefined if clients need none. */
  readonly ca: string | undefined;
  readonly crl: string | undefined;
  readonly allowedHosts: readonly string[] | undefined;
}

export interface PeerTlsPlan extends Omit<PeerTls, "cert" | "key"> {
  readonly own: OwnCertificate | SharedSecret;
}

/** The setting that has the secret, or the path of a file with one on each line. */
export interface SharedSecret {
  readonly secret: Given;
  readonly isFile: boolean;
}

export interface TlsPlan {
  /** Null if no URL uses https. */
  readonly clients: ClientTlsPlan | null;
  readonly peers: PeerTlsPlan | null;
}

export interface PlannedUrls {
  /** URLs for clients and for metrics. */
  readonly clients: readonly HostUrl[];
  readonly listenPeer: HostUrl;
  readonly members: readonly { readonly name: string; readonly peerUrl: HostUrl }[];
}

/** Throws `UsageError`. */
export function planTls(settings: SharedSettings, urls: PlannedUrls): TlsPlan {
  const { clients, listenPeer } = urls;
  const secure = clients.find((url) => url.isSecure);
  checkSchemes(urls, isSet(settings, "peer-allow-plaintext"));
  return {
    clients: secure === undefined ? null : clientsOf(settings, secure),
    peers: secretOf(settings) ?? (listenPeer.isSecure ? peersOf(settings, listenPeer) : null),
  };
}

function wishesOf(settings: SharedSettings): ProtocolWishes {
  const names = ["tls-min-version", "tls-max-version", "cipher-suites"] as const;
  const [minVersion, maxVersion] = names.map((name) => textOf(settings, name));
  const wishes = { minVersion, maxVersion, cipherSuites: listOf(settings, "cipher-suites") };
  try {
    protocolOptions(wishes);
    return wishes;
  } catch (error) {
    const sources = names.flatMap((name) => settings.get(name)?.source ?? []);
    throw new UsageError(`${sources.join(", ")}: ${(error as Error).message}`);
  }
}

/** Reports certificates for a port without TLS. They are ignored, as in etcd. */
export function unusedCertificates(settings: SharedSettings, { clients, peers }: TlsPlan): string[] {
  const texts: string[] = [];
  const own = settings.get("cert-file");
  const peer = settings.get("peer-cert-file");
  if (own !== undefined && clients === null) {
    texts.push(
      `${own.source} is not used: clients connect without TLS, because no client URL begins with https://`,
    );
  }
  if (peer !== undefined && peers === null) {
    texts.push(
      `${peer.source} is not used: members connect to each other without TLS, because their URLs begin with http://`,
    );
  }
  return texts;
}

function clientsOf(settings: SharedSettings, url: HostUrl): ClientTlsPlan {
  const own = ownOf(settings, url, "");
  const ca = textOf(settings, "trusted-ca-file");
  for (const name of ["client-cert-auth", "client-crl-file", "client-cert-allowed-hostname"] as const) {
    const given = settings.get(name);
    const isAsked = given !== undefined && (name !== "client-cert-auth" || isSet(settings, name));
    if (isAsked && ca === undefined) {
      throw new UsageError(
        `${given.source} requires --trusted-ca-file, the CAs that sign client certificates`,
      );
    }
  }
  const allowedHosts = listOf(settings, "client-cert-allowed-hostname");
  return { own, ca, crl: textOf(settings, "client-crl-file"), allowedHosts, ...wishesOf(settings) };
}

/** Null if there is no secret. With one, members use TLS whatever their URLs say. */
function secretOf(settings: SharedSettings): PeerTlsPlan | null {
  const names = ["peer-secret-file", "peer-secret", "peer-cert-file", "peer-trusted-ca-file"] as const;
  const secret = settings.get("peer-secret-file") ?? settings.get("peer-secret");
  if (secret === undefined) return null;
  const other = names
    .map((name) => settings.get(name))
    .find((given) => given !== undefined && given !== secret);
  if (other !== undefined) throw new UsageError(`give either ${secret.source} or ${other.source}, not both`);
  const own = { secret, isFile: settings.has("peer-secret-file") };
  return { own, ca: null, allowPlaintext: isSet(settings, "peer-allow-plaintext"), ...wishesOf(settings) };
}

function peersOf(settings: SharedSettings, url: HostUrl): PeerTlsPlan {
  const own = ownOf(settings, url, "peer-");
  const ca = textOf(settings, "peer-trusted-ca-file");
  if (ca === undefined && own !== "auto") {
    throw new UsageError(
      `${url.text} requires --peer-trusted-ca-file, which members use to verify each other's certificates`,
    );
  }
  const clientCert = textOf(settings, "peer-client-cert-file");
  const clientKey = textOf(settings, "peer-client-key-file");
  if ((clientCert === undefined) !== (clientKey === undefined)) {
    throw new UsageError("--peer-client-cert-file and --peer-client-key-file must be set together");
  }
  return {
    own,
    ca: ca ?? null,
    crl: textOf(settings, "peer-crl-file"),
    clientCert,
    clientKey,
    allowPlaintext: isSet(settings, "peer-allow-plaintext"),
    allowedCommonNames: listOf(settings, "peer-cert-allowed-cn"),
    allowedHosts: listOf(settings, "peer-cert-allowed-hostname"),
    skipAddressCheck: isSet(settings, "peer-skip-client-san-verification"),
    ...wishesOf(settings),
  };
}

function ownOf(settings: SharedSettings, url: HostUrl, prefix: "" | "peer-"): OwnCertificate {
  const cert = textOf(settings, `${prefix}cert-file`);
  const key = textOf(settings, `${prefix}key-file`);
  if (cert !== undefined && key !== undefined) return { cert, key };
  const certFlag = `--${prefix}cert-file`;
  const keyFlag = `--${prefix}key-file`;
  if (cert !== undefined || key !== undefined) {
    throw new UsageError(`${certFlag} and ${keyFlag} must be set together`);
  }
  if (isSet(settings, `${prefix}auto-tls`)) return "auto";
  throw new UsageError(
    `${url.text} requires a certificate: set ${certFlag} and ${keyFlag}, or --${prefix}auto-tls to try it out`,
  );
}

function checkSchemes({ listenPeer, members }: PlannedUrls, allowsPlaintext: boolean): void {
  const other = members.find(({ peerUrl }) => peerUrl.isSecure !== listenPeer.isSecure);
  if (other === undefined || (listenPeer.isSecure && allowsPlaintext)) return;
  const way =
    "use https:// for every member; while migrating a running cluster to TLS, add --peer-allow-plaintext";
  throw new UsageError(
    `this member listens for the others on ${listenPeer.text}, but the URL of ${other.name} is ${other.peerUrl.text}; ${way}`,
  );
}

function textOf(settings: SharedSettings, name: SharedName): string | undefined {
  return settings.get(name)?.text;
}

/** Returns undefined for an empty list. */
function listOf(settings: SharedSettings, name: SharedName): readonly string[] | undefined {
  const parts = splitList(textOf(settings, name) ?? "");
  return parts.length === 0 ? undefined : parts;
}

function isSet(settings: SharedSettings, name: SharedName): boolean {
  const given = settings.get(name);
  return given !== undefined && isOn(given);
}
