// What the two threads learn of each other without a message: the replica's state, and the program's signs of life.
// The state has two slots, of which one is read while the other is written, so neither thread ever waits (B1).
import { type Snapshot, stateIdOf } from "../blocks/blocks.js";

/** Times are on the program's monotonic clock. */
export interface PublishedState {
  readonly isOpen: boolean;
  readonly leadingBallot: number;
  readonly appliedUpTo: number;
  /** It grows whenever the state may have changed, also in a slot that has not ended. */
  readonly revision: number;
  /** These two are as `Context` has them. */
  readonly busyCalls: number;
  readonly needsFence: boolean;
  /** The applied state. It is null while the program's thread must not read by itself. */
  readonly snapshot: Snapshot | null;
  /** Until then, a read of the snapshot needs no catch-up. */
  readonly freshUntil: number;
  /** Roughly how far the time of day was ahead of the monotonic clock. If that changes, the clock has jumped. */
  readonly wallOffsetMs: number;
  /** How far the cluster's time is ahead of this machine's. */
  readonly correctionMs: number;
}

/** The places of the numbers. All are 0 at the start, and no snapshot has the version 0. */
const Field = {
  hasStopped: 0,
  leadingBallot: 1,
  appliedUpTo: 2,
  busyCalls: 3,
  freshUntil: 4,
  wallOffsetMs: 5,
  correctionMs: 6,
  version: 7,
  size: 8,
  idHigh: 9,
  idLow: 10,
  needsFence: 11,
  revision: 12,
} as const;
const FIELDS = Object.keys(Field).length;

/** The places of the 32-bit words. `sequence` counts the states that have been published. */
const Word = {
  signsOfLife: 0,
  sequence: 1,
  rings: 2,
  turnActivity: 3,
  revokedTurns: 4,
  killedTurn: 5,
  slots: 6,
} as const;
const SLOT_WORDS = 2 * FIELDS;

function slotOf(sequence: number): number {
  return Word.slots + (sequence & 1) * SLOT_WORDS;
}

/** Each of the two threads has one, on the same `words`. */
export class SharedState {
  readonly words: Int32Array;
  /** This thread's copy of the fields. Atomics take no floats, so they are copied as integers. */
  readonly #fields = new Float64Array(FIELDS);
  readonly #fieldWords = new Int32Array(this.#fields.buffer);
  #last = { sequence: 0, state: decode(this.#fields) };

  constructor(words: Int32Array = new Int32Array(new SharedArrayBuffer(4 * (Word.slots + 2 * SLOT_WORDS)))) {
    this.words = words;
  }

  /** It changes as long as the program's thread does not hang (B4). */
  get signsOfLife(): number {
    return Atomics.load(this.words, Word.signsOfLife);
  }

  giveSignOfLife(): void {
    Atomics.add(this.words, Word.signsOfLife, 1);
  }

  /** It changes after each delivery to the program, and as long as the replica's thread runs. */
  get rings(): number {
    return Atomics.load(this.words, Word.rings);
  }

  ring(): void {
    Atomics.add(this.words, Word.rings, 1);
    Atomics.notify(this.words, Word.rings);
  }

  /** Blocks this thread while `rings` has the value `seen`. */
  sleepUntilRing(seen: number, maxMs: number): void {
    Atomics.wait(this.words, Word.rings, seen, maxMs);
  }

  /** It changes as long as the transaction of a synchronous connection runs SQL. */
  get turnActivity(): number {
    return Atomics.load(this.words, Word.turnActivity);
  }

  noteTurnActivity(): void {
    Atomics.add(this.words, Word.turnActivity, 1);
  }

  /** This counts the turns with SQL in the program's thread that were ended because they were idle, or killed. */
  get revokedTurns(): number {
    return Atomics.load(this.words, Word.revokedTurns);
  }

  revokeTurn(): void {
    Atomics.add(this.words, Word.revokedTurns, 1);
  }

  /** What the last kill has raised `revokedTurns` to. */
  get killedTurn(): number {
    return Atomics.load(this.words, Word.killedTurn);
  }

  killTurn(): void {
    Atomics.store(this.words, Word.killedTurn, this.revokedTurns + 1);
    this.revokeTurn();
  }

  /** Only the replica's thread calls this. */
  publish(state: PublishedState): void {
    const { words } = this;
    const own = this.#fieldWords;
    encode(state, this.#fields);
    const sequence = Atomics.load(words, Word.sequence);
    if (own.every((word, i) => word === words[slotOf(sequence) + i])) return;
    for (let i = 0; i < SLOT_WORDS; i += 1) Atomics.store(words, slotOf(sequence + 1) + i, own[i]!);
    Atomics.add(words, Word.sequence, 1);
  }

  read(): PublishedState {
    const { words } = this;
    const own = this.#fieldWords;
    for (;;) {
      const sequence = Atomics.load(words, Word.sequence);
      if (sequence === this.#last.sequence) return this.#last.state;
      for (let i = 0; i < SLOT_WORDS; i += 1) own[i] = Atomics.load(words, slotOf(sequence) + i);
      if (Atomics.load(words, Word.sequence) === sequence)
        this.#last = { sequence, state: decode(this.#fields) };
    }
  }
}

function encode(state: PublishedState, fields: Float64Array): void {
  const { snapshot } = state;
  fields[Field.hasStopped] = Number(!state.isOpen);
  fields[Field.leadingBallot] = state.leadingBallot;
  fields[Field.appliedUpTo] = state.appliedUpTo;
  fields[Field.revision] = state.revision;
  fields[Field.busyCalls] = state.busyCalls;
  fields[Field.needsFence] = Number(state.needsFence);
  fields[Field.freshUntil] = state.freshUntil;
  fields[Field.wallOffsetMs] = state.wallOffsetMs;
  fields[Field.correctionMs] = state.correctionMs;
  if (snapshot !== null && snapshot.version !== fields[Field.version]) {
    fields[Field.size] = snapshot.size;
    fields[Field.idHigh] = Number.parseInt(snapshot.id.slice(0, 8), 16);
    fields[Field.idLow] = Number.parseInt(snapshot.id.slice(8), 16);
  }
  fields[Field.version] = snapshot?.version ?? 0;
}

function decode(fields: Float64Array): PublishedState {
  const version = fields[Field.version]!;
  const id = stateIdOf(fields[Field.idHigh]!, fields[Field.idLow]!);
  return {
    isOpen: fields[Field.hasStopped] === 0,
    leadingBallot: fields[Field.leadingBallot]!,
    appliedUpTo: fields[Field.appliedUpTo]!,
    revision: fields[Field.revision]!,
    busyCalls: fields[Field.busyCalls]!,
    needsFence: fields[Field.needsFence] === 1,
    snapshot: version === 0 ? null : { id, size: fields[Field.size]!, version },
    freshUntil: fields[Field.freshUntil]!,
    wallOffsetMs: fields[Field.wallOffsetMs]!,
    correctionMs: fields[Field.correctionMs]!,
  };
}
