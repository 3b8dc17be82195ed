// Backups under a prefix in an object store. There are no renames, so an upload has its name before it is verified.
// Rule: a mark says so from before the upload until it has been read back, whenever the writer may crash.

import { randomHex } from "../random-hex.js";
import { Bucket } from "../s3/bucket.js";
import { PATIENCE } from "../s3/request.js";
import { StoreError } from "../s3/store-error.js";
import { parseS3Url } from "../s3/url.js";
import { PIECES_FOLDER } from "./archive/piece-names.js";
import type { PieceStore } from "./archive/piece-store.js";
import { piecesUnder } from "./archive/pieces-in-bucket.js";
import {
  type Access,
  type Chunks,
  type Copy,
  type Destination,
  DIFFERS,
  type StoredBackup,
} from "./destination.js";
import { NameTaken } from "./local-files.js";
import { NAME_START, parseBackupName } from "./names.js";

/**
 * Marks are empty objects. Each upload has its own `unverified`; `verified` overrides all of those, for when they
 * cannot be deleted.
 */
const MARK = /^(.*)\.(?:[\da-f]{8}\.unverified|verified)$/;
/**
 * Names the series of a backup by hand. It stays, and therefore sorts first and is written first: scripts take the last
 * name in a listing, or the latest object, for the newest backup.
 */
const SERIES_MARK = /^synod-\.(.*)\.of-([\da-f]{8})$/;
/** What Amazon allows, but not every store checks. */
const STORE_SKEW_MS = 15 * 60_000;
/** No upload takes this long. */
const ABANDONED_MS = 24 * 3_600_000;
const REPLACING_TRIES = 3;

export class InBucket implements Destination {
  readonly pieces: PieceStore;
  readonly #folder: string;
  readonly #prefix: string;
  readonly #bucket: Bucket;
  readonly #signal: AbortSignal | undefined;
  readonly #warn: Access["warn"];

