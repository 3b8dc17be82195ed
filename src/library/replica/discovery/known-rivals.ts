// The processes that were found among this member's machines, but in another cluster (G13). The file `rivals` keeps
// their names across restarts. It is JSON, for people too, and an operator who removes it makes the member forget them.
// Rule: neither time nor silence ends an entry.
import { isNoSpace } from "../../../base/no-space.js";
import { decodeUtf8, encodeUtf8 } from "../../../base/utf8.js";
import type { Disk } from "../../wal/disk.js";
import { replaceFile } from "../../wal/identity.js";
import { readIntact } from "../../wal/unreadable.js";

export const RIVALS_NAME = "rivals";
/** Far more than a cluster has members. One entry is enough to raise the alarm. */
const MAX_RIVALS = 64;

export interface KnownRival {
  readonly name: string;
  /** Where it was found first. */
  readonly address: string;
}

/** A damaged file still shows that there was a rival. */
const UNKNOWN: KnownRival = { name: "a process", address: `the file "${RIVALS_NAME}" is damaged` };

export async function readRivals(disk: Disk): Promise<KnownRival[]> {
  if (!(await disk.list()).includes(RIVALS_NAME)) return [];
  const text = decodeUtf8((await readIntact(disk, RIVALS_NAME)) ?? new Uint8Array(0));
  try {
    const rivals: unknown = JSON.parse(text ?? "");
    if (Array.isArray(rivals) && rivals.every(isRival)) return rivals;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  return [UNKNOWN];
}

function isRival(entry: Partial<KnownRival> | null): entry is KnownRival {
  return typeof entry?.name === "string" && typeof entry.address === "string";
}

export class KnownRivals {
  readonly #disk: Disk;
  readonly #onFailed: (error: Error) => void;
  #all: readonly KnownRival[];
  /** What the file has. It lags behind `#all` during a write, and while the disk is full. */
  #saved: readonly KnownRival[];
  /** Settles when all writes have ended. */
  #written: Promise<void> = Promise.resolve();

  constructor(disk: Disk, saved: readonly KnownRival[], onFailed: (error: Error) => void) {
    this.#disk = disk;
    this.#onFailed = onFailed;
    this.#all = saved;
    this.#saved = saved;
  }

  get all(): readonly KnownRival[] {
    return this.#all;
  }

  /** Whether an operator has removed the file since it was written. */
  async wasRemoved(): Promise<boolean> {
    const saved = this.#saved;
    if (saved.length === 0 || saved !== this.#all) return false;
    try {
      return !(await this.#disk.list()).includes(RIVALS_NAME) && saved === this.#all;
    } catch (error) {
      this.#onFailed(error as Error);
      return false;
    }
  }

  /** Drops the entries that `hasEnded` picks, and then adds those of `found` whose names are new. */
  update(found: readonly KnownRival[], hasEnded: (rival: KnownRival) => boolean = () => false): void {
    const all = this.#all.filter((rival) => !hasEnded(rival));
    for (const { name, address } of found)
      if (all.length < MAX_RIVALS && all.every((rival) => rival.name !== name)) all.push({ name, address });
    if (all.length !== this.#all.length || all.some((rival, i) => rival !== this.#all[i])) this.#all = all;
    this.#written = this.#written.then(() => this.#save());
  }

  async #save(): Promise<void> {
    const all = this.#all;
    const disk = this.#disk;
    if (all === this.#saved) return;
    try {
      if (all.length > 0) await replaceFile(disk, RIVALS_NAME, encodeUtf8(`${JSON.stringify(all)}\n`));
      else if ((await disk.list()).includes(RIVALS_NAME)) {
        await disk.remove(RIVALS_NAME);
        await disk.syncDirectory();
      }
      this.#saved = all;
    } catch (error) {
      // The next update tries again.
      if (!isNoSpace(error)) this.#onFailed(error as Error);
    }
  }

  /** Resolves when nothing is being written. */
  idle(): Promise<void> {
    return this.#written;
  }
}
