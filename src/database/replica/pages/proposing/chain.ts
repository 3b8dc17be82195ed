// The small commits that are in flight, each on top of the last, so that a writer need not wait for their round. The
// chain travels with the write lock. It is only a forecast of the log: rule 1 still decides about every entry.
// Rule 8: nobody learns how a transaction has ended until all that it ran on top of is applied.

import { assert } from "../../../../base/assert.js";
import { waitUntil } from "../../../../library/for-products/replicas.js";
import { FIRST_ID, type StateId } from "../../../blocks/blocks.js";
import { decodeHandover, encodeHandover, type Link } from "../../../blocks/changes/links.js";
import type { Changes } from "../../../blocks/changes/overlay.js";
import { type PageReplica, storeOf } from "../machine.js";
import type { PageState } from "../state/page-state.js";
import { RecentIds } from "../state/recent-ids.js";
import { abort, type Outcome, type Proposal } from "./commit.js";

const MOST_LINKS = 32;
const MOST_BYTES = 256 << 10;
/** Of one link. So all of them together grow the file by less than its disk has to spare. */
const MOST_BLOCKS = 64;
/** The next holder of the lock may be a little behind this replica, so it gets a few applied links too. */
const APPLIED_LINKS = 8;
const APPLIED_BYTES = 16 << 10;
/** A round costs more CPU time than a small transaction. But the next one may be slow, so a link waits no longer. */
const HOLD_MS = 10;
/** How long a link may take before the log is asked whether it is still on its way. */
const PATIENCE_MS = 200;

function bytesOf(links: readonly Link[]): number {
  return links.reduce((sum, { patches }) => sum + patches.length, 0);
}

function isConnected(links: readonly Link[]): boolean {
  return links.every(({ base }, i) => i === 0 || base === links[i - 1]!.id);
}

export class Chain {
  readonly #replica: PageReplica;
  readonly #commit: (proposal: Proposal) => Promise<Outcome>;
  /** Each is on top of the one before. The first ones may have been applied. Only a writer's turn changes them. */
  #links: readonly Link[] = [];
  /** Links that are not expected to be applied any more. Nothing runs on top of them. */
  readonly #lost = new RecentIds();
  /** What has come with the lock, until a turn has joined it. */
  #received: Uint8Array | null = null;
  /** How many were skipped, and wait for their base to be proposed again. */
  #overtaking = 0;
  /** Each proposes a link. They wait for the writers that follow, so that all share a round. */
  readonly #held: (() => void)[] = [];
  #holdTimer: unknown;

  constructor(replica: PageReplica, commit: (proposal: Proposal) => Promise<Outcome>) {
    this.#commit = commit;
    this.#replica = replica;
  }

