// The replicated state of all objects, and what each command of the log does to it. A command of the program takes two
// steps: it runs on a draft (`run/`), and the draft's changes are applied. The leader takes the first step and logs the
// changes, so the copies need no program to stay equal. `docs/internals/objects.md` has the rules.

import { assert, unreachable } from "../../base/assert.js";
import { crc32 } from "../../base/crc32.js";
import { StateClosed } from "../../library/for-products/errors.js";
import type { CommandContext } from "../../library/for-products/machines.js";
import { withDelta } from "../store/delta.js";
import type { ObjectStore } from "../store/store.js";
import { applyWrite, type Batch, type BatchName, type Ending, type Rerun } from "./batch.js";
import { CallSessions } from "./call-sessions.js";
import { type Catalog, catalogAfter, EMPTY_CATALOG, type Entries, keepingEarly, sumOf } from "./catalog.js";
import { ObjectRecording } from "./object-recording.js";
import type { Types } from "./object-type.js";
import type { Amendment, Definition, Operation } from "./operations.js";
import type { Place, Program } from "./run/run.js";
import { perform } from "./run/tasks.js";
import { type Fit, fitOf, fitOfType } from "./shapes.js";
import type { Fullness } from "./tasks.js";
import { NODE_STOPWATCH, type Stopwatch } from "./time-limit.js";

const NO_RECORD = new Uint8Array(0);

export class Objects implements Program {
  readonly types: Types;
  readonly place: Place;
  /** What this program would put into the catalog. */
  readonly ownEntries: Entries;
  readonly ownSum: number;

  // The replicated state, beside the store.
  readonly sessions = new CallSessions();
  catalog: Catalog = EMPTY_CATALOG;
  /** How many effects and messages there have ever been. */
  effectCount = 0;
  /** The next batch is applied only if it names this one (O1). It is null until the first is applied. */
  lastBatch: BatchName | null = null;
  /** Each command here, by its type and name, runs only with a time limit until the given time (O5). */
  slowCommands: ReadonlyMap<string, number> = new Map();

  // What only this copy has.
  /** This is null unless the database is open. A snapshot that is installed brings another store. */
  openStore: ObjectStore | null = null;
  /** Whether all members know `SINCE.safeDeploys`, as far as this copy has executed its log. */
  knowsSafeDeploys = false;
  recording = new ObjectRecording((id) => this.onLateUse(id, "a change of the state"));
  readonly fullInboxes = new Map<string, Fullness>();
  /** Grows whenever the state may have changed in any way. */
  changes = 0;
  /** This is called after an object has changed, or with null if any may have. */
  onChange: (id: string | null) => void = () => {};
  /** This is called for each call of a batch that is applied, before the batch changes any row. */
  onEnding: (batch: string, ending: Ending) => void = () => {};
  /** This copy of the object differs from the leader's, so that a change cannot be applied to it. */
  onMissedWrite: (id: string) => void = () => {};
  /** The program has done `what` after its function had returned. `id` is null if the object is not known. */
  onLateUse: (id: string | null, what: string) => void = () => {};
  /** One step of giving space back to the disk. Returns whether it has done anything. Set by `SavedObjects`. */
  reclaim: (isDiskFull: boolean) => boolean = () => false;
  #compared: { readonly catalog: Catalog; readonly fit: Fit } = { catalog: EMPTY_CATALOG, fit: "fits" };
  /** A simulation replaces these two, to have no real time limits, and to see what the leader does. */
  stopwatch: Stopwatch = NODE_STOPWATCH;
  perform = perform;

  constructor(types: Types, place: Place) {
    this.types = types;
    this.place = place;
    this.ownEntries = new Map(Array.from(types, ([name, { entry }]) => [name, entry]));
    this.ownSum = sumOf(this.ownEntries);
  }

  get isOwnInForce(): boolean {
    return this.catalog.sum === this.ownSum;
  }

  /** Grows with every change of the catalog. */
  get catalogRevision(): number {
    return this.catalog.generation + (this.catalog.amendments ?? 0);
  }

  get fit(): Fit {
    const { catalog } = this;
    if (this.#compared.catalog !== catalog)
      this.#compared = { catalog, fit: fitOf(catalog.entries, this.ownEntries) };
    return this.#compared.fit;
  }

  fitOf(type: string): Fit {
    return this.fit === "fits"
      ? "fits"
      : fitOfType(this.catalog.entries.get(type), this.ownEntries.get(type));
  }

  /** Whether this program may do the leader's work (O10). Beside Synod 0.5.0, one that is ahead has no other choice. */
  get mayLead(): boolean {
    return this.fit === "fits" || (this.fit === "ahead" && !this.knowsSafeDeploys);
  }

  get store(): ObjectStore {
    if (this.openStore === null) throw new StateClosed("the database of the objects is not open");
    return this.openStore;
  }

  /** Returns what the proposer gets: for a batch or an amendment, whether it was applied. */
  execute(operation: Operation, context: CommandContext): unknown {
    this.changes += 1;
    switch (operation.kind) {
      case "batch":
        return this.#apply(operation.batch, context.now);
      case "define":
        return this.#define(operation.definition);
      case "adopt":
        return this.#adopt(operation.catalog);
      case "amend":
        return this.#amend(operation.amendment);
      default:
        return unreachable(operation);
    }
  }

  #apply(batch: Batch, now: number): boolean {
    const { id, after, generation, isReservation, writes, endings, slow } = batch;
    if (after !== (this.lastBatch?.id ?? null) || generation !== this.catalogRevision) return false;
    assert(after !== null || writes.length + endings.length === 0, "the first batch is empty (O3)");
    const { store } = this;
    for (const ending of endings) {
      this.sessions.keep(ending.ticket, now, ending.outcome);
      this.onEnding(id, ending);
    }
    // Only a copy that has differed since Synod 0.4.0 misses a write. Its digest goes on differing (C1).
    for (const write of writes) if (!applyWrite(store, write)) this.onMissedWrite(write.id);
    store.database.usesAllTables = true;
    this.lastBatch = { id, isReservation };
    if (after !== null) this.effectCount = batch.effectCount;
    if (slow !== null) {
      const others = [...this.slowCommands].filter(([, until]) => until > now);
      this.slowCommands = new Map(others).set(slow.name, slow.until);
    }
    for (const write of writes) if (write.table === "objects") this.onChange(write.id);
    return true;
  }

  /** Within `onEnding`: the object's record before that command; undefined if this copy differs from the leader's. */
  recordBefore({ id, delta, sumBefore }: Rerun): Uint8Array | null | undefined {
    if (delta === null) return null;
    const record = withDelta(this.store.row("objects", id)?.record ?? NO_RECORD, delta);
    return record !== null && crc32(record) === sumBefore ? record.slice() : undefined;
  }

  #define({ generation, entries }: Definition): void {
    if (generation === this.catalogRevision) this.#adopt(catalogAfter(this.catalog, entries));
  }

  /** With shards, the placement group decides on the catalog. */
  #adopt(catalog: Catalog): void {
    if (catalog.generation <= this.catalog.generation) return;
    const { amendments, entries } = this.catalog;
    this.#use({
      ...catalog,
      entries: keepingEarly(catalog.entries, entries),
      ...(amendments && { amendments }),
    });
  }

  #amend({ revision, entries }: Amendment): boolean {
    if (revision !== this.catalogRevision) return false;
    this.#use({ ...this.catalog, entries, amendments: (this.catalog.amendments ?? 0) + 1 });
    return true;
  }

  #use(catalog: Catalog): void {
    this.catalog = catalog;
    this.onChange(null);
  }
}
