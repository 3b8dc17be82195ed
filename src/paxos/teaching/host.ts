// Runs a core on a simulated disk, for the playground and the tests: starts, turns, syncs, crashes, and catch-up from
// the log. A subclass adds the clock, the network and the state machine, and decides when the disk syncs.
import { assert } from "../../base/assert.js";
import { PROTOCOL_VERSION } from "../../base/protocol-versions.js";
import { encodeUtf8 } from "../../base/utf8.js";
import { Paxos } from "../paxos.js";
import type { CoreOptions } from "../state.js";
import type { ReplicaId, Slot } from "../terms/ballot.js";
import type { Event } from "../terms/event.js";
import type { LeaseTerms } from "../terms/lease-terms.js";
import type { Memberships } from "../terms/membership.js";
import { membershipsAfter } from "../terms/membership-change.js";
import type { ChosenEntry, Message } from "../terms/message.js";
import { type Notice, Outbox, type Synced } from "../terms/outbox.js";
import { CORE_SIZES, type CoreSizes } from "../terms/sizes.js";
import { Disk } from "./disk.js";

const HEARTBEAT_MS = 50;
export const ELECTION_MS = 500;

export abstract class Host {
  readonly id: ReplicaId;
  readonly #firstMemberships: Memberships;
  readonly disk: Disk = new Disk();
  /** Null while the replica is down. */
  core: Paxos | null = null;
  /** The leases that it asks for while it leads, from its next turn on; null: none. */
  leaseTerms: LeaseTerms | null = null;
  /** Those of the next incarnation. */
  sizes: CoreSizes = CORE_SIZES;
  incarnation = 0;
  lastTurn = 0;
  /** The number of the last command proposed in this incarnation. */
  protected lastCommand = 0;
  /** Turns that are not synced yet, oldest first. */
  waiting: Outbox[] = [];
  /** From slot 1 on. */
  executed: ChosenEntry[] = [];

  constructor(id: ReplicaId, memberships: Memberships) {
    this.id = id;
    this.#firstMemberships = memberships;
  }

  protected abstract get now(): number;
  /** One turn: `step`, then `carryOut`. */
  abstract turn(...events: readonly Event[]): void;
  protected abstract send(to: readonly ReplicaId[], message: Message, isAfterSync: boolean): void;
  protected abstract execute(entry: ChosenEntry): void;
  /** Writes these turns to `disk`, before their messages leave. Returns whether the core is told of the sync. */
  protected abstract save(turns: readonly Outbox[]): boolean;

  get alive(): Paxos {
    assert(this.core !== null, `replica ${this.id} is up`);
    return this.core;
  }

  /** Whether something waits for the disk. */
  get isWriting(): boolean {
    return this.waiting.some((outbox) => outbox.isUrgent);
  }

  /** What a real replica saves with its state. */
  protected membershipsAfter(executed: readonly ChosenEntry[]): Memberships {
    let memberships = this.#firstMemberships;
    for (const { slot, value } of executed) memberships = membershipsAfter(memberships, slot, value);
    return memberships;
  }

  /** Starts a new incarnation from what is on the disk. */
  protected boot(seedOf: (incarnation: number) => number): void {
    assert(this.core === null, `replica ${this.id} is down`);
    this.incarnation += 1;
    this.lastCommand = 0;
    this.executed = this.disk.chosen();
    const options: CoreOptions = {
      self: this.id,
      incarnation: this.incarnation,
      memberships: this.membershipsAfter(this.executed),
      recovered: this.disk.recover(),
      seed: seedOf(this.incarnation),
      now: this.now,
      heartbeatMs: HEARTBEAT_MS,
      electionMs: ELECTION_MS,
      sizes: this.sizes,
    };
    this.core = new Paxos(options);
  }

  /** The power fails. What was not synced is lost. */
  crash(): void {
    this.core = null;
    this.waiting = [];
  }

  propose(text: string): void {
    this.lastCommand += 1;
    this.turn({ kind: "propose", number: this.lastCommand, settled: 0, payload: encodeUtf8(text) });
  }

  protected step(events: readonly Event[]): Outbox {
    const { alive, now } = this;
    this.lastTurn += 1;
    const outbox = new Outbox(this.lastTurn);
    alive.step({ kind: "protocolVersion", version: PROTOCOL_VERSION }, now, outbox);
    alive.step({ kind: "leaseTerms", terms: this.leaseTerms }, now, outbox);
    for (const event of events) alive.step(event, now, outbox);
    alive.endTurn(now, outbox);
    return outbox;
  }

  /** Does everything in the outbox that does not wait for the disk. */
  protected carryOut(outbox: Outbox): void {
    this.waiting.push(outbox);
    for (const entry of outbox.chosen) {
      this.execute(entry);
      this.executed.push(entry);
    }
    for (const { to, message } of outbox.sendNow) this.send(to, message, false);
    for (const notice of outbox.notices) this.notice(notice);
  }

  protected notice(notice: Notice): void {
    if (notice.kind !== "serveLog") return;
    const entries = this.logFrom(notice.fromSlot);
    if (entries.length > 0) this.send([notice.to], { kind: "learned", entries }, false);
  }

  /** What a replica gets that asks for values that the core no longer has in memory. */
  protected logFrom(slot: Slot): ChosenEntry[] {
    return this.disk.chosen(slot);
  }

  /** Makes the turns up to `upTo` durable, then sends the messages that waited for them. */
  sync(upTo: number = this.lastTurn): void {
    assert(this.core !== null, `replica ${this.id} is up`);
    const turns = this.waiting.filter(({ turn }) => turn <= upTo);
    this.waiting = this.waiting.slice(turns.length);
    const isTold = this.save(turns);
    const proof = { turn: upTo } as Synced;
    for (const outbox of turns) {
      for (const { to, message } of outbox.releaseAfterSync(proof)) this.send(to, message, true);
    }
    if (isTold) this.turn({ kind: "synced", turn: turns.at(-1)!.turn });
  }
}
