// All that the sessions use of a replica's pages: they pin a snapshot, read its blocks, and commit
// what an overlay has changed. docs/internals/database.md has the rules that comments in this folder cite by number.

import { assert } from "../../../base/assert.js";
import { CommandRefused, OutcomeUnknown, StateCorrupt } from "../../../library/for-products/errors.js";
import { WitnessMachine } from "../../../library/for-products/replicas.js";
import type { BlockSource, Snapshot } from "../../blocks/blocks.js";
import type { ScratchDisk, TemporaryFile } from "../../blocks/files/disk.js";
import type { SharedFile } from "../../blocks/sharing/link.js";
import type { LatestTime } from "../../border/latest-time.js";
import { type PageReplica, storeOf } from "./machine.js";
import { Chain } from "./proposing/chain.js";
import { commit, discardAbandoned, type Outcome, type Proposal } from "./proposing/commit.js";
import { answerAboutRoom } from "./proposing/room.js";
import { UnknownCommits } from "./proposing/unknown-commits.js";
import type { TableChanges } from "./state/table-changes.js";
import type { PageStore } from "./store.js";

/** A transaction of so many blocks keeps the disk busy, and so does freeing its files, for about this long. */
const HEAVY = { blocks: 4096, afterwardsMs: 10_000 };

export class Pages implements BlockSource, ScratchDisk {
  readonly #replica: PageReplica;
  readonly chain: Chain;
  readonly unknownCommits: UnknownCommits;
  #busyUntil = Number.NEGATIVE_INFINITY;

  constructor(replica: PageReplica) {
    this.#replica = replica;
    this.chain = new Chain(replica, (proposal) => this.commit(proposal));
    this.unknownCommits = new UnknownCommits(replica);
    answerAboutRoom(replica);
    discardAbandoned(replica).catch((error: Error) => replica.fail(error));
  }

  get #store(): PageStore {
    const { machine } = this.#replica;
    if (machine instanceof WitnessMachine) throw machine.refusal;
    const store = storeOf(this.#replica);
    assert(store !== null, "the replica has a page machine");
    return store;
  }

  /** The state that this replica has applied, without a pin. Throws like a local read. */
  get current(): Snapshot {
    return this.#replica.withState(() => this.#store.state.current);
  }

  /** Only while the replica is readable. */
  get changes(): TableChanges {
    return this.#store.state.changes;
  }

  /** The version with which this replica has started, or has installed another's state. Only while it is readable. */
  get firstVersion(): number {
    return this.#store.state.table.memory.firstVersion;
  }

  get latestTime(): LatestTime {
    return this.#store.time;
  }

  /** SQL's 'now', in milliseconds since 1970. */
  now(): number {
    return this.#store.time.at(this.#replica.wallNow());
  }

  /** Whether a block that the kernel has not cached may take so long that the replica must not read it. */
  isDiskBusy(): boolean {
    const { clock, isReadable } = this.#replica;
    if (isReadable && this.#store.state.blocksInJournals >= HEAVY.blocks)
      this.#busyUntil = clock.now() + HEAVY.afterwardsMs;
    return clock.now() < this.#busyUntil;
  }

  /** Like `current`, but its blocks can be read until `release`. */
  pin(): Snapshot {
    return this.#replica.withState(() => this.#store.state.pin("reader"));
  }

  /** Call it once for each `pin`. The replica may have stopped. */
  release(snapshot: Snapshot): void {
    this.#store.release(snapshot);
  }

  /** Damage stops the replica, which copies another's state at its next start. */
  readBlock(snapshot: Snapshot, block: number): Uint8Array {
    try {
      return this.#store.readBlock(snapshot, block);
    } catch (error) {
      if (!(error instanceof StateCorrupt)) throw error;
      this.#replica.fail(error);
      throw error.cause;
    }
  }

  /** What a worker needs to read by itself. */
  share(): SharedFile {
    return this.#store.share();
  }

  openTemporary(): TemporaryFile {
    return this.#store.disk.openTemporary();
  }

  /** Never rejects. */
  async commit(proposal: Proposal): Promise<Outcome> {
    const outcome = await commit(this.#replica, proposal);
    // An entry that only this replica has refused is in the log already, and a read here would miss it.
    if (outcome.kind !== "unknown" || outcome.error.cause instanceof CommandRefused) return outcome;
    this.unknownCommits.add();
    const advice = `a read on replica ${this.#replica.options.id} gives the final answer`;
    const error = new OutcomeUnknown(`${outcome.error.message}; ${advice}`, { cause: outcome.error });
    return { kind: "unknown", error };
  }
}
