// Opens the certificates of a plan: files, which can be replaced while the member runs, or generated ones.

import { readFile } from "node:fs/promises";
import { hostname } from "node:os";
import { asUtf8 } from "../../transport/tls/as-utf8.js";
import { CertificateError } from "../../transport/tls/certificate-error.js";
import { Credentials } from "../../transport/tls/credentials.js";
import { openPeerCredentials } from "../../transport/tls/peer-credentials.js";
import type { PeerTls } from "../../transport/tls/peer-tls.js";
import { protocolOptions } from "../../transport/tls/protocol-options.js";
import { secretsRefusal, tlsFromSecrets } from "../../transport/tls/shared-secret.js";
import type { ClientTls } from "../../transport/tls/tls-listener.js";
import { CommandFailed } from "../failures.js";
import type { ClientTlsPlan, OwnCertificate, PeerTlsPlan, SharedSecret, TlsPlan } from "./tls-plan.js";

const YEAR_MS = 365 * 24 * 3_600_000;

export interface TlsLogger {
  info(fields: object, text: string): void;
  warn(fields: object, text: string): void;
}

const SILENT: TlsLogger = { info: () => {}, warn: () => {} };

export interface OpenTls {
  /** Undefined if clients connect without TLS. */
  readonly clients: ClientTls | undefined;
  readonly peers: PeerTls | undefined;
}

/** Throws `CommandFailed` if a file cannot be used. */
export async function checkCertificates(plan: TlsPlan): Promise<void> {
  const { peers } = await openTls(plan, SILENT);
  if (peers !== undefined) await orFail(openPeerCredentials(peers, () => {}));
}

/** Throws `CommandFailed` if a file cannot be used. The replica itself reads the files for the peer port. */
export async function openTls({ clients, peers }: TlsPlan, logger: TlsLogger): Promise<OpenTls> {
  return {
    clients: clients === null ? undefined : await orFail(openClients(clients, logger)),
    peers: peers === null ? undefined : await peerTlsOf(peers, logger),
  };
}

async function peerTlsOf({ own, ...rest }: PeerTlsPlan, logger: TlsLogger): Promise<PeerTls> {
  const isSecret = own !== "auto" && "secret" in own;
  return { ...rest, ...(isSecret ? await tlsFromSecrets(await secretsIn(own, logger)) : await pairOf(own)) };
}

function linesOf(text: string): string[] {
  return text.split("\n").flatMap((line) => line.trim() || []);
}

async function secretsInFile(
  { text: path, source }: SharedSecret["secret"],
  logger: TlsLogger,
): Promise<string[]> {
  const bytes = await readFile(path).catch((error: Error) => {
    throw new CommandFailed(`${source}: cannot read the file: ${error.message}`);
  });
  const undecoded = linesOf(bytes.toString());
  const decoded = linesOf(asUtf8(bytes).toString());
  // Releases before 0.8.0 took some files in UTF-16 as they are, and another reading would cut their members off.
  if (secretsRefusal(undecoded) !== null) return decoded;
  if (undecoded[0] !== decoded[0])
    logger.warn(
      {},
      `${source}: the file is UTF-16, and its secret matches only that of an exact copy: give every member the same file, or save it as UTF-8 on all of them`,
    );
  return undecoded;
}

async function secretsIn({ secret, isFile }: SharedSecret, logger: TlsLogger): Promise<string[]> {
  const { text, source } = secret;
  const secrets = isFile ? await secretsInFile(secret, logger) : linesOf(text);
  const refusal = secretsRefusal(secrets);
  if (refusal !== null) throw new CommandFailed(`${source}: the secret ${refusal}`);
  return secrets;
}

async function orFail<T>(opening: Promise<T>): Promise<T> {
  try {
    return await opening;
  } catch (error) {
    throw error instanceof CertificateError ? new CommandFailed(error.message) : error;
  }
}

async function openClients(plan: ClientTlsPlan, logger: TlsLogger): Promise<ClientTls> {
  const { own, ca, crl, allowedHosts } = plan;
  const credentials = await Credentials.open({
    ...(await pairOf(own)),
    ca,
    crl,
    usages: ["server"],
    protocol: protocolOptions(plan),
    tell: ({ isFault, text }) => (isFault ? logger.warn({}, text) : logger.info({}, text)),
  });
  return { credentials, asksForCertificate: ca !== undefined, allowedHosts };
}

async function pairOf(own: OwnCertificate): Promise<{ readonly cert: string; readonly key: string }> {
  if (own !== "auto") return own;
  const { makeCertificate } = await import("../../transport/tls/make-certificate.js");
  const { cert, key } = await makeCertificate({
    commonName: "synod",
    hosts: ["localhost", "127.0.0.1", "::1", hostname()],
    usages: ["server", "client"],
    notAfter: new Date(Date.now() + 10 * YEAR_MS),
  });
  return { cert, key };
}
