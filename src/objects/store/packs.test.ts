// What the search in `verify/packs` cannot show with its tiny sizes.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { driver } from "../../sqlite/machines-for-tests.js";
import { ObjectDatabase } from "./database.js";
import { ObjectStore } from "./store.js";
import { rowOf } from "./table.js";

function opened(t: { after(close: () => void): void }) {
  const database = new ObjectDatabase(driver, join(scratchFolder(), "state.db"), false);
  t.after(() => database.close());
  database.usesAllTables = true;
  const store = new ObjectStore(database, () => 10, 0);
  return {
    write: (key: number, bytes: number | null) =>
      store.write(
        "objects",
        `t/${key}`,
        bytes === null ? null : rowOf(`t/${key}`, null, new Uint8Array(bytes)),
      ),
    commit: () => database.commit(Uint8Array.of(1), 0, () => {}),
    select: (sql: string) => Object.values(database.statement(`SELECT ${sql}`).get()!)[0] as number,
  };
}

test("a commit that deletes much copies little", (t) => {
  const { write, commit, select } = opened(t);
  for (let key = 0; key < 600; key += 1) write(key, 50_000);
  commit();
  const last = select("max(number) FROM packs");
  for (let key = 300; key < 600; key += 1) write(key, null);
  commit();
  const copied = select(`total(length(bytes)) FROM packs WHERE number > ${last}`);
  assert.ok(copied > 0 && copied < 8 << 20, `${copied} bytes`);
});

test("objects that are made one at a time leave few directories for a start to read", (t) => {
  const { write, commit, select } = opened(t);
  for (let key = 0; key < 300; key += 1) {
    write(key, 200);
    commit();
  }
  assert.ok(select("count(*) FROM directories") < 10);
});
