// Where backups are kept: in a directory, or under a prefix in an object store.
import { createHash, type Hash } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";
import { StoreError } from "../s3/store-error.js";
import { isUrl, parseS3Url } from "../s3/url.js";
import { chunksOf, type Fill, writeChecked } from "./local-files.js";
import { backupsAmong, NAME_START, type NamedBackup } from "./names.js";

type Chunks = AsyncIterable<Uint8Array>;

/** The code of a `StoreError` after which there may be an object that nobody should rely on. */
export const UNVERIFIED = "Unverified";

export interface Destination {
  /** The path or URL. */
  placeOf(name: string): string;
  list(): Promise<NamedBackup[]>;
  read(name: string): Chunks;
  /** Never leaves a part of the content under this name. `verify` gets what was written, read back. */
  write(name: string, chunks: Chunks, verify: (stored: Chunks) => Promise<void>): Promise<void>;
  delete(name: string): Promise<void>;
}

/** `signal` ends whatever could take long. */
export async function openDestination(place: string, signal?: AbortSignal): Promise<Destination> {
  return isUrl(place) ? inBucket(place, signal) : inDirectory(place, signal);
}

/** Copies a file, encrypted if there are recipients, and reads the copy back. */
export async function copyTo(
  destination: Destination,
  name: string,
  file: string,
  recipients: readonly string[],
): Promise<void> {
  const plain = chunksOf(file);
  const chunks = recipients.length === 0 ? plain : (await import("./age.js")).encrypted(plain, recipients);
  const [written, read] = [createHash("sha256"), createHash("sha256")];
  await destination.write(name, hashedInto(written, chunks), async (stored) => {
    for await (const chunk of stored) read.update(chunk);
    if (!read.digest().equals(written.digest()))
      throw new BadBackup(
        "what was read back differs from what was written; check the storage, and save again",
      );
  });
}

async function* hashedInto(hash: Hash, chunks: Chunks): Chunks {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

function inDirectory(path: string, signal?: AbortSignal): Destination {
  return {
    placeOf: (name) => join(path, name),
    list: async () => {
      await mkdir(path, { recursive: true, mode: 0o700 });
      const entries = await readdir(path, { withFileTypes: true });
      return backupsAmong(entries.filter((entry) => entry.isFile()).map(({ name }) => name));
    },
    read: (name) => chunksOf(join(path, name), signal),
    write: (name, chunks, verify) => {
      const fill: Fill = async (write) => {
        for await (const chunk of chunks) {
          signal?.throwIfAborted();
          await write(chunk);
        }
      };
      return writeChecked(join(path, name), fill, (part) => verify(chunksOf(part, signal)));
    },
    delete: (name) => rm(join(path, name)),
  };
}

async function inBucket(url: string, signal?: AbortSignal): Promise<Destination> {
  const { Bucket } = await import("../s3/bucket.js");
  const folder = url.replace(/\/?$/, "/");
  const { bucket: bucketName, key: prefix } = parseS3Url(folder);
  const bucket = new Bucket(bucketName);
  return {
    placeOf: (name) => folder + name,
    list: async () => {
      const keys = await bucket.list(prefix + NAME_START, signal);
      // We never leave a `.part` here, so such an object is somebody else's.
      return backupsAmong(keys.map((key) => key.slice(prefix.length))).filter(({ isComplete }) => isComplete);
    },
    read: (name) => bucket.read(prefix + name, signal),
    write: async (name, chunks, verify) => {
      await bucket.write(prefix + name, chunks, signal);
      await verify(bucket.read(prefix + name, signal)).catch((error: Error) => {
        signal?.throwIfAborted();
        throw new StoreError(`the upload could not be verified: ${error.message}`, UNVERIFIED);
      });
    },
    delete: (name) => bucket.delete(prefix + name, signal),
  };
}