  get #state(): PageState | undefined {
    return this.#replica.isReadable ? storeOf(this.#replica)?.state : undefined;
  }

  get #position(): StateId | undefined {
    return this.#state?.current.id;
  }

  /** The links that are expected to follow the present state. */
  get ahead(): readonly Link[] {
    return this.#expectedOf(this.#links);
  }

  #expectedOf(links: readonly Link[]): readonly Link[] {
    const position = this.#position;
    const first = links.findIndex(({ base }) => base === position);
    const end = links.findIndex(({ id }, i) => i >= first && this.#lost.has(id));
    return first < 0 ? [] : links.slice(first, end < 0 ? links.length : end);
  }

  get isHoldingBack(): boolean {
    return this.#held.length > 0;
  }

  hasRoomFor({ blocks, first }: Changes): boolean {
    // A further link would only overtake its base too, or keep others waiting for this replica's disk.
    if (this.#overtaking > 0 || storeOf(this.#replica)?.isBehind) return false;
    const { ahead } = this;
    const isSmall = first.isLast && blocks <= MOST_BLOCKS;
    return isSmall && ahead.length < MOST_LINKS && bytesOf(ahead) + first.patches.length <= MOST_BYTES;
  }

  /**
   * Call this in the turn of a transaction that has run on top of `ahead`; the next turn can begin at once. With
   * `expectsMore`, the entry may wait for others. Never rejects.
   */
  async append(ahead: readonly Link[], proposal: Proposal, expectsMore: boolean): Promise<Outcome> {
    const { id, changes } = proposal;
    assert(changes.first.isLast, "a link has all changes of its commit");
    // A view would take its whole buffer along to a worker.
    const link = { base: changes.base.id, id, size: changes.size, patches: changes.first.patches.slice() };
    const before = this.#links.slice(0, 1 + this.#links.findIndex((each) => each.id === link.base));
    const applied = before.slice(0, before.length - ahead.length).slice(-APPLIED_LINKS);
    while (bytesOf(applied) > APPLIED_BYTES) applied.shift();
    this.#links = [...applied, ...ahead, link];
    assert(isConnected(this.#links), "the base of each link is its predecessor");
    let outcome = await new Promise<Outcome>((resolve) => {
      this.#held.push(() => resolve(this.#propose(ahead, proposal)));
      const { clock } = this.#replica;
      if (expectsMore) this.#holdTimer ??= clock.at(clock.now() + HOLD_MS, () => this.#proposeHeld());
      else this.#proposeHeld();
    });
    if (outcome.kind !== "skipped") return outcome;
    // It may have overtaken its base, as can happen when the leader changes.
    this.#overtaking += 1;
    if ((await this.confirm(ahead)) && this.#position === link.base)
      outcome = await this.#propose([], proposal);
    this.#overtaking -= 1;
    if (outcome.kind === "skipped") this.#lose(id);
    return outcome;
  }

  async #propose(ahead: readonly Link[], proposal: Proposal): Promise<Outcome> {
    if (ahead.some(({ id }) => this.#lost.has(id))) return { kind: "skipped" };
    const outcome = await this.#commit(proposal);
    if (outcome.kind !== "applied" && outcome.kind !== "skipped") this.#lose(proposal.id);
    return outcome;
  }

  #proposeHeld(): void {
    this.#replica.clock.cancel(this.#holdTimer);
    this.#holdTimer = undefined;
    for (const propose of this.#held.splice(0)) propose();
  }

  #lose(id: StateId): void {
    this.#lost.add(id);
    this.#replica.waiters.wake();
  }

  /** Waits for the links, by default for all. Resolves with whether they are known to be applied. Never rejects. */
  async confirm(links: readonly Link[] = this.ahead): Promise<boolean> {
    if (links.length === 0) return true;
    const replica = this.#replica;
    const next = (): Link | undefined => this.#expectedOf(links)[0];
    this.#proposeHeld();
    for (let overdue: Link | undefined; next() !== undefined;) {
      await waitUntil(replica, () => next() === undefined, { at: replica.clock.now() + PATIENCE_MS });
      const late = next();
      if (late === undefined) break;
      // Its replica may have died, or the log may be slow. It is given up when two later entries have passed it.
      const hasPassed = await abort(replica, FIRST_ID);
      if (next() === late && (late === overdue || !hasPassed)) this.#lose(late.id);
      overdue = late;
    }
    return this.#state?.passed.has(links.at(-1)!.id) === true;
  }

  /** What goes to the next holder of the lock. */
  handOver(): Uint8Array {
    this.#proposeHeld();
    const position = this.#position;
    if (this.#received !== null || position === undefined) return this.#received ?? new Uint8Array(0);
    const last = this.ahead.at(-1)?.id ?? position;
    const links = this.#links.slice(0, 1 + this.#links.findIndex(({ id }) => id === last));
    const time = storeOf(this.#replica)?.time.value;
    return encodeHandover({ start: links[0]?.base ?? position, links, time });
  }

  receive(handover: Uint8Array): void {
    this.#received = handover;
  }

  /** Call this before the first turn after a grant. Unless what has come with it fits the state, it catches up. */
  async join(catchUp: () => Promise<void>): Promise<void> {
    while (this.#received !== null) {
      const received = this.#received;
      const handover = decodeHandover(received);
      storeOf(this.#replica)?.time.note(handover?.time ?? 0);
      const states = handover === null ? [] : [handover.start, ...handover.links.map(({ id }) => id)];
      if (!states.some((id) => id === this.#position)) await catchUp();
      this.#links = handover?.links ?? this.#links;
      assert(isConnected(this.#links), "the lock brings a connected chain");
      if (this.#received === received) this.#received = null;
    }
  }
}
