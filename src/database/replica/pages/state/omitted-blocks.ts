// The free pages that a snapshot leaves out (rule 10): their list, and where it puts the other blocks.
import { setU32, u32At } from "../../../../base/bytes.js";
import { freeGroupsOf, headOfFreeList, type PagedFile } from "../../../blocks/free-list.js";

export const Role = { used: 0, trunk: 1, leaf: 2 } as const;
/** The number of a block, and its checksum. */
export const OMISSION_BYTES = 8;

export interface Roles {
  /** One for each block. */
  readonly roles: Uint8Array;
  readonly leaves: number;
}

/** Yields after each trunk. Null if nothing is free, or if the list is not sound, and so may name a page in use. */
export function* findRoles(file: PagedFile): Generator<void, Roles | null> {
  const { count } = headOfFreeList(file);
  if (count === 0) return null;
  const roles = new Uint8Array(file.blocks);
  let listed = 0;
  let leaves = 0;
  for (const group of freeGroupsOf(file)) {
    for (const block of [group.trunk, ...group.leaves]) {
      if (roles[block] !== Role.used) return null;
      roles[block] = block === group.trunk ? Role.trunk : Role.leaf;
    }
    listed += 1 + group.leaves.length;
    leaves += group.leaves.length;
    yield;
  }
  return listed === count ? { roles, leaves } : null;
}

export function encodeOmissions(blocks: readonly number[], sumOf: (block: number) => number): Uint8Array {
  const bytes = new Uint8Array(blocks.length * OMISSION_BYTES);
  blocks.forEach((block, i) => {
    setU32(bytes, i * OMISSION_BYTES, block);
    setU32(bytes, i * OMISSION_BYTES + 4, sumOf(block));
  });
  return bytes;
}

/** The list as it is in a snapshot, in ascending order. */
export class Omissions {
  readonly #bytes: Uint8Array;
  readonly count: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.count = Math.floor(bytes.length / OMISSION_BYTES);
  }

  blockAt(index: number): number {
    return u32At(this.#bytes, index * OMISSION_BYTES);
  }

  sumAt(index: number): number {
    return u32At(this.#bytes, index * OMISSION_BYTES + 4);
  }

  /** Whether they ascend, and lie after the first of so many blocks. */
  fit(blocks: number): boolean {
    let last = 0;
    for (let i = 0; i < this.count; last = this.blockAt(i), i += 1) if (this.blockAt(i) <= last) return false;
    return this.count === 0 || last < blocks;
  }

  countBelow(block: number): number {
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.blockAt(middle) < block) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
