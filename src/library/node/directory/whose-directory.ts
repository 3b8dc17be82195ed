// Tells whose data a directory contains, without locking or changing it.
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { lacksDescriptors } from "../../../base/no-descriptors.js";
import { isError } from "../../../base/thrown.js";
import { OUSTED_NAME } from "../../replica/health/ousted-file.js";
import { DataDirectoryError, readStored, type StoredIdentity, UNASSIGNED } from "../../wal/identity.js";
import { IDENTITY_NAME } from "../../wal/open-log.js";
import { PROMISE_NAMES } from "../../wal/promise-file.js";
import { NodeDisk } from "./node-disk.js";

/** Null if it cannot be read. The start reads it again once it is locked, and reports what is wrong with it. */
export async function peekInto(path: string): Promise<StoredIdentity | null> {
  try {
    return await readStored(NodeDisk.forReading(path));
  } catch (error) {
    if (isOfDirectory(error)) return null;
    throw error;
  }
}

/** Whether the error says that a directory is missing, closed to this user, or damaged. */
export function isOfDirectory(error: unknown): boolean {
  if (lacksDescriptors(error)) return false;
  return error instanceof DataDirectoryError || (isError(error) && "syscall" in error);
}

/** A directory directly above or below `path` with the data of a member; null if there is none. */
export async function nestedMember(path: string): Promise<string | null> {
  // What an ousted member has set aside is no sign of a wrong path.
  const below = (await readdir(path)).filter((name) => !name.startsWith(`${OUSTED_NAME}-`)).sort();
  for (const other of [dirname(path), ...below.map((name) => join(path, name))]) {
    // Other programs have files named "identity" too.
    if (![IDENTITY_NAME, PROMISE_NAMES[0]].every((name) => existsSync(join(other, name)))) continue;
    if ((await peekInto(other))?.identity?.replica !== UNASSIGNED.replica) return other;
  }
  return null;
}
