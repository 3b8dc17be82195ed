// The times null and 0 have the same checksum. The search in `verify/packs` has only the table of objects.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { driver } from "../../sqlite/machines-for-tests.js";
import { ObjectDatabase } from "./database.js";
import { ObjectStore } from "./store.js";
import { rowOf } from "./table.js";

const ID = "type/key";
const RECORD = Buffer.from("the bytes of a record");

/** Before a row's values, SQLite has a byte for the type of each: 0 for NULL, 8 for 0, and 12 for an empty blob. */
const inRow = (file: Buffer) => file.lastIndexOf(ID, file.indexOf(RECORD)) - 3;
const inPack = (file: Buffer) => file.indexOf(RECORD) - 1;

const FLIPS = [
  { place: "row", due: null, mask: 8, into: "0", error: /has a wrong time/ },
  { place: "row", due: 0, mask: 8, into: "null", error: /has a wrong time/ },
  { place: "row", due: 0, mask: 4, into: "a blob", error: /has a wrong checksum/ },
  { place: "pack", due: null, mask: 1, into: "0", error: /has a wrong time/ },
  { place: "pack", due: 0, mask: 1, into: "null", error: /has a wrong time/ },
];

for (const { place, due, mask, into, error } of FLIPS)
  test(`objects time in ${place}: a read and a scrub find the flipped bit that turns ${due} into ${into}`, () => {
    const path = join(scratchFolder(), "state.db");
    const table = place === "pack" ? "objects" : "effects";
    function withStore<T>(use: (store: ObjectStore) => T): T {
      const database = new ObjectDatabase(driver, path, false);
      try {
        return use(new ObjectStore(database, () => 0, 0));
      } finally {
        database.close();
      }
    }
    const read = () => withStore((store) => store.row(table, ID)?.due);
    const scrub = () => withStore(({ database }) => database.scrub(() => false).isEnd);
    withStore((store) => {
      store.database.usesAllTables = true;
      store.write(table, ID, rowOf(ID, due, RECORD));
      store.database.commit(Uint8Array.of(1), 0, () => {});
    });
    assert.equal(read(), due);
    assert.ok(scrub());

    const file = readFileSync(path);
    file[place === "pack" ? inPack(file) : inRow(file)]! ^= mask;
    writeFileSync(path, file);
    assert.throws(read, error);
    assert.throws(scrub, error);
  });
