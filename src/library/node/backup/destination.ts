// Where backups are kept: in a directory, or under a prefix in an object store.
import { createHash } from "node:crypto";
import type { PlatformSignal } from "../../../base/cancel.js";
import { causeAndWayOut, fileErrorIn } from "../directory/file-errors.js";
import type { CredentialsProvider } from "../s3/credentials-option.js";
import type { PieceStore } from "./archive/piece-store.js";
import { chunksOf } from "./local-files.js";
import type { NamedBackup } from "./names.js";

export type Chunks = AsyncIterable<Uint8Array>;

export interface StoredBackup extends NamedBackup {
  /** If not, it is being written, or its writer has failed. It must not be counted or read. */
  readonly isVerified: boolean;
  /** What it consists of, in the order in which that is deleted. */
  readonly files: readonly string[];
}

/** One pass over the content of a backup. Encryption gives other bytes in each. */
export interface Copy {
  readonly chunks: Chunks;
  /** Whether this is what `chunks` has given. */
  matches(stored: Chunks): Promise<boolean>;
}

export interface Destination {
  /** The archive of the log. */
  readonly pieces: PieceStore;
  /** The path or URL. */
  placeOf(name: string): string;
  list(): Promise<StoredBackup[]>;
  /** Throws if the last listing has shown that `now` is from a wrong clock. */
  checkClock(now: number): void;
  read(name: string): Chunks;
  /**
   * Writes a backup and reads it back; only then is it listed as verified. Rejects with `NameTaken` instead of
   * replacing one. `series` is for a backup whose name has none.
   */
  add(name: string, copy: Copy, series?: string): Promise<void>;
  /** For a name that a user has chosen. What has that name stays until the new backup is stored and verified. */
  replace(name: string, newCopy: () => Copy): Promise<void>;
  /** Whether the writer of an unverified backup has certainly given up. */
  isAbandoned(backup: StoredBackup): Promise<boolean>;
  delete(backup: StoredBackup): Promise<void>;
}

export interface Access {
  /** Ends whatever could take long. */
  readonly signal?: PlatformSignal | undefined;
  readonly warn: (text: string) => void;
  readonly credentials?: CredentialsProvider | undefined;
}

export const DIFFERS = "what was read back differs from what was written; check the storage, and save again";

/** Why something could not be stored in `place`, for an alarm. */
export function causeOfFailure(error: Error, place: string): string {
  const ofFile = fileErrorIn(error);
  return ofFile === null ? error.message : causeAndWayOut(ofFile, place, false);
}

/** Of a file, encrypted if there are recipients. */
export function copyOf(file: string, recipients: readonly string[]): Copy {
  const written = createHash("sha256");
  async function* content(): Chunks {
    const plain = chunksOf(file);
    const chunks = recipients.length === 0 ? plain : (await import("./age.js")).encrypted(plain, recipients);
    for await (const chunk of chunks) {
      written.update(chunk);
      yield chunk;
    }
  }
  const matches = async (stored: Chunks): Promise<boolean> => {
    const read = createHash("sha256");
    for await (const chunk of stored) read.update(chunk);
    return read.digest().equals(written.digest());
  };
  return { chunks: content(), matches };
}
