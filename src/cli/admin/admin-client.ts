// The requests of `synod admin`. Every failure becomes a `CommandFailed`.

import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { printableLine } from "../../base/printable.js";
import { messageOf } from "../../base/thrown.js";
import { NotSent, sendRequest } from "../../library/node/network/http-request.js";
import { asUtf8 } from "../../transport/tls/as-utf8.js";
import { tokensIn } from "../daemon/replica/token.js";
import { CommandFailed, UsageError } from "../failures.js";

export interface AdminFlags {
  readonly json?: boolean;
  readonly adminTokenFile?: string;
  readonly cacert?: string;
}

const TIMEOUT_MS = 10_000;
const NOT_ADMIN =
  "use the address set in the admin option, or a port of synod sql serve (requires Synod 0.7.0 or later)";

export class AdminClient {
  readonly #url: URL;
  readonly #token: string | undefined;
  readonly #ca: Buffer | undefined;

  constructor(url: string, { adminTokenFile, cacert }: AdminFlags) {
    if (!/^https?:\/\//i.test(url) || !URL.canParse(url))
      throw new UsageError(
        `the first argument must be a replica's URL, such as http://127.0.0.1:9100, not ${JSON.stringify(url)}`,
      );
    this.#url = new URL(url.replace(/\/?$/, "/"));
    this.#token = (
      tokensIn(adminTokenFile, "SYNOD_ADMIN_TOKEN")[0] ?? tokensIn(undefined, "SYNOD_TOKEN")[0]
    )?.token;
    this.#ca = cacert === undefined ? undefined : asUtf8(readFileSync(cacert));
  }

  /** `field` tells the answer from that of some other server. */
  read<Facts extends object>(path: string, field: keyof Facts): Promise<Facts> {
    return this.#exchange("GET", path, AbortSignal.timeout(TIMEOUT_MS), async (response) => {
      const body = await text(response);
      const facts = response.headers["content-type"] === "application/json" ? JSON.parse(body) : null;
      if (facts?.[field] === undefined) throw this.#notAdminPort();
      return facts;
    });
  }

  /** It has no timeout: a node with shards is removed only once these have moved. */
  run(path: string, parameters: Record<string, string>): Promise<string> {
    return this.#exchange("POST", `${path}?${new URLSearchParams(parameters)}`, undefined, lineOf);
  }

  download(path: string, write: (piece: Uint8Array) => Promise<void>): Promise<void> {
    return this.#exchange("GET", path, undefined, async (response) => {
      for await (const piece of response) await write(piece);
    });
  }

  async #exchange<T>(
    method: string,
    path: string,
    signal: AbortSignal | undefined,
    take: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    const url = new URL(path, this.#url);
    const headers = this.#token === undefined ? {} : { authorization: `Bearer ${this.#token}` };
    try {
      const response = await sendRequest(url, {
        method,
        headers,
        signal,
        ca: this.#ca,
        connectMs: TIMEOUT_MS,
      });
      if (response.statusCode !== 200) throw await this.#refusalIn(response);
      return await take(response);
    } catch (error) {
      if (error instanceof CommandFailed) throw error;
      if (error instanceof NotSent)
        throw new CommandFailed(
          `${error.message}: check the URL${url.protocol === "https:" ? " and --cacert" : ""}, and that the replica is running`,
        );
      const reason = signal?.aborted ? `no answer within ${TIMEOUT_MS / 1000} s` : messageOf(error);
      const advice =
        method === "POST"
          ? "it may have taken effect, so check the status"
          : "check the URL, or ask another replica";
      throw new CommandFailed(`the request to ${url.origin} failed (${reason}): ${advice}`);
    }
  }

  async #refusalIn(response: IncomingMessage): Promise<CommandFailed> {
    const reason = await lineOf(response);
    if (response.statusCode === 401)
      return new CommandFailed(
        `the admin token is ${this.#token === undefined ? "missing" : "wrong, or the server has none"}: set SYNOD_ADMIN_TOKEN to the replica's admin token, or pass --admin-token-file. ` +
          "Also check that the URL names the admin port",
      );
    return response.headers["content-type"]?.startsWith("text/plain")
      ? new CommandFailed(reason)
      : this.#notAdminPort();
  }

  #notAdminPort(): CommandFailed {
    return new CommandFailed(`${this.#url.href} is not an admin port: ${NOT_ADMIN}`);
  }
}

async function lineOf(response: IncomingMessage): Promise<string> {
  return printableLine((await text(response)).trim());
}
