// What `iterate` returns. Its statement and its connection are busy until it has ended.
import type { SyncStatement } from "./api.js";
import type { Link } from "./link.js";

export interface RowSource {
  next(): IteratorResult<unknown, undefined>;
  close?(): void;
}

/** An iterator that the program drops would otherwise keep its pin for good. */
const dropped = new FinalizationRegistry<() => void>((end) => end());

/** The result must not refer to the iterator, which could then never be collected. */
function endOf(source: RowSource, onEnd: () => void): () => void {
  return () => {
    onEnd();
    source.close?.();
  };
}

export class RowIterator implements IterableIterator<unknown> {
  readonly #link: Link;
  readonly #source: RowSource;
  /** It is null once it has been called. */
  #end: (() => void) | null;
  readonly statement: SyncStatement;

  constructor(statement: SyncStatement, link: Link, source: RowSource, onEnd: () => void) {
    this.statement = statement;
    this.#link = link;
    this.#source = source;
    this.#end = endOf(source, onEnd);
    dropped.register(this, this.#end, this);
  }

  next(): IteratorResult<unknown, undefined> {
    if (this.#end === null) return { value: undefined, done: true };
    return this.#link.call(() => {
      let next: IteratorResult<unknown, undefined> | undefined;
      try {
        const { isInTransaction, runner } = this.#link.session;
        if (isInTransaction) runner.showActivity();
        next = this.#source.next();
        return next;
      } finally {
        if (next?.done !== false) this.#finish();
      }
    });
  }

  return(): IteratorResult<unknown, undefined> {
    if (this.#end !== null) this.#link.call(() => this.#finish());
    return { value: undefined, done: true };
  }

  [Symbol.iterator](): this {
    return this;
  }

  #finish(): void {
    const end = this.#end!;
    this.#end = null;
    dropped.unregister(this);
    end();
  }
}
