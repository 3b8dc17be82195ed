// What a connection sees as its database while it runs a task: a snapshot, or a draft of the next state.
import { type BlockSource, readBytes, type Snapshot, type StateId } from "../pages/blocks.js";
import type { Overlay } from "../pages/changes/overlay.js";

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
}
