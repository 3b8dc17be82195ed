// `synod sql DATABASE`: connects to a replica or opens a backup, and gives the shell its input.

import { readFileSync, statSync } from "node:fs";
import { constants } from "node:os";
import { addAbortSignal } from "node:stream";
import type { Command } from "commander";
import { printableLine } from "../../../base/printable.js";
import { withTemporaryFile } from "../../../library/node/backup/local-files.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import { givenSettings } from "../../daemon/replica/settings.js";
import { readToken } from "../../daemon/replica/token.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { isDataDirectory } from "../../stored/backup-source.js";
import { ShellError } from "./answers.js";
import { Connection } from "./connection.js";
import { asCsv, asInserts, asJson, asTable, type Format } from "./formats.js";
import { Prompt } from "./prompt.js";
import { itemsIn, itemsOf } from "./script.js";
import { Shell } from "./shell.js";
import { httpTransport, localTransport } from "./transport.js";

interface Flags {
  readonly json?: true;
  readonly csv?: true;
  readonly insert?: string;
  readonly cacert?: string;
}

type Use = (connection: Connection, greeting: string) => Promise<void>;

/** The files with these may be pipes, which can be read only once. */
export interface Access {
  readonly token: string;
  readonly ca: Buffer | undefined;
}

/** How long it may take to end in good order after a signal. */
const GRACE_MS = 3000;

export async function runShell(command: Command, database: string, sql: string | undefined): Promise<void> {
  const format = formatOf(command.opts<Flags>());
  const stop = stopSignal();
  const use: Use = async (connection, greeting) => {
    const source = sql !== undefined ? "argument" : process.stdin.isTTY ? "prompt" : "script";
    const shell = new Shell(connection, source, format);
    try {
      if (sql !== undefined) await shell.run([itemsOf(sql)], stop);
      else if (source === "script") await shell.run(itemsIn(addAbortSignal(stop, process.stdin)), stop);
      else {
        console.error(
          `${greeting}\nEnd a statement with a semicolon. .help lists the commands, and Ctrl-D quits.`,
        );
        await new Prompt(shell).run(stop);
      }
    } finally {
      await connection.close();
    }
  };
  try {
    await (/^https?:\/\//i.test(database) ? withReplica : withBackup)(command, database, stop, use);
  } catch (error) {
    if (!(error instanceof ShellError)) throw error;
    throw new CommandFailed(printableLine(error.message), Number(process.exitCode ?? 1));
  }
}

function formatOf({ json, csv, insert }: Flags): Format {
  if (insert !== undefined) return asInserts(insert);
  if (json) return asJson;
  return csv ? asCsv : asTable;
}

/** Dying of the signal would leave the write lock taken for seconds, or the copy of a backup on the disk. */
function stopSignal(): AbortSignal {
  const stop = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(name, () => {
      process.exitCode = 128 + constants.signals[name];
      setTimeout(() => process.exit(), GRACE_MS).unref();
      stop.abort();
    });
  }
  return stop.signal;
}

export async function withReplica(
  command: Command,
  text: string,
  stop: AbortSignal,
  use: (connection: Connection, greeting: string, access: Access) => Promise<void>,
): Promise<void> {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || url.href !== url.origin + url.pathname)
    throw new UsageError(
      "give the URL as http://host:port or https://host:port, and the token in SYNOD_TOKEN or --token-file",
    );
  const token = readToken(givenSettings(command).get("token-file")?.text);
  const { cacert } = command.optsWithGlobals<Flags>();
  const ca = cacert ? asUtf8(readFileSync(cacert)) : undefined;
  const connection = new Connection(httpTransport(url, token, ca), url.href.replace(/\/$/, ""));
  // With a wrong URL or token, no statement is in doubt, and nobody types one in vain.
  await connection.check(stop);
  await use(connection, `Connected to ${url.origin}.`, { token, ca });
}

/** The statements run on a temporary copy, so nothing can change the backup. */
async function withBackup(command: Command, backup: string, stop: AbortSignal, use: Use): Promise<void> {
  if (!backup.startsWith("s3://")) checkFile(backup);
  const { openRestored } = await import("../../recovery/restore.js");
  await withTemporaryFile(async (dataDir) => {
    const database = await openRestored(command, backup, dataDir);
    try {
      const connection = new Connection(localTransport(database.fetch));
      await connection.rows({ sql: "PRAGMA query_only = ON" }, stop);
      await use(connection, `Opened ${printableLine(backup)}, read-only.`);
    } finally {
      await database.close();
    }
  });
}

function checkFile(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  // A URL of libSQL may have its token in the query.
  if (found === undefined)
    throw new UsageError(
      `${printableLine(path.split("?")[0]!)} is neither a file nor a URL that begins with http:// or https://`,
    );
  if (isDataDirectory(path))
    throw new UsageError(
      `${path} is a directory without backups: name a backup, or the URL of a replica. To get a URL, call database.listen() in your application, or run synod sql serve on a data directory`,
    );
}
