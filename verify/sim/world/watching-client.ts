// A client that watches keys on any replica. When that replica dies, when the connection is cut, or just sometimes, it
// goes on at another one from where it was. It sometimes takes nothing for a while, and asks for progress. It sends no
// messages and has its own random numbers, so it changes nothing for the others.

import { concatBytes } from "../../../src/base/bytes.js";
import { bytesOfLatin1 } from "../../../src/base/latin1.js";
import type { Random } from "../../../src/base/random.js";
import { boundsOf } from "../../../src/server/kv/state/bounds.js";
import type { EventBatch } from "../../../src/server/kv/watch/event-batch.js";
import type { Interest, Watch, Watcher } from "../../../src/server/kv/watch/watch.js";
import type { Watches } from "../../../src/server/kv/watch/watches.js";
import { WatchResponse } from "../../../src/transport/proto/gen/rpc.js";
import { streamOf } from "../../dice.js";
import { InvariantBroken } from "../observer/ghost.js";
import { WatchGuarantees } from "../observer/watch-guarantees.js";
import type { Host } from "./host.js";
import type { World } from "./world.js";

/** Between two things that it does. */
const PACE_MS = 400;
/** Start revisions are at most so far from the present one. */
const EARLIER = 30;
const LATER = 5;
/** Single keys, ranges, and everything, as keys and ends of ranges. */
const WATCHED = [
  ["k0", ""],
  ["k1", ""],
  ["k0", "k2"],
  ["k1", "\0"],
  ["\0", "\0"],
] as const;

interface Connection {
  readonly host: Host;
  readonly watches: Watches;
  readonly watch: Watch;
}

export class WatchingClient {
  readonly #world: World;
  readonly #name: string;
  readonly #random: Random;
  #guarantees: WatchGuarantees;
  #interest: Interest;
  #connection: Connection | null = null;
  /** It takes no events at the moment, and has refused some. */
  #isBusy = false;
  #hasRefused = false;
  /** Its next watch begins with the present, whatever that is on the replica. */
  #beginsNow = false;
  /** The replicas that it may use; null: all. */
  #only: readonly Host[] | null = null;

  constructor(world: World, number: number) {
    this.#world = world;
    this.#name = `watch ${number}`;
    this.#random = streamOf(world.options.seed, `watching client ${number}`);
    this.#interest = this.#drawInterest();
    this.#guarantees = this.#begin(0);
  }

