// PostgreSQL with its default settings and two standbys, one of which must have each commit on its disk.
import { chown } from "node:fs/promises";
import { join } from "node:path";
import { findPostgres, NOBODY } from "../../../test/programs/patroni/site.js";
import { type Running, start } from "../../../test/support/process.js";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { PRIMARY, STANDBYS } from "./places.js";

/** The standbys add `distance` to the primary's port. Resolves with the function that stops all three. */
export async function startPostgres(port: number, distance: number): Promise<() => Promise<unknown>> {
  const programs = findPostgres();
  const cwd = scratchFolder();
  // It refuses to run as root.
  const isRoot = process.getuid?.() === 0;
  if (isRoot) await chown(cwd, NOBODY, NOBODY);
  const options = {
    cwd,
    env: { HOME: cwd, LC_ALL: "C" },
    ...(isRoot && { user: { uid: NOBODY, gid: NOBODY } }),
  };
  const run = (name: string, ...args: string[]): Running => start(join(programs, name), args, options);
  const servers: Running[] = [];
  const serve = (place: number, ...more: string[]): Promise<string> => {
    const address = ["--listen_addresses=127.0.0.1", `--port=${port + place}`, "--unix_socket_directories="];
    servers.push(run("postgres", "-D", String(place), ...address, ...more));
    return servers.at(-1)!.line(/ready to accept/);
  };
  await run("initdb", "--auth=trust", "--username=postgres", String(PRIMARY)).succeeded();
  await serve(PRIMARY, "--synchronous_standby_names=ANY 1 (*)");
  const source = `--dbname=postgresql://postgres@127.0.0.1:${port + PRIMARY + distance}`;
  for (const place of STANDBYS) {
    await run(
      "pg_basebackup",
      source,
      "--write-recovery-conf",
      "--checkpoint=fast",
      `--pgdata=${place}`,
    ).succeeded();
    await serve(place);
  }
  return () => Promise.all(servers.map((server) => server.stop("SIGQUIT")));
}
