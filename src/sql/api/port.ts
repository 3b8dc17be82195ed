// Who may use a port of the database, and what becomes of their streams. Rule: each token has a service of its own, so
// none can reach another's stream, and a token that is removed takes all of its work along.
import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { sleep } from "../../base/wait.js";
import { fingerprintOf, hasToken } from "../../library/for-products/files.js";
import { type HranaService, type HttpAnswer, refusal } from "../hrana/service.js";
import type { PortToken } from "./listen-options.js";

const DRAIN_CHECK_MS = 20;

/** What serves the clients of one token. */
export interface PortService
  extends Pick<HranaService, "answer" | "close">,
    Partial<Pick<HranaService, "drain" | "isIdle">> {
  /** The text of server-sent events. `tables` is null for all. The first step throws if they cannot be watched. */
  events?(tables: readonly string[] | null, signal: CancelSignal): AsyncGenerator<string, void, void>;
}

export type OpenService = (isReadOnly: boolean, fingerprint: string) => PortService | Promise<PortService>;

/** The clients of one token. */
export interface Access extends PortToken {
  readonly service: Promise<PortService>;
  /** Their running requests, and their watches. */
  readonly requests: Set<AbortController>;
  readonly watches: Set<AbortController>;
}

export interface DrainTimes {
  /** For how long all calls are still served, while clients and load balancers learn of the stop. */
  readonly delayMs: number;
  /** How long open transactions and running requests then get to finish. */
  readonly timeoutMs: number;
}

export function unauthorized(): HttpAnswer {
  return refusal(
    401,
    "UNAUTHORIZED",
    "the token is missing or wrong: give the client the database's token as authToken",
  );
}

export class Port {
  readonly #openService: OpenService;
  #accesses: Access[] = [];
  #isClosed = false;
  /** Answers then tell clients to go elsewhere, and no watch is served. */
  isDraining = false;

  constructor(openService: OpenService) {
    this.#openService = openService;
  }

  /** The requests and watches of all tokens. */
  get openCount(): number {
    return this.#accesses.reduce((sum, { requests, watches }) => sum + requests.size + watches.size, 0);
  }

  accessOf(request: Parameters<typeof hasToken>[0]): Access | undefined {
    return this.#accesses.find(({ token }) => hasToken(request, token));
  }

  /** A token whose rights change counts as removed and added. */
  async setTokens(tokens: readonly PortToken[]): Promise<void> {
    if (this.#isClosed) return;
    const before = this.#accesses;
    this.#accesses = tokens.map(
      ({ token, isReadOnly }) =>
        before.find((kept) => kept.token === token && kept.isReadOnly === isReadOnly) ?? {
          token,
          isReadOnly,
          service: Promise.resolve(this.#openService(isReadOnly, fingerprintOf(token))),
          requests: new Set(),
          watches: new Set(),
        },
    );
    for (const { service, requests, watches } of before.filter(
      (access) => !this.#accesses.includes(access),
    )) {
      for (const work of [...requests, ...watches]) work.abort();
      (await service).close();
    }
    await this.#services();
  }

  /** Resolves with whether all work has finished in time. Close the port afterwards. */
  async drain(clock: Timers, { delayMs, timeoutMs }: DrainTimes): Promise<boolean> {
    this.#sendClientsAway();
    await sleep(clock, delayMs);
    const services = await this.#services();
    for (const service of services) service.drain?.();
    const isIdle = (): boolean =>
      services.every((service) => service.isIdle !== false) &&
      this.#accesses.every(({ requests }) => requests.size === 0);
    for (const deadline = clock.now() + timeoutMs; !isIdle() && clock.now() < deadline;)
      await sleep(clock, DRAIN_CHECK_MS);
    return isIdle();
  }

  /** Rolls back all transactions. Requests that are running get their answers. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sendClientsAway();
    for (const service of await this.#services()) service.close();
  }

  #sendClientsAway(): void {
    this.isDraining = true;
    for (const { watches } of this.#accesses) for (const watch of watches) watch.abort();
  }

  #services(): Promise<PortService[]> {
    return Promise.all(this.#accesses.map(({ service }) => service));
  }
}