  start(): void {
    this.#world.queue.after(2 * PACE_MS * this.#random.next(), () => {
      this.#act();
      this.start();
    });
  }

  /** From now on it uses only these replicas, keeps its connection if it can, and takes all events. */
  settle(hosts: readonly Host[]): void {
    this.#only = hosts;
    this.#takeAgain();
    this.#connectIfNeeded();
  }

  get isUpToDate(): boolean {
    return this.#guarantees.isUpToDate;
  }

  get description(): string {
    const { seenUpTo } = this.#guarantees;
    const at = this.#connection === null ? "no replica" : `replica ${this.#connection.host.id}`;
    return `${this.#name} at ${at} has seen everything up to revision ${seenUpTo}`;
  }

  #drawInterest(): Interest {
    const random = this.#random;
    const [key, end] = WATCHED[random.below(WATCHED.length)]!;
    return {
      bounds: boundsOf(bytesOfLatin1(key), bytesOfLatin1(end)),
      hidesPuts: random.below(8) === 0,
      hidesDeletes: random.below(8) === 0,
      withPrevious: random.below(3) === 0,
    };
  }

  #begin(seenUpTo: number): WatchGuarantees {
    return new WatchGuarantees(this.#world.executions.keys, this.#name, this.#interest, seenUpTo);
  }

  #act(): void {
    const random = this.#random;
    if (this.#only !== null) {
      this.#connectIfNeeded();
      return;
    }
    const choice = random.below(20);
    if (choice < 2) this.#disconnect();
    else if (choice < 3) this.#watchAnew();
    else if (choice < 6) this.#isBusy = true;
    else if (choice < 12) this.#takeAgain();
    else this.#askForProgress();
    this.#connectIfNeeded();
  }

  /** Ends the watch and begins another one, in the past, at present or in the future. */
  #watchAnew(): void {
    const random = this.#random;
    this.#disconnect();
    this.#interest = this.#drawInterest();
    const { revision, compactRevision } = this.#world.executions.keys;
    // Often from the oldest revision that there is, where bugs in compaction are most likely to show.
    const from = random.below(3) === 0 ? 1 : revision + LATER - random.below(EARLIER);
    this.#guarantees = this.#begin(Math.max(from, compactRevision, 1) - 1);
    this.#beginsNow = random.below(3) === 0;
  }

  #disconnect(): void {
    if (this.#connection === null) return;
    const { watches, watch } = this.#connection;
    watches.close(watch);
    this.#connection = null;
  }

  #connectIfNeeded(): void {
    const connection = this.#connection;
    if (connection !== null) {
      const { host, watches } = connection;
      if (host.watches === watches && this.#only?.includes(host) !== false) return;
      this.#disconnect();
    }
    const usable = (this.#only ?? [...this.#world.hosts.values()]).filter(
      ({ watches, isPaused }) => watches !== null && !isPaused,
    );
    const host = usable[this.#random.below(Math.max(1, usable.length))];
    if (host === undefined) return;
    const watches = host.watches!;
    if (this.#beginsNow) this.#guarantees = this.#begin(watches.revision);
    else this.#guarantees.resumes();
    const { seenUpTo } = this.#guarantees;
    this.#world.tell(host.id, `${this.#name} begins after revision ${seenUpTo}`);
    const start = this.#beginsNow ? 0 : seenUpTo + 1;
    const watch = watches.open(this.#interest, start, this.#watcher(host, watches));
    this.#connection = { host, watches, watch };
    this.#beginsNow = false;
    this.#hasRefused = false;
  }

  #watcher(host: Host, watches: Watches): Watcher {
    const isCurrent = () => this.#connection?.watches === watches && host.watches === watches;
    return {
      take: (batch, upTo) => {
        if (!isCurrent()) return true;
        if (this.#isBusy) {
          this.#hasRefused = true;
          return false;
        }
        this.#take(host, batch, upTo);
        return true;
      },
      compacted: (revision) => {
        if (isCurrent()) this.#compacted(host, revision);
      },
      failed: () => {
        if (isCurrent()) this.#world.violate(new InvariantBroken(`watchReliable: ${this.#name} has failed`));
      },
    };
  }

  #take(host: Host, batch: EventBatch, upTo: number): void {
    this.#world.tell(host.id, `${this.#name} gets revisions ${batch.firstRevision} to ${batch.lastRevision}`);
    this.#check(() => this.#guarantees.onEvents(WatchResponse.decode(concatBytes(batch.parts)).events, upTo));
  }

  /** What was compacted is lost, but not the changes at the revision of the compaction. */
  #compacted(host: Host, revision: number): void {
    this.#world.tell(host.id, `${this.#name} ends, compacted at ${revision}`);
    this.#world.reach("a watch ends at a compaction");
    this.#check(() => this.#guarantees.onCompacted(revision));
    this.#connection = null;
    this.#guarantees = this.#begin(revision - 1);
  }

  #takeAgain(): void {
    this.#isBusy = false;
    if (!this.#hasRefused || this.#connection === null) return;
    this.#hasRefused = false;
    this.#world.reach("a slow watch goes on");
    this.#connection.watches.resume(this.#connection.watch);
  }

  #askForProgress(): void {
    const connection = this.#connection;
    if (connection === null) return;
    const { watches, watch, host } = connection;
    watches.whenSettled(() => {
      if (this.#connection !== connection || host.watches !== watches) return true;
      const revision = watches.progressOf([watch]);
      if (revision === null) return false;
      this.#world.reach("progress of a watch");
      this.#check(() => this.#guarantees.onProgress(revision));
      return true;
    });
  }

  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#world.violate(error as Error);
    }
  }
}
