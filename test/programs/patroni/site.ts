// What the nodes of a Patroni cluster share: a folder, the programs, and the user that runs them.
import { randomUUID } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { chown } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type StartOptions, start } from "../../support/process.js";
import { scratchFolder } from "../../support/scratch-folder.js";
import { findProgram } from "../find-program.js";
import { pythonEnvironment } from "../python/environment.js";

const DEBIAN_RELEASES = "/usr/lib/postgresql";
export const NOBODY = 65_534;

export interface Site {
  readonly folder: string;
  readonly python: string;
  /** The folder with PostgreSQL's programs. */
  readonly postgres: string;
  /** Of all users of the database, and of Patroni's user in the store. */
  readonly password: string;
  readonly startOptions: StartOptions;
}

/** The folder with its programs. */
export function findPostgres(): string {
  const releases = existsSync(DEBIAN_RELEASES) ? readdirSync(DEBIAN_RELEASES) : [];
  const folders = releases.sort().map((release) => join(DEBIAN_RELEASES, release, "bin"));
  return dirname(findProgram("initdb", "install Debian's postgresql", folders.reverse()));
}

export async function prepareSite(): Promise<Site> {
  const postgres = findPostgres();
  const folder = scratchFolder();
  const password = randomUUID();
  const startOptions = { cwd: folder, env: { HOME: folder, PGPASSWORD: password, PGCONNECT_TIMEOUT: "20" } };
  const site = { folder, postgres, password, startOptions };
  const environment = await pythonEnvironment();
  if (process.getuid?.() !== 0) return { ...site, python: join(environment, "bin/python") };

  // PostgreSQL refuses to run as root, and another user may not be able to read the checkout.
  await start("cp", ["-RP", environment, join(folder, "python")]).succeeded();
  await chown(folder, NOBODY, NOBODY);
  const user = { uid: NOBODY, gid: NOBODY };
  return { ...site, python: join(folder, "python/bin/python"), startOptions: { ...startOptions, user } };
}
