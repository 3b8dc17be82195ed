// An inode as a row of `volume_inodes`, in each format.
import type { Row, Run } from "./connection.js";
import type { Inode } from "./records.js";
import { FIRST_FORMAT } from "./schema.js";

/** The fields of an inode with their columns, in the order of the table. */
const FIRST_COLUMNS = {
  id: "id",
  mode: "mode",
  uid: "uid",
  gid: "gid",
  links: "links",
  device: "device",
  size: "size",
  atime: "atime",
  mtime: "mtime",
  ctime: "ctime",
  target: "target",
  parent: "parent",
  lastPosition: "last_position",
  staleFrom: "stale_from",
};
const NEWEST_COLUMNS: Readonly<Record<keyof Inode, string>> = {
  ...FIRST_COLUMNS,
  btime: "btime",
  chunks: "chunks",
};

interface Layout {
  readonly fields: readonly (keyof Inode)[];
  readonly put: string;
}

function layoutOf(columns: Partial<typeof NEWEST_COLUMNS>): Layout {
  const names = Object.values(columns);
  return {
    fields: Object.keys(columns) as (keyof Inode)[],
    put: `REPLACE INTO volume_inodes (${names.join(", ")}) VALUES (${names.map(() => "?").join(", ")})`,
  };
}

const FIRST = layoutOf(FIRST_COLUMNS);
const NEWEST = layoutOf(NEWEST_COLUMNS);

/** `format` is that of the tables in this transaction. What it has no column for is dropped. */
export function putInode(run: Run, format: number, inode: Inode): void {
  const { fields, put } = format === FIRST_FORMAT ? FIRST : NEWEST;
  run(put, ...fields.map((field) => inode[field]));
}

/** `row` has all columns that the table has. */
export function inodeOf(row: Row): Inode {
  const at = (field: keyof Inode) => row[NEWEST.fields.indexOf(field)] ?? null;
  const optional = (field: keyof Inode): number | null => (at(field) === null ? null : Number(at(field)));
  return {
    id: Number(at("id")),
    mode: Number(at("mode")),
    uid: Number(at("uid")),
    gid: Number(at("gid")),
    links: Number(at("links")),
    device: Number(at("device")),
    size: Number(at("size")),
    atime: at("atime") as bigint,
    mtime: at("mtime") as bigint,
    ctime: at("ctime") as bigint,
    btime: (at("btime") ?? at("ctime")) as bigint,
    target: at("target") as Uint8Array | null,
    parent: Number(at("parent")),
    lastPosition: Number(at("lastPosition")),
    staleFrom: optional("staleFrom"),
    chunks: optional("chunks"),
  };
}