  constructor(url: string, { signal, warn, credentials }: Access) {
    this.#folder = url.replace(/\/?$/, "/");
    const { bucket, key } = parseS3Url(this.#folder);
    this.#prefix = key;
    this.#bucket = new Bucket(bucket, process.env, PATIENCE, warn, credentials);
    this.#signal = signal;
    this.#warn = warn;
    this.pieces = piecesUnder(this.#bucket, `${key}${PIECES_FOLDER}/`, signal);
  }

  placeOf(name: string): string {
    return this.#folder + name;
  }

  async list(): Promise<StoredBackup[]> {
    const byBackup = new Map<string, string[]>();
    for (const file of await this.#namesFrom(NAME_START)) {
      const name = (MARK.exec(file) ?? SERIES_MARK.exec(file))?.[1] ?? file;
      byBackup.set(name, [...(byBackup.get(name) ?? []), file]);
    }
    return [...byBackup].flatMap(([name, files]) => {
      const backup = parseBackupName(name);
      if (backup === null) return [];
      // Two clusters may have tried the same name. Then the backup counts as that of a third.
      const markedSeries = files.flatMap((file) => SERIES_MARK.exec(file)?.[2] ?? []).join() || undefined;
      const isDoubted =
        files.some((file) => file.endsWith(".unverified")) && !files.includes(`${name}.verified`);
      return {
        ...backup,
        series: backup.series ?? markedSeries,
        isVerified: files.includes(name) && !isDoubted,
        // The object goes first, because without its marks it would seem verified.
        files: files.sort((a, b) => Number(b === name) - Number(a === name)),
      };
    });
  }

  checkClock(now: number): void {
    const offMs = now - this.#bucket.storeTime;
    if (!(Math.abs(offMs) > STORE_SKEW_MS)) return;
    throw new StoreError(
      `the clock of this machine is ${Math.round(Math.abs(offMs) / 60_000)} minutes ${offMs > 0 ? "ahead of" : "behind"} that of the store, so the backup would get a wrong name; set the clock`,
      "RequestTimeTooSkewed",
    );
  }

  read(name: string): Chunks {
    return this.#bucket.read(this.#prefix + name, this.#signal);
  }

  async add(name: string, copy: Copy, series?: string): Promise<void> {
    // A mark would cast doubt on the backup that has the name.
    if ((await this.#namesFrom(name)).includes(name)) throw new NameTaken(this.placeOf(name));
    const mark = `${name}.${randomHex(4)}.unverified`;
    await this.#touch(mark);
    const present = await this.#namesFrom(name);
    if (present.includes(name)) return this.#giveWay(name, mark, present);
    if (series !== undefined) await this.#touch(`${NAME_START}.${name}.of-${series}`);
    const written = await this.#bucket.write(this.#prefix + name, copy.chunks, this.#signal, true);
    if (!(await this.#matches(name, copy))) {
      // Another writer was faster, unless this is our own upload, damaged, whose answer was lost. So the mark stays.
      if (written === "unsure") throw new NameTaken(this.placeOf(name));
      if (await this.#remove(name)) await this.#remove(mark);
      throw differs();
    }
    await this.#remove(mark);
    const marks = await this.#namesFrom(`${name}.`);
    if (marks.some((file) => MARK.exec(file)?.[1] === name)) await this.#touch(`${name}.verified`);
  }

  /** Another writer has just taken the name. If it has removed its mark, it has not seen ours. */
  async #giveWay(name: string, mark: string, present: readonly string[]): Promise<never> {
    const isVerified = !present.some((file) => file !== mark && file.endsWith(".unverified"));
    if (!(await this.#remove(mark)) && isVerified) await this.#touch(`${name}.verified`);
    throw new NameTaken(this.placeOf(name));
  }

  async replace(name: string, newCopy: () => Copy): Promise<void> {
    if (!(await this.#namesFrom(name)).includes(name)) {
      if (parseBackupName(name) !== null) return this.add(name, newCopy());
      const copy = newCopy();
      const written = await this.#bucket.write(this.#prefix + name, copy.chunks, this.#signal, true);
      if (await this.#matches(name, copy)) return;
      // It is not deleted, because an overlapping save may have replaced it by now.
      if (written === "written") throw differs();
    }
    const spare = `${name}.${randomHex(4)}.new`;
    try {
      if (!(await this.#upload(spare, newCopy()))) throw differs();
    } catch (error) {
      // Deleting would wait for the store just as long.
      if (!(error instanceof StoreError && error.isTransient)) await this.#remove(spare);
      throw error;
    }
    try {
      for (let tried = 1; !(await this.#upload(name, newCopy())); tried += 1)
        if (tried === REPLACING_TRIES) throw differs();
    } catch (error) {
      if (error instanceof StoreError) error.message += ` (a verified copy is at ${this.placeOf(spare)})`;
      throw error;
    }
    await this.#remove(spare);
  }

  async isAbandoned({ at }: StoredBackup): Promise<boolean> {
    return this.#bucket.storeTime - at > ABANDONED_MS;
  }

  async delete({ files }: StoredBackup): Promise<void> {
    for (const file of files) await this.#bucket.delete(this.#prefix + file, this.#signal);
  }

  async #upload(name: string, copy: Copy): Promise<boolean> {
    await this.#bucket.write(this.#prefix + name, copy.chunks, this.#signal);
    return this.#matches(name, copy);
  }

  async #matches(name: string, copy: Copy): Promise<boolean> {
    try {
      return await copy.matches(this.read(name));
    } catch (error) {
      if (error instanceof StoreError) error.message = `the upload could not be verified: ${error.message}`;
      throw error;
    }
  }

  async #namesFrom(start: string): Promise<string[]> {
    const keys = await this.#bucket.list(this.#prefix + start, this.#signal);
    return keys.map((key) => key.slice(this.#prefix.length));
  }

  #touch(name: string): Promise<void> {
    return this.#bucket.touch(this.#prefix + name, this.#signal);
  }

  /** Resolves with false if the store refuses, as it does on purpose where backups must not be deleted. */
  async #remove(name: string): Promise<boolean> {
    try {
      await this.#bucket.delete(this.#prefix + name, this.#signal);
      return true;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#warn(`cannot delete a temporary object under ${this.#folder}: ${error.message}`);
      return false;
    }
  }
}

function differs(): StoreError {
  return new StoreError(`the upload could not be verified: ${DIFFERS}`, "Unverified");
}
