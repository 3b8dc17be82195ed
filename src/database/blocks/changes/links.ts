// A *link* is a small commit that may still be in flight. The next transaction runs on top of it, in any thread and on
// any replica, so it is plain data.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import {
  type BlockSource,
  blockCount,
  FIRST_ID,
  type Snapshot,
  type StateId,
  ZERO_BLOCK,
} from "../blocks.js";
import { decodeId, encodeId } from "./entry.js";
import { applyPatches, type Block } from "./patches.js";

export interface Link {
  readonly base: StateId;
  readonly id: StateId;
  readonly size: number;
  readonly patches: Uint8Array;
}

/** The state after `links`, each on top of the last, the first on `snapshot`. Only `LinkedBlocks` can read it. */
export function stateAfter(snapshot: Snapshot, links: readonly Link[]): Snapshot {
  const { id, size } = links.at(-1) ?? snapshot;
  return { id, size, version: snapshot.version };
}

/** A state, and the links that follow it. It travels with the write lock. */
export interface Handover {
  readonly start: StateId;
  readonly links: readonly Link[];
  /** No statement of the links has had a later time of day. It is encoded as a last link without patches. */
  readonly time?: number | undefined;
}

export function encodeHandover({ start, links, time }: Handover): Uint8Array {
  const writer = ByteWriter.forShort();
  encodeId(writer, start);
  const ending = time === undefined ? [] : [{ id: FIRST_ID, size: time, patches: new Uint8Array(0) }];
  for (const { id, size, patches } of [...links, ...ending]) {
    encodeId(writer, id);
    writer.varint(size);
    writer.bytes(patches);
  }
  return writer.take();
}

/** Null if the bytes are none, as when the lock has expired. */
export function decodeHandover(bytes: Uint8Array): Handover | null {
  const reader = new ByteReader(bytes);
  const start = decodeId(reader);
  const links: Link[] = [];
  while (!reader.atEnd && !reader.failed) {
    const base = links.at(-1)?.id ?? start;
    links.push({
      base,
      id: decodeId(reader),
      size: reader.varint(),
      patches: new Uint8Array(reader.bytes()),
    });
  }
  const time = links.at(-1)?.id === FIRST_ID ? links.pop()!.size : undefined;
  return reader.failed ? null : { start, links, time };
}

/** For one thread. It keeps the blocks of the last links, because its next transaction will have mostly the same. */
export class LinkedBlocks {
  readonly #pinned: BlockSource;
  #blocksOfLinks = new Map<StateId, readonly Block[]>();

  constructor(pinned: BlockSource) {
    this.#pinned = pinned;
  }

  /** A source for `stateAfter`. Patching needs the disk, so it waits for the first read, which may fail anyway. */
  after(snapshot: Snapshot, links: readonly Link[]): BlockSource {
    let start = snapshot;
    let patched: ReadonlyMap<number, Uint8Array> | undefined;
    return {
      readBlock: (_state, block) => {
        if (patched === undefined) {
          // Some links may have been applied meanwhile, and the rest lead to the same state.
          const newest = this.#pinned.newest?.();
          const applied = 1 + links.findIndex(({ id }) => id === newest?.id);
          start = applied === 0 ? snapshot : newest!;
          patched = this.#patch(start, links.slice(applied));
        }
        return patched.get(block) ?? this.#pinned.readBlock(start, block);
      },
    };
  }

  #patch(snapshot: Snapshot, links: readonly Link[]): Map<number, Uint8Array> {
    const known = this.#blocksOfLinks;
    const patched = new Map<number, Uint8Array>();
    let { size } = snapshot;
    const copyOf = (block: number): Uint8Array =>
      new Uint8Array(
        block < blockCount(size)
          ? (patched.get(block) ?? this.#pinned.readBlock(snapshot, block))
          : ZERO_BLOCK,
      );
    this.#blocksOfLinks = new Map();
    for (const link of links) {
      const blocks = known.get(link.id) ?? applyPatches(link.patches, -1, copyOf);
      this.#blocksOfLinks.set(link.id, blocks);
      for (const { number, bytes } of blocks) patched.set(number, bytes);
      size = link.size;
    }
    return patched;
  }
}
