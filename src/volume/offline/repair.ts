// Makes a sound volume of tables that a salvage has left with rows missing, and names each file that this has hit.
// Rule: whatever is still stored stays reachable, and nobody gets more access than before.

import type { Run } from "../store/connection.js";
import { inodeOf, putInode } from "../store/inode-rows.js";
import { CHUNK_BYTES, INDEX_BITS, type Inode, MAX_CHUNKS, Mode, newInode, ROOT } from "../store/records.js";
import { checkFormat, FIRST_FORMAT, formatByColumns } from "../store/schema.js";
import { putEntry } from "../store/tables.js";
import { ANYONE } from "../store/tenure.js";
import { FULL_COUNT, IS_DIRECTORY, IS_FILE, STORED_COUNT, WITH_EXPECTED } from "./expected.js";
import { pathsOf } from "./paths.js";

const LOST_AND_FOUND = "lost+found";
const OWNER_ONLY = { file: 0o600, directory: 0o700 };

/**
 * Resolves with a sentence for each loss. `hasLostChunks` says whether the salvage has lost rows of `volume_chunks`.
 * Rejects with `NotAVolume`.
 */
export async function repairVolume(run: Run, hasLostChunks: boolean, now: bigint): Promise<string[]> {
  run("BEGIN");
  const repair = new Repair(run, now);
  const head = repair.restoreHead();
  repair.findLostBytes(hasLostChunks);
  repair.findLostEntries();
  repair.restoreInodes();
  const pathOf = await pathsOf(async (sql, ...values) => run(sql, ...values), repair.brokenLinks);
  const links = repair.brokenLinks.map(
    (id) => `${pathOf(id)} is lost: it was a symbolic link or a special file`,
  );
  repair.finish();
  run("COMMIT");
  const { losses } = repair;
  const newPathOf = await pathsOf(
    async (sql, ...values) => run(sql, ...values),
    losses.map(({ id }) => id),
  );
  return [...head, ...links, ...losses.map(({ id, text }) => `${newPathOf(id)} ${text}`)];
}

class Repair {
  readonly #run: Run;
  readonly #now: bigint;
  /** The head may be lost, so the columns tell. */
  readonly #format: number;
  readonly losses: { readonly id: number; readonly text: string }[] = [];
  /** The missing inodes that have no content to save. */
  readonly brokenLinks: number[] = [];

  constructor(run: Run, now: bigint) {
    this.#run = run;
    this.#now = now;
    for (const [format] of run("SELECT format FROM volume_head")) checkFormat(Number(format));
    this.#format = formatByColumns(run);
  }

  restoreHead(): string[] {
    if (this.#run("SELECT 1 FROM volume_head").length > 0) return [];
    // Only in the first epoch would an owner take its own host name for the one that the files expect.
    this.#run(
      `INSERT INTO volume_head (format, epoch, claim, member, relay_port, timeout_ms,
         successor, failures, commits, last_inode)
       VALUES (?, 1, 'salvage', ?, 0, 0, ?, 0, 0, 0)`,
      this.#format,
      ANYONE,
      ANYONE,
    );
    return ["the volume no longer knows the host name of its command: give every supervisor --hostname"];
  }

