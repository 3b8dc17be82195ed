// The database on disk: snapshots while it changes, and full, failing or damaged disks.
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import {
  type AnySql,
  anySql,
  column,
  execute,
  faulty,
  ORDERS,
  opened,
  plainDatabase,
} from "../../machines-for-tests.js";

const META = Uint8Array.of(7);
const fill = (rows: number) => ({
  exec: `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    INSERT INTO orders (item) SELECT hex(randomblob(500)) FROM n`,
});
const count = (machine: AnySql) => column(machine.query({ all: "SELECT count(*) FROM orders" }))[0];
const filesIn = (folder: string) =>
  readdirSync(join(folder, "sqlite")).filter((name) => !name.endsWith("-wal"));

test("a snapshot is the file of its commit, whatever is committed while it is read", async () => {
  const folder = scratchFolder();
  const machine = await opened(anySql(), folder);
  execute(machine, fill(4000));
  await machine.durable.commit(1, META);
  const expected = readFileSync(join(folder, "sqlite/state-1.db"));
  execute(machine, { order: "not committed yet" });
  const chunks: Uint8Array[] = [];
  const snapshot = machine.snapshot()[Symbol.asyncIterator]();
  for (let slot = 2; ; slot += 1) {
    const next = snapshot.next();
    execute(machine, { exec: `UPDATE orders SET at = ${slot} WHERE id % 40 = ${slot * 4}` });
    execute(machine, fill(50));
    await machine.durable.commit(slot, META);
    const { done, value } = await next;
    if (done === true) break;
    chunks.push(value.slice());
  }
  assert.ok(chunks.length > 3);
  assert.ok(expected.equals(Buffer.concat(chunks)));
  const unread = machine.snapshot()[Symbol.asyncIterator]();
  await machine.durable.commit(100, META);
  assert.equal(filesIn(folder).length, 2);
  await unread.return!();
  assert.deepEqual(filesIn(folder), ["state-1.db"]);
  await machine.durable.close();
});

test("a snapshot that breaks off, or is something else, leaves the state as it is", async () => {
  const folder = scratchFolder();
  const machine = await opened(anySql(), folder);
  const other = await opened();
  execute(machine, { order: "tea" });
  execute(other, fill(10));
  await other.durable.commit(5, META);
  const foreign = plainDatabase(join(folder, "foreign.db"));
  foreign.exec(ORDERS);
  foreign.close();
  async function* chunksOf(...parts: (Uint8Array | Error)[]) {
    for (const part of parts) {
      if (part instanceof Error) throw part;
      yield part;
    }
  }
  await assert.rejects(machine.restore(chunksOf(META, new Error("cut"))), /cut/);
  await assert.rejects(machine.restore(chunksOf(new Uint8Array(5000).fill(1))), /not a database/);
  await assert.rejects(
    machine.restore(chunksOf(readFileSync(join(folder, "foreign.db")))),
    /not a database of/,
  );
  assert.deepEqual([count(machine), filesIn(folder)], [1, ["state-1.db"]]);
  await machine.restore(other.snapshot());
  assert.deepEqual([count(machine), filesIn(folder)], [10, ["state-2.db"]]);
  await Promise.all([machine.durable.close(), other.durable.close()]);
});

for (const [at, slot] of [
  ["COMMIT", 1],
  ["wal_checkpoint", 2],
] as const) {
  test(`a disk that is full at ${at} loses no command, and the next commit saves them`, async () => {
    const { driver, fault } = faulty();
    const folder = scratchFolder();
    const machine = await opened(anySql([ORDERS], driver), folder);
    const twin = anySql();
    const both = (command: Parameters<AnySql["apply"]>[0]) => {
      for (const each of [machine, twin]) execute(each, command);
    };
    both({ order: "tea" });
    await machine.durable.commit(1, META);
    both(fill(3));
    assert.throws(
      () => execute(machine, { exec: "DELETE FROM orders; DELETE FROM missing" }),
      /no such table/,
    );
    fault.at = at;
    await assert.rejects(machine.durable.commit(2, META), { code: "ENOSPC" });
    assert.equal(machine.durable.held().slot, slot);
    if (slot === 2)
      await assert.rejects(machine.snapshot()[Symbol.asyncIterator]().next(), { code: "ENOSPC" });
    both({ order: "jam" });
    await machine.durable.commit(3, META);
    const copy = await opened();
    await copy.restore(machine.snapshot());
    assert.deepEqual([count(copy), copy.digest!()], [5, twin.digest!()]);
    await Promise.all([machine.durable.close(), copy.durable.close()]);
  });
}

test("an error of the disk stops the replica even if the command catches it, and the file is kept", async () => {
  const { driver, fault } = faulty();
  const folder = scratchFolder();
  const machine = await opened(anySql([ORDERS], driver), folder);
  execute(machine, { order: "tea" });
  await machine.durable.commit(1, META);
  Object.assign(fault, { at: "DELETE FROM orders", code: "SQLITE_IOERR_WRITE" });
  const stopped = { code: "STATE_CORRUPT", message: /state-1\.db \(the disk says no\): remove the cause/ };
  assert.throws(() => execute(machine, { attempt: "DELETE FROM orders" }), stopped);
  await assert.rejects(machine.durable.commit(2, META), stopped);
  await machine.durable.condemn!("");
  await machine.durable.close();
  const again = await opened(anySql(), folder);
  assert.equal(count(again), 1);
  await again.durable.close();
});

test("a damaged file is set aside, whether that shows at the start or later", async () => {
  const intact = scratchFolder();
  const first = await opened(anySql(), intact);
  execute(first, fill(100));
  await first.durable.commit(1, META);
  await first.durable.close();
  for (const page of [0, 10]) {
    const folder = scratchFolder();
    cpSync(intact, folder, { recursive: true });
    const path = join(folder, "sqlite/state-1.db");
    const damaged = readFileSync(path).fill(0xff, page * 4096, (page + 1) * 4096);
    writeFileSync(path, damaged);
    const faults: string[] = [];
    let machine = await opened(anySql(), folder, faults);
    if (page === 0) assert.match(faults.join(), /was damaged .* set aside as .*damaged\.db/);
    else {
      assert.throws(() => count(machine), { code: "STATE_CORRUPT", message: /rebuilds it/ });
      await machine.durable.condemn!("");
      await machine.durable.close();
      machine = await opened(anySql(), folder, faults);
      assert.match(faults.join(), /set aside as .*damaged\.db/);
    }
    assert.deepEqual([machine.durable.held().slot, count(machine)], [0, 0]);
    assert.ok(damaged.equals(readFileSync(join(folder, "sqlite/damaged.db"))));
    await machine.durable.close();
  }
});

test("a mistake with a full-text index is a refusal, although SQLite calls it damage", () => {
  const machine = anySql(["CREATE TABLE t (a); CREATE VIRTUAL TABLE words USING fts5(a, content = t)"]);
  const mistake = "INSERT INTO words (words, rowid, a) VALUES ('delete', 1, 'never inserted')";
  assert.equal(execute(machine, { attempt: mistake }), "failed");
  assert.equal(execute(machine, { attempt: "INSERT INTO t VALUES (1)" }), "done");
});

test("a database that is in use is refused, and so is a machine", async () => {
  const folder = scratchFolder();
  const machine = await opened(anySql(), folder);
  await assert.rejects(opened(anySql(), folder), { code: "DATA_DIRECTORY", message: /close other programs/ });
  await assert.rejects(opened(machine), /has been used before/);
  await assert.rejects(opened(anySql(), ""), /use dataDir instead of storage/);
  await machine.durable.close();
});
