// Opens the backup and the cluster for `snapshot copy-back`, and prints the report.

import type { Command } from "commander";
import { printableLine } from "../../base/printable.js";
import { withTemporaryFile } from "../../library/node/backup/local-files.js";
import { type ClientFlags, withConnection } from "../etcd/client/session.js";
import { CommandFailed, UsageError } from "../failures.js";
import { type Stage, StageLine } from "../format/stage-line.js";
import { openRestored } from "../recovery/restore.js";
import { ShellError } from "../sql/shell/answers.js";
import { Connection } from "../sql/shell/connection.js";
import { withReplica } from "../sql/shell/run-shell.js";
import { localTransport } from "../sql/shell/transport.js";
import { mended, readingOf, withSource } from "../stored/backup-source.js";
import { copyKeys, type KeyOptions } from "./keys/copy-keys.js";
import { marksInFile, marksOfDatabase, marksOfServer, originWarning } from "./origin.js";
import { type Report, reportText } from "./report.js";
import { copyRows } from "./rows/copy-rows.js";
import type { RowOptions } from "./rows/options.js";

interface Flags extends ClientFlags, Omit<RowOptions & KeyOptions, "tables" | "prefix" | "onProgress"> {
  readonly to?: string;
  readonly table?: readonly string[];
  readonly prefix?: string;
  readonly allKeys?: true;
}

/** Short work shows no progress. */
const QUIET_MS = 2000;

export async function runCopyBack(command: Command, backup: string): Promise<void> {
  const flags = command.optsWithGlobals<Flags>();
  const { to, table: tables } = flags;
  const prefix = flags.allKeys ? "" : flags.prefix;
  const line = new StageLine(process.stderr);
  const startedAt = performance.now();
  const onProgress = (stage: Stage): void => {
    if (performance.now() - startedAt > QUIET_MS) line.show({ ...stage, text: printableLine(stage.text) });
  };
  const print = (report: Report): void => {
    line.end();
    console.log(reportText(report, flags.apply === true));
  };
  const warnOfOrigin = async (file: string, ofCluster: readonly string[]): Promise<void> => {
    const warning = originWarning(await marksInFile(file, readingOf(command)), ofCluster);
    if (warning !== null) console.log(warning);
  };
  try {
    if (prefix !== undefined) {
      await withConnection(flags, (cluster) =>
        mended(backup, () =>
          withSource(command, backup, async (file) => {
            await warnOfOrigin(file, await marksOfServer(cluster));
            print(await copyKeys(file, cluster, { ...flags, prefix, onProgress }));
          }),
        ),
      );
    } else if (to !== undefined && tables !== undefined) {
      if (!/^https?:\/\//i.test(to))
        throw new UsageError(
          "--to must be a URL that begins with http:// or https://. A program gets one with database.listen()",
        );
      await withReplica(command, to, new AbortController().signal, (live, _greeting, access) => {
        const inspect = async (file: string): Promise<void> =>
          warnOfOrigin(file, await marksOfDatabase(to, access));
        return withRestored(command, backup, inspect, (old) =>
          copyRows(old, live, { ...flags, tables, onProgress }).then(print),
        );
      });
    } else
      throw new UsageError(
        "say what to copy: --to and --table for a database, or --prefix for the etcd server",
      );
  } catch (error) {
    line.end();
    if (error instanceof ShellError)
      throw new CommandFailed(`cannot open a database at --to: ${printableLine(error.message)}`);
    throw error instanceof CommandFailed
      ? new CommandFailed(printableLine(error.message), error.status)
      : error;
  }
}

/** `use` gets a temporary copy, so nothing can change the backup. */
function withRestored(
  command: Command,
  backup: string,
  inspect: (file: string) => Promise<void>,
  use: (copy: Connection) => Promise<void>,
): Promise<void> {
  return withTemporaryFile(async (dataDir) => {
    const database = await openRestored(command, backup, dataDir, { whenReady: inspect });
    await use(new Connection(localTransport(database.fetch))).finally(() => database.close());
  });
}
