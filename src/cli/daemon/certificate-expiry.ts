// Warns of certificates that expire soon: those in use, which are not those in the files while these are broken.
import type { CertificateExpiry } from "../../transport/tls/certificate-metrics.js";
import type { Credentials } from "../../transport/tls/credentials.js";
import { openPeerCredentials } from "../../transport/tls/peer-credentials.js";
import type { OpenTls, TlsLogger } from "./open-tls.js";

const DAY_MS = 86_400_000;
const SOON_MS = 30 * DAY_MS;
const CHECK_MS = 10_000;

interface Watched {
  /** The label in the metrics. */
  readonly use: string;
  readonly credentials: Credentials;
  readonly part: "cert" | "ca";
}

export class ExpiryWatch {
  readonly #watched: readonly Watched[];
  readonly #logger: TlsLogger;
  readonly #timer: NodeJS.Timeout;
  /** The last warning about each use. It is repeated daily. */
  readonly #warned = new Map<string, { readonly text: string; readonly at: number }>();

  private constructor(watched: readonly Watched[], logger: TlsLogger) {
    this.#watched = watched;
    this.#logger = logger;
    this.#timer = setInterval(() => this.check(), CHECK_MS).unref();
    this.check();
  }

  /** Rejects with a `CertificateError`. */
  static async start({ clients, peers }: OpenTls, logger: TlsLogger): Promise<ExpiryWatch> {
    const watched: Watched[] = [];
    const watch = (use: string, credentials: Credentials): void => {
      watched.push({ use, credentials, part: "cert" }, { use: `${use}-ca`, credentials, part: "ca" });
    };
    if (clients !== undefined) watch("client", clients.credentials);
    if (peers !== undefined) {
      // The replica reads the same files, and reports those that are broken.
      const { server, client } = await openPeerCredentials(peers, () => {});
      watch("peer", server);
      if (client !== server) watched.push({ use: "peer-client", credentials: client, part: "cert" });
    }
    return new ExpiryWatch(watched, logger);
  }

  /** Logs what has changed since the last check. Of several certificates in a file, the first to expire counts. */
  check(): CertificateExpiry[] {
    const now = Date.now();
    return this.#watched.flatMap(({ use, credentials, part }) => {
      const expiry = credentials.current.expiries[part];
      if (expiry === undefined) return [];
      const { name, at } = expiry;
      const what = `the ${use.replace("-ca", " CA").replace("-", " ")} certificate`;
      const date = new Date(at).toISOString();
      const isSoon = at - now <= SOON_MS;
      const last = this.#warned.get(use);
      if (isSoon) {
        const way = part === "ca" ? "change the CA, or remove it from the file if it is unused" : "renew it";
        const text = `${what} ${name} ${at < now ? "expired" : "expires"} on ${date}; ${way}`;
        if (last?.text !== text || now - last.at >= DAY_MS) {
          this.#warned.set(use, { text, at: now });
          this.#logger.warn({}, text);
        }
      } else if (this.#warned.delete(use)) {
        this.#logger.info({}, `${what} is now ${name}, which is valid until ${date}`);
      }
      return [{ use, at, isSoon }];
    });
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
