// What a connection sees as its database while it runs a task: a snapshot, or a draft of the next state.
import { type BlockSource, readBytes, type Snapshot, type StateId } from "../blocks/blocks.js";
import type { Overlay } from "../blocks/changes/overlay.js";

/** In SQLite's header, a number that changes with the schema. */
const SCHEMA_COOKIE_AT = 40;

export interface View {
  /** Views with the same state have the same committed bytes. */
  readonly state: string;
  readonly size: number;
  read(position: number, into: Uint8Array): number;
}

export function snapshotView(source: BlockSource, snapshot: Snapshot): View {
  const blockAt = (block: number): Uint8Array => source.readBlock(snapshot, block);
  return {
    state: snapshot.id,
    size: snapshot.size,
    read: (position, into) => readBytes(snapshot.size, blockAt, position, into),
  };
}

/** The commits that will share one entry, each on top of the last. */
export class Draft implements View {
  /** That of the state after the entry. */
  readonly id: StateId;
  readonly overlay: Overlay;
  commits = 0;
  /** Whether a connection has kept something of it beside its cache, such as temporary rows. */
  hasLeftState = false;
  /** Those that may have changed; null if any may have. */
  tables: Set<string> | null = new Set();

  constructor(id: StateId, overlay: Overlay) {
    this.id = id;
    this.overlay = overlay;
  }

  get state(): string {
    return this.commits === 0 ? this.overlay.base.id : `${this.id}.${this.commits}`;
  }

  get size(): number {
    return this.overlay.size;
  }

  read(position: number, into: Uint8Array): number {
    return this.overlay.read(position, into);
  }

  write(position: number, bytes: Uint8Array): void {
    // ANALYZE and some pragmas change the schema too, so their first word does not tell.
    if (position === 0 && this.tables !== null && this.#hasOtherSchema(bytes)) this.tables = null;
    this.overlay.write(position, bytes);
  }

  #hasOtherSchema(header: Uint8Array): boolean {
    const cookie = new Uint8Array(4);
    this.read(SCHEMA_COOKIE_AT, cookie);
    return cookie.some((byte, i) => byte !== header[SCHEMA_COOKIE_AT + i]);
  }
}