  findLostBytes(hasLostChunks: boolean): void {
    const count = this.#format === FIRST_FORMAT ? "NULL" : "chunks";
    const files = this.#run(
      `SELECT id, ${count} - ${STORED_COUNT} FROM volume_inodes
       WHERE ${IS_FILE} AND links > 0 AND ${STORED_COUNT} < coalesce(${count}, iif(?, ${FULL_COUNT}, 0))`,
      BigInt(hasLostChunks),
    );
    for (const [id, lost] of files)
      this.#note(
        id,
        lost === null
          ? "has holes, which may be lost parts of it"
          : `has zeros in place of up to ${Number(lost) * CHUNK_BYTES} of its bytes`,
      );
  }

  findLostEntries(): void {
    const directories = this.#run(
      `${WITH_EXPECTED} SELECT id, size - expected_size FROM volume_inodes JOIN expected USING (id)
       WHERE size > expected_size`,
    );
    for (const [id, lost] of directories)
      this.#note(id, `has lost ${lost} of its entries: look for them in ${LOST_AND_FOUND}`);
  }

  /** An entry, its directory or a chunk may tell of an inode whose own row is lost. */
  restoreInodes(): void {
    const missing = this.#run(
      `SELECT id, max(type) FROM (
         SELECT ${ROOT} AS id, ${Mode.directory} AS type
         UNION SELECT inode, type FROM volume_entries
         UNION SELECT directory, ${Mode.directory} FROM volume_entries
         UNION SELECT key >> ${INDEX_BITS}, ${Mode.file} FROM volume_chunks
       ) WHERE id NOT IN (SELECT id FROM volume_inodes) GROUP BY id`,
    );
    for (const [id, type] of missing.map((row) => row.map(Number) as [number, number])) {
      if (type === Mode.directory) {
        this.#put(this.#newInode(id, Mode.directory | OWNER_ONLY.directory));
        this.#note(id, "has lost its owner, its mode and its times, and perhaps entries");
      } else if (type === Mode.file) {
        this.#put({ ...this.#newInode(id, Mode.file | OWNER_ONLY.file), size: this.#storedSizeOf(id) });
        this.#note(id, "has lost its owner, its mode, its times and its size, and perhaps some of its bytes");
      } else this.brokenLinks.push(id);
    }
  }

  finish(): void {
    const run = this.#run;
    const highest = Number(run("SELECT max(id) FROM volume_inodes")[0]![0]);
    run(
      "UPDATE volume_head SET last_inode = max(last_inode, ?)",
      BigInt(Math.max(highest, this.brokenLinks.at(-1) ?? 0)),
    );
    run("DELETE FROM volume_entries WHERE inode NOT IN (SELECT id FROM volume_inodes)");
    this.#adoptOrphans();
    run(
      `${WITH_EXPECTED} UPDATE volume_inodes
       SET links = expected_links, size = expected_size, parent = expected_parent,
         last_position = expected_last_position
       FROM expected WHERE expected.id = volume_inodes.id
         AND (links, size, parent, last_position) <> (expected_links, expected_size, expected_parent, expected_last_position)`,
    );
    if (this.#format !== FIRST_FORMAT)
      run(`UPDATE volume_inodes SET chunks = ${STORED_COUNT} WHERE ${IS_FILE} AND chunks <> ${STORED_COUNT}`);
  }

  /** Without a name, the next owner would delete them. */
  #adoptOrphans(): void {
    const run = this.#run;
    const orphans = run(
      `SELECT id, mode & ${Mode.type} FROM volume_inodes
       WHERE links > 0 AND id <> ${ROOT} AND id NOT IN (SELECT inode FROM volume_entries)`,
    );
    if (orphans.length === 0) return;
    const folder = Number(
      run("UPDATE volume_head SET last_inode = last_inode + 1 RETURNING last_inode")[0]![0],
    );
    this.#put(this.#newInode(folder, Mode.directory | OWNER_ONLY.directory));
    const isTaken = run(
      "SELECT 1 FROM volume_entries WHERE directory = ? AND name = CAST(? AS BLOB)",
      ROOT,
      LOST_AND_FOUND,
    );
    const name = isTaken.length > 0 ? `${LOST_AND_FOUND}-${folder}` : LOST_AND_FOUND;
    const last = Number(run("SELECT max(position) FROM volume_entries WHERE directory = ?", ROOT)[0]![0]);
    putEntry(run, ROOT, name, { name, inode: folder, type: Mode.directory, position: last + 1 });
    orphans.forEach(([id, type], i) => {
      putEntry(run, folder, `${id}`, {
        name: `${id}`,
        inode: Number(id),
        type: Number(type),
        position: i + 1,
      });
      this.#note(id, "has lost its name");
    });
  }

  /** It belongs to the owner of the root directory, who is usually the command's user. */
  #newInode(id: number, mode: number): Inode {
    const [root] = this.#run(`SELECT * FROM volume_inodes WHERE id = ${ROOT} AND ${IS_DIRECTORY}`);
    const { uid, gid } = root === undefined ? { uid: 0, gid: 0 } : inodeOf(root);
    return { ...newInode(id, { mode, uid, gid }, this.#now), links: 1 };
  }

  #storedSizeOf(id: number): number {
    const [last] = this.#run(
      `SELECT (key & ${MAX_CHUNKS - 1}) * ${CHUNK_BYTES} + length(bytes) FROM volume_chunks
       WHERE key BETWEEN ?1 << ${INDEX_BITS} AND (?1 << ${INDEX_BITS}) + ${MAX_CHUNKS - 1} ORDER BY key DESC LIMIT 1`,
      BigInt(id),
    );
    return Number(last?.[0] ?? 0);
  }

  #put(inode: Inode): void {
    putInode(this.#run, this.#format, inode);
  }

  #note(id: unknown, text: string): void {
    this.losses.push({ id: Number(id), text });
  }
}
