// Holds blocks in the numbered frames of a scratch file, and uses a frame again once nobody needs it.
import { assert } from "../../../base/assert.js";
import { BLOCK_BYTES } from "../blocks.js";
import type { ScratchFile } from "./scratch-file.js";

export class BlockPool {
  readonly #file: ScratchFile;
  /** How many users each frame has. */
  #users: number[] = [];
  #free: number[] = [];

  constructor(file: ScratchFile) {
    this.#file = file;
  }

  /** Copies a block, and returns its frame, which has one user. Changes nothing if it throws. */
  add(bytes: Uint8Array): number {
    const frame = this.#free.at(-1) ?? this.#users.length;
    this.#file.write(frame * BLOCK_BYTES, bytes);
    this.#free.pop();
    this.#users[frame] = 1;
    return frame;
  }

  /** The bytes are valid until the next call of any method. */
  read(frame: number): Uint8Array {
    return this.#file.readBlock(frame);
  }

  overwrite(frame: number, offset: number, bytes: Uint8Array): void {
    assert(this.#usersOf(frame) === 1, "a shared frame does not change");
    this.#file.write(frame * BLOCK_BYTES + offset, bytes);
  }

  share(frame: number): void {
    this.#users[frame] = this.#usersOf(frame) + 1;
  }

  release(frame: number): void {
    this.#users[frame] = this.#usersOf(frame) - 1;
    if (this.#users[frame] === 0) this.#free.push(frame);
    if (this.#free.length === this.#users.length) this.clear();
  }

  /** Gives the memory and the disk space back. */
  clear(): void {
    this.#users = [];
    this.#free = [];
    this.#file.truncate(0);
  }

  #usersOf(frame: number): number {
    const users = this.#users[frame];
    assert(users !== undefined && users > 0, "the frame is in use");
    return users;
  }
}
