// The paths of inodes, for messages.
import { printableLine } from "../../base/printable.js";
import type { Connection } from "../store/connection.js";
import { Mode, ROOT } from "../store/records.js";

/** Gives a function that shows one path of each of `ids`. It begins with a number where the way to the root is lost. */
export async function pathsOf(
  read: Connection["read"],
  ids: readonly number[],
): Promise<(id: number) => string> {
  const sql = `SELECT inode, directory, name FROM volume_entries
    WHERE type = ${Mode.directory} OR inode IN (SELECT value FROM json_each(?))`;
  const rows = ids.length === 0 ? [] : await read(sql, JSON.stringify(ids));
  const places = new Map(
    rows.map(([inode, directory, name]) => [
      Number(inode),
      { directory: Number(directory), name: Buffer.from(name as Uint8Array).toString() },
    ]),
  );
  return (id) => {
    const names: string[] = [];
    let top = id;
    // Damaged directories may contain each other.
    for (const seen = new Set([ROOT]); places.has(top) && !seen.has(top); top = places.get(top)!.directory) {
      seen.add(top);
      names.push(places.get(top)!.name);
    }
    return printableLine([top === ROOT ? "." : `inode ${top}`, ...names.reverse()].join("/"));
  };
}
