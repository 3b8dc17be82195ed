// Wraps the core of a replica and reports to the ghost what it appends, executes and considers durable, in the order in
// which it happens. Invariants that need the core's own state are checked here.
import { assert } from "../../../src/base/assert.js";
import type { Core } from "../../../src/library/replica/engine/command-path.js";
import type { Paxos } from "../../../src/paxos/paxos.js";
import type { Ballot, ReplicaId, Slot } from "../../../src/paxos/terms/ballot.js";
import type { Event } from "../../../src/paxos/terms/event.js";
import type { HealthSurvey, LogPosition } from "../../../src/paxos/terms/health.js";
import type { Memberships } from "../../../src/paxos/terms/membership.js";
import { encodeChange } from "../../../src/paxos/terms/membership-change.js";
import type { LogRecord, Notice, Outbox, Synced } from "../../../src/paxos/terms/outbox.js";
import { type Ghost, type GhostReplica, payloadKey } from "./ghost.js";
import * as invariants from "./invariants.js";
import { onAppend, onDurable, onExecute, onInstall } from "./observe.js";
import { callsDivided, fencesTheWrong, onDigest } from "./told-digests.js";
import type { UnsyncedWrites } from "./unsynced-writes.js";

interface AppendedTurn {
  readonly turn: number;
  readonly promised: Ballot;
  readonly records: readonly LogRecord[];
}

/** Constant texts: counting by a text that is built each time is slow. */
const TOLD: Readonly<Record<Notice["kind"], string>> = {
  leader: "told leader",
  readReady: "told readReady",
  serveLog: "told serveLog",
  serveSnapshot: "told serveSnapshot",
  compact: "told compact",
  diverged: "told diverged",
  divided: "told divided",
  full: "told full",
  memberships: "told memberships",
  settled: "told settled",
  lost: "told lost",
  alarm: "told alarm",
};

export class CoreWatch implements Core {
  readonly paxos: Paxos;
  readonly #id: ReplicaId;
  readonly #ghost: Ghost;
  readonly #own: GhostReplica;
  readonly #disk: UnsyncedWrites;
  readonly #reached: (what: string) => void;
  /** Turns that are not known to be durable, oldest first. */
  #unsynced: AppendedTurn[];
  /** The slot of the snapshot installed in this turn; 0: none. Slots chosen before are executed first. */
  #installed: Slot;
  readonly #onRelease: (proof: Synced) => void;
  /** Called when the core asks its replica to read the log for another one. */
  onServeLog: () => void = () => {};

  constructor(
    paxos: Paxos,
    id: ReplicaId,
    ghost: Ghost,
    disk: UnsyncedWrites,
    reached: (what: string) => void,
  ) {
    this.paxos = paxos;
    this.#id = id;
    this.#ghost = ghost;
    this.#own = ghost.replica(id);
    this.#disk = disk;
    this.#reached = reached;
    this.#unsynced = [];
    this.#installed = 0;
    this.#onRelease = ({ turn }) => {
      invariants.proofsTrue(this.#id, turn, this.#disk);
      this.#synced(turn);
    };
  }

  get deadline(): number {
    return this.paxos.deadline;
  }
  syncedUpTo(replica: ReplicaId): Slot {
    return this.paxos.syncedUpTo(replica);
  }
  holdsLease(now: number): boolean {
    return this.paxos.holdsLease(now);
  }
  mayRefuse(replica: ReplicaId, now: number): boolean {
    return this.paxos.mayRefuse(replica, now);
  }
  isConfirmed(slot: number): boolean {
    return this.paxos.isConfirmed(slot);
  }

  knowsToBeFull(replica: ReplicaId): boolean {
    return this.paxos.knowsToBeFull(replica);
  }

  knowsToBeUnready(replica: ReplicaId, now: number): boolean {
    return this.paxos.knowsToBeUnready(replica, now);
  }

  get declinesVotes(): boolean {
    return this.paxos.declinesVotes;
  }

  positions(now: number): readonly LogPosition[] {
    return this.paxos.positions(now);
  }

  health(now: number): HealthSurvey {
    return this.paxos.health(now);
  }

  waitsToVote(now: number): boolean {
    return this.paxos.waitsToVote(now);
  }
  get leader(): ReplicaId {
    return this.paxos.leader;
  }
  get way(): ReplicaId {
    return this.paxos.way;
  }
  get ballot(): Ballot {
    return this.paxos.ballot;
  }
  get isLeading(): boolean {
    return this.paxos.isLeading;
  }
  get chosenUpTo(): Slot {
    return this.paxos.chosenUpTo;
  }

  get heardUpTo(): Slot {
    return this.paxos.heardUpTo;
  }
  get memberships(): Memberships {
    return this.paxos.memberships;
  }

  get awaitsSync(): boolean {
    return this.paxos.awaitsSync;
  }

