// The kernel's side of FUSE. It takes the layouts from `linux/fuse.h` by their offsets, and shares no code with the
// volume's. Like the real one, it counts its lookups, and forgets inodes when it likes.
import { isDirectory, Mode } from "../../src/volume/store/records.js";
import type { Facts } from "./model.js";

const ERRORS: Readonly<Record<number, string>> = {
  2: "ENOENT",
  17: "EEXIST",
  28: "ENOSPC",
  36: "ENAMETOOLONG",
  39: "ENOTEMPTY",
};
const O_DSYNC = 0o10000;
/** Times that programs set lie before the beginning of virtual time. */
export const MAX_SET_TIME = 10n ** 17n;

export class Refused extends Error {}

export interface Stat extends Omit<Facts, "bytes"> {
  readonly size: number;
  /** Of 512 bytes each. */
  readonly blocks: number;
}

export interface Caller {
  readonly uid: number;
  readonly gid: number;
}

export interface Listed {
  readonly name: string;
  readonly id: number;
  readonly type: number;
  readonly offset: number;
}

type Field = readonly [offset: number, bytes: 4 | 8, value: number | bigint];

function struct(length: number, ...fields: Field[]): Buffer {
  const bytes = Buffer.alloc(length);
  for (const [offset, width, value] of fields) {
    if (width === 4) bytes.writeUInt32LE(Number(value), offset);
    else bytes.writeBigInt64LE(BigInt(value), offset);
  }
  return bytes;
}

function names(...all: string[]): Buffer {
  return Buffer.from(all.map((name) => `${name}\0`).join(""), "latin1");
}

function statAt(bytes: Buffer, at: number): Stat {
  const mtime = bytes.readBigInt64LE(at + 32) * 10n ** 9n + BigInt(bytes.readUInt32LE(at + 52));
  return {
    id: bytes.readUIntLE(at, 6),
    size: bytes.readUIntLE(at + 8, 6),
    blocks: bytes.readUIntLE(at + 16, 6),
    mtime: mtime < MAX_SET_TIME ? mtime : null,
    mode: bytes.readUInt32LE(at + 60),
    links: bytes.readUInt32LE(at + 64),
    uid: bytes.readUInt32LE(at + 68),
    gid: bytes.readUInt32LE(at + 72),
  };
}

export class Kernel {
  readonly #send: (request: Buffer) => Promise<Uint8Array | null>;
  /** By inode. */
  readonly lookups = new Map<number, number>();

  constructor(send: (request: Buffer) => Promise<Uint8Array | null>) {
    this.#send = send;
  }

