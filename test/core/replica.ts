// One replica of a test cluster: a host that shows the ghost everything it does, so that all invariants are checked in
// every turn.
import assert from "node:assert/strict";
import { encodeUtf8 } from "../../src/base/utf8.js";
import { Host } from "../../src/paxos/teaching/host.js";
import type { ReplicaId, Slot } from "../../src/paxos/terms/ballot.js";
import type { Event } from "../../src/paxos/terms/event.js";
import type { Memberships } from "../../src/paxos/terms/membership.js";
import type { ChosenEntry, Message } from "../../src/paxos/terms/message.js";
import type { Notice, Outbox } from "../../src/paxos/terms/outbox.js";
import { type Ghost, type GhostReplica, payloadKey } from "../../verify/sim/observer/ghost.js";
import * as invariants from "../../verify/sim/observer/invariants.js";
import * as observe from "../../verify/sim/observer/observe.js";
import { LOSE_ALL, type Survivors, TestDisk } from "./disk.js";

/** What a replica needs of its world. */
interface Surroundings {
  readonly now: number;
  readonly memberships: Memberships;
  readonly ghost: Ghost;
  readonly autoSync: boolean;
  readonly isDamaged: boolean;
  post(from: ReplicaId, to: ReplicaId, message: Message, isAfterSync: boolean): void;
  offer(from: ReplicaId, to: ReplicaId): void;
  onExecute(id: ReplicaId, entry: ChosenEntry): void;
  onNotice(id: ReplicaId, notice: Notice): void;
}

export class TestReplica extends Host {
  override readonly disk = new TestDisk();
  readonly #world: Surroundings;
  /** What the ghost knows of this replica. */
  readonly #seen: GhostReplica;
  /** How far its clock is behind the world's. Clocks may run at any speed, because safety never depends on them. */
  lag = 0;
  /** When each turn began to wait for the disk, on the world's clock. */
  readonly writtenAt = new WeakMap<Outbox, number>();
  /** The commands in `executed` as text, up to some entry. Only `Cluster.hasExecuted` updates it. */
  texts = { upTo: 0, known: new Set<string>() };
  #lastRead = 0;
  /** Reads answered in this life, with their slots. */
  readonly answered = new Map<number, Slot>();

  constructor(id: ReplicaId, world: Surroundings) {
    super(id, world.memberships);
    this.#world = world;
    this.#seen = world.ghost.replica(id);
    this.disk.onDurable = (record) => observe.onDurable(world.ghost, id, record);
  }

  protected get now(): number {
    return this.#world.now - this.lag;
  }

  start(seed: number): void {
    this.boot((incarnation) => seed * 1000 + this.id * 10 + incarnation);
    this.texts = { upTo: 0, known: new Set() };
    this.#lastRead = 0;
    this.answered.clear();
    this.#seen.incarnation = this.incarnation;
    this.#seen.chosenUpTo = this.disk.chosenUpTo;
    observe.onStart(this.#world.ghost, this.id, this.disk.recover());
    invariants.promiseMonotonic(this.id, this.#seen, this.alive.promised);
  }

  override crash(survivors: Survivors = LOSE_ALL): void {
    assert(this.core !== null, `replica ${this.id} is up`);
    this.disk.crash(this.waiting, survivors);
    super.crash();
    this.#seen.durablePromise = this.disk.promised;
    this.#world.ghost.forget(this.id);
  }

  turn(...events: readonly Event[]): void {
    const { id, alive: core } = this;
    const outbox = this.step(events);
    for (const record of outbox.records) observe.onAppend(this.#world.ghost, id, record);
    invariants.promiseMonotonic(id, this.#seen, core.promised);
    const told = Math.max(this.#seen.promised, outbox.promise);
    assert(core.promised <= told, `replica ${id} raised its promise and did not ask for it to be written`);
    this.#seen.promised = told;
    if (core.isLeading) invariants.leaderHoldsBallot(id, core.state.proposer.ballot, core.promised);
    this.writtenAt.set(outbox, this.#world.now);
    this.carryOut(outbox);
    if (this.#world.autoSync && (outbox.isUrgent || events.some(({ kind }) => kind !== "synced")))
      this.sync();
  }

  protected save(turns: readonly Outbox[]): boolean {
    for (const turn of turns) this.disk.write(turn);
    this.#seen.durablePromise = Math.max(this.#seen.durablePromise, this.disk.promised);
    return turns.length > 0;
  }

  protected send(to: readonly ReplicaId[], message: Message, isAfterSync: boolean): void {
    observe.onSend(this.#world.ghost, this.id, message);
    for (const target of to) this.#world.post(this.id, target, message, isAfterSync);
  }

  protected execute(entry: ChosenEntry): void {
    observe.onExecute(this.#world.ghost, this.id, entry);
    this.#world.onExecute(this.id, entry);
  }

  protected override notice(notice: Notice): void {
    const { ghost, isDamaged } = this.#world;
    this.#world.onNotice(this.id, notice);
    if (notice.kind === "readReady") {
      invariants.linearizableRead(ghost, this.id, notice.id, notice.slot);
      this.answered.set(notice.id, notice.slot);
      ghost.visibleUpTo = Math.max(ghost.visibleUpTo, notice.slot);
    } else if (notice.kind === "settled") {
      // What damage has hidden was on disk when the leader was told.
      if (!isDamaged) invariants.settled(ghost, this.id, notice.from);
    } else if (notice.kind === "serveSnapshot") this.#world.offer(this.id, notice.to);
    else super.notice(notice);
  }

  /** In parts, as a real replica serves its log. */
  protected override logFrom(slot: Slot): ChosenEntry[] {
    return this.executed.slice(slot - 1, slot + 99);
  }

  override propose(text: string): void {
    this.#world.ghost.submitted.add(payloadKey(encodeUtf8(text)));
    super.propose(text);
  }

  read(): number {
    const { ghost } = this.#world;
    this.#lastRead += 1;
    const id = this.#lastRead;
    ghost.reads.set(`${this.id}.${this.incarnation}.${id}`, { replica: this.id, atLeast: ghost.visibleUpTo });
    this.turn({ kind: "read", id });
    return id;
  }

  /** A snapshot has no effect at or below what the replica has executed. */
  install(state: readonly ChosenEntry[]): void {
    const upTo = state.length;
    if (upTo > this.alive.chosenUpTo) {
      observe.onInstall(this.#world.ghost, this.id, upTo);
      this.#seen.compactedUpTo = upTo;
      this.disk.compact(state);
      this.executed = [...state];
      this.texts = { upTo: 0, known: new Set() };
    }
    this.turn({ kind: "installed", upTo, memberships: this.membershipsAfter(state) });
  }
}
