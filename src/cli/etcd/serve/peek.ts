// What planning a start knows of data directories. It comes before the lock, so each directory is read only once: all
// parts of the plan then agree, even if another process changes it meanwhile.

import { resolve } from "node:path";
import { peekInto } from "../../../library/node/directory/whose-directory.js";
import type { StoredIdentity } from "../../../library/wal/identity.js";

/** Null if the directory cannot be read. */
export type Peek = (dataDir: string) => Promise<StoredIdentity | null>;

/** For one start. There can be two directories, because version 0.1.0 read `--data-dir` differently. */
export function peekOnce(): Peek {
  const read = new Map<string, Promise<StoredIdentity | null>>();
  return (dataDir) => {
    const path = resolve(dataDir);
    const stored = read.get(path) ?? peekInto(dataDir);
    read.set(path, stored);
    return stored;
  };
}