  async #ask(
    opcode: number,
    node: number,
    body: readonly Uint8Array[],
    caller: Caller = { uid: 0, gid: 0 },
  ): Promise<Buffer> {
    const header = struct(
      40,
      [4, 4, opcode],
      [8, 8, 1],
      [16, 8, node],
      [24, 4, caller.uid],
      [28, 4, caller.gid],
    );
    const answer = Buffer.from((await this.#send(Buffer.concat([header, ...body]))) ?? new Uint8Array(16));
    const errno = -answer.readInt32LE(4);
    if (errno !== 0) throw new Refused(ERRORS[errno] ?? `error ${errno}`);
    return answer.subarray(16);
  }

  /** Inode 0 stands for a name that does not exist. */
  async #askForEntry(
    opcode: number,
    node: number,
    body: readonly Uint8Array[],
    caller?: Caller,
  ): Promise<Stat> {
    const stat = statAt(await this.#ask(opcode, node, body, caller), 40);
    if (stat.id !== 0) this.lookups.set(stat.id, (this.lookups.get(stat.id) ?? 0) + 1);
    return stat;
  }

  lookUp(directory: number, name: string): Promise<Stat> {
    return this.#askForEntry(1, directory, [names(name)]);
  }

  async forget(id: number, isBatch: boolean): Promise<void> {
    const count = this.lookups.get(id) ?? 0;
    this.lookups.delete(id);
    if (isBatch) await this.#ask(42, 0, [struct(24, [0, 4, 1], [8, 8, id], [16, 8, count])]);
    else await this.#ask(2, id, [struct(8, [0, 8, count])]);
  }

  async stat(id: number): Promise<Stat> {
    return statAt(await this.#ask(3, id, []), 16);
  }

  async facts(id: number): Promise<Facts> {
    const stat = await this.stat(id);
    if ((stat.mode & Mode.type) === Mode.symlink) return { ...stat, bytes: await this.#ask(5, id, []) };
    return { ...stat, bytes: isDirectory(stat) ? new Uint8Array(0) : await this.read(id, 0, stat.size + 1) };
  }

  truncate(id: number, size: number): Promise<unknown> {
    return this.#ask(4, id, [struct(88, [0, 4, 8], [16, 8, size])]);
  }

  setAttributes(
    id: number,
    { mode, uid, gid }: Pick<Stat, "mode" | "uid" | "gid">,
    mtime: bigint,
  ): Promise<unknown> {
    const nanoseconds = ((mtime % 10n ** 9n) + 10n ** 9n) % 10n ** 9n;
    const time: Field[] = [
      [40, 8, (mtime - nanoseconds) / 10n ** 9n],
      [60, 4, nanoseconds],
    ];
    return this.#ask(4, id, [
      struct(88, [0, 4, 1 | 2 | 4 | 32], ...time, [68, 4, mode], [76, 4, uid], [80, 4, gid]),
    ]);
  }

  create(directory: number, name: string, mode: number, target: string, caller: Caller): Promise<Stat> {
    if ((mode & Mode.type) === Mode.symlink)
      return this.#askForEntry(6, directory, [names(name, target)], caller);
    const [opcode, fields] = isDirectory({ mode })
      ? [9, struct(8, [0, 4, mode & Mode.permissions])]
      : [8, struct(16, [0, 4, mode])];
    return this.#askForEntry(opcode, directory, [fields, names(name)], caller);
  }

  link(id: number, directory: number, name: string): Promise<Stat> {
    return this.#askForEntry(13, directory, [struct(8, [0, 8, id]), names(name)]);
  }

  remove(directory: number, name: string, isOfDirectory: boolean): Promise<unknown> {
    return this.#ask(isOfDirectory ? 11 : 10, directory, [names(name)]);
  }

  /** `flags` are those of `renameat2`. */
  rename(from: number, name: string, to: number, newName: string, flags: number): Promise<unknown> {
    const fields = flags === 0 ? struct(8, [0, 8, to]) : struct(16, [0, 8, to], [8, 4, flags]);
    return this.#ask(flags === 0 ? 12 : 45, from, [fields, names(name, newName)]);
  }

  read(id: number, position: number, length: number): Promise<Uint8Array> {
    return this.#ask(15, id, [struct(40, [8, 8, position], [16, 4, length])]);
  }

  write(id: number, position: number, bytes: Uint8Array, isSynced: boolean): Promise<unknown> {
    return this.#ask(16, id, [
      struct(40, [8, 8, position], [16, 4, bytes.length], [32, 4, isSynced ? O_DSYNC : 0]),
      bytes,
    ]);
  }

  /** `mode` is that of `fallocate`. */
  allocate(id: number, position: number, length: number, mode: number): Promise<unknown> {
    return this.#ask(43, id, [struct(32, [8, 8, position], [16, 8, length], [24, 4, mode])]);
  }

  sync(id: number, isOfDirectory: boolean): Promise<unknown> {
    return this.#ask(isOfDirectory ? 30 : 20, id, [struct(16)]);
  }

  /** Reads the whole directory, so many bytes at a time. `between` gets what it has so far. */
  async list(
    id: number,
    maxBytes: number,
    between?: (listed: readonly Listed[]) => Promise<void>,
  ): Promise<Listed[]> {
    const listed: Listed[] = [];
    for (;;) {
      const bytes = await this.#ask(28, id, [
        struct(40, [8, 8, listed.at(-1)?.offset ?? 0], [16, 4, maxBytes]),
      ]);
      if (bytes.length === 0) return listed;
      for (let at = 0; at < bytes.length; at += (24 + bytes.readUInt32LE(at + 16) + 7) & ~7) {
        const name = bytes.toString("latin1", at + 24, at + 24 + bytes.readUInt32LE(at + 16));
        listed.push({
          name,
          id: bytes.readUIntLE(at, 6),
          offset: bytes.readUIntLE(at + 8, 6),
          type: bytes.readUInt32LE(at + 20) << 12,
        });
      }
      await between?.(listed);
    }
  }
}
