// The database as one connection's file. Its view changes between transactions, as if another process had written.
import { assert } from "../../base/assert.js";
import type { VfsFile } from "./vfs.js";
import { Draft, type View } from "./views.js";

/** When a transaction begins, SQLite reads these bytes of the header, and keeps its cache if they are as before. */
const COUNTER_AT = 24;
const COUNTER_BYTES = 16;
/** No header has this in all of them: every page would be free. */
const IMPOSSIBLE = 0xfe;

export class DatabaseFile implements VfsFile {
  readonly #onRead: () => void;
  #hasWritten = false;
  /** Those bytes in the last state, without which every statement would read a block from the disk. */
  #counter: { readonly state: string; readonly bytes: Uint8Array; readonly length: number } | undefined;
  view: View;
  /** The state that SQLite's cache has pages of. */
  cachedState: string;
  wasLockRefused = false;

  constructor(view: View, onRead: () => void) {
    this.view = view;
    this.cachedState = view.state;
    this.#onRead = onRead;
  }

  get size(): number {
    return this.view.size;
  }

  get #draft(): Draft {
    assert(this.view instanceof Draft, "SQLite writes only with its lock");
    return this.view;
  }

  read(position: number, into: Uint8Array): number {
    // Different states can have the same counter, so their ids decide.
    if (position === COUNTER_AT && into.length === COUNTER_BYTES && this.cachedState !== this.view.state) {
      this.cachedState = this.view.state;
      return into.fill(IMPOSSIBLE).length;
    }
    this.#onRead();
    if (position !== COUNTER_AT || into.length !== COUNTER_BYTES) return this.view.read(position, into);
    if (this.#counter?.state !== this.view.state) {
      const length = this.view.read(position, into);
      this.#counter = { state: this.view.state, bytes: into.slice(), length };
    }
    into.set(this.#counter.bytes);
    return this.#counter.length;
  }

  /** It grows with every commit. */
  changeCounter(): number {
    const bytes = Buffer.alloc(4);
    this.view.read(COUNTER_AT, bytes);
    return bytes.readUInt32BE();
  }

  beginWriting(): boolean {
    this.wasLockRefused = !(this.view instanceof Draft);
    return !this.wasLockRefused;
  }

  write(position: number, bytes: Uint8Array): void {
    this.#hasWritten = true;
    this.#draft.write(position, bytes);
  }

  truncate(size: number): void {
    this.#hasWritten = true;
    this.#draft.overlay.truncate(size);
  }

  commit(): void {
    if (!this.#hasWritten) return;
    this.#hasWritten = false;
    this.#draft.overlay.commit();
    this.#draft.commits += 1;
    this.cachedState = this.view.state;
  }

  endWriting(): void {
    if (!this.#hasWritten) return;
    this.#hasWritten = false;
    this.#draft.overlay.rollback();
    // SQLite does not restore free pages, so its cache may have them as they were written.
    this.cachedState = "";
  }

  close(): void {
    this.endWriting();
  }
}
