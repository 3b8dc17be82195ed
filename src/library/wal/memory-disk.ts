// A disk in memory, for tests, the simulator and the browser. It knows what was synced. `crash` keeps that; whether
// each other sector survives is random. `kill` keeps everything, like a kernel when a process dies. `crashImage`
// returns what a crash would leave.
import { ioError } from "../../base/io-error.js";
import { noSpace } from "../../base/no-space.js";
import type { Random } from "../../base/random.js";
import type { Disk, DiskFile } from "./disk.js";
import { MemoryContent } from "./memory-content.js";

export type DiskOperation = "write" | "sync";

export interface MemoryDiskOptions {
  /** Runs `task` when the operation is done. By default, that is right after the current code. */
  readonly schedule?: (operation: DiskOperation, bytes: number, task: () => void) => void;
  /**
   * Called before every write and sync. If it returns an error, the operation fails. The data of a failed sync can
   * still be read, but is not durable, not even after later successful syncs, unless it is written again.
   */
  readonly fault?: (operation: DiskOperation, name: string) => Error | null;
}

/** A file with the operations of a store that cannot always wait. */
export interface DirectFile extends DiskFile {
  /** Returns how many bytes it has put `into`. */
  readNow(position: number, into: Uint8Array): number;
  writeNow(position: number, bytes: Uint8Array): void;
  truncate(length: number): void;
}

/** Gives a file its name, or removes the name if `content` is null. */
function named(files: Map<string, MemoryContent>, name: string, content: MemoryContent | null): void {
  if (content === null) files.delete(name);
  else files.set(name, content);
}

export class MemoryDisk implements Disk {
  readonly #options: MemoryDiskOptions;
  #files = new Map<string, MemoryContent>();
  /** The directory as of its last sync. */
  #durable = new Map<string, MemoryContent>();
  /** The changes to names since then, in order. Null: the name was removed. */
  #changes: { readonly name: string; readonly content: MemoryContent | null }[];
  /** Counts crashes and kills. Operations from before are never reported as done. */
  #life = 0;
  /** The most bytes that all files together may have. */
  quota = Number.POSITIVE_INFINITY;
  /** The operations so far, for tests that count them. */
  writes = 0;
  syncs = 0;

  constructor(options: MemoryDiskOptions = {}) {
    this.#options = options;
    this.#changes = [];
  }

