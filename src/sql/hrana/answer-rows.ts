// The rows of one answer, from their statements until they are sent. They count towards the budget for that long.
import { freeChunks } from "../queries/packed-rows.js";
import type { Result } from "../queries/results.js";
import type { AnswerMemory } from "./backend.js";

/** A longer answer is never made into one text, but sent in pieces of about this length. */
const PIECE_LENGTH = 32 << 10;

export class AnswerRows {
  readonly #memory: AnswerMemory | undefined;
  readonly #results: Result[] = [];
  readonly #releases: (() => void)[] = [];

  constructor(memory: AnswerMemory | undefined) {
    this.#memory = memory;
  }

  get isLarge(): boolean {
    return this.#results.reduce((sum, { bytes }) => sum + bytes, 0) > PIECE_LENGTH;
  }

  add(result: Result): void {
    this.#results.push(result);
    if (this.#memory !== undefined) this.#releases.push(this.#memory.hold(result.memoryBytes ?? 0));
  }

  /** They stay readable, but no longer count. */
  disown(): void {
    for (const release of this.#releases.splice(0)) release();
  }

  free(): void {
    for (const { packed } of this.#results.splice(0)) freeChunks(packed);
    this.disown();
  }
}

export function* inPieces(parts: Iterable<string>): Generator<string> {
  let piece = "";
  for (const part of parts) {
    piece += part;
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = "";
  }
  if (piece !== "") yield piece;
}
