// A key-value member in a directory on the real disk, for tests of its refusals.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createReplica } from "../../src/index.js";
import { put } from "../../src/server/kv/requests/requests-for-tests.js";
import { openKv } from "../../src/server/lmdb/kv-opening.js";
import { freePorts } from "../support/free-port.js";

export const port = await freePorts([0, 1, 2]);

export interface Flags {
  readonly id?: number;
  readonly token?: string;
  readonly members?: number;
}

export function replicaOn(dataDir: string, { id = 1, token = "own", members = 1 }: Flags = {}) {
  const addresses = Array.from({ length: members }, (_, i) => [i + 1, `127.0.0.1:${port + i}`]);
  return createReplica({
    id,
    token,
    members: Object.fromEntries(addresses) as Record<number, string>,
    dataDir,
    machine: (path, tell) => openKv(path, { isAlone: members === 1, tell }),
  });
}

/** Creates the directory of a member that has executed a command and was shut down in order. */
export async function makeMember(dataDir: string): Promise<void> {
  const replica = replicaOn(dataDir);
  await replica.ready();
  await replica.propose(put("key", "value"));
  await replica.close();
}

/** Returns why the member does not start; throws if it does. */
export async function refusal(dataDir: string, flags?: Flags): Promise<string> {
  const replica = replicaOn(dataDir, flags);
  try {
    await replica.started();
  } catch (error) {
    assert.equal((error as Error).name, "DataDirectoryError");
    return (error as Error).message;
  } finally {
    await replica.close();
  }
  return assert.fail("it started");
}

/** Covers everything except LMDB's table of readers, which holds no data. */
export function fingerprint(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter(({ name }) => name !== "lock.mdb")
    .map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return entry.isFile()
        ? `${path} ${createHash("sha256").update(readFileSync(path)).digest("hex")}`
        : path;
    })
    .sort();
}