  /**
   * Simulates a power failure. Unsynced sectors and names are lost, except for those that `random` keeps. Returns the
   * number of lost sectors in files that still exist.
   */
  crash(random: Random | null = null): number {
    this.#life += 1;
    const keeps = () => random !== null && random.next() < 0.5;
    const survivors = new Map(this.#durable);
    for (const [name, content] of this.#files) if (keeps()) survivors.set(name, content);
    for (const name of this.#durable.keys()) if (!this.#files.has(name) && keeps()) survivors.delete(name);
    let undone = 0;
    for (const content of new Set(survivors.values())) undone += content.fallBack(keeps);
    this.#files = survivors;
    this.#durable = new Map(survivors);
    this.#changes = [];
    return undone;
  }

  /**
   * Returns what `crash` would leave as a separate disk, along with the result of `crash`. This disk does not change.
   */
  crashImage(random: Random): { readonly disk: MemoryDisk; readonly lost: number } {
    const disk = new MemoryDisk();
    const copies = new Map<MemoryContent, MemoryContent>();
    const copied = (files: ReadonlyMap<string, MemoryContent>) => {
      const all = new Map<string, MemoryContent>();
      for (const [name, content] of files) {
        const copy = copies.get(content) ?? content.copy();
        copies.set(content, copy);
        all.set(name, copy);
      }
      return all;
    };
    disk.#files = copied(this.#files);
    disk.#durable = copied(this.#durable);
    return { disk, lost: disk.crash(random) };
  }

  /**
   * Simulates the death of the process. Its operations are never reported as done, but everything it wrote can be read.
   */
  kill(): void {
    this.#life += 1;
    for (const content of this.#files.values()) content.abandonFlushes();
  }

  has(name: string): boolean {
    return this.#files.has(name);
  }

  /** The content of a file, for tests that examine or damage it. */
  bytesOf(name: string): Uint8Array {
    return this.#content(name).expose();
  }

  /** Makes the sectors of these bytes unreadable (EIO) until they are rewritten. */
  loseSectors(name: string, from: number, to: number): void {
    this.#content(name).lose(from, to);
  }

  /** Whether all sectors of a file are readable. */
  canRead(name: string): boolean {
    const content = this.#content(name);
    return content.canRead(0, content.length);
  }

  /** Creates a durable file. */
  put(name: string, bytes: Uint8Array): void {
    const content = new MemoryContent();
    content.write(0, bytes);
    content.settle();
    this.#name(name, content);
    this.#durable.set(name, content);
  }

  /** A disk with the same files, all of them durable. */
  copy(): MemoryDisk {
    const other = new MemoryDisk(this.#options);
    for (const [name, content] of this.#files) {
      other.put(name, this.bytesOf(name));
      other.#content(name).loseAs(content);
    }
    return other;
  }

  #content(name: string): MemoryContent {
    const content = this.#files.get(name);
    if (content === undefined) throw new Error(`${name}: no such file`);
    return content;
  }

  /** The size of all files together. */
  get used(): number {
    let used = 0;
    for (const { length } of this.#files.values()) used += length;
    return used;
  }

  names(): string[] {
    return [...this.#files.keys()].sort();
  }

  async list(): Promise<string[]> {
    return this.names();
  }

  async read(name: string): Promise<Uint8Array> {
    const content = this.#content(name);
    if (!content.canRead(0, content.length)) throw ioError("read");
    return content.share();
  }

  async open(name: string, create: boolean): Promise<DiskFile> {
    if (create) this.#create(name);
    return this.#file(name, this.#content(name));
  }

  #create(name: string): void {
    if (this.#files.has(name)) throw new Error(`${name}: file exists`);
    if (this.used >= this.quota) throw noSpace(`no space left on device, ${name}`);
    this.#name(name, new MemoryContent());
  }

  /** Creates the file if it does not exist. */
  openDirect(name: string): DirectFile {
    if (!this.has(name)) this.#create(name);
    const content = this.#content(name);
    return {
      ...this.#file(name, content),
      readNow: (position, into) => {
        const end = Math.max(position, Math.min(position + into.length, content.length));
        if (!content.canRead(position, end)) throw ioError("read");
        into.set(content.part(position, end));
        return end - position;
      },
      writeNow: (position, bytes) => {
        this.writes += 1;
        const error = this.#outOfQuota(name, content, position, bytes);
        if (error !== null) throw error;
        content.write(position, bytes);
      },
      truncate: (length) => content.truncate(length),
    };
  }

  async rename(from: string, to: string): Promise<void> {
    const content = this.#content(from);
    this.#name(from, null);
    this.#name(to, content);
  }

  async remove(name: string): Promise<void> {
    this.#content(name);
    this.#name(name, null);
  }

  async syncDirectory(): Promise<void> {
    for (const { name, content } of this.#changes) named(this.#durable, name, content);
    this.#changes = [];
  }

  #name(name: string, content: MemoryContent | null): void {
    named(this.#files, name, content);
    this.#changes.push({ name, content });
  }

  #file(name: string, content: MemoryContent): DiskFile {
    const life = this.#life;
    return {
      name,
      size: async () => content.length,
      read: async (position, length, into) => {
        const end = Math.max(position, Math.min(position + length, content.length));
        if (!content.canRead(position, end)) throw ioError("read");
        const bytes = content.part(position, end);
        into?.set(bytes);
        return into?.subarray(0, bytes.length) ?? bytes;
      },
      write: (position, bytes, done) => {
        this.writes += 1;
        const error = this.#fault("write", name, life) ?? this.#outOfQuota(name, content, position, bytes);
        if (error === null) content.write(position, bytes);
        this.#later("write", bytes.length, () => {
          if (life === this.#life) done(error);
        });
      },
      sync: (done) => {
        this.syncs += 1;
        const error = this.#fault("sync", name, life);
        if (error !== null && life === this.#life) content.failFlush();
        const flush = error === null ? content.beginFlush() : null;
        this.#later("sync", 0, () => {
          if (life !== this.#life) return;
          if (flush !== null) content.endFlush(flush);
          done(error);
        });
      },
      close: async () => undefined,
    };
  }

  /** If there is not enough room, only the part that fits is written. */
  #outOfQuota(name: string, content: MemoryContent, position: number, bytes: Uint8Array): Error | null {
    const end = position + bytes.length;
    if (this.quota === Number.POSITIVE_INFINITY || end <= content.length) return null;
    const most = content.length + Math.max(0, this.quota - this.used);
    if (end <= most) return null;
    if (most > position) content.write(position, bytes.subarray(0, most - position));
    return noSpace(`no space left on device, ${name}`);
  }

  #fault(operation: DiskOperation, name: string, life: number): Error | null {
    if (life !== this.#life) return new Error(`${name}: its process has ended`);
    return this.#options.fault?.(operation, name) ?? null;
  }

  #later(operation: DiskOperation, bytes: number, task: () => void): void {
    if (this.#options.schedule !== undefined) this.#options.schedule(operation, bytes, task);
    else void Promise.resolve().then(task);
  }
}
