// A store for backups and their pieces, in memory and in virtual time. It fails, stalls, loses answers and damages
// uploads, and it judges who writes and deletes what.

import { concatBytes } from "../../src/base/bytes.js";
import type { Clock } from "../../src/base/clock.js";
import { sleep } from "../../src/base/wait.js";
import { parsePieceName } from "../../src/library/node/backup/archive/piece-names.js";
import { headsAmong } from "../../src/library/node/backup/archive/piece-store.js";
import type { Chunks, Destination } from "../../src/library/node/backup/destination.js";
import { NameTaken } from "../../src/library/node/backup/local-files.js";
import type { BackupMedium } from "../../src/library/node/backup/medium.js";
import { parseBackupName } from "../../src/library/node/backup/names.js";
import { StoreError } from "../../src/library/node/s3/store-error.js";
import type { Dice } from "../dice.js";
import type { Past } from "./past.js";
import type { ArchiveSituation } from "./situations.js";

export interface StoredFile {
  readonly bytes: Uint8Array;
  readonly writer: Past;
  readonly isDamaged?: boolean;
}

/** Backups and pieces, by their names. */
export type Files = Map<string, StoredFile>;

export class SimStore {
  readonly files: Files = new Map();
  readonly reached = new Set<ArchiveSituation>();
  /** The first thing that a cluster should not have done here. */
  violation: string | null = null;
  /** The chance of a fault in each request. */
  trouble = 0.04;
  isDown = false;
  readonly #dice: Dice;
  /** Who has written each backup, including the deleted ones. */
  readonly #owners = new Map<string, Past>();
  /** The process that has last added a piece to each backup. */
  readonly #archivers = new Map<string, Clock>();

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** For one process of the cluster with this `past`. */
  mediumOf(past: Past, clock: Clock): BackupMedium {
    return {
      randomHex: this.#dice.hex,
      tidy: async () => {},
      seal: async (plain) => plain,
      open: async ({ signal }) => this.#destination(past, clock, signal),
      store: async (_, name, snapshot, signal) => {
        const bytes = await bytesOf((await snapshot()).pieces);
        return this.#request(clock, signal, () => {
          if (this.files.has(name)) throw new NameTaken(name);
          this.files.set(name, { bytes, writer: past });
          this.#owners.set(name, past);
          return {};
        });
      },
    };
  }

  #destination(past: Past, clock: Clock, signal: AbortSignal | undefined): Destination {
    const plain = destinationOf(this.files);
    const request = <T>(act: () => T | Promise<T>): Promise<T> => this.#request(clock, signal, act);
    return {
      ...plain,
      list: () => request(plain.list),
      delete: ({ name }) => request(() => void this.files.delete(name)),
      pieces: {
        heads: () => request(plain.pieces.heads),
        list: (backups) => request(() => plain.pieces.list(backups)),
        hasAll: (names) => request(() => plain.pieces.hasAll(names)),
        read: (name) => request(() => plain.pieces.read(name)),
        write: (name, bytes) => request(() => this.#writePiece(name, bytes, past, clock)),
        delete: (name) => request(() => this.#deletePiece(name, past)),
      },
    };
  }

  #writePiece(name: string, bytes: Uint8Array, writer: Past, process: Clock): void {
    const { backup } = parsePieceName(name)!;
    if (this.#owners.get(backup)?.twin !== writer.twin)
      this.violation ??= `ownChain: ${writer.name} writes ${name}`;
    if ((this.#archivers.get(backup) ?? process) !== process)
      this.reached.add("another process continues a chain");
    this.#archivers.set(backup, process);
    const isDamaged = !this.files.has(name) && this.#dice.chance(this.trouble);
    this.files.set(name, { bytes: isDamaged ? bytes.subarray(0, -1) : bytes, writer, isDamaged });
  }

  #deletePiece(name: string, by: Past): void {
    const { backup } = parsePieceName(name)!;
    if (this.files.has(backup))
      this.violation ??= `keepsNeededPieces: ${by.name} deletes ${name}, whose backup is kept`;
    if (this.#owners.get(backup)?.twin !== by.twin) this.violation ??= `ownChain: ${by.name} deletes ${name}`;
    this.reached.add("a chain is deleted with its backup");
    this.files.delete(name);
  }

  async #request<T>(clock: Clock, signal: AbortSignal | undefined, act: () => T | Promise<T>): Promise<T> {
    const dice = this.#dice;
    const fault = dice.chance(this.trouble)
      ? dice.pick(["fails", "stalls", "stalls", "loses the answer"])
      : null;
    await sleep(clock, fault === "stalls" ? dice.below(3000) : 1 + dice.below(10), signal);
    signal?.throwIfAborted();
    if (this.isDown || fault === "fails") throw new StoreError("the store is down", "SlowDown", true);
    const result = await act();
    await sleep(clock, 1, signal);
    if (fault === "loses the answer") throw new StoreError("no answer from the store", "ETIMEDOUT", true);
    return result;
  }
}

/** It can only be read, and has no faults. */
export function destinationOf(files: Files): Destination {
  const refuse = (): Promise<never> => Promise.reject(new Error("this destination is only read"));
  return {
    placeOf: (name) => name,
    list: async () =>
      [...files.keys()]
        .flatMap((name) => parseBackupName(name) ?? [])
        .map((backup) => ({ ...backup, isVerified: true, files: [backup.name] })),
    read: (name) => chunksWith(files.get(name)!.bytes),
    checkClock: () => {},
    add: refuse,
    replace: refuse,
    isAbandoned: refuse,
    delete: refuse,
    pieces: {
      heads: () => headsAmong([...files.keys()]),
      list: async (backups) =>
        [...files.keys()].filter((name) => backups.includes(parsePieceName(name)?.backup ?? "")),
      hasAll: async (names) => names.every((name) => files.has(name)),
      read: async (name) => files.get(name)?.bytes ?? null,
      write: refuse,
      delete: refuse,
    },
  };
}

export async function bytesOf(chunks: Chunks): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(Uint8Array.from(chunk));
  return concatBytes(parts);
}

export async function* chunksWith(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
