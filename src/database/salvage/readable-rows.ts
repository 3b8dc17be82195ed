// Builds a sound database from one with damaged blocks. Rule: no row comes from such a block, since its values may be
// wrong. Only the header and the schema do, because nothing can be read without them.

import { orError, SqlError } from "../../sql/queries/sql-error.js";
import { quoted } from "../../sql/text/quoted.js";
import { BLOCK_BYTES, blockCount, Unreadable } from "../blocks/blocks.js";
import { range } from "../blocks/files/copying.js";
import type { ScratchDisk } from "../blocks/files/disk.js";
import { type ByteFile, ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { Engine } from "../engine/engine.js";
import { Handle } from "../engine/handle.js";
import { sqliteModule } from "../engine/sqlite-module.js";
import { NODE_HOST } from "../tasks/node-host.js";
import { copyTable } from "./table-copy.js";

/** SQLite makes the others itself. */
const SCHEMA =
  "SELECT type, name, rootpage, sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY rowid";
const SEQUENCES = "sqlite_sequence";
/** SQLite reads parts of the header again after each error. */
const HEADER_BYTES = 100;

type SchemaRow = [type: string, name: string, rootpage: bigint, sql: string];

export interface Loss {
  readonly text: string;
  /** Set if it is rows of this table. */
  readonly table?: string;
}

/** The caller closes the files. */
export function copyReadable(
  from: ByteFile,
  damaged: ReadonlySet<number>,
  to: ByteFile,
  disk: ScratchDisk,
): Loss[] {
  const engine = new Engine(sqliteModule(), {
    ...NODE_HOST,
    wallNow: () => 0,
    openScratch: () => new ScratchFile(disk, PAGE_SIZES),
  });
  let isSchemaDamaged = false;
  let hasSchema = false;
  const read: ByteFile["read"] = (position, into) => {
    const blocks = [...range(Math.floor(position / BLOCK_BYTES), blockCount(position + into.length))];
    if (blocks.some((block) => damaged.has(block))) {
      if (hasSchema && position >= HEADER_BYTES)
        throw new Unreadable("damaged", "a block has a wrong checksum");
      isSchemaDamaged = true;
    }
    return from.read(position, into);
  };
  const source = new Handle(engine, { ...from, read, close() {} });
  const target = new Handle(engine, to);
  for (const handle of [source, target]) handle.turn("doubleQuotes", true);
  for (const sql of ["PRAGMA cell_size_check = ON", "PRAGMA writable_schema = ON", "BEGIN"]) source.rows(sql);
  const schema = source.rows(SCHEMA) as SchemaRow[];
  hasSchema = true;
  target.turn("foreignKeys", false);
  for (const sql of ["PRAGMA ignore_check_constraints = ON", "BEGIN"]) target.rows(sql);
  for (const name of ["user_version", "application_id"])
    target.rows(`PRAGMA ${name} = ${source.rows(`PRAGMA ${name}`)}`);
  const losses = [...copyObjects(schema, target, (name) => copyTable(source, target, name))];
  target.rows("COMMIT");
  const ofSchema = { text: "the schema was read from a damaged block: compare it with your migrations" };
  return isSchemaDamaged ? [ofSchema, ...losses] : losses;
}

/** `copyRows` returns whether it has found all. */
function* copyObjects(
  schema: readonly SchemaRow[],
  target: Handle,
  copyRows: (table: string) => boolean,
): Generator<Loss> {
  const tables = schema.filter(([type]) => type === "table");
  for (const [, name, , sql] of tables.filter(([, , rootpage]) => rootpage > 0n)) {
    target.rows(sql);
    if (!copyRows(name))
      yield {
        table: name,
        text: `the table ${name} has lost rows, and has ${target.rows(`SELECT count(*) FROM ${quoted(name)}`)} left`,
      };
  }
  if (target.rows("SELECT 1 FROM sqlite_schema WHERE name = ?", SEQUENCES).length > 0) {
    target.rows(`DELETE FROM ${SEQUENCES}`);
    if (!copyRows(SEQUENCES)) yield { text: "AUTOINCREMENT may reuse the ids of deleted rows" };
  }
  // Creating a virtual table would create its own tables, which have been copied.
  target.rows("PRAGMA writable_schema = ON");
  for (const [, name, , sql] of tables.filter(([, , rootpage]) => rootpage === 0n))
    target.rows("INSERT INTO sqlite_schema VALUES ('table', ?1, ?1, 0, ?2)", name, sql);
  target.rows("PRAGMA writable_schema = RESET");
  for (const [type, name, , sql] of schema.filter((row) => !tables.includes(row))) {
    const error = orError(() => target.rows(sql));
    if (error instanceof SqlError && target.isBroken) throw error;
    if (error instanceof SqlError) yield { text: `the ${type} ${name} is left out: ${error.message}` };
  }
}
