// A listed member that has lost its disk starts like a new one. Either its cluster refuses it, or it forms the cluster
// a second time and is ousted (G4). Both wait until they are replaced, and then join, so nobody has to start them
// again. So does a member whose history is not the majority's (G12).
// Rule: what an ousted member had acknowledged is never deleted.

import { parseHostPort } from "../../base/host-port.js";
import { sleep } from "../../base/wait.js";
import {
  JoinInterrupted,
  keepAsking,
  type Logger,
  newestAssignment,
  paced,
} from "../../library/for-products/replicas.js";
import {
  isOfDirectory,
  mayHaveTakenPart,
  type Ousted,
  type Ousting,
  readOusting,
  setAside,
} from "../../library/for-products/storage.js";
import type { ReplacementHost } from "./host.js";

const ASK_MS = 1000;

/** The member was ousted, and cannot find its way back without an operator. */
export class CannotRejoin extends Error {}

/** What the settings say about a member's place in its cluster. Addresses are `HOST:PORT`. */
export interface Place {
  /** For the log. */
  readonly peerUrl: string;
  /** The address for which the others reserve an id. */
  readonly address: string;
  /** All of its addresses. */
  readonly own: readonly string[];
  /** Those of the other members. */
  readonly others: readonly string[];
  /** It asks the others for its id before it starts. */
  readonly joins: boolean;
  /** It gets a new place without an operator. */
  readonly discovers: boolean;
}

/** How the next start differs from the settings: it joins. */
export interface Rejoining {
  /** Where it asks for its id. */
  readonly addresses: readonly string[];
  readonly wasOusted: boolean;
}

export class DiskReplacement {
  /** Null while the settings count as they are. */
  rejoining: Rejoining | null = null;
  readonly #place: Place;
  readonly #host: ReplacementHost;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();

  constructor(place: Place, host: ReplacementHost, logger: Logger, stop: Promise<unknown>) {
    this.#place = place;
    this.#host = host;
    this.#logger = logger;
    void stop.then(() => this.#stopping.abort());
  }

  /** Whether the next start may be the first after the loss. If so, the member in the directory has never voted. */
  async isPossible(): Promise<boolean> {
    const { joins, others } = this.#place;
    const { directory } = this.#host;
    if (joins || this.rejoining !== null || others.length === 0) return false;
    try {
      return !((await directory.hasIdentity()) && (await mayHaveTakenPart(directory.files())));
    } catch (error) {
      // The start refuses such a directory, and says why.
      if (isOfDirectory(error)) return false;
      throw error;
    }
  }

  /** True once the others have reserved an id for this member's address; false after the signal. */
  async untilReplaced(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#host;
    const { address, others } = this.#place;
    const addresses = this.rejoining?.addresses ?? others;
    // Most members are ready by then.
    await sleep(clock, ASK_MS, signal);
    if (signal.aborted) return false;
    const ask = paced(clock, await this.#host.openAsking());
    const round = async () => {
      const replies = await Promise.all(addresses.map((other) => ask(other, { address }, signal)));
      return newestAssignment(replies) ?? null;
    };
    return (await keepAsking(clock, signal, round, ASK_MS)) !== null && !signal.aborted;
  }

  /**
   * Resolves with true when the next start can join the cluster, or with false if the member is stopped first. Rejects
   * with `CannotRejoin`.
   */
  async rejoin(sign: Ousted | JoinInterrupted | "replaced"): Promise<boolean> {
    if (sign instanceof JoinInterrupted) {
      this.rejoining = { addresses: sign.addresses, wasOusted: false };
      this.#logger.info({}, "this member was interrupted while it joined its cluster, and goes on");
      return true;
    }
    if (sign !== "replaced") return this.#outlast(sign);
    this.rejoining = { addresses: this.#place.others, wasOusted: false };
    this.#logger.info({}, "this member has lost its data directory: it joins its cluster as a new member");
    return true;
  }

  async #outlast({ message }: Ousted): Promise<boolean> {
    const { peerUrl, own, others } = this.#place;
    const { directory } = this.#host;
    const ousting = await readOusting(directory.files());
    // The log has the reason why it could not be written.
    if (ousting === null) throw new CannotRejoin(message);
    if (this.#place.discovers && ousting.forkedBy !== undefined) {
      this.#logger.error({}, message);
      await this.#setAside(ousting, "this member joins its cluster as a new member");
      return true;
    }
    const rivals = ousting.addresses.filter((one) => parseHostPort(one) !== null && !own.includes(one));
    this.rejoining = { addresses: [...new Set([...others, ...rivals])], wasOusted: true };
    const byHand = 'After "synod member replace", start this member with the flags that it prints';
    if (this.rejoining.addresses.length === 0) throw new CannotRejoin(`${message}. ${byHand}`);
    const byItself = `once it is replaced at ${peerUrl}, it joins by itself`;
    this.#logger.error({}, `${message}. Until then it waits; ${byItself}`);
    if (!(await this.untilReplaced(this.#stopping.signal))) return false;
    await this.#setAside(ousting, "this member was replaced, and joins its cluster");
    return true;
  }

  async #setAside(ousting: Ousting, news: string): Promise<void> {
    const { directory } = this.#host;
    const folder = directory.pathOf(await setAside(directory));
    const text = `${news}. The data that it had alone is now in ${folder}`;
    const rescue = `with ${ousting.acknowledged}. To get at them: synod snapshot save FILE --data-dir ${folder}`;
    this.#logger.warn({}, ousting.acknowledged === null ? text : `${text}, ${rescue}`);
  }
}
