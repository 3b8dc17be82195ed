// A lone supervisor, whose command is a script. It needs root and FUSE.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { openDatabase } from "../../src/database/index.js";
import { PROGRAM } from "../support/checkout.js";
import { type Running, run, type StartOptions, startSynod } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

export const NOBODY = 65534;

export function isMounted(path: string): boolean {
  return readFileSync("/proc/self/mounts", "utf8").includes(` ${path} `);
}

export function synod(args: readonly string[], options?: StartOptions): ReturnType<typeof run> {
  return run(process.execPath, [PROGRAM, ...args], options);
}

export class LoneVolume {
  readonly folder = scratchFolder();
  readonly path = join(this.folder, "volume");
  readonly dataDir = join(this.folder, "data");

  /** The arguments that run `script` with bash, in the volume. */
  args(script: string, flags: readonly string[] = []): string[] {
    const own = ["--volume", this.path, "--data-dir", this.dataDir, "--log-format", "console"];
    return ["run", ...own, ...flags, "--", "bash", "-euc", `cd "$0"; ${script}`, this.path];
  }

  start(script: string, flags?: readonly string[], options?: StartOptions): Running {
    return startSynod(this.args(script, flags), options);
  }

  /** Resolves with the script's output. It must succeed, and leave no mount. */
  async shell(script: string, flags?: readonly string[], options?: StartOptions): Promise<string> {
    const { status, stdout, stderr } = await synod(this.args(script, flags), options);
    assert.equal(status, 0, `${stdout}\n${stderr}`);
    assert.ok(!isMounted(this.path), "the volume is still mounted");
    return stdout;
  }
}

/** Runs SQL on the database of a stopped supervisor. */
export async function changeTables({ dataDir }: LoneVolume, sql: string): Promise<void> {
  const database = openDatabase({ dataDir });
  try {
    await database.ready();
    database.connectSync().exec(sql);
  } finally {
    await database.close();
  }
}
