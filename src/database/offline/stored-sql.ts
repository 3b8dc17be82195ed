// Runs SQL on a database that no replica has open: on its saved pages, on a backup, or on a salvaged file.
import { open } from "node:fs/promises";
import { SqlError } from "../../sql/queries/sql-error.js";
import type { StoredValue } from "../../sql/queries/stored-value.js";
import { readBytes } from "../blocks/blocks.js";
import { nodeScratchDisk } from "../blocks/files/node-disk.js";
import { openPlainFile } from "../blocks/files/plain-file.js";
import { type ByteFile, ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { Engine } from "../engine/engine.js";
import { Handle } from "../engine/handle.js";
import { sqliteModule } from "../engine/sqlite-module.js";
import { NODE_HOST } from "../tasks/node-host.js";

export interface StoredPages {
  readonly size: number;
  /** The bytes are valid until the next call. */
  read(block: number): Uint8Array;
}

/** Throws `SqlError`, or what a read of the pages has thrown. */
export type RunSql = (sql: string, ...values: StoredValue[]) => StoredValue[][];

/** Whether SQLite has found the tables damaged or other than expected, as opposed to a lack of space or memory. */
export function isOfTables(error: unknown): error is SqlError {
  return error instanceof SqlError && !/^SQLITE_(?:FULL|IOERR|NOMEM)/.test(error.code);
}

/** SQLite keeps its temporary files in `scratchFolder`. */
export function withSqlOnPages<T>(
  pages: StoredPages,
  scratchFolder: string,
  use: (run: RunSql) => Promise<T>,
): Promise<T> {
  let failure: { readonly cause: unknown } | null = null;
  const refuse = (): never => {
    throw new Error("these pages are only read");
  };
  const read: ByteFile["read"] = (position, into) => {
    try {
      return readBytes(pages.size, pages.read, position, into);
    } catch (cause) {
      failure = { cause };
      throw cause;
    }
  };
  const file = { size: pages.size, read, write: refuse, truncate: refuse, close() {} };
  return withSql(file, scratchFolder, use).catch((error: unknown) => {
    // SQLite would call it an error of the disk.
    throw failure === null ? error : failure.cause;
  });
}

/** Its changes are on disk when it resolves. */
export async function withSqlOnFile<T>(
  path: string,
  scratchFolder: string,
  use: (run: RunSql) => Promise<T>,
): Promise<T> {
  const file = openPlainFile(path);
  const kept = Object.create(file, { close: { value() {} } }) as ByteFile;
  const result = await withSql(kept, scratchFolder, use).finally(() => file.close());
  const handle = await open(path, "r+");
  await handle.sync().finally(() => handle.close());
  return result;
}

async function withSql<T>(
  file: ByteFile,
  scratchFolder: string,
  use: (run: RunSql) => Promise<T>,
): Promise<T> {
  const disk = nodeScratchDisk(scratchFolder);
  const host = { ...NODE_HOST, wallNow: Date.now, openScratch: () => new ScratchFile(disk, PAGE_SIZES) };
  const handle = new Handle(new Engine(sqliteModule(), host), file);
  try {
    return await use((sql, ...values) => handle.rows(sql, ...values));
  } finally {
    handle.close();
  }
}
