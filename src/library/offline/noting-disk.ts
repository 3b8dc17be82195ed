// Records which sectors of a data directory cannot be read. Other findings only explain the consequences, not that the
// cause is a bad sector.
import { isIoError } from "../../base/io-error.js";
import type { Disk, DiskFile } from "../wal/disk.js";
import { SECTOR as LOG_SECTOR } from "../wal/record-codec.js";
import type { Inspection } from "./inspection.js";

export class NotingDisk implements Disk {
  readonly #disk: Disk;
  /** Positions of the bad sectors, by file. */
  readonly #bad = new Map<string, Set<number>>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  list = () => this.#disk.list();
  read = (name: string) => this.#disk.read(name);
  rename = (from: string, to: string) => this.#disk.rename(from, to);
  remove = (name: string) => this.#disk.remove(name);
  syncDirectory = () => this.#disk.syncDirectory();

  async open(name: string, create: boolean): Promise<DiskFile> {
    const file = await this.#disk.open(name, create);
    return {
      name,
      size: () => file.size(),
      read: (position, length, into) =>
        this.#noted(name, position, length, () => file.read(position, length, into)),
      write: (position, bytes, done) => file.write(position, bytes, done),
      sync: (done) => file.sync(done),
      close: () => file.close(),
    };
  }

  /** Only a read of a single sector shows which one is bad. A later attempt may succeed. */
  async #noted<T>(name: string, position: number, length: number, read: () => Promise<T>): Promise<T> {
    const sector = position - (position % LOG_SECTOR);
    const isOne = position + length <= sector + LOG_SECTOR;
    try {
      const found = await read();
      if (isOne) this.#bad.get(name)?.delete(sector);
      return found;
    } catch (error) {
      if (isOne && isIoError(error)) this.#bad.set(name, (this.#bad.get(name) ?? new Set()).add(sector));
      throw error;
    }
  }

  /** Reports neighbouring sectors as one finding. */
  tell(found: Inspection): void {
    for (const [name, sectors] of this.#bad) {
      for (const from of [...sectors].sort((a, b) => a - b)) {
        if (sectors.has(from - LOG_SECTOR)) continue;
        let to = from + LOG_SECTOR;
        while (sectors.has(to)) to += LOG_SECTOR;
        const text =
          `the disk cannot read ${to - from} bytes from here on (EIO); check the disk; if the data is needed, another line ` +
          "explains the consequences";
        found.find(name, from, text);
      }
    }
  }
}
