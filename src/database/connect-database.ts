// `connectDatabase`: the drivers of an open database, for one whose replicas are in other processes.

import { checkKnown } from "../base/known-options.js";
import { messageOf } from "../base/thrown.js";
import { MAX_TIMER_MS } from "../base/timer-limit.js";
import { checkToken, shown } from "../library/for-products/files.js";
import { pemOf } from "../library/for-products/http.js";
import { wholeNumber } from "../sql/api/listen-options.js";
import { fetchOf, prismaFetchOf } from "../sql/hrana/fetch.js";
import { SqlError } from "../sql/queries/sql-error.js";
import type { ConnectedDatabase, ConnectOptions } from "./client/api.js";
import { DatabaseClient } from "./client/database-client.js";
import { nodeTransport } from "./client/node-transport.js";
import { FileNames } from "./program/file-names.js";
import { sqlite3Of } from "./program/sqlite3/module.js";
import { checkWatch } from "./program/watch-options.js";

/**
 * A client for `synod sql serve`, or for replicas that `listen`. It connects with its first call, stays with one
 * replica, and moves to another when that fails or hangs. A call that may have committed is never repeated, but fails
 * with `OUTCOME_UNKNOWN`. Throws a `TypeError` if an option is invalid.
 *
 * @example
 * ```ts
 * import { createClient } from "@libsql/client";
 * import { connectDatabase } from "synod/database";
 *
 * const database = connectDatabase({
 *   urls: ["https://db-1:8080", "https://db-2:8080", "https://db-3:8080"],
 *   authToken: process.env.SYNOD_TOKEN!,
 * });
 * const client = createClient({ url: "http://synod", fetch: database.fetch });
 * const { rows } = await client.execute("SELECT text FROM notes");
 * ```
 */
export function connectDatabase(options: ConnectOptions): ConnectedDatabase {
  checkKnown("connectDatabase", options, ["urls", "authToken", "ca", "failoverTimeoutMs", "fileName"]);
  const { authToken, ca, failoverTimeoutMs = 15_000 } = options;
  const urls = checkUrls(options.urls);
  const fileNames = new FileNames(options.fileName);
  const client = new DatabaseClient(nodeTransport(ca === undefined ? undefined : readCa(ca, urls)), {
    urls,
    token: tokenSource(authToken),
    failoverTimeoutMs: wholeNumber("failoverTimeoutMs", failoverTimeoutMs, MAX_TIMER_MS),
  });
  const close = (): Promise<void> => client.close();
  return {
    fetch: fetchOf(client.service),
    prismaFetch: prismaFetchOf(client.service),
    sqlite3: sqlite3Of(client, fileNames),
    watch(query, given = {}) {
      checkWatch(query, given);
      return client.watch(query, given.tables ?? null, given.signal);
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** A file that is being rewritten is empty or missing for a moment, so the last valid token stays in use. */
function tokenSource(authToken: ConnectOptions["authToken"]): () => string {
  const read = (): string => {
    const given = typeof authToken === "function" ? authToken() : authToken;
    // A token from a file ends with a line break.
    const trimmed = typeof given === "string" ? given.trim() : given;
    checkToken("connectDatabase", trimmed);
    return trimmed;
  };
  let token = typeof authToken === "function" ? null : read();
  return () => {
    try {
      token = read();
    } catch (error) {
      if (token === null)
        throw new SqlError("UNAUTHORIZED", `the authToken callback failed: ${messageOf(error)}`);
    }
    return token;
  };
}

function checkUrls(urls: unknown): string[] {
  if (!Array.isArray(urls) || urls.length === 0)
    throw new TypeError(
      `urls must list the replicas, such as ["https://db-1:8080", "https://db-2:8080"], not ${shown(urls)}`,
    );
  const checked = urls.map((text: string, i) => {
    const url = URL.canParse(text) ? new URL(text) : null;
    if (
      url !== null &&
      /^https?:$/.test(url.protocol) &&
      url.href === url.origin + url.pathname &&
      !url.href.includes(",")
    )
      return url.href.replace(/\/$/, "");
    // It is not shown, because it may have the token in it.
    throw new TypeError(
      `urls[${i}] must be one URL like https://db-1:8080 or http://localhost:8080, without a login or a query`,
    );
  });
  return [...new Set(checked)];
}

function readCa(ca: string | Uint8Array, urls: readonly string[]): Buffer {
  if (!urls.every((url) => url.startsWith("https:")))
    throw new TypeError("ca would not be used: give urls with https://");
  try {
    return pemOf(ca);
  } catch (cause) {
    throw new TypeError(`ca must be PEM, or the path of a PEM file: ${messageOf(cause)}`, { cause });
  }
}