  get isHolding(): boolean {
    return this.paxos.isHolding;
  }

  get promised(): Ballot {
    return this.paxos.promised;
  }

  step(event: Event, now: number, outbox: Outbox): void {
    // One `switch` on the kind, for the same reason as in `observe.ts`.
    switch (event.kind) {
      case "synced":
        this.#synced(event.turn);
        break;
      case "compact":
        this.#compacts(event.upTo);
        break;
      case "installed":
        this.#installs(event.upTo);
        break;
      case "propose":
        this.#ghost.submitted.add(payloadKey(event.payload));
        break;
      case "changeMembers": {
        const replaces = this.memberships.newest.from;
        this.#ghost.submitted.add(payloadKey(encodeChange({ replaces, membership: event.membership })));
        break;
      }
      case "saveRoster":
        this.#ghost.submitted.add(payloadKey(event.value));
        break;
      case "read":
        this.#begins(event.id);
        break;
      case "digest":
        onDigest(this.#ghost, this.#id, event.slot, event.digest);
        break;
      case "fenced":
        this.#ghost.sources.set(this.#id, event.members);
        break;
      case "resynced":
        this.#ghost.fenced.delete(this.#id);
        this.#ghost.sources.delete(this.#id);
        this.#reached("a fenced replica has the state of the majority");
        break;
    }
    this.paxos.step(event, now, outbox);
  }

  #begins(read: number): void {
    const { incarnation } = this.#own;
    const begun = { replica: this.#id, atLeast: this.#ghost.visibleUpTo };
    this.#ghost.reads.set(`${this.#id}.${incarnation}.${read}`, begun);
  }

  #compacts(upTo: Slot): void {
    this.#own.compactedUpTo = Math.max(this.#own.compactedUpTo, upTo);
  }

  #installs(upTo: Slot): void {
    this.#own.compactedUpTo = Math.max(this.#own.compactedUpTo, upTo);
    const isNews = upTo > this.paxos.chosenUpTo;
    this.#reached(`${isNews ? "installation" : "void installation"} of a snapshot`);
    if (isNews) this.#installed = upTo;
  }

  #takeInstalled(): void {
    if (this.#installed > 0) onInstall(this.#ghost, this.#id, this.#installed);
    this.#installed = 0;
  }

  endTurn(now: number, outbox: Outbox): void {
    const { paxos } = this;
    paxos.endTurn(now, outbox);
    for (const record of outbox.records) {
      onAppend(this.#ghost, this.#id, record);
      if (record.kind === "void") this.#reached("free slots heal");
    }
    const replica = this.#own;
    invariants.promiseMonotonic(this.#id, replica, paxos.promised);
    replica.promised = Math.max(replica.promised, outbox.promise);
    assert(paxos.promised <= replica.promised, "a raised promise is asked to be written");
    if (outbox.records.length > 0 || outbox.promise > 0) {
      this.#unsynced.push({ turn: outbox.turn, promised: outbox.promise, records: outbox.records });
    }
    // The log's proof opens the queue before the core hears of it, and the ghost must know by then.
    if (outbox.isUrgent) outbox.onRelease = this.#onRelease;
    for (const entry of outbox.chosen) {
      if (entry.slot > this.#installed) this.#takeInstalled();
      onExecute(this.#ghost, this.#id, entry);
    }
    this.#takeInstalled();
    if (paxos.isLeading) invariants.leaderHoldsBallot(this.#id, paxos.state.proposer.ballot, paxos.promised);
    for (const notice of outbox.notices) {
      this.#reached(TOLD[notice.kind]);
      if (notice.kind === "serveLog") this.onServeLog();
      if (notice.kind === "diverged") fencesTheWrong(this.#ghost, this.#id, notice.slot, notice.members);
      if (notice.kind === "divided") callsDivided(this.#ghost, this.#id, notice.slot);
      if (notice.kind === "settled") {
        invariants.settled(this.#ghost, this.#id, notice.from);
        this.#ghost.settledFrom = Math.max(this.#ghost.settledFrom, notice.from);
      }
      if (notice.kind !== "readReady") continue;
      invariants.linearizableRead(this.#ghost, this.#id, notice.id, notice.slot);
      this.#ghost.visibleUpTo = Math.max(this.#ghost.visibleUpTo, notice.slot);
    }
  }

  /** The log reports that everything up to `turn` is on disk: from here on a crash must not lose it. */
  #synced(turn: number): void {
    const replica = this.#own;
    while (this.#unsynced.length > 0 && this.#unsynced[0]!.turn <= turn) {
      const { promised, records } = this.#unsynced.shift()!;
      replica.durablePromise = Math.max(replica.durablePromise, promised);
      for (const record of records) onDurable(this.#ghost, this.#id, record);
    }
  }
}
