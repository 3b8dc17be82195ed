// A volume on a lone replica, mounted for real. Only child processes may touch it, because this one answers for it.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { statfsSync } from "node:fs";
import { promisify } from "node:util";
import { openDatabase } from "../../src/database/index.js";
import { NodeClock } from "../../src/library/node/node-clock.js";
import { FileSystem } from "../../src/volume/files/file-system.js";
import { VOLUME_SIZES } from "../../src/volume/files/sizes.js";
import { Mount } from "../../src/volume/mount/mount.js";
import { connectionTo } from "../../src/volume/store/database-connection.js";
import { readTenure } from "../../src/volume/store/tenure.js";
import { scratchFolder } from "../support/scratch-folder.js";

export interface Mounted {
  readonly path: string;
  /** Runs a script of bash in the volume, and resolves with its output. */
  shell(script: string): Promise<string>;
}

/** Unmounts when `use` has ended, and commits nothing more: only what was synced is sure to be there the next time. */
export async function withMounted<T>(
  dataDir: string,
  use: (mounted: Mounted) => Promise<T>,
  path = scratchFolder(),
): Promise<T> {
  const database = openDatabase({ dataDir });
  await database.ready();
  const connection = connectionTo(database);
  const term = new AbortController();
  const giveUp = (cause: unknown): void => term.abort(cause);
  const failed = new Promise<never>((_, reject) =>
    term.signal.addEventListener("abort", () => reject(term.signal.reason)),
  );
  const disk = () => {
    const { blocks, bavail, bsize } = statfsSync(dataDir);
    return { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
  };
  const ports = {
    connection,
    clock: new NodeClock(),
    sizes: VOLUME_SIZES,
    signal: term.signal,
    giveUp,
    disk,
  };
  const epoch = ((await readTenure(connection))?.epoch ?? 0) + 1;
  const claim = { epoch, claim: randomUUID(), member: 1, timeoutMs: 0 };
  const files = await FileSystem.takeOver(ports, claim, { uid: 0, gid: 0 });
  await files.sweepLeftovers();
  const mount = await Mount.at(path, files, giveUp);
  // With `cwd`, this process would wait for the child to enter the volume.
  const shell = async (script: string): Promise<string> =>
    (await promisify(execFile)("bash", ["-euc", `cd "$0"; ${script}`, path], { maxBuffer: 1 << 26 })).stdout;
  try {
    return await Promise.race([failed, use({ path, shell })]);
  } finally {
    term.abort(new Error("the volume is unmounted"));
    await mount.end();
    connection.close();
    await database.close();
  }
}
