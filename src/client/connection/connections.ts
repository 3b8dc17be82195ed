// The connections to all endpoints. Calls use one of them. When it fails, the next call uses another one, which is
// already open if `keepsSpares` is set.
import type { CancelSignal } from "../../base/cancel.js";
import { inTime } from "../../base/wait.js";
import { NoAnswer } from "../../transport/sockets/grpc-channel.js";
import { Closed, Unavailable } from "../api/errors.js";
import type { Endpoint } from "./endpoint.js";
import type { ClientClock } from "./host.js";
import { Link, type LinkOptions } from "./link.js";
import { sleepOrReject } from "./waiting.js";

export interface ConnectionsOptions extends LinkOptions {
  readonly endpoints: readonly Endpoint[];
  readonly keepsSpares: boolean;
}

/** How long an endpoint may take before the next one is tried as well. */
const HEAD_START_MS = 100;
/** The first and the longest pause between attempts while no endpoint can be reached. */
const FIRST_PAUSE_MS = 20;
const MAX_PAUSE_MS = 200;
/** The longest pause between attempts to open spare connections. */
const MAX_SPARE_PAUSE_MS = 5_000;
/** How often an endpoint is tried that refuses for a lasting reason. A server that is shutting down may look so. */
const REFUSALS = 2;

export class Connections {
  readonly clock: ClientClock;
  readonly #options: ConnectionsOptions;
  readonly #links: readonly Link[];
  /** The index of the link that is in use. */
  #at: number;
  #dialing: Promise<boolean> | null = null;
  /** Null while no attempt to open spare connections is planned or under way. */
  #spareTimer: unknown = null;
  #sparePauseMs: number;
  #isClosed = false;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.clock = options.host.clock;
    this.#links = options.endpoints.map((endpoint) => new Link(endpoint, options));
    // Many clients with the same list should not all use its first endpoint.
    this.#at = options.keepsSpares ? Math.floor(options.host.random() * options.endpoints.length) : 0;
    this.#sparePauseMs = FIRST_PAUSE_MS;
    if (!options.keepsSpares) return;
    for (const link of this.#links) {
      link.onEnd = () => {
        this.#sparePauseMs = FIRST_PAUSE_MS;
        this.#tendSpares();
      };
    }
  }

  get size(): number {
    return this.#links.length;
  }

  /** Makes the next call use another endpoint, if there is one. */
  avoid(link: Link): void {
    if (this.#links[this.#at] === link) this.#at = (this.#at + 1) % this.#links.length;
  }

  /** Returns an open link, or null if there is none. Throws `Closed`. */
  current(): Link | null {
    if (this.#isClosed) throw new Closed("the client is closed");
    for (let i = 0; i < this.#links.length; i += 1) {
      const at = (this.#at + i) % this.#links.length;
      const link = this.#links[at]!;
      if (link.channel === null) continue;
      this.#at = at;
      return link;
    }
    return null;
  }

  /**
   * Returns an open link. Rejects with `Unavailable` after `ms`, or earlier if all endpoints refuse for a lasting
   * reason. Also rejects with a `CertificateError`, or with the signal's reason.
   */
  async open(ms: number, signal: CancelSignal | undefined): Promise<Link> {
    const deadline = this.clock.now() + ms;
    for (
      let round = 1, pauseMs = FIRST_PAUSE_MS;
      ;
      round += 1, pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS)
    ) {
      const link = this.current();
      if (link !== null) return link;
      this.#dialing ??= this.#dial().finally(() => {
        this.#dialing = null;
      });
      const isDone = await inTime(this.clock, deadline - this.clock.now(), this.#dialing, signal);
      if (isDone) continue;
      const isHopeless = round >= REFUSALS && this.#links.every(({ refusal }) => refusal?.isLasting);
      if (isHopeless || this.clock.now() + pauseMs >= deadline) throw new Unavailable(this.#reason());
      await sleepOrReject(this.clock, pauseMs, signal);
    }
  }

  #reason(): string {
    const told = this.#links.map(({ endpoint, refusal }) => ({ text: endpoint.text, refusal }));
    const tried = told.map(({ text }) => text).join(", ");
    const reasons = told.filter(({ refusal }) => refusal?.code !== "ECONNREFUSED");
    if (reasons.length === 0) {
      return `cannot connect to ${tried}: no server is listening there; start one or correct the endpoints`;
    }
    const [first] = reasons;
    const where = told.length === 1 ? "" : `${first!.text}: `;
    return `cannot connect to ${tried}: ${where}${first!.refusal?.text ?? new NoAnswer().message}`;
  }

  /** Connects to the endpoints, starting one after the other, until one is open. Resolves with false if all failed. */
  #dial(): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const links = this.#links.map((_, i) => this.#links[(this.#at + i) % this.#links.length]!);
      let waiting = links.length;
      let timer: unknown;
      const next = (): void => {
        this.clock.cancel(timer);
        const link = links.shift();
        if (link === undefined) return;
        if (links.length > 0) timer = this.clock.at(this.clock.now() + HEAD_START_MS, next);
        link.open().then((isOpen) => {
          waiting -= 1;
          if (isOpen) {
            this.clock.cancel(timer);
            links.length = 0;
            resolve(true);
            if (this.#options.keepsSpares) this.#tendSpares();
          } else if (waiting === 0) resolve(false);
          else next();
        }, reject);
      };
      next();
    });
  }

  /** Opens the links that are not open, after a pause that grows while one of them fails. */
  #tendSpares(): void {
    if (this.#spareTimer !== null || this.#isClosed) return;
    const at = this.clock.now() + this.#sparePauseMs;
    this.#spareTimer = this.clock.inBackground(at, () => void this.#openSpares());
  }

  async #openSpares(): Promise<void> {
    const results = await Promise.allSettled(this.#links.map((link) => link.open()));
    this.#spareTimer = null;
    if (results.every((result) => result.status === "fulfilled" && result.value)) return;
    this.#sparePauseMs = Math.min(this.#sparePauseMs * 2, MAX_SPARE_PAUSE_MS);
    this.#tendSpares();
  }

  /** Requests in flight fail. */
  close(): void {
    this.#isClosed = true;
    if (this.#spareTimer !== null) this.clock.cancel(this.#spareTimer);
    for (const link of this.#links) link.close();
  }
}
