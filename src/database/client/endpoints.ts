// Chooses the replica for new streams. The client stays with one, and takes another only after that has passed a probe.

import type { CancelSignal } from "../../base/cancel.js";
import { sleep } from "../../base/wait.js";
import { Waiters } from "../../library/for-products/threads.js";
import { busy, SqlError } from "../../sql/queries/sql-error.js";
import { Endpoint } from "./endpoint.js";
import { MISCONFIGURED } from "./misses.js";
import type { Transport } from "./transport.js";

/** A replica that is slower to answer its probe gets a rival. This is also the pause between two rounds of probes. */
const STAGGER_MS = 200;

/** A probe fails with these if the URL is wrong, or that of a witness. */
const OF_WRONG_URL = [MISCONFIGURED, "NOT_FOUND", "UNAUTHORIZED", "SQLITE_AUTH"];

export interface ClientOptions {
  readonly urls: readonly string[];
  readonly failoverTimeoutMs: number;
  /** Throws an `SqlError`, but never once it has returned a token. Call it before `choose`. */
  token(): string;
}

export function clientClosed(): SqlError {
  return new SqlError("CLOSED", "the database is closed");
}

export class Endpoints {
  readonly transport: Transport;
  readonly options: ClientOptions;
  readonly #listed: readonly Endpoint[];
  /** The replicas behind a load balancer, by the URLs that they advertise. */
  readonly #advertised = new Map<string, Endpoint>();
  readonly #waiters: Waiters;
  #current: number;
  /** The search runs while calls wait for it. */
  #waiting = 0;
  #isSearching = false;
  /** This counts the rounds of probes in which every replica has refused the token. */
  #refusedRounds = 0;
  isClosed = false;

  constructor(transport: Transport, options: ClientOptions) {
    this.transport = transport;
    this.options = options;
    this.#listed = options.urls.map((url) => new Endpoint(url, transport));
    this.#waiters = new Waiters(transport.clock);
    // Many clients have the same list.
    this.#current = Number.parseInt(transport.randomHex(2), 16) % options.urls.length;
  }

  get #chosen(): Endpoint {
    return this.#listed[this.#current]!;
  }

  /** Throws an `SqlError` if none works by the deadline. */
  async choose(deadline: number, signal?: CancelSignal): Promise<Endpoint> {
    const refusedRounds = this.#refusedRounds;
    const isDecided = (): boolean =>
      this.isClosed || this.#chosen.problem === null || this.#refusedRounds > refusedRounds;
    while (!isDecided() && !signal?.aborted && this.transport.clock.now() < deadline) {
      this.#waiting += 1;
      if (!this.#isSearching) void this.#search();
      await this.#waiters.until(isDecided, { at: deadline, signal });
      this.#waiting -= 1;
    }
    if (this.isClosed) throw clientClosed();
    const { problem } = this.#chosen;
    if (problem === null) return this.#chosen;
    if (this.#refusedRounds > refusedRounds) throw problem;
    const reasons = this.#listed.flatMap((endpoint) => endpoint.problem?.message ?? []);
    // Some proxies answer in the same way while they have no replica, so this is decided only now.
    const areAllWrong = this.#listed.every(
      (endpoint) => !endpoint.hasWorked && OF_WRONG_URL.includes(endpoint.problem?.code ?? ""),
    );
    const text = `no replica was available within ${this.options.failoverTimeoutMs} ms, and nothing was written: ${reasons.join("; ")}`;
    throw areAllWrong ? new SqlError(MISCONFIGURED, text) : busy(text);
  }

  /** Where a stream goes on. Several URLs are those of replicas, and may be the only way to reach these. */
  ownerOf(asked: Endpoint, advertised: string | null): Endpoint {
    if (advertised === null || advertised === asked.url || this.#listed.length > 1) return asked;
    // The token must not leave TLS.
    if (asked.url.startsWith("https:") && !advertised.startsWith("https:")) return asked;
    if (!this.#advertised.has(advertised))
      this.#advertised.set(advertised, new Endpoint(advertised, this.transport));
    return this.#advertised.get(advertised)!;
  }

  close(): void {
    this.isClosed = true;
    this.#waiters.wake();
  }

  async #search(): Promise<void> {
    const { clock } = this.transport;
    const { length } = this.#listed;
    const isNeeded = (): boolean => this.#waiting > 0 && !this.isClosed && this.#chosen.problem !== null;
    this.#isSearching = true;
    for (let tried = 1; isNeeded(); tried += 1) {
      const answered = new AbortController();
      void this.#try((this.#current + tried) % length).then(() => answered.abort());
      await sleep(clock, STAGGER_MS, answered.signal);
      if (tried % length !== 0 || !isNeeded()) continue;
      if (this.#listed.every(({ problem }) => problem?.code === "UNAUTHORIZED")) this.#refusedRounds += 1;
      this.#waiters.wake();
      await sleep(clock, STAGGER_MS);
    }
    this.#isSearching = false;
    this.#waiters.wake();
  }

  async #try(index: number): Promise<void> {
    const endpoint = this.#listed[index]!;
    await endpoint.probe(this.options.token());
    if (endpoint.problem === null && this.#chosen.problem !== null) this.#current = index;
    this.#waiters.wake();
  }
}
