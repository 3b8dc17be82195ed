// Which pieces go, in a real folder.
import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../../test/support/scratch-folder.js";
import { inDirectory } from "../in-directory.js";
import { backupName } from "../names.js";
import { wholeSeries } from "../ownership.js";
import { deleteOrphanedPieces } from "./cleaning.js";
import { namedPiece } from "./piece-names.js";

test("only the chains of this cluster's expired backups go, and not that of a renamed one", async (t) => {
  const folder = scratchFolder();
  const place = inDirectory(folder, { warn: assert.fail });
  const add = async (second: number, series: string, ending: string | null) => {
    const backup = backupName(1000 * second, false, { series, replica: 1 });
    if (ending !== null) writeFileSync(join(folder, backup + ending), "");
    const { name } = namedPiece({ backup, after: 1, slot: 1, time: 1, sum: 1, parent: 1, id: 1 });
    await place.pieces.write(name, Uint8Array.of(1));
    return name;
  };
  await add(1, "aaaaaaaa", null);
  const expired = await add(2, "aaaaaaaa", null);
  await place.pieces.write(`${expired}.01234567.part`, Uint8Array.of(1));
  const staying = [
    await add(1, "bbbbbbbb", null),
    await add(3, "aaaaaaaa", ""),
    await add(4, "aaaaaaaa", ".keep"),
  ];
  const list = t.mock.method(place.pieces, "list");
  await deleteOrphanedPieces(place, wholeSeries("aaaaaaaa"), 5000);
  assert.deepEqual(readdirSync(join(folder, "log")).sort(), staying);
  assert.equal(list.mock.callCount(), 1);
});
