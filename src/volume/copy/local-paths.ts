// Paths on the local disk, of any depth. The system takes 4,096 bytes at most, so on Linux a long path begins anew at a
// descriptor of one of its directories.
import { closeSync, constants, openSync } from "node:fs";
import { printableLine } from "../../base/printable.js";

const LONG_BYTES = 2048;

export interface LocalPath {
  /** What the system gets. */
  readonly bytes: Buffer;
  /** Null for the top of the walk. */
  readonly parent: LocalPath | null;
  /** Each character stands for one byte. */
  readonly name: string;
}

export function topPath(path: string): LocalPath {
  return { bytes: Buffer.from(path), parent: null, name: "." };
}

/** From the top of the walk on, for a message. */
export function shownPath(path: LocalPath): string {
  const names: string[] = [];
  for (let each: LocalPath | null = path; each !== null; each = each.parent) names.push(each.name);
  return printableLine(Buffer.from(names.reverse().join("/"), "latin1").toString());
}

/** Its paths are valid until `close`. */
export class LocalPaths {
  readonly #descriptors = new Map<LocalPath, number>();

  /** `directory` must exist. */
  in(directory: LocalPath, name: string): LocalPath {
    const bytes = Buffer.concat([this.#startOf(directory), Buffer.from(`/${name}`, "latin1")]);
    return { bytes, parent: directory, name };
  }

  close(): void {
    for (const descriptor of this.#descriptors.values()) closeSync(descriptor);
    this.#descriptors.clear();
  }

  #startOf(directory: LocalPath): Buffer {
    if (directory.bytes.length < LONG_BYTES || process.platform !== "linux") return directory.bytes;
    if (!this.#descriptors.has(directory))
      this.#descriptors.set(
        directory,
        openSync(directory.bytes, constants.O_DIRECTORY | constants.O_NOFOLLOW),
      );
    return Buffer.from(`/proc/self/fd/${this.#descriptors.get(directory)}`);
  }
}
