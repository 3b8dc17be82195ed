// A program that uses a lock as etcd's clients do: it puts a key that belongs to its lease, and has the lock while no
// other key under the lock's name is older. It then changes something by transactions that check its key. It may go on
// after it has lost the lock without knowing.

import type { Random } from "../../../src/base/random.js";
import { streamOf } from "../../dice.js";
import type { KeyValue, Request } from "../history/operation.js";
import type { Recorded } from "../observer/execution-order.js";
import { Client } from "./client.js";
import type { LeaseHolder } from "./lease-holder.js";
import type { World } from "./world.js";

/** Mean time between two requests. */
const PACE_MS = 1_100;
/** Processes of a history with these numbers are users of locks. */
const FIRST_PROCESS = 1000;
/** The key that only the holder of the lock may change. The value begins with the revision of the holder's own key. */
export const GUARDED = "guarded";
const PLACES = { key: "lock/", rangeEnd: "lock0" };

interface Place {
  readonly key: string;
  /** Its create revision. */
  readonly revision: number;
  /** It was the oldest when the program looked. */
  readonly isFirst: boolean;
}

export class LockUser {
  readonly #world: World;
  readonly #number: number;
  readonly #holder: LeaseHolder;
  readonly #client: Client;
  readonly #random: Random;
  /** The last request, until its outcome has been dealt with. */
  #asked: Recorded | null = null;
  #place: Place | null = null;
  #values = 0;
  #isStopped = false;

  constructor(world: World, number: number, holder: LeaseHolder, history: Recorded[]) {
    this.#world = world;
    this.#number = number;
    this.#holder = holder;
    this.#client = new Client({ world, id: FIRST_PROCESS + number, history });
    this.#random = streamOf(world.options.seed, `lock user ${number}`);
  }

  start(): void {
    this.#world.queue.after(2 * PACE_MS * this.#random.next(), () => {
      if (this.#isStopped) return;
      if (this.#client.isIdle) this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #act(): void {
    if (this.#asked !== null) this.#learn(this.#asked);
    this.#asked = null;
    const up = [...this.#world.hosts.values()].filter(({ isServer }) => isServer);
    const host = up[this.#random.below(Math.max(1, up.length))];
    if (host === undefined) return;
    if (this.#place !== null) this.#asked = this.#client.ask(host, this.#next(this.#place));
    else if (this.#holder.lease !== null)
      this.#asked = this.#client.ask(host, this.#enter(this.#holder.lease), this.#holder.lease);
  }

  #enter(lease: bigint): Request {
    const key = `${PLACES.key}${lease}`;
    return {
      kind: "txn",
      compares: [{ key, target: "create", relation: "=", operand: 0 }],
      success: [{ kind: "put", key, value: this.#value() }],
      failure: [{ kind: "get", key }],
    };
  }

  #next({ key, revision, isFirst }: Place): Request {
    if (!isFirst) return { kind: "get", ...PLACES };
    if (this.#random.below(6) === 0) return { kind: "delete", key };
    return {
      kind: "txn",
      compares: [{ key, target: "create", relation: "=", operand: revision }],
      success: [{ kind: "put", key: GUARDED, value: `${revision} ${this.#value()}` }],
      failure: [],
    };
  }

  #value(): string {
    this.#values += 1;
    return `user${this.#number}.${this.#values}`;
  }

  #learn({ request, outcome }: Recorded): void {
    if (outcome.kind !== "ok") return;
    const { response, revision } = outcome;
    if (response.kind === "delete") this.#place = null;
    if (response.kind === "get") this.#look(response.kvs);
    if (response.kind !== "txn" || request.kind !== "txn") return;
    const { key } = request.compares[0]!;
    const [first] = response.responses;
    if (this.#place !== null) {
      this.#world.reach(`a guarded write ${response.succeeded ? "takes effect" : "comes too late"}`);
      if (!response.succeeded) this.#place = null;
    } else if (response.succeeded) this.#place = { key, revision, isFirst: false };
    else if (first?.kind === "get" && first.kvs[0] !== undefined)
      this.#place = { key, revision: first.kvs[0].createRevision, isFirst: false };
  }

  #look(places: readonly KeyValue[]): void {
    const own = this.#place;
    if (own === null) return;
    const isThere = places.some(({ createRevision }) => createRevision === own.revision);
    const isFirst = places.every(({ createRevision }) => createRevision >= own.revision);
    this.#place = isThere ? { ...own, isFirst } : null;
  }
}
