// The files of one state share a number. A state that replaces it gets a higher one, so no file that is in use is ever
// overwritten, and the switch is the first save of the new files.
import type { PageDisk, ReadableFile, StoredFile } from "../../../blocks/files/disk.js";

export type FileKind = "pages" | "sums" | "intent" | "head" | `journal-${number}`;

export function nameOf(generation: number, kind: FileKind): string {
  return `state-${generation}.${kind}`;
}

/** Null for a file that belongs to no state. */
export function generationOf(name: string): number | null {
  const digits = /^state-(\d+)\./.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

export class Generation {
  readonly disk: PageDisk;
  readonly number: number;
  readonly #open = new Map<string, StoredFile>();
  #hasNewNames = false;

  constructor(disk: PageDisk, number: number) {
    this.disk = disk;
    this.number = number;
  }

  /** Opens or creates the file on first use. */
  async file(kind: FileKind): Promise<StoredFile> {
    const name = nameOf(this.number, kind);
    const known = this.#open.get(name);
    if (known !== undefined) return known;
    const file = await this.disk.open(name);
    this.#open.set(name, file);
    this.#hasNewNames = true;
    return file;
  }

  isOpen(name: string): boolean {
    return this.#open.has(name);
  }

  owns(file: ReadableFile): boolean {
    return [...this.#open.values()].some((own) => own === file);
  }

  async syncNames(): Promise<void> {
    if (this.#hasNewNames) await this.disk.syncDirectory();
    this.#hasNewNames = false;
  }

  async removeJournalsExcept(numbers: readonly number[]): Promise<void> {
    const needed = numbers.map((number) => nameOf(this.number, `journal-${number}`));
    for (const [name, file] of this.#open) {
      if (!name.includes(".journal-") || needed.includes(name)) continue;
      this.#open.delete(name);
      await file.close();
      await this.disk.remove(name);
    }
  }

  /** The files can still be read until `close`. */
  async remove(): Promise<void> {
    for (const name of this.#open.keys()) await this.disk.remove(name);
    await this.disk.syncDirectory();
  }

  async close(): Promise<void> {
    const files = [...this.#open.values()];
    this.#open.clear();
    await Promise.all(files.map((file) => file.close()));
  }
}
