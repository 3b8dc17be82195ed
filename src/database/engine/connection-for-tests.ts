// One connection to a database in memory, without a replica or threads.
import assert from "node:assert/strict";
import { NO_ARGUMENTS } from "../../sql/queries/arguments.js";
import type { Result } from "../../sql/queries/results.js";
import { FIRST_ID } from "../blocks/blocks.js";
import { Overlay } from "../blocks/changes/overlay.js";
import { ScratchFile } from "../blocks/files/scratch-file.js";
import { PAGE_SIZES } from "../blocks/sizes.js";
import { Connection } from "./connection.js";
import { Engine } from "./engine.js";
import { sqliteModule } from "./sqlite-module.js";
import { NEW_STREAM } from "./stream-values.js";
import { Draft } from "./views.js";

/** Returns the function that runs a statement. Without `file`, the database is empty. */
export function connectForTests(
  file?: Overlay,
): (sql: string, barredFromSchema?: ReadonlyMap<string, string>) => Result["rows"] {
  const disk = { openTemporary: (): never => assert.fail("this test has no disk") };
  const source = { readBlock: (): never => assert.fail("the base has no block") };
  const engine = new Engine(sqliteModule(), {
    wallNow: () => 0,
    fillRandom: (bytes) => bytes.fill(0),
    openScratch: () => new ScratchFile(disk, { memoryBytes: 1 << 30 }),
  });
  const draft = new Draft(
    "draft",
    file ?? new Overlay(source, { id: FIRST_ID, size: 0, version: 0 }, disk, PAGE_SIZES),
  );
  const connection = new Connection(engine, draft, false);
  connection.lend(draft, NEW_STREAM);
  return (sql, barredFromSchema) =>
    connection.execute(
      { ...NO_ARGUMENTS, sql, wantsRows: true },
      { mode: "ordinary", mostBytes: 1 << 20, barredFromSchema, interruption: () => null },
    ).rows;
}
