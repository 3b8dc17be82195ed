// Several owners on one plain SQLite database, for orders of events that the search seldom draws.
import assert from "node:assert/strict";
import { test } from "node:test";
import { plainDatabase } from "../../sqlite/machines-for-tests.js";
import { PassingTime } from "../../testing/passing-time.js";
import type { Connection, Row, Run } from "../store/connection.js";
import { CHUNK_BYTES, Mode, ROOT } from "../store/records.js";
import { Tables } from "../store/tables.js";
import { EpochLost } from "../store/tenure.js";
import { FileSystem } from "./file-system.js";

/** An owner that spins never yields to a timer, so only a count can end it. */
const MAX_READS = 1000;
/** A commit follows each change, and each step of a sweep. */
const SIZES = { batchBytes: 1, writeStepBytes: 64 << 10, cachedBytes: 0, stepChunks: 1, reservedBytes: 0 };

function plainConnection(): Connection {
  const db = plainDatabase();
  const run: Run = (sql, ...values) => {
    const statement = db.prepare(sql);
    statement.setReadBigInts!(true);
    return statement.all(...values).map((row) => Object.values(row) as Row);
  };
  let reads = 0;
  return {
    async read(sql, ...values) {
      reads += 1;
      assert.ok(reads <= MAX_READS, "an owner reads again and again without a pause");
      return run(sql, ...values);
    },
    transact: async (work) => work(run),
  };
}

async function takeOver(connection: Connection, clock: PassingTime, epoch: number) {
  const term = new AbortController();
  const ended = new Promise((resolve) =>
    term.signal.addEventListener("abort", () => resolve(term.signal.reason)),
  );
  const ports = {
    connection,
    clock,
    signal: term.signal,
    sizes: SIZES,
    disk: () => ({ totalBytes: 1 << 30, freeBytes: 1 << 30 }),
    giveUp: (cause: unknown) => term.abort(cause),
  };
  const claim = { epoch, claim: `owner ${epoch}`, member: epoch, relayPort: 0, timeoutMs: 0 };
  const files = await FileSystem.takeOver(ports, claim, { uid: 0, gid: 0 });
  await files.sweepLeftovers();
  return { files, term, ended };
}

test("volume foreign sweep: a replaced owner that writes to a file which its successor has truncated gives up", async () => {
  const clock = new PassingTime();
  const connection = plainConnection();
  const first = await takeOver(connection, clock, 1);
  const file = { mode: Mode.file | 0o644, uid: 0, gid: 0 };
  const { id } = await first.files.directories.create({ directory: ROOT, name: "log" }, file);
  await clock.answer(first.files.contents.write(id, 0, new Uint8Array(4 * CHUNK_BYTES).fill(1)));
  await clock.answer(first.files.sync());

  // It has not touched the file, so it reads the inode from the tables.
  const replaced = await takeOver(connection, clock, 2);
  const successor = await takeOver(connection, clock, 3);
  await successor.files.contents.setAttributes(id, { size: 0 });
  await clock.answer(successor.files.sync().then(() => successor.term.abort()));
  const tables = new Tables(connection.read);
  const truncated = await tables.inode(id);
  assert.equal(truncated?.staleFrom, 0);

  const written = replaced.files.contents.write(id, 0, Uint8Array.of(2));
  assert.ok((await clock.answer(Promise.race([replaced.ended, written]))) instanceof EpochLost);
  assert.deepEqual(await tables.inode(id), truncated);
});
